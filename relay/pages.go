package relay

import (
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// pages caches a topic's latest history reads, so that subscribers at nearby positions share one.
type pages struct {
	mu  sync.Mutex
	all []*page // the newest first
}

// A page is one history read, in progress or complete.
type page struct {
	after      uint64
	generation uint64
	done       chan struct{}
	block      *block // nil if there were no events
	err        error
}

const (
	// maxPages limits the pages cached per topic. pageBytes is the size of one read.
	maxPages  = 4
	pageBytes = 64 << 10
	// pageTries limits how many pages one caller waits for.
	pageTries = 4
	// pageNear is how many events past the start of a read in progress a caller may be to share it.
	pageNear = 64
	// pageTimeout bounds a read, pageTTL how long a page is kept.
	pageTimeout = 15 * time.Second
	pageTTL     = time.Second
)

// forget empties the cache.
func (p *pages) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = nil
}

// get returns a block of the topic's history with the event after a position, nil if there
// is none yet.
func (p *pages) get(ctx context.Context, t *topic, after, generation uint64) (*block, error) {
	t.hub.stats.readers.Add(1)
	defer t.hub.stats.readers.Add(-1)
	for range pageTries {
		pg, mine := p.take(after, generation)
		if mine && !t.hub.spawn(func() { p.read(t, pg) }) {
			return nil, errHubClosed
		}
		select {
		case <-pg.done:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		if pg.err != nil || pg.after == after || pg.block != nil && pg.block.has(after) {
			return pg.block, pg.err
		}
	}
	return nil, wire.Errorf(wire.CodeUnavailable, "too many concurrent history reads of room %q; retry later", t.id.Room)
}

// take returns a page that has, or may get, the event after a position. If mine is true, the caller
// must read the page.
func (p *pages) take(after, generation uint64) (pg *page, mine bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, pg := range p.all {
		select {
		case <-pg.done:
			if pg.generation == generation && pg.block != nil && pg.block.has(after) {
				return pg, false
			}
		default:
			if pg.generation == generation && pg.after <= after && after-pg.after <= pageNear {
				return pg, false
			}
		}
	}
	pg = &page{after: after, generation: generation, done: make(chan struct{})}
	p.all = append([]*page{pg}, p.all[:min(len(p.all), maxPages-1)]...)
	return pg, true
}

// read fills pg from the feed and schedules its eviction.
func (p *pages) read(t *topic, pg *page) {
	defer close(pg.done)
	ctx, cancel := context.WithTimeout(t.hub.ctx, pageTimeout)
	defer cancel()
	t.hub.stats.pages.Add(1)
	events, err := t.hub.cfg.Feed.Read(ctx, t.id, pg.after, pageBytes)
	if err == nil {
		err = checkContiguous(t, pg.after, events)
	}
	if pg.err = err; err == nil && len(events) > 0 {
		pg.block = blockOf(pg.after+1, events)
	}
	if pg.block == nil {
		p.drop(pg.done)
		return
	}
	done := pg.done // the timer must not keep an evicted page in memory
	time.AfterFunc(pageTTL, func() { p.drop(done) })
}

// drop evicts the page that has this done channel.
func (p *pages) drop(done chan struct{}) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, x := range p.all {
		if x.done == done {
			p.all = append(p.all[:i:i], p.all[i+1:]...)
			return
		}
	}
}
