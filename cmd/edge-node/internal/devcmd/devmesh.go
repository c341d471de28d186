package devcmd

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httputil"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
)

// meshPath begins the calls of the page that shows the mesh.
const meshPath = "/" + apiv1.MeshServiceName + "/"

// meshCalls passes these on to the node of a door, or to another one while that is not there: any of them
// answers, and the page shows who is gone.
func meshCalls(node *httputil.ReverseProxy, all []home.Node) http.Handler {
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

// meshLink is how an operator comes to that page.
func (p *devPages) meshLink(token string) string {
	return fmt.Sprintf("http://%s/mesh.html#token=%s", p.addrs(thisMachine)[0], token)
}
