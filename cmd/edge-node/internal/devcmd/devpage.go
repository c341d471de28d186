package devcmd

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strconv"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/web"
)

// devPages serve the chat page of a mesh to browsers on this machine, or in its network. Browsers do not
// trust the certificates of such a mesh; they do trust plain HTTP of their own machine, and make do with it
// from others. So each node has a door of that kind, which passes on to it what is not the page's own.
type devPages struct {
	servers []*http.Server
	ports   []string // of each node's, in the order of the context
}

// thisMachine is where its own browsers find the doors.
const thisMachine = "127.0.0.1"

// Endpoint is what the page is told of a node: where its door is, and where the node itself takes
// WebTransport, for which browsers need no certificate that they trust.
type Endpoint struct {
	Door string `json:"door"`
	Node string `json:"node"`
}

// ServersPath tells the page where the doors of all nodes are.
const ServersPath = "/servers.json"

// servePages opens the doors to this machine, or to its network too.
func servePages(c *home.Context, lan bool, firstPort int) (*devPages, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(c.CA)) {
		return nil, fmt.Errorf("the context has no CA certificate")
	}
	p := new(devPages)
	mux := http.NewServeMux()
	mux.Handle("/", web.Handler())
	mux.HandleFunc(ServersPath, func(w http.ResponseWriter, r *http.Request) {
		doors := make([]Endpoint, len(p.ports))
		for i, addr := range p.addrs((&url.URL{Host: r.Host}).Hostname()) {
			doors[i] = Endpoint{"http://" + addr, "https://" + c.Nodes[i].Addr}
		}
		_ = json.NewEncoder(w).Encode(doors)
	})
	listeners, err := listenPages(len(c.Nodes), lan, firstPort)
	if err != nil {
		return nil, err
	}
	for i, n := range c.Nodes {
		p.ports = append(p.ports, strconv.Itoa(listeners[i].Addr().(*net.TCPAddr).Port))
		node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: n.Addr})
		node.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: c.ServerName, MinVersion: tls.VersionTLS13}}
		node.ModifyResponse = readable
		node.ErrorLog = log.New(io.Discard, "", 0) // nodes of a mesh that is tried out come and go
		here := http.NewServeMux()
		here.Handle("/", mux)
		for _, path := range []string{"/ws", "/sse", "/v1/", files.Path} {
			here.Handle(path, node)
		}
		here.Handle(meshPath, meshCalls(node, c.Nodes))
		p.servers = append(p.servers, &http.Server{Handler: here, ReadHeaderTimeout: 10 * time.Second})
	}
	for i, s := range p.servers {
		go func() { _ = s.Serve(listeners[i]) }()
	}
	return p, nil
}

// listenPages opens count consecutive TCP ports from firstPort, or any free ports if it is 0.
func listenPages(count int, lan bool, firstPort int) (listeners []net.Listener, err error) {
	host := thisMachine
	if lan {
		host = ""
	}
	for i := range count {
		port := 0
		if firstPort != 0 {
			port = firstPort + i
		}
		l, err := net.Listen("tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err != nil {
			for _, open := range listeners {
				_ = open.Close()
			}
			return nil, fmt.Errorf("cannot serve the web pages: %w; choose another --page-port", err)
		}
		listeners = append(listeners, l)
	}
	return listeners, nil
}

// readable lets pages that came from another door read what a node streams; a session proves itself.
func readable(r *http.Response) error {
	if r.Request.URL.Path == "/sse" {
		r.Header.Set("Access-Control-Allow-Origin", "*")
	}
	return nil
}

func (p *devPages) close() {
	for _, s := range p.servers {
		_ = s.Close()
	}
}

// addrs are where the doors of all nodes are for who finds this machine at a host.
func (p *devPages) addrs(host string) []string {
	all := make([]string, len(p.ports))
	for i, port := range p.ports {
		all[i] = net.JoinHostPort(host, port)
	}
	return all
}

// link is how a user comes to the page: their token is behind the #, which no server sees.
func (p *devPages) link(host string, node int, token string) string {
	return fmt.Sprintf("http://%s/?room=lobby#token=%s", p.addrs(host)[node%len(p.ports)], token)
}
