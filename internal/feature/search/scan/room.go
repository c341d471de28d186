package scan

import (
	"sort"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxSkips limits the blocks that one step skips.
	maxSkips = 512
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

	// entry is valid for the job's view with this number.
	entry *entry
	view  int
}

// advance searches the next block of a room or skips blocks, and reports whether any remain.
func (j *job) advance(r room.Reader, s *roomScan) (more bool, err error) {
	if s.view != j.view {
		state, ok := room.Load(r, s.id)
		if !ok {
			j.elsewhere[s.id.Room] = true
		}
		if !ok || !j.authorize(r, s, &state) {
			return false, nil
		}
		s.entry, s.next = j.engine.cache.open(roomKey{j.req.Group, s.id}), min(s.next, state.Head)
		if !j.engine.cache.validate(r, s.entry, &state) {
			return true, nil
		}
		s.view = j.view
	}
	sought := s.seek && s.next > s.floor
	if sought {
		s.seekTo(r, s.bound)
	}
	if s.next <= s.floor {
		return false, nil
	}
	skipped := 0
	for more = true; more && skipped < maxSkips; skipped++ {
		b := s.entry.block(blockOf(s.next))
		if b == nil || j.query.MayMatch(b.filter) {
			break
		}
		more = j.pass(s, b.firstTS)
	}
	if skipped > 0 { // another room may now be newer
		j.engine.blocksSkipped.Add(uint64(skipped))
		return more, nil
	}
	if sought { // every room must get past the cursor before a page can end, so this must be cheap
		s.seekInBlock(r)
		return s.next > s.floor && s.bound.TS >= j.req.Since, nil
	}
	firstTS, finished, err := j.searchBlock(r, s, blockOf(s.next))
	return err == nil && (!finished || j.pass(s, firstTS)), err
}

// pass moves a scan to before its current block, and reports whether anything remains.
func (j *job) pass(s *roomScan, firstTS int64) bool {
	first := firstSeq(blockOf(s.next))
	s.next = first - 1
	if p := (position{TS: firstTS, Room: s.id.Room, Seq: first}); p.Compare(s.bound) < 0 {
		s.bound = p
	}
	return s.next > s.floor && firstTS >= j.req.Since
}

// seekTo moves next to the end of the last block that starts before a position, or of the first block.
func (s *roomScan) seekTo(r room.Reader, p position) {
	blocks := 1 + sort.Search(int(blockOf(s.next)), func(i int) bool {
		n := uint64(i + 1)
		start := position{Room: s.id.Room, Seq: firstSeq(n)}
		if b := s.entry.block(n); b != nil {
			start.TS = b.firstTS
		} else if events := room.Read(r, s.id, start.Seq-1, 1, 0); len(events) > 0 {
			start.TS = wire.EventTime(events[0])
		}
		return start.Compare(p) >= 0
	})
	s.next, s.seek = min(s.next, uint64(blocks)*blockEvents), false
}

// seekInBlock moves next to the last event of its block that is before bound, and bound to just
// after that event. It looks only at the events' times.
func (s *roomScan) seekInBlock(r room.Reader) {
	before, last := s.bound, s.next
	s.next = firstSeq(blockOf(last)) - 1
	room.Visit(r, s.id, s.next, int(last-s.next), func(event []byte) {
		if p := (position{TS: wire.EventTime(event), Room: s.id.Room, Seq: s.next + 1}); p.Compare(before) < 0 {
			s.next, s.bound = p.Seq, position{TS: p.TS, Room: p.Room, Seq: p.Seq + 1}
		}
	})
}

// searchBlock reads a block, caches its filter and adds its hits. It returns the time of its
// first event, and whether it has finished the block.
func (j *job) searchBlock(r room.Reader, s *roomScan, n uint64) (firstTS int64, finished bool, err error) {
	j.blocksRead++
	j.engine.blocksRead.Add(1)
	in := blockReader{r: r, id: s.id, decrypter: j.replica.Decrypter(s.id), first: firstSeq(n)}
	if in.events = j.engine.buffer.read(r, s.id, in.first); len(in.events) == 0 {
		return 0, false, wire.Errorf(wire.CodeInternal, "event %d of room %q is missing", in.first, s.id.Room)
	}
	firstTS = wire.EventTime(in.events[0])
	if b := s.entry.block(n); b != nil {
		in.amended = b.amended
	} else {
		for _, seq := range room.Amended(r, s.id, in.first, in.first+blockEvents-1) {
			in.amended |= 1 << (seq - in.first)
		}
		if j.engine.cache.reserve(s.entry, n) {
			filter := in.filter(&j.engine.builder, &j.message)
			if err := in.err(); err != nil {
				return 0, false, err
			}
			j.engine.cache.put(s.entry, n, block{filter: filter, firstTS: firstTS, amended: in.amended, built: true})
			if !j.query.MayMatch(filter) {
				return firstTS, true, nil
			}
		}
	}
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
