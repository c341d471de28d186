package block

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxComparedRooms limits the inbox entries that count for presence, the most recently
	// changed first.
	maxComparedRooms = 2000
	// roomsCacheTTL is how long a user's rooms are reused. A client starts to watch many users at
	// once, and each check needs the watcher's rooms.
	roomsCacheTTL = 2 * time.Second
	// maxCachedUsers limits the users in the cache.
	maxCachedUsers = 1024
)

// memberRooms returns the rooms of a user. The caller must not modify them.
func (s *Service) memberRooms(app, user string) (peerop.RoomHashes, error) {
	inbox := inboxOf(app, user)
	return s.rooms.get(inbox, func() (peerop.RoomHashes, error) {
		ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), checkTimeout)
		defer cancel()
		rooms, err := atInbox(ctx, s, inbox, peerop.MemberRooms, peerop.MemberRoomsArgs{App: app, User: user})
		if err != nil {
			s.cfg.Log.Debug("cannot read a user's rooms", "app", app, "user", user, "err", err)
		}
		return rooms, err
	})
}

// memberRoomsHere handles peerop.MemberRooms. It sorts RoomHashes.Rooms.
func (s *Service) memberRoomsHere(ctx context.Context, _ relay.Peer, a peerop.MemberRoomsArgs) (rooms peerop.RoomHashes, _ error) {
	for before, left := uint64(0), maxComparedRooms; left > 0; {
		h := &wire.History{Folded: true, Newest: true, BeforeSeq: before, Limit: uint32(left)}
		page, err := s.cfg.Router.Read(ctx, inboxOf(a.App, a.User), h, wire.PageBytes)
		if err != nil {
			return peerop.RoomHashes{}, err
		}
		if s.cfg.Lists.Enabled() { // only the room knows whether the user has answered
			s.cfg.Lists.Refresh(ctx, inboxOf(a.App, a.User), page, isUnopened)
		}
		for _, e := range page.Events {
			switch c := e.Detail.GetConversation(); {
			case e.Kind == wire.Kind_KIND_LATER || c.GetRole() < wire.Role_ROLE_MEMBER:
			case isUnopened(e):
				rooms.Unopened = append(rooms.Unopened, hashOf(c.Room))
			default:
				rooms.Rooms = append(rooms.Rooms, hashOf(c.Room))
			}
		}
		if len(page.Events) == 0 || page.FirstSeq <= 1 {
			break
		}
		before, left = page.FirstSeq, left-len(page.Events)
	}
	slices.Sort(rooms.Rooms)
	return rooms, nil
}

// isUnopened reports whether an inbox event has a direct conversation that its user has neither read nor answered.
func isUnopened(e *wire.Event) bool {
	c := e.Detail.Conversation
	return c.Access == wire.Access_ACCESS_DIRECT && c.ReadSeq == 0 && len(c.Own) == 0
}

func hashOf(name string) uint64 {
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint64(sum[:])
}

// roomsCache shares one read of an inbox, and its failure, among the checks that need it within
// roomsCacheTTL. The zero value is ready to use.
type roomsCache struct {
	mu    sync.Mutex
	reads map[room.ID]*roomsRead
}

// roomsRead is one read of an inbox. Its result is set before done is closed.
type roomsRead struct {
	done  chan struct{}
	rooms peerop.RoomHashes
	err   error
}

func (c *roomsCache) get(inbox room.ID, read func() (peerop.RoomHashes, error)) (peerop.RoomHashes, error) {
	r, shared := c.join(inbox)
	if !shared {
		r.rooms, r.err = read()
		close(r.done)
	}
	<-r.done
	return r.rooms, r.err
}

// join returns the current read of an inbox, or a new one that the caller must complete.
func (c *roomsCache) join(inbox room.ID) (r *roomsRead, shared bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if r = c.reads[inbox]; r != nil {
		return r, true
	}
	r = &roomsRead{done: make(chan struct{})}
	if c.reads == nil {
		c.reads = map[room.ID]*roomsRead{}
	}
	if len(c.reads) < maxCachedUsers {
		c.reads[inbox] = r
		time.AfterFunc(roomsCacheTTL, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			delete(c.reads, inbox)
		})
	}
	return r, false
}

// endApp forgets the inboxes of a deleted app.
func (c *roomsCache) endApp(app string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.reads, func(inbox room.ID, _ *roomsRead) bool { return inbox.App == app })
}
