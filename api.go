package starling

import (
	"container/list"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/erase"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// callers are those who call the API of this node: each has a session with it, like a client's
// but within the process, so that the same rules and limits hold.
type callers struct {
	node    *Node
	handler http.Handler    // of the API
	ctx     context.Context // of the sessions
	running sync.WaitGroup
	most    int // sessions

	mu   sync.Mutex
	open map[edge.Identity]*apiSession
	idle list.List      // those of them that nobody calls over just now; the last one did last
	busy map[string]int // the others, by app
}

// apiSession is that of one identity, for all of its calls.
type apiSession struct {
	*client.Session
	id      edge.Identity
	attempt atomic.Uint32
	end     context.CancelFunc

	// Guarded by the lock of callers.
	calls int           // that are under way
	last  time.Time     // when one ended
	idle  *list.Element // among those that are; nil = it is not
}

const (
	// apiSessions bounds the identities that have called of late: of those that do not call just now
	// the one goes that has been silent for longest. An app may have apiPart times as many calling as
	// there are places left.
	apiSessions = 10_000
	apiPart     = 3
	// apiIdle is how long one is remembered that does not call.
	apiIdle = time.Minute
	// apiInFlight and apiAsks bound the sends and the other requests of one server that are
	// unanswered, and apiUnsent the bytes of those that the node has yet to read. The rates of
	// rooms, and the share of its app, hold servers as they hold all.
	apiInFlight = 1024
	apiAsks     = 128
	apiUnsent   = 4 << 20
)

func newCallers(ctx context.Context, n *Node) *callers {
	c := &callers{node: n, ctx: ctx, most: apiSessions, open: make(map[edge.Identity]*apiSession), busy: make(map[string]int)}
	c.handler = api.New(c.enter)
	c.running.Go(c.forget)
	return c
}

// enter finds out whose a token is.
func (c *callers) enter(token string) (api.Caller, error) {
	id, err := c.node.door.Identify(token)
	if err != nil {
		return nil, err
	}
	return &apiCaller{c, id}, nil
}

type apiCaller struct {
	callers *callers
	id      edge.Identity
}

// Ask implements api.Caller.
func (a *apiCaller) Ask(ctx context.Context, f *wire.Frame) (*wire.Frame, error) {
	s, err := a.callers.begin(a.id)
	if err != nil {
		return nil, err
	}
	defer a.callers.done(s)
	a.callers.node.usage.account(a.id.App).calls.Add(1)
	attempt(f, s.attempt.Add(1))
	return s.Ask(ctx, f)
}

// attempt makes a request one of an attempt. Calls have no order among them: each is an attempt of
// its own, so that the failure of one does not hold up those that come later.
func attempt(f *wire.Frame, n uint32) {
	switch b := f.Body.(type) {
	case *wire.Frame_Publish:
		b.Publish.Attempt = n
	case *wire.Frame_Create:
		b.Create.Attempt = n
	}
}

// AskAll implements api.Caller.
func (a *apiCaller) AskAll(ctx context.Context, all []*wire.Frame) ([]*wire.Frame, []error) {
	answers, errs := make([]*wire.Frame, len(all)), make([]error, len(all))
	s, err := a.callers.begin(a.id)
	if err != nil {
		for i := range errs {
			errs[i] = err
		}
		return answers, errs
	}
	defer a.callers.done(s)
	a.callers.node.usage.account(a.id.App).calls.Add(1)
	n := s.attempt.Add(1)
	waits := make([]func(context.Context) (*wire.Frame, error), len(all))
	for i, f := range all {
		attempt(f, n)
		waits[i] = s.Start(f)
	}
	for i, wait := range waits {
		answers[i], errs[i] = wait(ctx)
	}
	return answers, errs
}

// EraseApp implements api.Caller.
func (a *apiCaller) EraseApp(ctx context.Context, app string) error {
	return erase.AppOrdered(ctx, a, app)
}

// Query implements erase.Mesh.
func (a *apiCaller) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	answer, err := a.Ask(ctx, &wire.Frame{Body: &wire.Frame_Query{Query: &wire.Query{What: what, Args: args}}})
	return answer.GetAnswer().GetJson(), err
}

