package index

import (
	"cmp"
	"context"
	"crypto/cipher"
	"iter"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
)

// A View is a replica's rooms and its index at one moment. Without an index it finds everything.
type View struct {
	room.Reader
	index   *Index
	derived consensus.Reader
}

// Read calls fn with a view of a replica.
func (x *Index) Read(group uint32, fn func(View)) error {
	return x.cfg.Store.Read(group, func(data, derived consensus.Reader) { fn(View{data, x, derived}) })
}

func (v View) cipherOf(app string) cipher.Block {
	if v.index == nil {
		return nil
	}
	record, _ := v.derived.Get(appKey(tableKey, app))
	return v.index.cipherOf(app, record)
}

// Blocks are the events of a room that may match. The zero value has all events.
type Blocks struct {
	// Indexed is the seq after which all events may match.
	Indexed uint64
	list    []uint64 // the earlier blocks that may
}

// Add adds the block of an event.
func (b *Blocks) Add(seq uint64) {
	if i, found := slices.BinarySearch(b.list, BlockOf(seq)); !found && seq <= b.Indexed {
		b.list = slices.Insert(b.list, i, BlockOf(seq))
	}
}

// Next returns the first seq from a given one on that may match.
func (b Blocks) Next(seq uint64) uint64 {
	next := b.Indexed + 1
	if i, _ := slices.BinarySearch(b.list, BlockOf(seq)); i < len(b.list) {
		next = FirstSeq(b.list[i])
	}
	return max(seq, next)
}

// Prev returns the last seq up to a given one that may match, or 0.
func (b Blocks) Prev(seq uint64) uint64 {
	if seq > b.Indexed || seq == 0 {
		return seq
	}
	i, _ := slices.BinarySearch(b.list, BlockOf(seq)+1)
	if i == 0 {
		return 0
	}
	return min(seq, FirstSeq(b.list[i-1]+1)-1)
}

// Gaps returns the longest ranges of seqs in which nothing matches, in order, as their first and last seq.
func (b Blocks) Gaps(limit int) (gaps [][2]uint64) {
	for seq := uint64(1); seq <= b.Indexed; {
		next := b.Next(seq)
		if next > seq {
			gaps = append(gaps, [2]uint64{seq, next - 1})
		}
		seq = FirstSeq(BlockOf(next) + 1)
	}
	slices.SortFunc(gaps, func(p, q [2]uint64) int { return cmp.Compare(q[1]-q[0], p[1]-p[0]) })
	gaps = gaps[:min(len(gaps), limit)]
	slices.SortFunc(gaps, func(p, q [2]uint64) int { return cmp.Compare(p[0], q[0]) })
	return gaps
}

// Find returns the blocks of a room that meet all needs. Any one of its keys meets a need. Edits after
// Blocks.Indexed are not reflected in the blocks of their messages.
func (v View) Find(id room.ID, state *room.State, needs [][]uint64) (found Blocks) {
	block := v.cipherOf(id.App)
	if block == nil || len(needs) == 0 {
		return found
	}
	h, ok := loadHeader(v.derived, id)
	if !ok || !h.describes(v, id, state) {
		return found
	}
	hasher := h.hasher(block, id)
	for _, s := range h.segments {
		withAny := func(keys ...uint64) (blocks []uint64) {
			for _, key := range keys {
				blocks = union(blocks, s.appendBlocks(nil, v.derived, id, hasher.ofKey(key)))
			}
			return blocks
		}
		blocks := withAny(needs[0]...)
		for i := 1; i < len(needs) && len(blocks) > 0; i++ {
			others := withAny(needs[i]...)
			blocks = slices.DeleteFunc(blocks, func(n uint64) bool { _, both := slices.BinarySearch(others, n); return !both })
		}
		if s.unreadable {
			blocks = union(blocks, withAny(uint64(unreadable)))
		}
		found.list = append(found.list, blocks...)
	}
	found.Indexed, found.list = h.head(), slices.Compact(found.list) // two segments can share a block
	return found
}

// Tagged returns the blocks of a room that have any of the tags.
func (v View) Tagged(id room.ID, tags ...Tag) Blocks {
	state, ok := room.Load(v, id)
	if !ok {
		return Blocks{}
	}
	need := make([]uint64, len(tags))
	for i, t := range tags {
		need[i] = uint64(t)
	}
	return v.Find(id, &state, [][]uint64{need})
}

