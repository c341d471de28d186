package conversations

import (
	"context"
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// tally has the counts of one inbox.
type tally struct {
	busy    chan struct{} // a lock for the fields below
	digest  [8]byte       // of the inbox when rooms were read
	head    uint64
	changes uint32
	blocks  blockList
	rooms   map[string]*roomTally
	// catchingUp reports that catchUpTally is running, and lacks that a badge has gone without some rooms
	// since that last looked.
	catchingUp, lacks bool
}

type roomTally struct {
	// These are from the inbox's event.
	stored         string // encoded, without texts
	seq, read      uint64
	ts, mutedUntil int64
	archived       bool // until the derived entry shows that the conversation has returned
	returns        bool // the next message ends archived

	changes      *atomic.Uint32
	seen         uint32  // changes plus badges.resets, before the room was read
	tracked      bool    // it was read in a local replica or is watched, so changes is reliable
	source       *source // where it is watched, or nil
	head, unread uint64
}

// roomTallyBytes estimates a roomTally with its event and its name.
const roomTallyBytes = 320

func (s *Service) newRoomTally(app string, e *wire.Event) *roomTally {
	c := e.Detail.Conversation.Known()
	removeTexts(c)
	stored := wire.EncodeEvent(&wire.Event{Seq: e.Seq, TsMs: e.TsMs, Detail: &wire.Detail{Conversation: wire.ConversationOf(c)}})
	return &roomTally{
		stored: string(stored), seq: e.Seq, read: c.Read, ts: e.TsMs, mutedUntil: int64(c.Muted), archived: c.Archived,
		returns: c.ReturnsWithAnyMessage(), changes: s.badges.counter(room.ID{App: app, Room: c.Room}),
	}
}

// loadTally reads the entries of an inbox if it has changed. Unchanged entries keep their counts.
func (s *Service) loadTally(group uint32, inbox room.ID, t *tally) error {
	var events [][]byte
	var digest [8]byte
	var head uint64
	changes, blocks := s.Changes(inbox), t.blocks
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		state, _ := room.Load(r, inbox)
		if head, digest = state.Head, [8]byte(state.Digest[:]); digest != t.digest {
			events, _ = room.Entries(r, inbox, 0, math.MaxInt32)
			blocks = blocks.current(r, inbox)
		}
	})
	if err != nil {
		return err
	}
	if digest == t.digest {
		t.changes = changes
		return nil
	}
	rooms := make(map[string]*roomTally, len(events))
	for _, b := range events {
		e, err := wire.DecodeEvent(b)
		if err != nil {
			return err
		}
		name := e.Detail.GetConversation().GetRoom()
		if name == "" || isScheduled(e) {
			continue
		}
		r := t.rooms[name]
		if r == nil || r.seq != e.Seq || r.ts != e.TsMs {
			r = s.newRoomTally(inbox.App, e)
		}
		r.tracked = r.tracked && blocks.version == t.blocks.version
		rooms[name] = r
	}
	t.digest, t.head, t.changes, t.rooms = digest, head, changes, rooms
	t.blocks = blocks
	s.badges.inboxes.put(inbox, t, len(rooms)*roomTallyBytes+8*len(blocks.Authors))
	return nil
}

// recounted is a room of a tally that is being derived.
type recounted struct {
	*item
	tally *roomTally
	seen  uint32
}

// outdated returns the rooms whose counts may have changed.
func (s *Service) outdated(inbox room.ID, t *tally) (rooms []recounted) {
	view, resets := &inboxView{id: inbox, blocks: t.blocks}, s.badges.resets.Load()
	var working, lost []*source
	for _, r := range t.rooms {
		switch {
		case r.source == nil, slices.Contains(working, r.source):
		case !slices.Contains(lost, r.source) && s.delivers(r.source):
			s.keepForBadges(r.source)
			working = append(working, r.source)
		default:
			lost, r.tracked, r.source = append(lost, r.source), false, nil
		}
		if changes := r.changes.Load() + resets; !r.tracked || r.seen != changes {
			stored, _ := wire.DecodeEvent([]byte(r.stored)) // this node has encoded it
			it := newItem(view, stored)
			it.tallied, rooms = true, append(rooms, recounted{it, r, changes})
		}
	}
	return rooms
}

// deriveTally is one attempt of recount. If prompt is set, it does not ask distant groups.
func (s *Service) deriveTally(ctx context.Context, inbox room.ID, t *tally, prompt bool) (unknown []string) {
	rooms := s.outdated(inbox, t)
	var asked []*item
	for _, r := range rooms {
		if !s.fromMirror(r.item) && !s.badges.isSilent(s.cfg.Router.LikelyGroup(r.id)) {
			asked = append(asked, r.item)
		}
	}
	if prompt {
		asked = s.nearby(ctx, asked)
	}
	s.derive(ctx, asked)
	for _, it := range asked {
		if !it.reached && errors.Is(ctx.Err(), context.DeadlineExceeded) && !s.cfg.Replicas.Has(it.group) {
			s.badges.silent.Store(it.group, time.Now().Add(badgeRetryDelay))
		}
	}
	unknown, _ = s.count(ctx, t, rooms)
	return unknown
}

// count stores the results of rooms. It returns those that are unknown, and whether a count has changed.
func (s *Service) count(ctx context.Context, t *tally, rooms []recounted) (unknown []string, changed bool) {
	for _, it := range rooms {
		r := it.tally
		reportsChanges := !it.remote || it.source != nil && !it.cutOff
		r.seen, r.source = it.seen, it.source
		isCurrent := it.found && !it.stale() && it.inbox.blocks.version == t.blocks.version
		r.tracked = isCurrent && reportsChanges
		if it.stale() {
			unknown = append(unknown, it.id.Room)
		}
		it.result.Mentions = nil // they change no count
		if c := s.conversation(ctx, it.item); !it.stale() || c.Head > r.head {
			changed = changed || r.unread != c.Unreads() || r.archived != c.Archived
			r.head, r.unread, r.archived = c.Head, c.Unreads(), c.Archived
		}
	}
	return unknown, changed
}

func (b *badges) isSilent(group uint32) bool {
	until, ok := b.silent.Load(group)
	return ok && time.Now().Before(until.(time.Time))
}
