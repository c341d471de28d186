package devcmd

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"

	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

// meshPath is the path prefix of the dashboard's API calls.
const meshPath = "/starling.api.v1.MeshService/"

// dashboardProxy forwards the dashboard's calls to the proxy's node, or to another node while
// that one is down.
func dashboardProxy(node *httputil.ReverseProxy, all []home.Node) http.Handler {
	calls, by := *node, node.Transport.(*http.Transport).Clone()
	by.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		var dialer net.Dialer
		conn, err := dialer.DialContext(ctx, network, addr)
		for i := 0; i < len(all) && err != nil && ctx.Err() == nil; i++ {
			conn, err = dialer.DialContext(ctx, network, all[i].Addr)
		}
		return conn, err
	}
	calls.Transport = by
	return &calls
}

// dashboardLink returns the dashboard's URL with an operator token.
func (p *devPages) dashboardLink(token string) string {
	return fmt.Sprintf("http://%s/mesh.html#token=%s", p.addrs(loopback)[0], token)
}
