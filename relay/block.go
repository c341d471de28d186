package relay

import (
	"slices"
	"sort"

	"github.com/starling-im/starling/wire"
)

// A block holds consecutive events of a room, contiguous and in wire format (wire.Run). Written
// bytes never change, so readers keep slices of them without a lock or a copy.
type block struct {
	first         uint64 // the seq of the first event
	run           []byte // grows within its capacity
	ends          []int32
	traced        [][]byte // the traced events (wire.EventTrace); they alias run
	accessChanges []accessChange
	oldestTarget  uint64 // the lowest seq that an event changes, or 0
}

// An accessChange marks an event that may change read access, for one user or for everyone.
type accessChange struct {
	index    int // in the block
	user     string
	everyone bool
	kind     wire.Kind // of the event
	merged   *[]byte   // the event, if it is a join of several users; it aliases the block's run
}

// joins reports whether the change is a join of several users that includes this one.
func (r *accessChange) joins(user string) bool {
	e, err := wire.DecodeEvent(*r.merged)
	return err == nil && slices.Contains(e.Detail.GetUsers(), user)
}

// A chunk is a part of a block.
type chunk struct {
	run          []byte
	events       int
	traced       [][]byte      // the traced events; shared with the block
	accessChange *accessChange // set if the last event may change read access
	oldestTarget uint64        // that of the block
}

// above drops the events up to seq known, but keeps their access change. last is the chunk's last seq.
func (c chunk) above(known, last uint64) chunk {
	if last-uint64(c.events) >= known {
		return c
	}
	n := int(last - min(last, known))
	c.run, c.events, c.traced = wire.Run(wire.SplitRun(c.run)[c.events-n:]), n, nil
	return c
}

const (
	// A room's first block has minBlockBytes, and each next one doubles, up to maxBlockBytes. Only
	// a block with a single large event is bigger.
	maxBlockBytes = 16 << 10
	minBlockBytes = 512
	// The sizes of one element of block.ends, block.traced and block.accessChanges.
	endEntryBytes, tracedEntryBytes, accessEntryBytes = 4, 24, 48
)

// newBlock returns an empty block for an event with seq first. before is the size of the previous
// block. The size is at most limit, unless the event needs more.
func newBlock(first uint64, event []byte, before, limit int) *block {
	size := max(min(max(minBlockBytes, 2*before), maxBlockBytes, limit), wire.RunSize(len(event)))
	return &block{first: first, run: make([]byte, 0, size)}
}

// blockOf returns a block that holds the given consecutive events.
func blockOf(first uint64, events [][]byte) *block {
	size := 0
	for _, e := range events {
		size += wire.RunSize(len(e))
	}
	b := &block{first: first, run: make([]byte, 0, size), ends: make([]int32, 0, len(events))}
	for _, e := range events {
		b.add(e)
	}
	return b
}

// fits reports whether an event can be added.
func (b *block) fits(event []byte) bool { return len(b.run)+wire.RunSize(len(event)) <= cap(b.run) }

func (b *block) add(event []byte) {
	b.run = wire.AppendToRun(b.run, event)
	b.ends = append(b.ends, int32(len(b.run)))
	if wire.EventTrace(event) != nil {
		b.traced = append(b.traced, b.run[len(b.run)-len(event):])
	}
	if target := wire.EventTarget(event); target != 0 && (b.oldestTarget == 0 || target < b.oldestTarget) {
		b.oldestTarget = target
	}
	if user, everyone := wire.EventRights(event); user != "" || everyone {
		change := accessChange{index: len(b.ends) - 1, user: user, everyone: everyone, kind: wire.EventKind(event)}
		if wire.EventMerged(event) {
			change.merged = new(b.run[len(b.run)-len(event):])
		}
		b.accessChanges = append(b.accessChanges, change)
	}
}

// next is the seq after the last event.
func (b *block) next() uint64 { return b.first + uint64(len(b.ends)) }

// bytes is the memory that the block holds.
func (b *block) bytes() int {
	return cap(b.run) + endEntryBytes*cap(b.ends) + tracedEntryBytes*cap(b.traced) + accessEntryBytes*cap(b.accessChanges)
}

// has reports whether the event after a position is in the block.
func (b *block) has(after uint64) bool { return after+1 >= b.first && after+1 < b.next() }

// after returns the events after a position in the block: as many as fit in limit bytes, and at
// least one. The chunk ends at the first event that may change read access.
func (b *block) after(after uint64, limit int) chunk {
	from := int(after + 1 - b.first)
	start := 0
	if from > 0 {
		start = int(b.ends[from-1])
	}
	n, end := len(b.ends)-from, len(b.run)
	if end-start > limit {
		n = max(1, sort.Search(n, func(i int) bool { return int(b.ends[from+i])-start > limit }))
		end = int(b.ends[from+n-1])
	}
	change := b.firstAccessChange(from, n)
	if change != nil {
		n = change.index - from + 1
		end = int(b.ends[change.index])
	}
	return chunk{b.run[start:end:end], n, b.tracedOf(from, n), change, b.oldestTarget}
}

// firstAccessChange returns the first access change in the n events starting at index from, or nil.
func (b *block) firstAccessChange(from, n int) *accessChange {
	i := sort.Search(len(b.accessChanges), func(i int) bool { return b.accessChanges[i].index >= from })
	if i < len(b.accessChanges) && b.accessChanges[i].index < from+n {
		return &b.accessChanges[i]
	}
	return nil
}

// tracedOf returns the traced events among the n events starting at index from.
func (b *block) tracedOf(from, n int) [][]byte {
	if len(b.traced) == 0 {
		return nil
	}
	before := func(i int) int {
		return sort.Search(len(b.traced), func(k int) bool { return wire.EventSeq(b.traced[k]) >= b.first+uint64(i) })
	}
	i, j := before(from), before(from+n)
	return b.traced[i:j:j]
}
