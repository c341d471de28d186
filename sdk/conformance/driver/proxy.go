package main

import (
	"cmp"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

const (
	// maxRecordedFrames limits the frames that a proxy remembers for the checks.
	maxRecordedFrames = 10_000
	// goawayWindowMs replaces the window in Goaway. The node itself waits much longer, so a slow
	// client still leaves by its own decision.
	goawayWindowMs = 300
)

// A proxy stands between one client and all nodes. It records frames, and drops or repeats some.
type proxy struct {
	cluster *cluster
	logf    func(format string, args ...any)
	routes  map[*node]*route
	servers []*http.Server

	rejectResume atomic.Bool // resume tokens are made invalid
	storedLists  atomic.Bool // requests for derived lists become plain ones
	throttled    atomic.Bool // new connections are slow, and their frames are not inspected

	mu              sync.Mutex
	sessions        []*session // all so far
	refused         map[*node]bool
	refusedAttempts int
	rules           map[string]*rule // by frame type
	frames          []recordedFrame
	searches        searchLog
}

// A session is one WebSocket connection through the proxy.
type session struct {
	node           *node
	client, server *socket

	silent atomic.Bool // nothing is forwarded, not even the end of the node's connection

	welcomed bool
	closedBy string // "client", "node" or "driver"; "" while it is open
	reportID uint64 // of the last query nodes.nearest
	settled  bool   // the last advice has ended a search
}

// A rule applies to the frames of one type, after it has let some pass.
type rule struct {
	only    *session // nil means every session
	pass    int
	copies  int // 0 drops a frame, 2 repeats it
	applied int // to how many frames, or events in Events frames
}

type recordedFrame struct {
	name   string
	fields object
}

func newProxy(c *cluster, certs certificates, logf func(string, ...any)) (*proxy, error) {
	p := &proxy{cluster: c, logf: logf, routes: map[*node]*route{}, refused: map[*node]bool{}, rules: map[string]*rule{}}
	quiet := log.New(io.Discard, "", 0)
	for _, n := range c.nodes {
		via := new(route)
		listener, err := p.listen(via, certs)
		if err != nil {
			p.close()
			return nil, err
		}
		files := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: n.Addr})
		files.Transport, files.ErrorLog = &http.Transport{TLSClientConfig: c.tls, DisableKeepAlives: true}, quiet
		routes := http.NewServeMux()
		routes.HandleFunc("/ws", func(w http.ResponseWriter, r *http.Request) { p.serve(w, r, n) })
		routes.Handle("/sse", http.NotFoundHandler())
		routes.Handle("/v1/bootstrap", http.NotFoundHandler())
		routes.Handle("/", files)
		server := &http.Server{Handler: p.overRoute(via, routes), ErrorLog: quiet}
		via.addr, p.routes[n], p.servers = listener.Addr().String(), via, append(p.servers, server)
		go func() { _ = server.Serve(listener) }()
	}
	return p, nil
}

func (p *proxy) close() {
	for _, server := range p.servers {
		_ = server.Close()
	}
	_ = p.cut("all")
}

func (p *proxy) serve(w http.ResponseWriter, r *http.Request, n *node) {
	server, err := p.cluster.dial(r.Context(), n, r.URL.RequestURI())
	if err != nil {
		panic(http.ErrAbortHandler) // as if the node itself had closed the connection
	}
	defer server.Close()
	if p.refuses(n) {
		panic(http.ErrAbortHandler)
	}
	conn, buffered, _, err := ws.HTTPUpgrader{Protocol: func(name string) bool { return name == wire.WebSocketProtocol }}.Upgrade(r, w)
	if err != nil {
		return
	}
	s := &session{node: n, client: &socket{Conn: conn, in: buffered}, server: server}
	p.mu.Lock()
	p.sessions = append(p.sessions, s)
	if p.refused[n] { // since the check above
		s.end("driver")
	}
	p.mu.Unlock()
	p.logf("connected to %s", n.ID)
	if p.throttled.Load() {
		p.trickle(s)
		return
	}
	var pumps sync.WaitGroup
	pumps.Go(func() { p.pump(s, s.client, s.server, "client") })
	p.pump(s, s.server, s.client, "node")
	pumps.Wait()
}

func (p *proxy) refuses(n *node) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.refused[n] {
		p.refusedAttempts++
	}
	return p.refused[n]
}

func (p *proxy) refusals() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.refusedAttempts
}

