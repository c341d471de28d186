package sandbox

import (
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/feature/function/sandbox/guest"
)

// The limits of what a worker keeps in memory.
const (
	maxCacheBytes = 512 << 20     // all programs and instances
	maxAppBytes   = 192 << 20     // those that one app's running calls use
	instanceIdle  = time.Minute   // until an unused instance is dropped
	programIdle   = 6 * time.Hour // compiling takes seconds
)

// programKey includes the app, so that no app can supply or observe another's code.
type programKey struct {
	app  string
	kind Kind
	hash string
}

type program struct {
	key   programKey
	ready chan struct{} // closed once code or err is set
	code  *guest.Program
	err   error

	// Guarded by cache.mu.
	users int
	bytes int
	used  time.Time
	idle  []*instance // the most recently used is last
}

type instance struct {
	*guest.Instance
	program  *program
	function string
	bytes    int
	used     time.Time
}

// cache holds programs and instances within a budget of memory. To make room, it evicts from
// the app with the most idle memory: the least recently used instance, or else program.
type cache struct {
	maxBytes, maxAppBytes int

	mu        sync.Mutex
	programs  map[programKey]*program
	inUse     map[string]int // bytes by app
	bytes     int
	instances int
	garbage   []func() // closes what was removed, once mu is unlocked
	sweeper   *time.Timer
	sweepAt   time.Time // zero if the timer is not set
}

func newCache() *cache {
	return &cache{maxBytes: maxCacheBytes, maxAppBytes: maxAppBytes, programs: map[programKey]*program{}, inUse: map[string]int{}}
}

func (c *cache) unlock() {
	garbage := c.garbage
	c.garbage = nil
	c.mu.Unlock()
	for _, free := range garbage {
		free()
	}
}

func (c *cache) use(app string, bytes int) {
	if c.inUse[app] += bytes; c.inUse[app] == 0 {
		delete(c.inUse, app)
	}
}

// pin returns a program, which stays until unpin. If it is new, the caller must call loaded.
// It returns nil if the app uses too much memory.
func (c *cache) pin(key programKey) (p *program, isNew bool) {
	c.mu.Lock()
	defer c.unlock()
	if p = c.programs[key]; p == nil {
		p, isNew = &program{key: key, ready: make(chan struct{})}, true
		c.programs[key] = p
	}
	if p.users == 0 && !isNew {
		if c.inUse[key.app]+p.bytes > c.maxAppBytes {
			return nil, false
		}
		c.use(key.app, p.bytes)
	}
	p.users++
	return p, isNew
}

// loaded sets the outcome of loading a pinned program. After an error, the next pin tries again.
func (c *cache) loaded(p *program, code *guest.Program, err error) {
	c.mu.Lock()
	defer c.unlock()
	if p.code, p.err = code, err; err != nil {
		delete(c.programs, p.key)
		c.use(p.key.app, -p.bytes)
		c.bytes, p.bytes = c.bytes-p.bytes, 0
	}
	close(p.ready)
}

// repin adds a user to a pinned program.
func (c *cache) repin(p *program) {
	c.mu.Lock()
	defer c.unlock()
	p.users++
}

func (c *cache) unpin(p *program) {
	c.mu.Lock()
	defer c.unlock()
	if p.users--; p.users == 0 {
		p.used = time.Now()
		c.use(p.key.app, -p.bytes)
		c.sweepBy(p.used.Add(programIdle))
	}
}

// reserve adds to the size of a program or instance that is in use, if there is room.
func (c *cache) reserve(app string, size *int, bytes int) bool {
	c.mu.Lock()
	defer c.unlock()
	if c.inUse[app]+bytes > c.maxAppBytes {
		return false
	}
	for c.bytes+bytes > c.maxBytes {
		if !c.evict() {
			return false
		}
	}
	*size += bytes
	c.bytes += bytes
	c.use(app, bytes)
	return true
}