// A Selection is the rooms of an app, after a name, that may have any of some tags. It includes the deleted
// rooms that still have data. Without tags it is all rooms.
type Selection struct {
	App, After string
	Tags       []Tag

	needs [][]uint64 // see PublicWith
}

// ReadRooms calls fn with a view of a replica, and with the selected rooms in order.
func (x *Index) ReadRooms(group uint32, s Selection, fn func(View, iter.Seq[room.Info])) error {
	candidates := x.Select(group, s)
	return x.Read(group, func(v View) { fn(v, candidates.After(v, s.After)) })
}

// Candidates are the selected rooms of a replica, which can be read in several views.
type Candidates struct {
	selection Selection
	group     uint32
	backlog   *backlog // nil if all rooms must be listed
	unindexed []string
}

// Select must precede the views, because a room leaves the backlog after its tags are stored.
func (x *Index) Select(group uint32, s Selection) Candidates {
	b, unindexed := x.unindexedRooms(group, s)
	return Candidates{s, group, b, unindexed}
}

// After returns the rooms after a name, in order.
func (c Candidates) After(v View, name string) iter.Seq[room.Info] {
	c.selection.After = name
	if c.backlog == nil || !v.index.isTracking(c.group, c.backlog) {
		return v.allRooms(c.selection)
	}
	return v.taggedRooms(c.selection, c.unindexed)
}

func (v View) allRooms(s Selection) iter.Seq[room.Info] {
	return func(yield func(room.Info) bool) {
		for after, more := s.After, true; more; {
			page := room.List(v, s.App, after, replica.ScanPage)
			for _, info := range page {
				if after = info.ID.Room; !yield(info) {
					return
				}
			}
			more = len(page) == replica.ScanPage
		}
	}
}

func (v View) taggedRooms(s Selection, unindexed []string) iter.Seq[room.Info] {
	block := v.cipherOf(s.App)
	if _, hasIndex := v.derived.Get(appKey(tableKey, s.App)); hasIndex && block == nil {
		return v.allRooms(s)
	}
	return func(yield func(room.Info) bool) {
		for after, more := s.After, true; more; {
			first, _ := slices.BinarySearch(unindexed, after+"\x00")
			names := slices.Clone(unindexed[first:min(len(unindexed), first+replica.ScanPage)])
			if block != nil {
				h, rest := newHasher(block, ""), Selection{s.App, after, append(slices.Clip(s.Tags), unreadable), s.needs}
				names = v.appendChannels(v.appendTagged(names, h, rest), h, rest)
			}
			slices.Sort(names)
			names = slices.Compact(names)
			more = len(names) >= replica.ScanPage // further ones may be missing
			for _, after = range names[:min(len(names), replica.ScanPage)] {
				id := room.ID{App: s.App, Room: after}
				if state, ok := room.Load(v, id); ok && !yield(room.Info{ID: id, State: state}) {
					return
				}
			}
		}
	}
}

// appendTagged appends the next replica.ScanPage rooms of each tag.
func (v View) appendTagged(names []string, h *hasher, s Selection) []string {
	for _, t := range s.Tags {
		prefix, limit := tagPrefix(s.App, h.ofTag(t)), len(names)+replica.ScanPage
		from, to := slices.Concat(prefix, []byte(s.After), []byte{0}), slices.Concat(prefix[:len(prefix)-1], []byte{1})
		v.derived.Scan(from, to, func(key, _ []byte) bool {
			names = append(names, string(key[len(prefix):]))
			return len(names) < limit
		})
	}
	return names
}

// ScanRooms is replica.Replicas.ScanRooms for a selection.
func (x *Index) ScanRooms(ctx context.Context, group uint32, s Selection, visit func([]room.Info) (more bool, err error)) error {
	for ctx.Err() == nil {
		var page []room.Info
		err := x.ReadRooms(group, s, func(_ View, rooms iter.Seq[room.Info]) {
			for info := range rooms {
				if page = append(page, info); len(page) == replica.ScanPage {
					return
				}
			}
		})
		if err != nil || len(page) == 0 {
			return err
		}
		s.After = page[len(page)-1].ID.Room
		if more, err := visit(page); err != nil || !more || len(page) < replica.ScanPage {
			return err
		}
	}
	return ctx.Err()
}
