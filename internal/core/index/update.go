package index

import (
	"bytes"
	"crypto/cipher"
	"maps"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
)

const (
	// One transaction indexes about stepEvents events or stepBytes of one room. A room counts as roomCost events.
	stepEvents, stepBytes, roomCost = 2048, 1 << 20, 16
	// postingsPerEvent is how many postings take as long to rewrite as one event to index.
	postingsPerEvent = 256
	// maxStaleBlocks ends a step whose edits and deletions have outdated that many blocks.
	maxStaleBlocks = 128
)

// An outcome is the state of a room's index after a step.
type outcome int

const (
	upToDate   outcome = iota
	unfinished         // another step can follow at once
	postponed          // the room stays in the backlog
)

// A step is one transaction on the index of a replica.
type step struct {
	*Index
	data  consensus.Reader
	tx    Tx
	spent int // events
	// records has the apps' key records, including those that this step has written.
	records     map[string][]byte
	outdatedKey bool
}

// cipherFor returns an app's hash key, which it creates if necessary, or nil if that must be replaced.
func (s *step) cipherFor(app string) cipher.Block {
	if s.records[app] == nil {
		stored, ok := s.tx.Get(appKey(tableKey, app))
		if s.records[app] = bytes.Clone(stored); !ok {
			s.records[app] = s.newKeyRecord(app)
			s.tx.Set(appKey(tableKey, app), s.records[app])
		}
	}
	if !s.isCurrent(app, s.records[app]) {
		s.outdatedKey = true
		return nil
	}
	return s.cipherOf(app, s.records[app])
}

// advance indexes the next events of a room, and returns the seq up to which it is indexed.
func (s *step) advance(id room.ID) (indexed uint64, _ outcome) {
	s.spent += roomCost
	state, exists := room.Load(s.data, id)
	h, found := loadHeader(s.tx, id)
	switch {
	case found && (!exists || !h.describes(s.data, id, &state)):
		s.drop(id, &h)
		return 0, unfinished
	case !exists || state.Removed() || h.head() == state.Head:
		return state.Head, upToDate
	case state.Deleted: // its events are being removed
		return state.Head, postponed
	}
	block, events := s.cipherFor(id.App), room.Read(s.data, id, h.head(), stepEvents, stepBytes)
	if block == nil || !endsAt(events, h.head()+uint64(len(events))) {
		return state.Head, postponed
	}
	h.channel = IsChannel(&state)
	u := &roomUpdate{step: s, id: id, header: h, hasher: h.hasher(block, id), tags: map[Tag]bool{}, stale: map[uint64]bool{}}
	u.run(&state, events)
	if u.head() < state.Head {
		return u.head(), unfinished
	}
	return u.head(), upToDate
}

// endsAt reports whether the last event has a seq. The copy of a site's group may have gaps.
func endsAt(events [][]byte, seq uint64) bool {
	if len(events) == 0 {
		return false
	}
	last, err := replica.DecodeEvent(events[len(events)-1])
	return err == nil && last.Seq == seq
}

// drop deletes the index of a room.
func (s *step) drop(id room.ID, h *header) {
	s.unlistChannel(id, h)
	s.tx.Delete(roomKey(tableHeader, id))
	scanPrefix(s.tx, roomKey(tablePage, id), func(key, _ []byte) bool {
		s.tx.Delete(key)
		return true
	})
	prefix := roomKey(tableRoom, id)
	scanPrefix(s.tx, prefix, func(key, _ []byte) bool {
		s.tx.Delete(append(tagPrefix(id.App, key[len(prefix):]), id.Room...))
		s.tx.Delete(key)
		return true
	})
}

// A roomUpdate adds events to the index of one room.
type roomUpdate struct {
	*step
	header
	id     room.ID
	hasher *hasher
	tags   map[Tag]bool
	stale  map[uint64]bool // indexed blocks whose messages the new events change
	// gained and lost are the listed hashes of the postings that the update adds to a channel, and removes.
	gained, lost []uint32
}

func (u *roomUpdate) run(state *room.State, events [][]byte) {
	added := &segment{after: u.head(), upto: u.head(), asOf: state.Head, isOpen: true}
	for len(events) > 0 && len(u.stale) < maxStaleBlocks {
		n := min(len(events), int(FirstSeq(BlockOf(added.upto+1)+1)-added.upto-1))
		added.postings = u.appendPostings(added.postings, added, added.upto+1, events[:n], func(e *room.Event) {
			u.msgID = e.MsgID
			u.noteChanges(e)
		})
		added.upto, events = added.upto+uint64(n), events[n:]
	}
	added.postings = sorted(added.postings)
	u.gained = u.appendListed(u.gained, added.postings...)
	u.rebuildStale()
	u.appendSegment(added)
	u.storeWords()
	for _, s := range u.segments {
		if s.isOpen {
			s.store(u.tx, u.id)
			u.spent += len(s.postings) / postingsPerEvent
		}
	}
	addRoomTags(u.id, state, func(t Tag) { u.tags[t] = true })
	u.storeTags()
	u.epoch, u.stay = room.Epoch(u.data, u.id), state.Stay
	u.tx.Set(roomKey(tableHeader, u.id), u.encode())
}

