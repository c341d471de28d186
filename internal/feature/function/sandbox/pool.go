package sandbox

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/feature/function/sandbox/guest"
)

// The limits of a pool. Those on calls apply separately to beforeSend and to all other exports.
const (
	maxCalls        = 1024 // in the worker at once
	maxAppCalls     = 32
	maxWaitingCalls = 1024       // per app, beyond maxAppCalls
	workerHeapBytes = 1280 << 20 // the worker is restarted beyond it
	maxNameBytes    = 4096       // of the names in a call, together
)

// Restarts of the worker.
const (
	firstRestartDelay = 50 * time.Millisecond
	maxRestartDelay   = 30 * time.Second
	// maxAwaitedDelay is the longest delay that calls wait for. During a longer one they fail at once.
	maxAwaitedDelay = 200 * time.Millisecond
	// stableAfter is how long a worker must run for the delay to start over.
	stableAfter = time.Minute
)

// Config configures a Pool.
type Config struct {
	// Command starts the worker: a program that calls ServeWorker. If nil, guests run in this process.
	Command []string
	// CacheDir, if set, keeps the compiled JavaScript engine. Apps' code is never stored there.
	CacheDir string
	Log      *slog.Logger
}

// Pool runs guests. Use New, then Run.
type Pool struct {
	cfg          Config
	pingInterval time.Duration
	buildBytes   uint64
	calls        *scheduler
	checks       *scheduler // for beforeSend, so that sends do not wait for handlers that hang in a host call
	builds       *scheduler
	wanted       chan struct{} // a call waits for the worker
	counters     counters

	mu      sync.Mutex
	session *session
	down    error         // if set, calls do not wait for a session
	changed chan struct{} // closed and replaced when one of the two changes
}

// New returns a pool. The worker starts on first use.
func New(cfg Config) *Pool {
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	return &Pool{
		cfg: cfg, pingInterval: time.Second, buildBytes: buildProcessBytes, wanted: make(chan struct{}, 1), changed: make(chan struct{}),
		calls: newScheduler(maxCalls, maxAppCalls, maxWaitingCalls), checks: newScheduler(maxCalls, maxAppCalls, maxWaitingCalls),
		builds: newScheduler(maxBuilds, 1, maxWaitingBuilds),
	}
}

