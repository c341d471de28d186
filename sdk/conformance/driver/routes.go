package main

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/wire"
)

// A fault is what is wrong with a route. See ../nearest/README.md.
type fault string

const (
	healthy     fault = ""
	unreachable fault = "unreachable"
	untrusted   fault = "untrusted"
	probesOnly  fault = "probesOnly"
	foreign     fault = "foreign"
	outdated    fault = "outdated"
)

var faults = []fault{healthy, unreachable, untrusted, probesOnly, foreign, outdated}

// A route leads from one client to one node. The proxy's lock guards it.
type route struct {
	addr  string // of the proxy
	fault fault
	delay time.Duration
	conns []net.Conn // since the last change of fault

	requests, hellos, uploads int
}

// setFault changes the fault of the routes to some nodes, and closes their connections.
func setFault(_ context.Context, u *user, s step) (any, error) {
	if !slices.Contains(faults, s.Fault) {
		return nil, fmt.Errorf("invalid fault %q: must be one of %q", s.Fault, faults)
	}
	routes, err := u.proxy.routesTo(s.Nodes)
	u.proxy.mu.Lock()
	defer u.proxy.mu.Unlock()
	for _, r := range routes {
		for _, conn := range r.conns {
			_ = conn.Close()
		}
		r.fault, r.conns = s.Fault, nil
	}
	return nil, err
}

func setDelays(_ context.Context, u *user, s step) (any, error) {
	nodes := u.proxy.cluster.nodes
	if len(s.Ms) != len(nodes) {
		return nil, fmt.Errorf("invalid ms %v: must have a delay for each of the %d nodes", s.Ms, len(nodes))
	}
	u.proxy.mu.Lock()
	defer u.proxy.mu.Unlock()
	for i, n := range nodes {
		u.proxy.routes[n].delay = time.Duration(s.Ms[i]) * time.Millisecond
	}
	return nil, nil
}

// routesTo returns the routes to the nodes with these numbers, or to all nodes if there are none.
func (p *proxy) routesTo(numbers []int) (routes []*route, _ error) {
	nodes := p.cluster.nodes
	if len(numbers) == 0 {
		for _, n := range nodes {
			routes = append(routes, p.routes[n])
		}
	}
	for _, n := range numbers {
		if n < 1 || n > len(nodes) {
			return nil, fmt.Errorf("invalid node %d: must be from 1 to %d", n, len(nodes))
		}
		routes = append(routes, p.routes[nodes[n-1]])
	}
	return routes, nil
}

// listen opens the proxy's end of a route.
func (p *proxy) listen(r *route, certs certificates) (net.Listener, error) {
	return tls.Listen("tcp", "127.0.0.1:0", &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		p.mu.Lock()
		defer p.mu.Unlock()
		r.conns = append(r.conns, hello.Conn)
		switch r.fault {
		case unreachable:
			_ = hello.Conn.Close()
			return nil, net.ErrClosed
		case untrusted:
			return certs.untrusted, nil
		}
		return certs.trusted, nil
	}})
}

// overRoute counts HTTP requests, and applies a route's delay and fault to them.
func (p *proxy) overRoute(r *route, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		isProbe := request.URL.Path == "/v1/probe"
		p.mu.Lock()
		r.requests++
		if request.Method == http.MethodPatch {
			r.uploads++
		}
		if isProbe && request.Header.Get("Authorization") != "" {
			p.searches.violate("a probe has credentials")
		}
		fault, delay := r.fault, r.delay
		p.mu.Unlock()
		if isProbe {
			<-time.After(delay)
		} else if fault == probesOnly {
			panic(http.ErrAbortHandler)
		}
		next.ServeHTTP(w, request)
	})
}

// travel applies the route of a session to a frame. Only the frames that a search times are delayed.
func (p *proxy) travel(s *session, f *wire.Frame) (delay time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.routes[s.node]
	switch {
	case f.GetHello() != nil:
		r.greet(f.GetHello())
	case f.GetPing() != nil:
		return r.delay
	case f.GetQuery().GetWhat() == admin.NearestNode.Name:
		p.translateReport(s, f)
		if r.fault == outdated {
			f.GetQuery().What = "nodes.unknown"
		}
		return r.delay
	case f.GetAnswer() != nil && f.Id == s.reportID:
		p.translateAdvice(s, f.GetAnswer())
	}
	return 0
}

func (r *route) greet(h *wire.Hello) {
	r.hellos++
	switch {
	case r.fault == outdated:
		h.Nearest = false
	case r.fault == foreign && h.Resume != "":
		h.Resume = "invalid"
	case r.fault == foreign:
		h.Token = "invalid"
	}
}

// proxyAddr returns the address at which the client reaches the node at addr.
func (p *proxy) proxyAddr(addr string) string {
	for n, r := range p.routes {
		if n.Addr == addr {
			return r.addr
		}
	}
	return addr
}
