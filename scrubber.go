package starling

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// scrubber removes from this node's disk what is left of rooms that have moved to where their
// policy forbids this region: without it that would go when logs are cut and tables compacted,
// in time. It notes them in the store, so that a restart changes nothing.
type scrubber Node

// noteScrub is the first byte of the keys of these notes: the group follows, then the room.
const noteScrub = 's'

// scrubEvery is how often it looks whether rooms are forgotten by now.
const scrubEvery = 5 * time.Second

// scrubWithin bounds one try: a backup may hold what is to go.
const scrubWithin = 10 * time.Minute

// moved notes that a room has moved to a group, if that must have no replica here.
func (s *scrubber) moved(dir *directory.State, id room.ID, to uint32) error {
	g, ok := dir.Group(to)
	if !ok || g.Allows(s.cfg.Region) {
		return nil
	}
	held, err := s.host.Held()
	var notes []consensus.Note
	for _, group := range held {
		if group != 0 && s.knows(group, id) {
			notes = append(notes, scrubNote(group, id))
		}
	}
	if len(notes) == 0 { // there may have been pending sends to it, all the same
		notes = append(notes, scrubNote(0, id))
	}
	if err != nil {
		return err
	}
	return s.host.Keep(notes...)
}

func scrubNote(group uint32, id room.ID) consensus.Note {
	key := binary.BigEndian.AppendUint32([]byte{noteScrub}, group)
	return consensus.Note{Key: append(key, id.App+"\x00"+id.Room...), Value: []byte{1}}
}

// knows reports whether a group here has, or had, a room; also if it cannot tell now.
func (s *scrubber) knows(group uint32, id room.ID) bool {
	known := false
	err := s.host.Read(group, func(r consensusReader) { _, known = room.Moved(r, id) })
	return known || err != nil || s.has(group, id)
}

// has reports whether this node still has something of a room that its group is to forget, or
// that is to be sent there; also if it cannot tell now.
func (s *scrubber) has(group uint32, id room.ID) (some bool) {
	err := s.host.Read(group, func(r consensusReader) {
		_, here := room.Load(r, id)
		_, left := room.Left(r, id)
		some = here || left || room.Arriving(r, id)
	})
	return some || err != nil && s.host.Has(group) || s.pending.Waits(id)
}

// run scrubs the groups whose rooms are forgotten, until ctx ends.
func (s *scrubber) run(ctx context.Context) {
	for ctx.Err() == nil {
		wait(ctx, scrubEvery)
		if err := errors.Join(s.look(ctx), s.orderOwed(ctx), s.ordered(ctx)); err != nil && ctx.Err() == nil {
			s.log.Warn("what was removed is still on the disk", "err", err)
		}
	}
}

func (s *scrubber) look(ctx context.Context) error {
	due, waits := map[uint32][]consensus.Note{}, map[uint32]bool{}
	err := s.host.Notes([]byte{noteScrub}, func(n consensus.Note) error {
		group := binary.BigEndian.Uint32(n.Key[1:])
		app, name, _ := bytes.Cut(n.Key[5:], []byte{0})
		waits[group] = waits[group] || s.has(group, room.ID{App: string(app), Room: string(name)})
		due[group] = append(due[group], consensus.Note{Key: bytes.Clone(n.Key)})
		return nil
	})
	for group, notes := range due {
		if err != nil {
			return err
		}
		if waits[group] {
			continue
		}
		within, cancel := context.WithTimeout(ctx, scrubWithin)
		err = s.host.Scrub(within, group)
		cancel()
		if err == nil {
			s.log.Info("audit: what was left of rooms that must not be here is removed", "group", group, "rooms", len(notes))
			err = s.host.Keep(notes...)
		}
	}
	return err
}

// noteOwed is the first byte of the keys of scrubs that this node is to order: the group follows, then how
// many it had had by then, and the hour at whose end it is due.
const noteOwed = 'o'

// owe notes that a group is to be scrubbed within scrubAfter, where it may not know that by itself: after
// an app was removed, or a user who had taken all back before, which is in its log all the same.
func (s *scrubber) owe(group uint32) error {
	key := binary.BigEndian.AppendUint32([]byte{noteOwed}, group)
	key = binary.BigEndian.AppendUint64(key, s.scrubs(group))
	return s.host.Keep(consensus.Note{Key: binary.BigEndian.AppendUint64(key, s.hour()), Value: []byte{1}})
}

func (s *scrubber) hour() uint64 { return uint64(s.env.Now().UnixNano() / int64(scrubAfter/s.hurry)) }

func (s *scrubber) scrubs(group uint32) (n uint64) {
	_ = s.host.Read(group, func(r consensusReader) { n = room.Scrubs(r) }) // without a replica: one more does no harm
	return n
}

// orderOwed orders the scrubs that are due, unless there has been one meanwhile.
func (s *scrubber) orderOwed(ctx context.Context) error {
	var due [][]byte
	err := s.host.Notes([]byte{noteOwed}, func(n consensus.Note) error {
		if binary.BigEndian.Uint64(n.Key[13:]) != s.hour() {
			due = append(due, bytes.Clone(n.Key))
		}
		return nil
	})
	for _, key := range due {
		var failed error
		if group := binary.BigEndian.Uint32(key[1:]); s.scrubs(group) <= binary.BigEndian.Uint64(key[5:]) {
			failed = s.order(ctx, group)
		}
		if failed == nil {
			failed = s.host.Keep(consensus.Note{Key: key})
		}
		err = errors.Join(err, failed)
	}
	return err
}

// order has all replicas of a group scrub their disks.
func (s *scrubber) order(ctx context.Context, group uint32) error {
	ctx, cancel := context.WithTimeout(ctx, toldWithin)
	defer cancel()
	_, err := (*Node)(s).proposeWait(ctx, group, scrubCommand)
	return err
}

var scrubCommand = room.Command{ID: room.ID{App: directory.SystemApp, Room: "scrub"}, Kind: room.Scrub}
