package scan

import (
	"sort"

	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxUnindexed is how many unindexed events are searched for edits. With more, all blocks are read.
	maxUnindexed = 4096
	// matchBytes is how much text one step matches before it stops within a block.
	matchBytes = 16 << 10
)

// roomScan is a job's progress in one room.
type roomScan struct {
	id     room.ID
	hidden room.Hidden
	// The events after floor and up to next remain to be searched. All of them that count are before bound.
	floor, next uint64
	bound       position
	// seek is set while next may be far after bound.
	seek bool
	// authorized is the digest of the state in which the reader's access was checked.
	authorized [32]byte
	// me is the membership of the user who searches, if a mention of everyone matters to the query and to the room.
	me room.Standing

	// blocks may have hits in the room's state as of the job's view with this number.
	blocks index.Blocks
	state  room.State
	view   int
}

// advance searches the next block of a room or skips blocks, and reports whether any remain.
func (j *job) advance(r index.View, s *roomScan) (more bool, err error) {
	if s.view != j.view {
		state, ok := room.Load(r, s.id)
		if !ok {
			j.elsewhere[s.id.Room] = true
		}
		if !ok || !j.authorize(r, s, &state) {
			return false, nil
		}
		s.findBlocks(r, &state, j.query.Needs())
		s.next, s.view = min(s.next, state.Head), j.view
	}
	if previous := s.blocks.Prev(s.next); previous < s.next {
		j.engine.blocksSkipped.Add((s.next - previous + index.BlockEvents - 1) / index.BlockEvents)
		if s.next = previous; s.next > s.floor && s.lowerBound(r) { // another room may now be newer
			return s.bound.TS >= j.req.Since, nil
		}
	}
	if s.next <= s.floor {
		return false, nil
	}
	if s.seek { // every room must get past the cursor before a page can end, so this must be cheap
		s.seekTo(r, s.bound)
		s.seekInBlock(r)
		return s.next > s.floor && s.bound.TS >= j.req.Since, nil
	}
	firstTS, finished, err := j.searchBlock(r, s, index.BlockOf(s.next))
	return err == nil && (!finished || j.pass(s, firstTS)), err
}

// findBlocks updates blocks for a new state of the room. It adds the messages that unindexed events have changed.
func (s *roomScan) findBlocks(r index.View, state *room.State, needs [][]uint64) {
	checked := s.state.Head
	if sameHistory := s.state.Epoch == state.Epoch && s.state.Stay == state.Stay && checked <= state.Head; s.view == 0 || !sameHistory {
		s.blocks = r.Find(s.id, state, needs)
		checked = s.blocks.Indexed
	}
	if s.state = *state; state.Head-checked > maxUnindexed {
		s.blocks = index.Blocks{}
	}
	if s.blocks.Indexed == 0 || checked == state.Head {
		return
	}
	room.Visit(r, s.id, checked, int(state.Head-checked), func(event []byte) {
		if kind := room.Kind(wire.EventKind(event)); kind == room.Edit || kind == room.Pin {
			e, _ := wire.DecodeEvent(event)
			s.blocks.Add(max(1, e.GetDetail().GetTargetSeq()))
		}
	})
}

// timeOf returns the time of an event.
func (s *roomScan) timeOf(r room.Reader, seq uint64) (ts int64) {
	room.Visit(r, s.id, seq-1, 1, func(event []byte) { ts = wire.EventTime(event) })
	return ts
}

// lowerBound moves bound to just after next, and reports whether that is earlier.
func (s *roomScan) lowerBound(r room.Reader) bool {
	p := position{TS: s.timeOf(r, s.next), Room: s.id.Room, Seq: s.next + 1}
	if p.Compare(s.bound) >= 0 {
		return false
	}
	s.bound, s.seek = p, false
	return true
}