// begin returns the session of an identity, a new one if there is none.
func (c *callers) begin(id edge.Identity) (*apiSession, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.open[id]
	if s == nil || s.calls == 0 {
		if free := c.most - len(c.open) + c.idle.Len(); c.busy[id.App] >= apiPart*free {
			return nil, wire.Errorf(wire.CodeOverloaded, "%d users of app %q call this node just now, and leave what is left to other apps", c.busy[id.App], id.App).After(time.Second)
		}
		c.busy[id.App]++
	}
	if s == nil {
		if len(c.open) >= c.most {
			c.drop(c.idle.Front().Value.(*apiSession))
		}
		s = c.connect(id)
		c.open[id] = s
	}
	c.rouse(s)
	s.calls++
	return s, nil
}

func (c *callers) done(s *apiSession) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s.last = time.Now()
	if s.calls--; s.calls > 0 {
		return
	}
	if c.busy[s.id.App]--; c.busy[s.id.App] == 0 {
		delete(c.busy, s.id.App)
	}
	if c.open[s.id] == s {
		s.idle = c.idle.PushBack(s)
	}
}

// rouse takes a session out of those that are idle; c is locked.
func (c *callers) rouse(s *apiSession) {
	if s.idle != nil {
		c.idle.Remove(s.idle)
		s.idle = nil
	}
}

// drop ends a session; c is locked.
func (c *callers) drop(s *apiSession) {
	c.rouse(s)
	if c.open[s.id] == s {
		delete(c.open, s.id)
	}
	s.end()
}

// connect opens a session; c is locked.
func (c *callers) connect(id edge.Identity) *apiSession {
	ctx, end := context.WithCancel(c.ctx)
	here, there := net.Pipe()
	s := &apiSession{Session: client.NewSession(client.SessionConfig{Commands: here, MaxUnsent: apiUnsent}), id: id, end: end}
	limits := c.node.cfg.sessionLimits()
	if id.ActAs || id.Operator { // it calls for many
		limits.SendsPerSecond, limits.AsksPerSecond = -1, -1
		limits.InFlight, limits.Asks = apiInFlight, apiAsks
	}
	serving := c.node.session(edge.Client{Identity: id, Frames: wire.NewReader(there, wire.ClientFrame), Commands: there}, limits)
	c.running.Go(func() {
		_ = serving.Run(ctx)
		_ = there.Close()
	})
	c.running.Go(func() {
		_ = s.Run(ctx)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.drop(s)
	})
	return s
}

// forget ends the sessions of those who do not call any more.
func (c *callers) forget() {
	for c.ctx.Err() == nil {
		wait(c.ctx, apiIdle)
		c.mu.Lock()
		for e := c.idle.Front(); e != nil && time.Since(e.Value.(*apiSession).last) >= apiIdle; e = c.idle.Front() {
			c.drop(e.Value.(*apiSession))
		}
		c.mu.Unlock()
	}
}

const (
	// queryMissing has the groups whose rooms no list has now, since no replica can be reached.
	queryMissing = "rooms.missing"
	// queryDisconnect ends the sessions of a user.
	queryDisconnect = "users.disconnect" // USER
	// queryDisconnectHere has another node do so: LOCKOUT.
	queryDisconnectHere = "users.disconnect.here"
	// queryOnlineHere asks other nodes for the connections that a user of an app has there.
	queryOnlineHere = "users.online.here" // USER
)

// missingGroups are those of which no replica can be reached from here.
func (n *Node) missingGroups() []uint32 {
	missing := []uint32{}
	for _, g := range n.dir.state().Groups() {
		r := g.Replicas()
		if !slices.ContainsFunc(slices.Concat(r.Voters, r.Learners), n.reachable) {
			missing = append(missing, g.ID)
		}
	}
	return missing
}

// serverQuery answers what only the API asks; ok is false if it is nothing of this.
func (n *Node) serverQuery(ctx context.Context, p relay.Peer, q *wire.Query) (answer []byte, ok bool, err error) {
	if q.What == queryMissing {
		answer, err = json.Marshal(n.missingGroups())
		return answer, true, err
	}
	if q.What != queryDisconnect && q.What != queryDisconnectHere && q.What != queryOnlineHere {
		return nil, false, nil
	}
	if err := (arity{1, 1}).count(q); err != nil {
		return nil, true, err
	}
	var result any
	switch q.What {
	case queryOnlineHere:
		result = []int{n.door.SessionsOf(q.App, q.Args[0])}
	case queryDisconnectHere:
		var x lockout
		err = json.Unmarshal([]byte(q.Args[0]), &x)
		result = []int{n.dir.lockOut(x)}
	default:
		result, err = n.disconnect(ctx, p, q.Args[0])
	}
	if err != nil {
		return nil, true, err
	}
	answer, err = json.Marshal(result)
	return answer, true, err
}
