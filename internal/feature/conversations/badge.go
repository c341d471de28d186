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
)

const (
	// badgeTimeout limits the wait for rooms. A group that misses it is left out for badgeRetryDelay,
	// and its rooms keep their last counts.
	badgeTimeout, badgeRetryDelay = 750 * time.Millisecond, 5 * time.Second
	// lagInterval is how often a replica is read while it lacks a deletion.
	lagInterval   = 50 * time.Millisecond
	maxBadgeBytes = 64 << 20
	// badgeLifetime is how long an unused tally and its watches are kept at least.
	badgeLifetime = 30 * time.Minute
)

// badges caches the unread counts of notified users, so that a badge derives only the rooms that
// have changed since the last one.
type badges struct {
	inboxes  cache[room.ID, *tally]
	silent   sync.Map      // by group, when to ask it again
	catchUps chan struct{} // a slot for each running read of catchUpTally

	// changes counts the events of local rooms and the reports on watched ones, by the hash of their ID.
	// resets counts for all.
	changes [1 << 16]atomic.Uint32
	resets  atomic.Uint32
}

var badgeSeed = maphash.MakeSeed()

func (b *badges) counter(id room.ID) *atomic.Uint32 {
	return &b.changes[maphash.Comparable(badgeSeed, id)%uint64(len(b.changes))]
}

// Changes returns a number that changes when a local replica or a feed reports an event of a room, other
// than those that no list shows. What was read after a call is current while the result stays the same.
func (s *Service) Changes(id room.ID) uint32 {
	return s.badges.counter(id).Load() + s.badges.resets.Load()
}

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
	unread, _ := s.Unread(ctx, UnreadQuery{Group: group, Inbox: inbox})
	return unread.Badge
}

// UnreadQuery is the argument of [Service.Unread].
type UnreadQuery struct {
	Group  uint32
	Inbox  room.ID
	Head   uint64 // the last event of the inbox that the caller has read, or 0
	Recent []Recent
	// Prompt does not wait for the rooms of other regions. They keep their last counts.
	Prompt bool
}

// Unread is like Badge. If derived is false, the result has only the badge of the stored entries.
func (s *Service) Unread(ctx context.Context, q UnreadQuery) (unread Unread, derived bool) {
	now := s.cfg.Cluster.Now().UnixMilli()
	if s.Enabled() {
		t, ok := s.badges.inboxes.get(q.Inbox)
		if !ok {
			t = &tally{busy: make(chan struct{}, 1)}
		}
		t.busy <- struct{}{}
		defer func() { <-t.busy }()
		unchanged := q.Head != 0 && q.Head == t.head && t.changes == s.Changes(q.Inbox)
		if unchanged || s.loadTally(q.Group, q.Inbox, t) == nil {
			return t.sum(q.Recent, s.recount(ctx, q, t), now), true
		}
	}
	_ = s.cfg.Replicas.Read(q.Group, func(r consensus.Reader) { unread.Badge = room.Badge(r, q.Inbox, now) })
	return unread, false
}

// recount derives the rooms that may have changed, and returns those that it could not read.
func (s *Service) recount(ctx context.Context, q UnreadQuery, t *tally) (unknown []string) {
	ctx, cancel := context.WithTimeout(ctx, badgeTimeout)
	defer cancel()
	lacksDeletion := func(r Recent) bool {
		known := t.rooms[r.Room]
		return known != nil && known.head < r.Deletion && !slices.Contains(unknown, r.Room)
	}
	start := time.Now()
	unknown = s.deriveTally(ctx, q.Inbox, t, q.Prompt)
	for slices.ContainsFunc(q.Recent, lacksDeletion) && time.Since(start) < badgeTimeout/2 && ctx.Err() == nil {
		backoff.Sleep(ctx, lagInterval)
		unknown = s.deriveTally(ctx, q.Inbox, t, q.Prompt)
	}
	if q.Prompt {
		s.planCorrection(q, t, len(unknown) > 0)
	}
	return unknown
}

func (t *tally) sum(recent []Recent, unknown []string, now int64) Unread {
	total := Unread{Rooms: unknown}
	add := func(name string, messages uint64, archived bool, r *roomTally) {
		if total.Rooms = append(total.Rooms, name); !archived && r.mutedUntil <= now {
			total.Badge += messages
		}
	}
	for name, r := range t.rooms {
		if r.unread > 0 {
			add(name, r.unread, r.archived, r)
		}
	}
	for _, news := range recent {
		r := t.rooms[news.Room]
		if r == nil {
			continue
		}
		total.Stale = total.Stale || r.head < news.Deletion
		for _, seq := range news.Unread {
			if seq > max(r.head, r.read) {
				add(news.Room, 1, r.archived && !r.returns, r)
			}
		}
	}
	return total
}
