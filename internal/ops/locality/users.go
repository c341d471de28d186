package locality

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// recordName names the one record of the collection room.RecordRegion. It is the version of its format.
	recordName = "1"
	// recordInterval is how often a node compares a connected user's record with its region.
	recordInterval = time.Hour
	// maxConcurrentRecords limits the users whose records a node updates at once, and maxQueuedUsers those
	// who wait for that. A sweep queues the others.
	maxConcurrentRecords, maxQueuedUsers = 64, 4096
)

type appUser struct{ app, user string }

func (u appUser) inbox() room.ID { return room.ID{App: u.app, Room: room.InboxID(u.user)} }

// connectedUsers has the users with a session on this node.
type connectedUsers struct {
	due chan appUser

	mu    sync.Mutex
	users map[appUser]*connection
}

// connection is a user's presence on this node.
type connection struct {
	sessions int
	// down lists the regions that served no clients when the first session began.
	down   []string
	next   time.Time // of the next comparison
	queued bool
}

func newConnectedUsers() *connectedUsers {
	return &connectedUsers{due: make(chan appUser, maxQueuedUsers), users: map[appUser]*connection{}}
}

// Connected notes a client's session until end is called. Backends say nothing about where a user is,
// and neither does a session that has resumed from another region.
func (s *Service) Connected(c edge.Client) (end func()) {
	actsForOthers := c.ActAs || c.Operator
	showsUsersRegion := !actsForOthers && !c.Guest && c.Failover == nil
	if !showsUsersRegion || s.cfg.Cluster.AtSite() {
		return func() {}
	}
	user := appUser{c.App, c.User}
	s.users.add(user, s.regionsDown(), s.cfg.Cluster.HasLocality(c.App))
	return func() { s.users.remove(user) }
}

// regionsDown returns the ordinary regions that have nodes, but none that takes clients.
func (s *Service) regionsDown() (down []string) {
	var serving []string
	for _, m := range s.cfg.Cluster.View().Members {
		switch {
		case m.Site || m.Region == s.cfg.Cluster.Region || slices.Contains(serving, m.Region):
		case m.Linked && m.State == mesh.Alive:
			serving = append(serving, m.Region)
		case !slices.Contains(down, m.Region):
			down = append(down, m.Region)
		}
	}
	return slices.DeleteFunc(down, func(region string) bool { return slices.Contains(serving, region) })
}

func (t *connectedUsers) add(user appUser, down []string, hasLocality bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.users[user]
	if c == nil {
		c = &connection{down: down}
		t.users[user] = c
	}
	c.sessions++
	if hasLocality {
		t.queueLocked(user, c)
	}
}

func (t *connectedUsers) remove(user appUser) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.users[user]
	if c.sessions--; c.sessions == 0 {
		delete(t.users, user)
	}
}

func (t *connectedUsers) queueLocked(user appUser, c *connection) {
	if c.queued || time.Now().Before(c.next) {
		return
	}
	select {
	case t.due <- user:
		c.queued = true
	default:
	}
}

func (t *connectedUsers) queueDue(hasLocality func(app string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for user, c := range t.users {
		if hasLocality(user.app) {
			t.queueLocked(user, c)
		}
	}
}

// get returns a copy of a user's connection, or false if the user has none.
func (t *connectedUsers) get(user appUser) (connection, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.users[user]; c != nil {
		return *c, true
	}
	return connection{}, false
}

func (t *connectedUsers) finish(user appUser, next time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.users[user]; c != nil {
		c.queued, c.next = false, next
	}
}

// recordUser updates the record of a connected user. After a failure, the next sweep tries again.
func (s *Service) recordUser(ctx context.Context, user appUser) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	next := time.Now().Add(recordInterval)
	if err := s.updateRecord(ctx, user); err != nil {
		s.cfg.Log.Debug("cannot record the region of a user yet", "app", user.app, "code", wire.Code(err))
		if wire.AsError(err).Retryable || wire.Code(err) == wire.CodeConflict {
			next = time.Time{}
		}
	}
	s.users.finish(user, next)
}

func (s *Service) updateRecord(ctx context.Context, user appUser) error {
	c := s.cfg.Cluster
	was, version, err := s.readRecord(ctx, user)
	if c.State().IsSite(s.regionOf(user.inbox())) {
		return nil
	}
	// An erasure ends the user's sessions first, and a write after it would create the inbox again.
	connection, connected := s.users.get(user)
	failedOver := slices.Contains(connection.down, was.Home) || slices.Contains(connection.down, was.Away)
	if err != nil || !connected || failedOver {
		return err
	}
	now := was.Seen(c.Region, c.Now())
	if now == was {
		return nil
	}
	value, err := json.Marshal(now)
	if err != nil {
		return err
	}
	_, err = s.cfg.Router.SendWait(ctx, room.PutRecord(user.app, user.user, room.RecordRegion, recordName, string(value)).IfVersion(version))
	return err
}

// Whereabouts returns where a user connects, or the zero value if that is unknown or not kept current.
func (s *Service) Whereabouts(ctx context.Context, app, user string) geo.Whereabouts {
	if !s.cfg.Cluster.HasLocality(app) {
		return geo.Whereabouts{}
	}
	w, _, _ := s.readRecord(ctx, appUser{app, user})
	return w
}

// readRecord returns a user's whereabouts as the nearest replica has them, and the version of their record.
func (s *Service) readRecord(ctx context.Context, user appUser) (w geo.Whereabouts, version uint64, _ error) {
	events, err := s.cfg.Router.Records(ctx, user.app, user.user, room.RecordRegion, recordName, false)
	if err != nil || len(events) == 0 {
		return w, 0, err
	}
	if json.Unmarshal([]byte(events[0].Content), &w) != nil {
		w = geo.Whereabouts{} // only a faulty site can write an invalid record
	}
	return w, events[0].Seq, nil
}
