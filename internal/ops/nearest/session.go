package nearest

import (
	"cmp"
	"context"
	"net"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/ops/drain"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// Transport is the protocol side of a session: a *relay.Session.
type Transport interface {
	Start(ctx context.Context, ended func(error))
	Goaway(*wire.Goaway)
}

// Session redirects one client, only to addresses that it may learn. It implements drain.Session.
type Session struct {
	service   *Service
	client    edge.Client
	transport Transport
	pinned    atomic.Bool

	mu       sync.Mutex
	network  uint32 // at the last search
	state    string // of the last advice
	shedTo   string // see search.shedTo
	unsettle func() // the result of Config.Settled, while the client is settled
	ended    bool
}

// NewSession returns the session of a client. The transport that open returns must pass the context
// of its queries through [Session.Context].
func (s *Service) NewSession(c edge.Client, open func(*Session) Transport) *Session {
	session := &Session{service: s, client: c, network: networkOf(c.Remote())}
	session.transport = open(session)
	return session
}

// Searches reports whether the client looks for its nearest node, and this node helps it.
func (s *Session) Searches() bool { return s.client.Nearest && !s.service.cfg.Proxied }

// Start serves the client, and calls ended when its session is over.
func (s *Session) Start(ctx context.Context, ended func(error)) {
	if !s.Searches() {
		s.transport.Start(ctx, ended)
		return
	}
	s.service.mu.Lock()
	s.service.sessions[s] = struct{}{}
	s.service.mu.Unlock()
	s.transport.Start(ctx, func(err error) {
		s.end()
		ended(err)
	})
}

func (s *Session) end() {
	s.service.mu.Lock()
	delete(s.service.sessions, s)
	s.service.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setSettledLocked(false)
	s.ended = true
}

func (s *Session) setSettledLocked(settled bool) {
	switch {
	case s.ended || settled == (s.unsettle != nil):
	case settled:
		chosen := s.client
		chosen.Failover = nil
		s.unsettle = s.service.cfg.Settled(chosen)
	default:
		s.unsettle()
		s.unsettle = nil
	}
}

// Pin keeps the client from moving to a nearer node until unpin is called.
func (s *Session) Pin() (unpin func()) {
	s.pinned.Store(true)
	return func() { s.pinned.Store(false) }
}

// Redirect implements drain.Session.
func (s *Session) Redirect(r drain.Redirect) {
	addrs := s.service.Addrs(s.client.App, s.client.Remote(), r.Nodes)
	switch {
	case !s.Searches():
		if len(r.Balancers) > 0 {
			addrs = r.Balancers
		}
	case !r.Optional:
		addrs = s.alternates(slices.Concat(r.Balancers, addrs))
	case !slices.Contains(addrs, s.service.ownAddress()): // otherwise their load balancer chooses
		s.mu.Lock()
		s.shedTo = r.Nodes[0]
		s.mu.Unlock()
		s.askToSearch(r.Window)
		return
	}
	s.transport.Goaway(&wire.Goaway{Alternates: addrs, AfterMaxMs: uint32(r.Window.Milliseconds())})
}

// maxAlternates limits the addresses that a searching client tries after a drain, before those that it knows.
const maxAlternates = 2

// alternates returns where a searching client goes when this node drains. others may be of older releases.
func (s *Session) alternates(others []string) []string {
	s.mu.Lock()
	state := s.state
	s.mu.Unlock()
	search := s.newSearch(admin.NearestReport{State: state})
	search.offers = slices.DeleteFunc(search.offers, func(o offer) bool { return o.node == s.service.cluster.Node })
	search.address = "" // its siblings may share it
	search.rankOffers()
	addrs := search.fallbacks()
	if len(addrs) == 0 {
		addrs = others
	}
	addrs = slices.DeleteFunc(addrs, func(addr string) bool { return search.state.retryIn(addr, search.now) > 0 })
	return addrs[:min(len(addrs), maxAlternates)]
}

func (s *Service) ownAddress() string { return Canonical(cmp.Or(s.cfg.PublicAddress, s.cfg.Addr)) }

func (s *Session) askToSearch(window time.Duration) {
	s.transport.Goaway(&wire.Goaway{Search: true, AfterMaxMs: uint32(window.Milliseconds())})
}

// onSameNetwork is false if a QUIC connection has migrated to another network since the last search.
func (s *Session) onSameNetwork() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.network == networkOf(s.client.Remote())
}

type sessionKey struct{}

// Context lets admin.NearestNode find the session that calls it.
func (s *Session) Context(ctx context.Context) context.Context {
	return context.WithValue(ctx, sessionKey{}, s)
}

// advise serves admin.NearestNode.
func advise(ctx context.Context, _ relay.Peer, args admin.NearestArgs) (admin.NearestAdvice, error) {
	s, _ := ctx.Value(sessionKey{}).(*Session)
	if s == nil || !s.Searches() {
		return askAgain(stateLife), nil
	}
	if args.Report.RTT < 0 {
		return admin.NearestAdvice{}, wire.Errorf(wire.CodeBadRequest, "invalid rtt_ms %v: must not be negative", args.Report.RTT)
	}
	incomplete := s.service.listingsPending()
	search := s.newSearch(args.Report)
	s.mu.Lock()
	defer s.mu.Unlock()
	search.shedTo, s.network = s.shedTo, search.state.Network
	advice, settled := search.advise()
	if s.state = advice.State; len(advice.Probe) == 0 {
		s.shedTo = ""
	}
	if incomplete {
		advice.AgainMs, settled = min(advice.AgainMs, minWindow.Milliseconds()), false
	}
	s.setSettledLocked(settled)
	return advice, nil
}

func (s *Session) newSearch(report admin.NearestReport) *search {
	cfg, remote, stranded := &s.service.cfg, s.client.Remote(), s.service.fitness().stranded
	offers, restricted := s.service.offers(s.client.App, remote, stranded)
	now := cfg.Cluster.Now()
	report.Address = Canonical(report.Address)
	return &search{
		now: now, region: cfg.Cluster.Region, address: s.service.ownAddress(), pinned: s.pinned.Load(),
		offers: offers, distances: cfg.Cluster.Distances(), unfit: stranded || restricted,
		report: report, state: parseState(report.State, networkOf(remote), now),
	}
}

// Canonical returns an address in lower case, and with the port that a URL leaves out.
func Canonical(address string) string {
	u := url.URL{Host: strings.ToLower(address)}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "443"))
}
