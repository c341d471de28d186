package scan

import (
	"container/list"
	"math"
	"strings"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/feature/search/fulltext"
	"github.com/starling-im/starling/room"
)

const (
	// blockEvents is how many events share a filter. Block n starts with seq n*blockEvents+1.
	blockEvents = 32
	// segmentBlocks is how many blocks are evicted together.
	segmentBlocks = 64
	// hotTime protects a room's filters from the other rooms of its app. Without it, a search of
	// more history than fits would evict each filter just before the next search needs it.
	hotTime = time.Minute

	// The memory that the cache counts besides filters and names.
	entryBytes   = 480
	segmentBytes = 64
	blockBytes   = 40
	// maxGrowth is the most that one more block can add to the cache.
	maxGrowth = 2*fulltext.MaxFilterBytes + entryBytes + segmentBytes + segmentBlocks*blockBytes
)

func blockOf(seq uint64) uint64 { return (seq - 1) / blockEvents }

func firstSeq(block uint64) uint64 { return block*blockEvents + 1 }

// block is what the cache knows about blockEvents events.
type block struct {
	filter  fulltext.Filter
	firstTS int64
	// amended has a bit for each message whose stored event is not its current state.
	amended uint32
	built   bool
}

type segment struct {
	blocks []block
	bytes  int64
}

type roomKey struct {
	group uint32
	id    room.ID
}

// entry holds the blocks of one room. They are correct for the history up to head, which
// msgID identifies: a message ID is derived from the hash chain of all events before it.
type entry struct {
	key   roomKey
	epoch uint64
	stay  uint32
	head  uint64
	msgID string

	segments map[uint64]*segment
	used     time.Time
	// element is the entry's place in its app's list. It is nil while the entry has no segments.
	element *list.Element
}

// block returns a cached block, or nil.
func (e *entry) block(n uint64) *block {
	if s := e.segments[n/segmentBlocks]; s != nil && int(n%segmentBlocks) < len(s.blocks) && s.blocks[n%segmentBlocks].built {
		return &s.blocks[n%segmentBlocks]
	}
	return nil
}

func (e *entry) oldestSegment() uint64 {
	oldest := uint64(math.MaxUint64)
	for n := range e.segments {
		oldest = min(oldest, n)
	}
	return oldest
}

func (e *entry) overhead() int64 { return entryBytes + int64(len(e.key.id.App)+len(e.key.id.Room)) }

// appEntries are the entries of one app, most recently used first.
type appEntries struct {
	list.List
	bytes int64
}

// cache holds filters up to a limit. When it is full, the app that uses the most gives way.
type cache struct {
	limit   int64
	bytes   atomic.Int64
	entries map[roomKey]*entry
	apps    map[string]*appEntries
}

func newCache(limit int64) *cache {
	return &cache{limit: limit, entries: map[roomKey]*entry{}, apps: map[string]*appEntries{}}
}

// open returns a room's entry. A new one enters the cache with its first block.
func (c *cache) open(key roomKey) *entry {
	e := c.entries[key]
	if e == nil {
		e = &entry{key: key}
	} else {
		c.apps[key.id.App].MoveToFront(e.element)
	}
	e.used = time.Now()
	return e
}

func (c *cache) count(e *entry, bytes int64) {
	c.apps[e.key.id.App].bytes += bytes
	c.bytes.Add(bytes)
}

// reserve evicts until block n of an entry fits. It returns false if all that it could evict is worth more.
func (c *cache) reserve(e *entry, n uint64) bool {
	for c.bytes.Load()+maxGrowth > c.limit {
		own := c.apps[e.key.id.App]
		largest := own
		for _, a := range c.apps {
			if largest == nil || a.bytes > largest.bytes {
				largest = a
			}
		}
		if largest == nil {
			return false
		}
		victim := largest.Back().Value.(*entry)
		if largest == own && time.Since(victim.used) < hotTime {
			if victim = e; e.oldestSegment() >= n/segmentBlocks {
				return false
			}
		}
		c.dropSegment(victim, victim.oldestSegment())
	}
	return true
}

// put stores a block for which reserve has made space.
func (c *cache) put(e *entry, n uint64, b block) {
	if e.element == nil {
		e.key.id = room.ID{App: strings.Clone(e.key.id.App), Room: strings.Clone(e.key.id.Room)}
		if c.apps[e.key.id.App] == nil {
			c.apps[e.key.id.App] = new(appEntries)
		}
		e.segments, e.element, c.entries[e.key] = map[uint64]*segment{}, c.apps[e.key.id.App].PushFront(e), e
		c.count(e, e.overhead())
	}
	grown := int64(len(b.filter))
	s := e.segments[n/segmentBlocks]
	if s == nil {
		s = new(segment)
		e.segments[n/segmentBlocks] = s
		grown += segmentBytes
	}
	i := int(n % segmentBlocks)
	if more := i + 1 - len(s.blocks); more > 0 {
		s.blocks = append(make([]block, 0, i+1), s.blocks...)[:i+1]
		grown += int64(more) * blockBytes
	}
	s.blocks[i] = b
	s.bytes += grown
	c.count(e, grown)
}

func (c *cache) dropBlock(e *entry, n uint64) {
	if b := e.block(n); b != nil {
		e.segments[n/segmentBlocks].bytes -= int64(len(b.filter))
		c.count(e, -int64(len(b.filter)))
		*b = block{}
	}
}

func (c *cache) dropSegment(e *entry, n uint64) {
	c.count(e, -e.segments[n].bytes)
	if delete(e.segments, n); len(e.segments) > 0 {
		return
	}
	c.count(e, -e.overhead())
	app := c.apps[e.key.id.App]
	if app.Remove(e.element); app.Len() == 0 {
		delete(c.apps, e.key.id.App)
	}
	delete(c.entries, e.key)
	e.element = nil
}

func (c *cache) drop(e *entry) {
	for n := range e.segments {
		c.dropSegment(e, n)
	}
}

func (c *cache) dropUnused(before time.Time) {
	for _, app := range c.apps {
		for app.Len() > 0 && app.Back().Value.(*entry).used.Before(before) {
			c.drop(app.Back().Value.(*entry))
		}
	}
}
