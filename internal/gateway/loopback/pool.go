package loopback

import (
	"container/list"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// maxSessions limits the open sessions. At the limit, the session that has been
	// idle for longest is closed.
	maxSessions = 10_000
	// appShare keeps one app from taking all sessions: it may have at most this many
	// times as many busy sessions as there are slots that are not busy.
	appShare = 3
	// idleTimeout is how long a session without calls stays open.
	idleTimeout = time.Minute
	// maxServerSends and maxServerRequests limit the unanswered sends and other
	// requests of an app's server or an operator. Room rates and the app's share of
	// the node apply to them as to any client.
	maxServerSends    = 1024
	maxServerRequests = 128
	// maxUnsentBytes limits the requests of one session that the node has not yet read.
	maxUnsentBytes = 4 << 20
)

// Config configures a Pool.
type Config struct {
	// Tasks is the node's *tasks.Group. It runs the sessions, which end with its context.
	Tasks interface {
		Go(func())
		Context() context.Context
	}
	// Limits are those of an ordinary client session.
	Limits relay.Limits
	// Door verifies and watches credentials.
	Door *edge.Door
	// NewSession returns the node's side of a client session.
	NewSession func(edge.Client, relay.Limits) *relay.Session
	// CountCall adds one API call to an app's usage.
	CountCall func(app string)
}

// Pool holds the sessions of the identities that have called recently.
type Pool struct {
	cfg      Config
	capacity int
	refused  atomic.Uint64

	mu   sync.Mutex
	open map[edge.Identity]*session
	idle list.List      // open sessions without a call in progress, least recently used first
	busy map[string]int // number of the other sessions, by app
}

// session is the client's side of one identity's session.
type session struct {
	*client.Session
	id     edge.Identity
	cancel context.CancelFunc

	starting sync.Mutex // held while a call numbers and queues its requests
	attempt  uint32

	// Guarded by Pool.mu.
	calls    int           // in progress
	lastUsed time.Time     // when a call last ended
	idle     *list.Element // in Pool.idle, or nil
}

// callStream is the node's end of a session. It implements origin.CallStream.
type callStream struct{ net.Conn }

func (callStream) CarriesCalls() {}

// New returns an empty pool.
func New(cfg Config) *Pool {
	return &Pool{cfg: cfg, capacity: maxSessions, open: make(map[edge.Identity]*session), busy: make(map[string]int)}
}

// Run closes idle sessions until ctx ends.
func (p *Pool) Run(ctx context.Context) error {
	for ctx.Err() == nil {
		backoff.Sleep(ctx, idleTimeout)
		p.mu.Lock()
		for e := p.idle.Front(); e != nil && time.Since(e.Value.(*session).lastUsed) >= idleTimeout; e = p.idle.Front() {
			p.closeLocked(e.Value.(*session))
		}
		p.mu.Unlock()
	}
	return nil
}

// Refused counts the calls for which no session was free.
func (p *Pool) Refused() uint64 { return p.refused.Load() }

// acquire returns the session of id for one call, and opens it if necessary.
// The caller must release it.
func (p *Pool) acquire(id edge.Identity) (*session, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.open[id]
	if s == nil || s.calls == 0 {
		if free := p.capacity - len(p.open) + p.idle.Len(); p.busy[id.App] >= appShare*free {
			p.refused.Add(1)
			return nil, wire.Errorf(wire.CodeOverloaded, "%d users of app %q have calls in progress on this node; the remaining sessions are reserved for other apps", p.busy[id.App], id.App).After(time.Second)
		}
	}
	if s == nil {
		if len(p.open) >= p.capacity {
			p.closeLocked(p.idle.Front().Value.(*session))
		}
		s = &session{id: id}
		if err := p.connect(s); err != nil {
			return nil, err
		}
		p.open[id] = s
	}
	if s.calls == 0 {
		p.busy[id.App]++
	}
	p.removeIdleLocked(s)
	s.calls++
	return s, nil
}

func (p *Pool) release(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.lastUsed = time.Now()
	if s.calls--; s.calls > 0 {
		return
	}
	if p.busy[s.id.App]--; p.busy[s.id.App] == 0 {
		delete(p.busy, s.id.App)
	}
	if p.open[s.id] == s {
		s.idle = p.idle.PushBack(s)
	}
}

func (p *Pool) removeIdleLocked(s *session) {
	if s.idle != nil {
		p.idle.Remove(s.idle)
		s.idle = nil
	}
}

func (p *Pool) closeLocked(s *session) {
	p.removeIdleLocked(s)
	if p.open[s.id] == s {
		delete(p.open, s.id)
	}
	s.cancel()
}

func (p *Pool) close(s *session) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.closeLocked(s)
}

// connect starts both sides of a new session. p.mu must be held.
func (p *Pool) connect(s *session) error {
	id := s.id
	ctx, cancel := context.WithCancel(p.cfg.Tasks.Context())
	s.cancel = cancel
	unwatch, err := p.cfg.Door.Vouch(id, nil).Watch(func(error) { p.close(s) })
	if err != nil {
		cancel()
		return err
	}
	clientEnd, nodeEnd := net.Pipe()
	limits, maxFrame := p.cfg.Limits, wire.ClientFrame
	if id.ActAs || id.Operator { // calls on behalf of many users
		limits.SendsPerSecond, limits.AsksPerSecond = -1, -1
		limits.InFlight, limits.Asks = maxServerSends, maxServerRequests
		maxFrame = wire.BulkFrame // for word lists; the API limits the size of requests
	}
	s.Session = client.NewSession(client.SessionConfig{Commands: clientEnd, MaxUnsent: maxUnsentBytes, MaxFrame: maxFrame})
	server := p.cfg.NewSession(edge.Client{Identity: id, Frames: wire.NewReader(nodeEnd, maxFrame), Commands: callStream{nodeEnd}}, limits)
	p.cfg.Tasks.Go(func() {
		_ = server.Run(ctx)
		_ = nodeEnd.Close()
	})
	p.cfg.Tasks.Go(func() {
		_ = s.Run(ctx)
		unwatch()
		p.close(s)
	})
	return nil
}