// take returns an instance of a pinned program, for one call. A new one has not started.
// It returns nil if the app uses too much memory.
func (c *cache) take(p *program, function string) (in *instance, isNew bool) {
	c.mu.Lock()
	defer c.unlock()
	for i, in := range slices.Backward(p.idle) {
		if in.function != function {
			continue
		}
		if c.inUse[p.key.app]+in.bytes > c.maxAppBytes {
			return nil, false
		}
		p.idle = slices.Delete(p.idle, i, i+1)
		c.use(p.key.app, in.bytes)
		return in, false
	}
	in = &instance{program: p, function: function}
	in.Instance = p.code.NewInstance(func(bytes int) bool { return c.reserve(p.key.app, &in.bytes, bytes) })
	c.instances++
	return in, true
}

// put keeps an instance for the next call, or closes it if it cannot take one.
func (c *cache) put(in *instance) {
	c.mu.Lock()
	defer c.unlock()
	c.use(in.program.key.app, -in.bytes)
	if !in.Usable() {
		c.discard(in)
		return
	}
	in.used = time.Now()
	in.program.idle = append(in.program.idle, in)
	c.sweepBy(in.used.Add(instanceIdle))
}

func (c *cache) discard(in *instance) {
	c.bytes -= in.bytes
	c.instances--
	c.garbage = append(c.garbage, in.Close)
}

// shrink removes a program's oldest idle instance, or the program itself if it has none.
func (c *cache) shrink(p *program) {
	if len(p.idle) > 0 {
		c.discard(p.idle[0])
		p.idle = slices.Delete(p.idle, 0, 1)
		return
	}
	delete(c.programs, p.key)
	c.bytes -= p.bytes
	c.garbage = append(c.garbage, p.code.Close)
}

// expiry returns when shrink is due, or false if there is nothing to remove.
func (p *program) expiry() (time.Time, bool) {
	if len(p.idle) > 0 {
		return p.idle[0].used.Add(instanceIdle), true
	}
	return p.used.Add(programIdle), p.users == 0
}

// evict removes one idle instance or program, and reports whether there was any.
func (c *cache) evict() bool {
	idle := map[string]int{}
	for key, p := range c.programs {
		if p.users == 0 {
			idle[key.app] += p.bytes
		}
		for _, in := range p.idle {
			idle[key.app] += in.bytes
		}
	}
	var victim *program
	var due time.Time
	for key, p := range c.programs {
		at, ok := p.expiry()
		if ok && (victim == nil || idle[key.app] > idle[victim.key.app] || idle[key.app] == idle[victim.key.app] && at.Before(due)) {
			victim, due = p, at
		}
	}
	if victim != nil {
		c.shrink(victim)
	}
	return victim != nil
}

func (c *cache) sweepBy(at time.Time) {
	if !c.sweepAt.IsZero() && !c.sweepAt.After(at) {
		return
	}
	c.sweepAt = at
	if c.sweeper == nil {
		c.sweeper = time.AfterFunc(time.Until(at), func() { c.sweep(time.Now()) })
	} else {
		c.sweeper.Reset(time.Until(at))
	}
}

// sweep removes what has expired by a time.
func (c *cache) sweep(now time.Time) {
	c.mu.Lock()
	defer c.unlock()
	if c.sweepAt = (time.Time{}); c.sweeper != nil {
		c.sweeper.Stop()
	}
	for key, p := range c.programs {
		for c.programs[key] == p {
			at, ok := p.expiry()
			if !ok {
				break
			}
			if at.After(now) {
				c.sweepBy(at)
				break
			}
			c.shrink(p)
		}
	}
}

// close frees everything. No call may be running.
func (c *cache) close() { c.sweep(time.Now().Add(2 * programIdle)) }

// cacheStats is the content of a cache.
type cacheStats struct{ instances, programs, bytes uint64 }

func (c *cache) stats() cacheStats {
	c.mu.Lock()
	defer c.unlock()
	return cacheStats{uint64(c.instances), uint64(len(c.programs)), uint64(c.bytes)}
}