// pump forwards the frames of one side until its connection ends.
func (p *proxy) pump(s *session, from, to *socket, side string) {
	for {
		// A failed write is ignored: the other pump first forwards what is left to read on that connection.
		f, err := from.read(func(control ws.Frame) error {
			if s.silent.Load() {
				return nil
			}
			if control.Header.OpCode == ws.OpClose {
				p.mu.Lock()
				s.closedBy = cmp.Or(s.closedBy, side)
				p.mu.Unlock()
			}
			_ = to.writeMessage(control)
			return nil
		})
		if err != nil && side == "node" && s.silent.Load() {
			return
		}
		if err != nil {
			p.mu.Lock()
			defer p.mu.Unlock()
			s.end(side)
			p.logf("the %s's side of the connection to %s ended: %v", side, s.node.ID, err)
			return
		}
		if delay := p.travel(s, f); delay > 0 {
			<-time.After(delay)
		}
		for range p.inspect(s, f) {
			_ = to.write(f)
		}
	}
}

// end closes both connections without a close frame. The proxy is locked.
func (s *session) end(by string) {
	s.closedBy = cmp.Or(s.closedBy, by)
	for _, conn := range []net.Conn{s.client.Conn, s.server.Conn} {
		if secure, ok := conn.(*tls.Conn); ok {
			conn = secure.NetConn()
		}
		_ = conn.Close()
	}
}

// inspect records a frame and returns how many copies of it to forward.
func (p *proxy) inspect(s *session, f *wire.Frame) (copies int) {
	if g := f.GetGoaway(); g != nil {
		g.AfterMinMs, g.AfterMaxMs = 0, goawayWindowMs
		for i, addr := range g.Alternates {
			g.Alternates[i] = p.proxyAddr(addr)
		}
	}
	if s.silent.Load() {
		return 0
	}
	if h := f.GetHello(); h.GetResume() != "" && p.rejectResume.Load() {
		h.Resume = "invalid"
	}
	if p.storedLists.Load() {
		removeListFields(f)
	}
	name, fields := describe(f)
	p.mu.Lock()
	defer p.mu.Unlock()
	if s.closedBy == "driver" {
		return 0 // it was in a buffer when the connection was cut
	}
	s.welcomed = s.welcomed || name == "welcome"
	if len(p.frames) < maxRecordedFrames {
		p.frames = append(p.frames, recordedFrame{name, fields})
	}
	copies = 1
	switch r := p.rules[name]; {
	case r == nil || r.only != nil && r.only != s:
	case r.pass > 0:
		r.pass--
	default:
		copies = r.copies
		r.applied += max(1, len(f.GetEvents().GetEvents()))
	}
	p.logf("%s %s #%d x%d %s", s.node.ID, name, f.Id, copies, encode(fields))
	return copies
}

// setRule replaces the rule for a frame type. nil removes it.
func (p *proxy) setRule(frame string, r *rule) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.rules[frame] = r
}

func (p *proxy) applied(frame string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	if r := p.rules[frame]; r != nil {
		return r.applied
	}
	return 0
}

// count returns the number of recorded frames of a type that match.
func (p *proxy) count(frame string, want any) (n int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, f := range p.frames {
		if f.name == frame && (want == nil || matches(f.fields, want)) {
			n++
		}
	}
	return n
}

// current returns the open session that a node has accepted last, or nil.
func (p *proxy) current() *session {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range slices.Backward(p.sessions) {
		if s.welcomed && s.closedBy == "" {
			return s
		}
	}
	return nil
}

func (p *proxy) closedBy(s *session) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return s.closedBy
}

// totals counts the open connections, and the accepted sessions that have ended.
func (p *proxy) totals() (open, lost int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, s := range p.sessions {
		if s.closedBy == "" {
			open++
		} else if s.welcomed {
			lost++
		}
	}
	return open, lost
}

// cut ends all connections and removes the rules. Afterwards the proxy refuses connections to the
// client's "node", to "all" nodes, or to none. It fails if the client had no session.
func (p *proxy) cut(refuse string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	err := errors.New("the client has no connection to cut")
	for _, s := range p.sessions {
		if s.closedBy == "" && s.welcomed {
			err, p.refused[s.node] = nil, refuse == "node"
		}
		s.end("driver")
	}
	if refuse == "all" {
		for _, n := range p.cluster.nodes {
			p.refused[n] = true
		}
	}
	clear(p.rules)
	return err
}

// restore accepts connections to all nodes again.
func (p *proxy) restore() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.refused)
	p.refusedAttempts = 0
}

// limitRules makes the current rules apply only to one session.
func (p *proxy) limitRules(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.rules {
		if r != nil {
			r.only = s
		}
	}
}
