package conversations

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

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
		if r == nil || r.stored.Seq != e.Seq || r.stored.TsMs != e.TsMs {
			c := e.Detail.Conversation.Known()
			removeTexts(c)
			stored := &wire.Event{Seq: e.Seq, TsMs: e.TsMs, Detail: &wire.Detail{Conversation: wire.ConversationOf(c)}}
			r = &roomTally{stored: stored, changes: s.badges.counter(room.ID{App: inbox.App, Room: name})}
		}
		r.local = r.local && blocks.version == t.blocks.version
		rooms[name] = r
	}
	t.digest, t.head, t.changes, t.rooms = digest, head, changes, rooms
	t.blocks = blocks
	s.badges.inboxes.put(inbox, t, len(rooms)*roomTallyBytes+8*len(blocks.Authors))
	return nil
}

// deriveTally is one attempt of recount.
func (s *Service) deriveTally(ctx context.Context, inbox room.ID, t *tally) (unknown []string) {
	var items, asked []*item
	view, resets := &inboxView{id: inbox, blocks: t.blocks}, s.badges.resets.Load()
	for _, r := range t.rooms {
		if changes := r.changes.Load() + resets; !r.local || r.seen != changes {
			it := newItem(view, r.stored)
			if r.seen, items = changes, append(items, it); !s.badges.isSilent(s.cfg.Router.LikelyGroup(it.id)) {
				asked = append(asked, it)
			}
		}
	}
	s.derive(ctx, asked)
	for _, it := range asked {
		if !it.reached && errors.Is(ctx.Err(), context.DeadlineExceeded) && !s.cfg.Replicas.Has(it.group) {
			s.badges.silent.Store(it.group, time.Now().Add(badgeRetryDelay))
		}
	}
	for _, it := range items {
		r := t.rooms[it.id.Room]
		if r.local = it.found && !it.stale() && !it.remote; it.stale() {
			unknown = append(unknown, it.id.Room)
		}
		it.result.Mentions = nil // they change no count
		if c := s.conversation(ctx, it); !it.stale() || c.Head > r.head {
			r.head, r.unread = c.Head, c.Unreads()
		}
	}
	return unknown
}

func (b *badges) isSilent(group uint32) bool {
	until, ok := b.silent.Load(group)
	return ok && time.Now().Before(until.(time.Time))
}
