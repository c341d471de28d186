// Package scan searches the rooms of a local replica.
//
// A search reads the rooms' own events, newest first, in blocks. It skips the blocks in which
// the stored index (package index) rules out a hit, so its results are those of reading all.
//
// All searches of a node take turns in short slices. Each slice is one read of the
// replica, so searches use at most one core and never hold up an apply.
package scan

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// A request returns a position to continue from after it has read pageBlocks blocks or run for pageTime.
	pageBlocks = 8192
	pageTime   = time.Second
	// MaxTime is when a request that has not advanced fails as overloaded.
	MaxTime = 3 * time.Second
	// maxRequests limits the requests in progress. One app may have half of them.
	maxRequests = 512
	// overloadDelay is the retry delay of an overloaded node.
	overloadDelay = 500 * time.Millisecond
)

// Config configures an Engine. Zero values select the defaults.
type Config struct {
	// PageBlocks is how many blocks one request reads.
	PageBlocks int
	// Sending reports whether sends of this node wait for their acks. It may be nil.
	Sending func() bool
	// Now decides which TTLs have passed; nil means time.Now.
	Now func() time.Time
}

// Replica is the data of one group.
type Replica struct {
	// Read calls read with a consistent view.
	Read func(read func(index.View)) error
	// Select is index.Index.Select.
	Select func(index.Selection) index.Candidates
	// Decrypter returns the decoder of a room's events.
	Decrypter func(room.ID) Decrypter
	// MayLeave reports whether a room's content may go to the node that asks.
	MayLeave func(room.ID) bool
}

// Decrypter decodes events. Err reports the first text that it could not decrypt.
type Decrypter interface {
	Decode([]byte) (room.Event, error)
	Err() error
}

// Engine runs the searches of one node.
type Engine struct {
	cfg   Config
	pacer *pacer

	buffer   blockBuffer // only for the holder of the pacer's turn
	mentions mentionCache

	blocksRead, blocksSkipped atomic.Uint64
}

// New returns an Engine.
func New(cfg Config) *Engine {
	cfg.PageBlocks = cmp.Or(cfg.PageBlocks, pageBlocks)
	if cfg.Now == nil {
		cfg.Now = time.Now
	}
	p := newPacer()
	p.sending = cfg.Sending
	return &Engine{cfg: cfg, pacer: p}
}

// Applied notes that the node has applied an event, which makes searches leave more
// processor time to others. It does not block.
func (e *Engine) Applied() { e.pacer.applied() }

// Stats are an Engine's counters.
type Stats struct {
	BlocksRead, BlocksSkipped uint64
}

// Stats returns the current counters.
func (e *Engine) Stats() Stats {
	return Stats{e.blocksRead.Load(), e.blocksSkipped.Load()}
}

// Search returns the newest hits of a request, as far as its budget reaches.
func (e *Engine) Search(ctx context.Context, replica Replica, req *peerop.SearchRequest) (peerop.SearchResult, error) {
	j, err := newJob(e, replica, req)
	if err == nil {
		err = e.run(ctx, req.App, replica, j)
	}
	if err != nil {
		return peerop.SearchResult{}, err
	}
	return j.result(), nil
}

// task is work that is done in short steps.
type task interface {
	// begin is called before the first step on each new view of the replica.
	begin()
	step(r index.View) error
	// done reports whether the task can end after it has run for some time.
	done(elapsed time.Duration) bool
}

// sliceSteps ends a slice when the clock does not, as in simulated time.
const sliceSteps = 64

// run does a task in slices.
func (e *Engine) run(ctx context.Context, app string, replica Replica, t task) error {
	if !e.pacer.admit(app) {
		return wire.Errorf(wire.CodeOverloaded, "too many searches are in progress on this node; retry later").After(overloadDelay)
	}
	defer e.pacer.leave(app)
	start, done := time.Now(), false
	for !done {
		if time.Since(start) > MaxTime {
			return wire.Errorf(wire.CodeOverloaded, "the search made no progress in %v; retry later, or narrow it with in:", MaxTime).After(overloadDelay)
		}
		err := e.pacer.slice(ctx, app, func(end time.Time) (err error) {
			readErr := replica.Read(func(r index.View) {
				t.begin()
				for range sliceSteps {
					err = t.step(r)
					now := time.Now()
					if done = err != nil || t.done(now.Sub(start)); done || now.After(end) {
						return
					}
				}
			})
			return cmp.Or(readErr, err)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