// Run supervises the worker until ctx ends. A worker's failure is never the node's.
func (p *Pool) Run(ctx context.Context) error {
	defer p.publish(nil, guest.Errorf(Unavailable, "the node is stopping"))
	for failures := 0; ; failures++ {
		select {
		case <-p.wanted:
		case <-ctx.Done():
			return nil
		}
		begin := time.Now()
		cause := p.runWorker(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if time.Since(begin) > stableAfter {
			failures = 0
		}
		delay := backoff.Exponential(firstRestartDelay, maxRestartDelay, failures)
		p.counters.failures.Add(1)
		p.cfg.Log.Warn("the function worker stopped", "err", cause, "restart_in", delay)
		if delay > maxAwaitedDelay {
			p.publish(nil, guest.Errorf(Unavailable, "the function worker keeps failing: %v", cause))
		}
		backoff.Sleep(ctx, delay)
		p.publish(nil, nil) // waiting calls ask again
	}
}

// runWorker runs one worker, and returns why it ended.
func (p *Pool) runWorker(ctx context.Context) error {
	s := p.startSession(ctx, workerHeapBytes)
	defer s.close()
	if err := s.waitReady(); err != nil {
		return err
	}
	p.cfg.Log.Info("the function worker started", "pid", s.pid)
	for _, warning := range s.warnings {
		p.cfg.Log.Warn(warning)
	}
	p.publish(s, nil)
	<-s.ctx.Done()
	p.publish(nil, nil)
	p.want() // functions are in use, so the next call should find a worker
	return s.cause()
}

func (p *Pool) want() {
	select {
	case p.wanted <- struct{}{}:
	default:
	}
}

func (p *Pool) publish(s *session, down error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.session, p.down = s, down
	close(p.changed)
	p.changed = make(chan struct{})
}

// connect returns the running worker, and has it started if necessary.
func (p *Pool) connect(ctx context.Context) (*session, error) {
	for {
		p.mu.Lock()
		s, down, changed := p.session, p.down, p.changed
		p.mu.Unlock()
		if down != nil {
			return nil, down
		}
		if s != nil && s.ctx.Err() == nil {
			return s, nil
		}
		p.want()
		select {
		case <-changed:
		case <-ctx.Done():
			return nil, guest.Errorf(Unavailable, "the time ran out while the function worker was starting")
		}
	}
}

// Warm compiles a module and starts an instance, so that the first call is fast.
func (p *Pool) Warm(ctx context.Context, app, function string, m Module) error {
	_, err := p.run(ctx, frameWarm, &Call{App: app, Function: function, Module: m})
	return err
}

// Call calls an export. ctx bounds the elapsed time.
func (p *Pool) Call(ctx context.Context, c Call) (Result, error) {
	result, err := p.run(ctx, frameCall, &c)
	p.counters.calls[outcomeIndex[KindOf(err)]].Add(1)
	p.counters.steps.Add(result.Steps)
	return result, err
}

func (p *Pool) run(ctx context.Context, kind frameType, c *Call) (Result, error) {
	if err := c.check(); err != nil {
		return Result{}, err
	}
	if ctx.Err() != nil {
		return Result{}, errNoTurn
	}
	slots := p.calls
	if c.Export == "beforeSend" {
		slots = p.checks
	}
	begin := time.Now()
	if err := slots.acquire(ctx, c.App); err == errQueueFull {
		return Result{}, guest.Errorf(Busy, "the app has %d calls running and %d waiting on this node, which is the limit", maxAppCalls, maxWaitingCalls)
	} else if err != nil {
		return Result{}, errNoTurn
	}
	defer slots.release(c.App)
	waited := time.Since(begin)
	s, err := p.connect(ctx)
	if err != nil {
		return Result{}, busyIfStarved(ctx, err, begin, waited)
	}
	waited = time.Since(begin)
	steps := c.Steps
	if steps == 0 {
		steps = DefaultSteps
	}
	var result Result
	answer := func(f *frame) ([]byte, error) {
		result.Ran = result.Ran || f.kind == frameHost
		return c.answer(ctx, f)
	}
	done, err := s.request(ctx, answer, kind,
		[]byte(c.App), []byte(c.Function), []byte(c.Module.Kind), []byte(c.Module.Hash), []byte(c.Export), c.Input, c.Context, number(steps))
	if done != nil {
		result = Result{Output: done.fields[2], Ran: done.number(3) != 0, Steps: done.number(5), MemoryByteMillis: done.number(6)}
		p.counters.starts.Add(done.number(4))
		waited += time.Duration(done.number(7))
	}
	return result, busyIfStarved(ctx, err, begin, waited)
}

// busyIfStarved turns a missed deadline into Busy if the call spent most of its time waiting.
// Otherwise load alone would make healthy functions fail, and let messages past their checks.
func busyIfStarved(ctx context.Context, err error, begin time.Time, waited time.Duration) error {
	if kind := KindOf(err); kind != Timeout && kind != Unavailable || ctx.Err() != context.DeadlineExceeded {
		return err
	}
	if deadline, _ := ctx.Deadline(); waited > deadline.Sub(begin)/2 {
		return guest.Errorf(Busy, "the time ran out after the function waited %v for its turn", waited.Round(time.Millisecond))
	}
	return err
}

func (c *Call) check() error {
	switch size := len(c.Input) + len(c.Context); {
	case c.Module.Kind != JavaScript && c.Module.Kind != Wasm:
		return guest.Errorf(Invalid, "unknown kind of module %q", c.Module.Kind)
	case c.Module.Hash == "" || c.Module.Load == nil:
		return guest.Errorf(Invalid, "the module has no hash or no code")
	case size > MaxInputBytes:
		return guest.Errorf(Invalid, "the input has %d bytes; the limit is %d", size, MaxInputBytes)
	case len(c.App)+len(c.Function)+len(c.Module.Hash)+len(c.Export) > maxNameBytes:
		return guest.Errorf(Invalid, "the names in the call have more than %d bytes", maxNameBytes)
	}
	return nil
}

// answer answers a question of the worker.
func (c *Call) answer(ctx context.Context, f *frame) (data []byte, err error) {
	what, limit := "the result of "+f.text(0), MaxInputBytes
	switch {
	case f.kind == frameLoad:
		what, limit = "the code", MaxModuleBytes
		data, err = c.Module.Load()
	case c.Host == nil:
		data, err = silent{}.Host(f.text(0), nil)
	default:
		data, err = c.Host(ctx, f.text(0), f.fields[1])
	}
	if len(data) > limit {
		return nil, fmt.Errorf("%s has %d bytes; the limit is %d", what, len(data), limit)
	}
	return data, err
}
