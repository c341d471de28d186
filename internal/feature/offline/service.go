// Package offline keeps a site readable while its uplink is cut.
//
// A site has no replicas of other regions' groups. Instead, each of its nodes keeps a tail of every
// room that its clients have read lately: the newest events, and the access of those readers. The
// node subscribes to these rooms, so deletions and access changes reach a tail as they reach a
// replica. A tail is served only while the site is offline (router.Router.ReadOrRecent).
package offline

import (
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The limits of what one node keeps.
const (
	MaxRooms   = 256
	MaxEvents  = 200       // of one room
	MaxBytes   = 128 << 10 // of those events
	MaxReaders = 1000      // of one room
	// Lifetime is how long a tail is kept after its room was last read.
	Lifetime = 14 * 24 * time.Hour
	// minStay protects a tail from eviction, so that reading many rooms does not download each again and again.
	minStay = 10 * time.Minute
	// maxConcurrentUpdates limits the tails that read from the cloud at once.
	maxConcurrentUpdates = 4
)

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Peers    *peer.Peers
	Registry *query.Registry
	Replicas *replica.Replicas
	Keys     *replica.Keys
	Router   *router.Router
	Hub      *relay.Hub
	Tasks    *tasks.Group
	Log      *slog.Logger
	// DataDir is the node's data folder.
	DataDir string
}

// Service keeps and serves the tails of a site node. It implements router.Recent.
type Service struct {
	cfg     Config
	updates chan struct{} // a semaphore

	mu    sync.Mutex
	rooms map[room.ID]*entry
}

// entry is a kept room. Only its follower changes the events.
type entry struct {
	id   room.ID
	wake chan struct{}
	stop context.CancelFunc

	mu      sync.Mutex
	tail    tail
	dropped bool
}

// New returns a Service, and registers it with the router.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, updates: make(chan struct{}, maxConcurrentUpdates), rooms: map[room.ID]*entry{}}
	cfg.Router.KeepRecentIn(s)
	cfg.Keys.AddStore(replica.EncryptedStore{Name: "recent history", Reencrypt: s.reencrypt})
	cfg.Cluster.OnAppPurge(s.purgeApp)
	query.Handle(cfg.Registry, admin.Uplink, s.uplink)
	return s
}

// Run drops the tails that have expired or may no longer be here, until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	for tick := time.Tick(time.Hour); ctx.Err() == nil; {
		changed := s.cfg.Cluster.Changed()
		if s.cfg.Cluster.State().Version() > 0 {
			s.dropIf(func(e *entry) bool {
				return !s.mayKeep(e.id, &e.tail) || s.cfg.Cluster.Now().Sub(time.UnixMilli(e.tail.LastRead)) > Lifetime
			})
		}
		select {
		case <-changed:
		case <-tick:
		case <-ctx.Done():
		}
	}
	return nil
}

// mayKeep applies the residency rules, and excludes the site's own rooms and those of a replaced app.
func (s *Service) mayKeep(id room.ID, t *tail) bool {
	c := s.cfg.Cluster
	app, exists := c.State().App(id.App)
	isCurrent := exists && app.ID == t.AppID
	return isCurrent && !s.cfg.Replicas.Has(t.Group) && c.MayStoreHere(t.Group)
}

func isConversation(id room.ID) bool {
	parties := room.Parties(id.Room)
	isInbox := len(parties) == 1 && id.Room == room.InboxID(parties[0])
	return id.App != directory.SystemApp && !isInbox && !room.NodesOnly(id.Room) && !slices.ContainsFunc(parties, room.OfMesh)
}

