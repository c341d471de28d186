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
	"github.com/starling-im/starling/internal/ops/locality/evidence"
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
	// A failed update is retried maxRecordRetries times, with a delay that doubles from recordRetryDelay,
	// and then by each sweep. The replicas of a region that has just opened may still be empty.
	maxRecordRetries, recordRetryDelay = 4, 250 * time.Millisecond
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
	// sessions has the region from which each session has failed over, or "".
	sessions []string
	// down lists the regions that served no clients when the first session without a failover began.
	down    []string
	next    time.Time // of the next comparison
	queued  bool
	retries int // since the last success
	// outdated is set if the regions or the sessions have changed since the last comparison began.
	outdated bool
	// since is when the latest session began, on the cluster's clock.
	since time.Time
}

func newConnectedUsers() *connectedUsers {
	return &connectedUsers{due: make(chan appUser, maxQueuedUsers), users: map[appUser]*connection{}}
}

// Connected notes a client's session until end is called. Backends say nothing about where a user is,
// and neither does a session that has resumed from another region, while that has nodes.
func (s *Service) Connected(c edge.Client) (end func()) {
	actsForOthers := c.ActAs || c.Operator
	showsUsersRegion := !actsForOthers && !c.Guest
	if !showsUsersRegion || s.cfg.Cluster.AtSite() {
		return func() {}
	}
	user, from := appUser{c.App, c.User}, ""
	if c.Failover != nil {
		from = c.Failover.Region
	}
	s.users.add(user, from, s.regionsDown(), s.cfg.Cluster.Now(), s.cfg.Cluster.HasLocality(c.App))
	return func() { s.users.remove(user, from) }
}

func (t *connectedUsers) add(user appUser, from string, down []string, now time.Time, hasLocality bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.users[user]
	if c == nil {
		c = new(connection)
		t.users[user] = c
	}
	if !slices.Contains(c.sessions, "") {
		c.down, c.outdated = down, true
	}
	c.sessions, c.since = append(c.sessions, from), now
	if hasLocality {
		t.queueLocked(user, c)
	}
}

func (t *connectedUsers) remove(user appUser, from string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.users[user]
	i := slices.Index(c.sessions, from)
	c.sessions = slices.Concat(c.sessions[:i], c.sessions[i+1:]) // the results of get share the old slice
	if len(c.sessions) == 0 {
		delete(t.users, user)
	}
}

func (t *connectedUsers) queueLocked(user appUser, c *connection) {
	if c.queued || time.Now().Before(c.next) && !c.outdated {
		return
	}
	select {
	case t.due <- user:
		c.queued, c.outdated = true, false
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

// outdate makes all users due.
func (t *connectedUsers) outdate() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range t.users {
		c.outdated = true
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

// finish ends a comparison, and plans the next.
func (t *connectedUsers) finish(user appUser, retry bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := t.users[user]
	if c == nil {
		return
	}
	c.queued, c.next = false, time.Time{}
	switch {
	case c.outdated:
		t.queueLocked(user, c)
	case !retry:
		c.retries, c.next = 0, time.Now().Add(recordInterval)
	case c.retries < maxRecordRetries:
		time.AfterFunc(recordRetryDelay<<c.retries, func() {
			t.mu.Lock()
			defer t.mu.Unlock()
			t.queueLocked(user, c)
		})
		c.retries++
	}
}

// recordUser updates the record of a connected user.
func (s *Service) recordUser(ctx context.Context, user appUser) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	retry := false
	if err := s.updateRecord(ctx, user); err != nil {
		s.cfg.Log.Debug("cannot record the region of a user yet", "app", user.app, "code", wire.Code(err))
		retry = wire.AsError(err).Retryable || wire.Code(err) == wire.CodeConflict
	}
	s.users.finish(user, retry)
}

func (s *Service) updateRecord(ctx context.Context, user appUser) error {
	c := s.cfg.Cluster
	cannotFailBack := func(from string) bool { return from == "" || !s.hasNodes(from) }
	if connection, _ := s.users.get(user); !slices.ContainsFunc(connection.sessions, cannotFailBack) {
		return nil
	}
	was, version, err := s.readRecord(ctx, user)
	if c.State().IsSite(s.regionOf(user.inbox())) {
		return nil
	}
	// An erasure ends the user's sessions first, and a write after it would create the inbox again.
	connection, connected := s.users.get(user)
	isDown := func(region string) bool { return slices.Contains(connection.down, region) && s.hasNodes(region) }
	failedOver := isDown(was.Home) || isDown(was.Away)
	if err != nil || !connected || failedOver {
		return err
	}
	nearest := c.NearestRoomRegion()
	now, changed := was.Update(evidence.Session{
		Region: c.Region, Since: connection.since, RoomRegion: nearest, Opened: s.opened(nearest),
		InboxRegion: s.regionOf(user.inbox()), HomeGone: !s.hasNodes(was.Home),
	}, c.Now())
	if !changed {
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
	return w.Whereabouts
}

// readRecord returns a user's record as the nearest replica has it, and its version.
func (s *Service) readRecord(ctx context.Context, user appUser) (w evidence.Record, version uint64, _ error) {
	events, err := s.cfg.Router.Records(ctx, user.app, user.user, room.RecordRegion, recordName, false)
	if err != nil || len(events) == 0 {
		return w, 0, err
	}
	if json.Unmarshal([]byte(events[0].Content), &w) != nil {
		w = evidence.Record{} // only a faulty site can write an invalid record
	}
	return w, events[0].Seq, nil
}