// pass moves a scan to before its current block, and reports whether anything remains.
func (j *job) pass(s *roomScan, firstTS int64) bool {
	first := index.FirstSeq(index.BlockOf(s.next))
	s.next = first - 1
	if p := (position{TS: firstTS, Room: s.id.Room, Seq: first}); p.Compare(s.bound) < 0 {
		s.bound = p
	}
	return s.next > s.floor && firstTS >= j.req.Since
}

// seekTo moves next to the end of the last block that starts before a position, or of the first block.
func (s *roomScan) seekTo(r room.Reader, p position) {
	blocks := 1 + sort.Search(int(index.BlockOf(s.next)), func(i int) bool {
		first := index.FirstSeq(uint64(i + 1))
		return position{TS: s.timeOf(r, first), Room: s.id.Room, Seq: first}.Compare(p) >= 0
	})
	s.next, s.seek = min(s.next, uint64(blocks)*index.BlockEvents), false
}

// seekInBlock moves next to the last event of its block that is before bound, and bound to just
// after that event. It looks only at the events' times.
func (s *roomScan) seekInBlock(r room.Reader) {
	before, last := s.bound, s.next
	s.next = index.FirstSeq(index.BlockOf(last)) - 1
	room.Visit(r, s.id, s.next, int(last-s.next), func(event []byte) {
		if p := (position{TS: wire.EventTime(event), Room: s.id.Room, Seq: s.next + 1}); p.Compare(before) < 0 {
			s.next, s.bound = p.Seq, position{TS: p.TS, Room: p.Room, Seq: p.Seq + 1}
		}
	})
}

// searchBlock reads a block and adds its hits. It returns the time of its
// first event, and whether it has finished the block.
func (j *job) searchBlock(r room.Reader, s *roomScan, n uint64) (firstTS int64, finished bool, err error) {
	j.blocksRead++
	j.engine.blocksRead.Add(1)
	in := blockReader{r: r, id: s.id, decrypter: j.replica.Decrypter(s.id), first: index.FirstSeq(n)}
	if in.events = j.engine.buffer.read(r, s.id, in.first); len(in.events) == 0 {
		return 0, false, wire.Errorf(wire.CodeInternal, "event %d of room %q is missing", in.first, s.id.Room)
	}
	firstTS = wire.EventTime(in.events[0])
	in.findAmended()
	finished = j.matchBlock(s, &in)
	return firstTS, finished, in.err()
}

// matchBlock adds the hits of a block. After matchBytes of text it notes where to continue and returns false.
func (j *job) matchBlock(s *roomScan, in *blockReader) (finished bool) {
	matched := 0
	for i := len(in.events) - 1; i >= 0; i-- {
		p := position{Room: s.id.Room, Seq: in.first + uint64(i)}
		if p.Seq > s.next || p.Seq <= s.floor || s.hidden.Covers(p.Seq) || in.excluded(i, j.matcher) {
			continue
		}
		if p.TS = wire.EventTime(in.events[i]); p.TS < j.req.Since || !j.wants(p) {
			return true
		}
		if matched >= matchBytes {
			s.next, s.bound = p.Seq, position{TS: p.TS, Room: p.Room, Seq: p.Seq + 1}
			return false
		}
		if p.Compare(j.req.Before) >= 0 || !in.load(i, &j.message) {
			continue
		}
		for _, text := range j.message.Texts {
			matched += len(text)
		}
		if s.me.Role < j.message.Everyone || p.Seq < s.me.Joined {
			j.message.Everyone = 0
		}
		if !j.matcher.Match(&j.message) {
			continue
		}
		// The code of folded pages has the last word on what the reader sees.
		view := room.Range{Reader: j.req.Reader, Now: j.engine.cfg.Now().UnixMilli(), Hidden: s.hidden}
		if said, ok := room.Folded(in.r, in.decrypter.Decode, s.id, p.Seq, view); ok && !said.Gone {
			j.addHit(j.hitOf(s.id.Room, &said))
		}
	}
	return true
}