// Note implements router.Recent.
func (s *Service) Note(id room.ID, user string) {
	if !s.cfg.Cluster.AtSite() || !isConversation(id) {
		return
	}
	app, _ := s.cfg.Cluster.State().App(id.App)
	now := s.cfg.Cluster.Now()
	t := tail{Format: tailFormat, Room: id.Room, AppID: app.ID, Group: s.cfg.Router.LikelyGroup(id), LastRead: now.UnixMilli(), Readers: map[string]access{}}
	s.mu.Lock()
	defer s.mu.Unlock()
	e := s.rooms[id]
	switch {
	case !s.mayKeep(id, &t):
		if e != nil {
			s.dropLocked(e)
		}
		return
	case e != nil:
	case len(s.rooms) < MaxRooms || s.evictLocked(now):
		e = s.startLocked(id, t)
	default:
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.tail.noteRead(user, now) {
		select {
		case e.wake <- struct{}{}:
		default:
		}
	}
}

func (s *Service) startLocked(id room.ID, t tail) *entry {
	ctx, stop := context.WithCancel(s.cfg.Tasks.Context())
	e := &entry{id: id, wake: make(chan struct{}, 1), stop: stop, tail: t}
	s.rooms[id] = e
	s.cfg.Tasks.Go(func() { s.follow(ctx, e) })
	return e
}

// evictLocked drops the least recently read tail, unless that was read just now.
func (s *Service) evictLocked(now time.Time) bool {
	var oldest *entry
	before := now.Add(-minStay).UnixMilli()
	for _, e := range s.rooms {
		if read := e.snapshot().LastRead; read < before {
			oldest, before = e, read
		}
	}
	if oldest != nil {
		s.dropLocked(oldest)
	}
	return oldest != nil
}

// dropIf drops the entries for which a function, called under their lock, returns true.
func (s *Service) dropIf(obsolete func(*entry) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.rooms {
		e.mu.Lock()
		drop := obsolete(e)
		e.mu.Unlock()
		if drop {
			s.dropLocked(e)
		}
	}
}

func (s *Service) dropLocked(e *entry) {
	delete(s.rooms, e.id)
	e.stop()
	e.mu.Lock()
	defer e.mu.Unlock()
	e.dropped = true
	s.remove(s.path(e.id))
}

// snapshot returns the tail without its readers.
func (e *entry) snapshot() tail {
	e.mu.Lock()
	defer e.mu.Unlock()
	t := e.tail
	t.Readers = nil
	return t
}

// Read implements router.Recent.
func (s *Service) Read(id room.ID, h *wire.History, maxBytes int) *wire.Page {
	s.mu.Lock()
	e := s.rooms[id]
	s.mu.Unlock()
	if e == nil {
		return nil
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if !s.mayKeep(id, &e.tail) {
		return nil
	}
	now := s.cfg.Cluster.Now().UnixMilli()
	page := e.tail.page(h, maxBytes, now)
	if page != nil {
		e.tail.LastRead = now
	}
	return page
}

// uplink handles admin.Uplink.
func (s *Service) uplink(_ context.Context, p relay.Peer, a admin.UplinkArgs) (admin.UplinkInfo, error) {
	info := admin.UplinkInfo{Waiting: []string{}, Registered: s.cfg.Cluster.AtSite()}
	if len(a.Rooms) > admin.MaxUplinkRooms {
		return info, wire.Errorf(wire.CodeTooMany, "the request names %d rooms, but the limit is %d", len(a.Rooms), admin.MaxUplinkRooms)
	}
	if s.cfg.Peers.OnPremises() {
		info.Site, info.Offline = s.cfg.Cluster.Region, s.cfg.Peers.Offline()
	}
	for _, name := range a.Rooms {
		if p.External.Hides(name) { // whether it waits would show where it is
			continue
		}
		if id := (room.ID{App: p.App, Room: name}); info.Offline && id.Validate() == nil && s.cfg.Router.Waits(id) {
			info.Waiting = append(info.Waiting, name)
		}
	}
	return info, nil
}

var metricRooms = metric.New("site_history_rooms", "Rooms of other regions whose recent history this site node keeps.")

// Collect reports the number of tails.
func (s *Service) Collect(out metric.Sink) {
	s.mu.Lock()
	defer s.mu.Unlock()
	out.Gauge(metricRooms, float64(len(s.rooms)))
}
