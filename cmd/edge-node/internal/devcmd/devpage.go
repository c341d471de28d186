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

// devPages serves the web pages over plain HTTP, because browsers do not trust a dev cluster's
// certificates. Each node gets one HTTP server, which proxies API requests to that node.
type devPages struct {
	servers []*http.Server
	ports   []string // one for each node, in the order of the context
}

// loopback is the host of the HTTP servers for local browsers.
const loopback = "127.0.0.1"

// Endpoint describes a node to the web page: its HTTP proxy, and its own address for
// WebTransport, which needs no trusted certificate.
type Endpoint struct {
	Door string `json:"door"`
	Node string `json:"node"`
}

// ServersPath serves the endpoints of all nodes.
const ServersPath = "/servers.json"

// servePages starts the HTTP servers on loopback, or on all interfaces if lan is set.
// It calls prepare each time a page is about to connect.
func servePages(c *home.Context, lan bool, firstPort int, prepare func()) (*devPages, error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM([]byte(c.CA)) {
		return nil, fmt.Errorf("the context has no CA certificate")
	}
	p := new(devPages)
	mux := http.NewServeMux()
	mux.Handle("/", web.Handler())
	mux.HandleFunc(ServersPath, func(w http.ResponseWriter, r *http.Request) {
		prepare()
		endpoints := make([]Endpoint, len(p.ports))
		for i, addr := range p.addrs((&url.URL{Host: r.Host}).Hostname()) {
			endpoints[i] = Endpoint{"http://" + addr, "https://" + c.Nodes[i].Addr}
		}
		_ = json.NewEncoder(w).Encode(endpoints)
	})
	listeners, err := listenPages(len(c.Nodes), lan, firstPort)
	if err != nil {
		return nil, err
	}
	for i, n := range c.Nodes {
		p.ports = append(p.ports, strconv.Itoa(listeners[i].Addr().(*net.TCPAddr).Port))
		node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: n.Addr})
		node.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: c.ServerName, MinVersion: tls.VersionTLS13}}
		node.ModifyResponse = allowCrossOriginSSE
		node.ErrorLog = log.New(io.Discard, "", 0) // nodes of a dev cluster often restart
		here := http.NewServeMux()
		here.Handle("/", mux)
		for _, path := range []string{"/ws", "/sse", "/mcp", "/v1/", files.Path} {
			here.Handle(path, node)
		}
		here.Handle(meshPath, dashboardProxy(node, c.Nodes))
		p.servers = append(p.servers, &http.Server{Handler: withBoundedBody(here), ReadHeaderTimeout: 10 * time.Second})
	}
	for i, s := range p.servers {
		go func() { _ = s.Serve(listeners[i]) }()
	}
	return p, nil
}

// withBoundedBody ends a request's body at its length. A proxy reads once more to find the end. If
// the response has begun by then, the server has closed the body, and the failed read would cut the
// response off (golang/go#40747).
func withBoundedBody(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		bounded := *r
		if r.ContentLength > 0 {
			bounded.Body = io.NopCloser(io.LimitReader(r.Body, r.ContentLength))
		}
		next.ServeHTTP(w, &bounded)
	})
}

// listenPages opens count consecutive TCP ports from firstPort, or any free ports if it is 0.
func listenPages(count int, lan bool, firstPort int) (listeners []net.Listener, err error) {
	host := loopback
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

// allowCrossOriginSSE lets a page from another node's server read the event stream. The session
// has its own authentication.
func allowCrossOriginSSE(r *http.Response) error {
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

// addrs returns the addresses of all HTTP servers at host.
func (p *devPages) addrs(host string) []string {
	all := make([]string, len(p.ports))
	for i, port := range p.ports {
		all[i] = net.JoinHostPort(host, port)
	}
	return all
}

// link returns a user's sign-in link. The token is in the fragment, which browsers do not send.
func (p *devPages) link(host string, node int, token string) string {
	return fmt.Sprintf("http://%s/?room=lobby#token=%s", p.addrs(host)[node%len(p.ports)], token)
}
