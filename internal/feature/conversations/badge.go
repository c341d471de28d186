package conversations

import (
	"context"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// badgeTimeout limits the wait for rooms. A group that misses it is left out for badgeRetryDelay,
	// and its rooms keep their last counts.
	badgeTimeout, badgeRetryDelay = 750 * time.Millisecond, 5 * time.Second
	// lagInterval is how often a replica is read while it lacks a deletion.
	lagInterval   = 50 * time.Millisecond
	maxBadgeBytes = 64 << 20
)

// badges caches the unread counts of notified users, so that a badge derives only the rooms that
// have changed since the last one.
type badges struct {
	inboxes cache[room.ID, *tally]
	silent  sync.Map // by group, when to ask it again

	// changes counts the events of local rooms, by the hash of their ID. resets counts for all.
	changes [1 << 16]atomic.Uint32
	resets  atomic.Uint32
}

var badgeSeed = maphash.MakeSeed()

func (b *badges) counter(id room.ID) *atomic.Uint32 {
	return &b.changes[maphash.Comparable(badgeSeed, id)%uint64(len(b.changes))]
}

// Changes returns a number that changes when a local replica applies an event of a room, other than
// those that no list shows. What was read after a call is current while the result stays the same.
func (s *Service) Changes(id room.ID) uint32 {
	return s.badges.counter(id).Load() + s.badges.resets.Load()
}

// tally has the counts of one inbox.
type tally struct {
	busy    chan struct{} // a lock for the fields below
	digest  [8]byte       // of the inbox when rooms were read
	head    uint64
	changes uint32
	blocks  blockList
	rooms   map[string]*roomTally
}

type roomTally struct {
	stored       *wire.Event // without texts
	changes      *atomic.Uint32
	seen         uint32 // changes plus badges.resets, before the room was read
	local        bool   // it was read in a local replica, so changes is reliable
	head, unread uint64
}

// roomTallyBytes estimates a roomTally with its event.
const roomTallyBytes = 1400

// Recent is what the leader of a room has reported, and a near replica may still lack.
type Recent struct {
	Room     string
	Unread   []uint64 // messages that were unread
	Deletion uint64   // the last event that has deleted a message
}

// Unread counts a user's unread messages.
type Unread struct {
	Badge uint64 // without muted and archived conversations
	// Rooms lists the conversations that have any, or could not be read.
	Rooms []string
	// Stale reports that a room was counted without its Recent.Deletion.
	Stale bool
}

// Badge returns the unread messages of all conversations that are neither muted nor archived.
// The inbox is in a group with a local replica.
func (s *Service) Badge(ctx context.Context, group uint32, inbox room.ID) uint64 {
	unread, _ := s.Unread(ctx, group, inbox, 0, nil)
	return unread.Badge
}

// Unread is like Badge. If derived is false, the result has only the badge of the stored entries.
// head is the last event of the inbox that the caller has read, or 0.
func (s *Service) Unread(ctx context.Context, group uint32, inbox room.ID, head uint64, recent []Recent) (unread Unread, derived bool) {
	now := s.cfg.Cluster.Now().UnixMilli()
	if s.Enabled() {
		t, ok := s.badges.inboxes.get(inbox)
		if !ok {
			t = &tally{busy: make(chan struct{}, 1)}
		}
		t.busy <- struct{}{}
		defer func() { <-t.busy }()
		if unchanged := head != 0 && head == t.head && t.changes == s.Changes(inbox); unchanged || s.loadTally(group, inbox, t) == nil {
			return t.sum(recent, s.recount(ctx, inbox, t, recent), now), true
		}
	}
	_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) { unread.Badge = room.Badge(r, inbox, now) })
	return unread, false
}

// recount derives the rooms that may have changed, and returns those that it could not read.
func (s *Service) recount(ctx context.Context, inbox room.ID, t *tally, recent []Recent) (unknown []string) {
	ctx, cancel := context.WithTimeout(ctx, badgeTimeout)
	defer cancel()
	lacksDeletion := func(r Recent) bool {
		known := t.rooms[r.Room]
		return known != nil && known.head < r.Deletion && !slices.Contains(unknown, r.Room)
	}
	start := time.Now()
	for unknown = s.deriveTally(ctx, inbox, t); slices.ContainsFunc(recent, lacksDeletion) && time.Since(start) < badgeTimeout/2 && ctx.Err() == nil; {
		backoff.Sleep(ctx, lagInterval)
		unknown = s.deriveTally(ctx, inbox, t)
	}
	return unknown
}

func (t *tally) sum(recent []Recent, unknown []string, now int64) Unread {
	total := Unread{Rooms: unknown}
	add := func(name string, messages uint64, c *wire.Conversation) {
		if total.Rooms = append(total.Rooms, name); !c.Archived && int64(c.MutedUntilMs) <= now {
			total.Badge += messages
		}
	}
	for name, r := range t.rooms {
		if r.unread > 0 {
			add(name, r.unread, r.stored.Detail.Conversation)
		}
	}
	for _, news := range recent {
		if r := t.rooms[news.Room]; r != nil && r.head < news.Deletion {
			total.Stale = true
		}
		for _, seq := range news.Unread {
			if r := t.rooms[news.Room]; r != nil && seq > max(r.head, r.stored.Detail.Conversation.ReadSeq) {
				add(news.Room, 1, r.stored.Detail.Conversation)
			}
		}
	}
	return total
}