func sorted[T posting | uint32](list []T) []T {
	slices.Sort(list)
	return slices.Compact(list)
}

// appendPostings appends the postings of consecutive events in one block of a segment, and calls each for those events.
func (u *roomUpdate) appendPostings(postings []posting, in *segment, first uint64, events [][]byte, each func(*room.Event)) []posting {
	add := func(key uint64) { postings = append(postings, newPosting(u.hasher.ofKey(key), BlockOf(first))) }
	addTag := func(t Tag) {
		u.tags[t] = true
		add(uint64(t))
	}
	parties := room.Parties(u.id.Room)
	hasTexts := !room.NodesOnly(u.id.Room) && (len(parties) == 0 || u.id.Room != room.InboxID(parties[0]))
	decrypter, failed := u.cfg.Decrypter(u.id), false
	for _, encoded := range events {
		e, err := replica.DecodeEvent(encoded)
		if failed = failed || err != nil; hasTexts {
			e.Reword(decrypter.Text)
		}
		each(&e)
		addUserTags(u.data, u.id, &e, addTag)
		for _, tagger := range u.taggers {
			tagger(u.id, &e, addTag)
		}
	}
	if hasTexts && u.words != nil && u.words(u.data, u.id, first, events, decrypter, add) != nil {
		failed = true
	}
	if u.spent += len(events); failed || decrypter.Err() != nil {
		in.unreadable = true
		addTag(unreadable)
	}
	return postings
}

// noteChanges records the indexed blocks that an event outdates.
func (u *roomUpdate) noteChanges(e *room.Event) {
	changesMessages := e.Kind == room.Edit || e.Kind == room.Pin || e.Kind == room.Recall || e.Kind == room.Expire
	if !changesMessages || e.Detail == nil {
		return
	}
	first, last := max(e.Detail.Target, 1), max(e.Detail.Target, e.Detail.Upto)
	for _, s := range u.segments {
		for seq := max(first, s.after+1); seq <= min(last, s.upto) && e.Seq > s.asOf; seq = FirstSeq(BlockOf(seq) + 1) {
			u.stale[BlockOf(seq)] = true
		}
	}
}

// rebuildStale replaces the postings of the stale blocks.
func (u *roomUpdate) rebuildStale() {
	stale := slices.Sorted(maps.Keys(u.stale))
	for _, s := range u.segments {
		var fresh []posting
		for _, block := range stale {
			if first, last := max(FirstSeq(block), s.after+1), min(FirstSeq(block+1)-1, s.upto); first <= last {
				s.open(u.tx, u.id)
				events := room.Read(u.data, u.id, first-1, int(last+1-first), BlockEvents*stepBytes)
				fresh = u.appendPostings(fresh, s, first, events, func(*room.Event) {})
			}
		}
		if s.isOpen {
			kept := slices.DeleteFunc(s.postings, func(p posting) bool {
				_, isStale := slices.BinarySearch(stale, p.block())
				if isStale {
					u.lost = u.appendListed(u.lost, p)
				}
				return isStale
			})
			u.gained = u.appendListed(u.gained, fresh...)
			s.postings = union(kept, sorted(fresh))
		}
	}
}

// appendSegment adds a segment, and merges the last ones so that each is over twice as large as the next.
func (u *roomUpdate) appendSegment(added *segment) {
	for n := len(u.segments); n > 0; n-- {
		last := u.segments[n-1]
		if last.size() > 2*added.size() || !last.fits(added) {
			break
		}
		last.open(u.tx, u.id)
		last.absorb(added)
		added, u.segments = last, u.segments[:n-1]
	}
	u.segments = append(u.segments, added)
}

func (u *roomUpdate) storeTags() {
	for t := range u.tags {
		hash := u.hasher.ofTag(t)
		key := append(roomKey(tableRoom, u.id), hash...)
		if _, known := u.tx.Get(key); !known {
			u.tx.Set(key, nil)
			u.tx.Set(append(tagPrefix(u.id.App, hash), u.id.Room...), nil)
		}
	}
}
