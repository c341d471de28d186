package conversations

import (
	"context"
	"maps"
	"strings"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/pressure"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Replicas *replica.Replicas
	Keys     *replica.Keys
	Router   *router.Router
	Tasks    *tasks.Group
	Pressure *pressure.Monitor

	// MaySeeRoom is access.Service.MaySeeRoom.
	MaySeeRoom func(app, user, room string) bool
	// IsExternal is access.Service.IsExternal.
	IsExternal func(app, user string) bool
	// Alerting reports whether an app sends notifications about messages.
	Alerting func(app string) bool
	// Annotate prepares the inbox updates of a room in a group for sending (inbox.Fanout.Annotate).
	Annotate func(app string, group uint32, updates []room.Command)
}

// Service derives conversation lists and keeps them current for subscribers.
type Service struct {
	cfg       Config
	summaries cache[summaryKey, *summary]
	lastKnown cache[membership, []byte] // encoded entries of rooms without a local replica
	leftovers cache[room.ID, leftovers] // by inbox
	rankings  cache[room.ID, ranking]   // by inbox
	derived   atomic.Uint64             // see derivedMetric
	live      liveLists
	watchers  remoteWatchers
	onBadge   []func(group uint32, inbox room.ID)
	mirrors   mirrors
	badges    badges
}

// The memory of the caches, and how long they keep an unused value at least.
const (
	maxSummaryBytes, summaryLifetime     = 64 << 20, time.Minute
	maxLastKnownBytes, lastKnownLifetime = 16 << 20, 24 * time.Hour
	maxLeftoverBytes                     = 8 << 20 // for lastKnownLifetime
)

// New returns a Service, and registers its operations and its commit observer.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	s.summaries.maxBytes, s.lastKnown.maxBytes = maxSummaryBytes, maxLastKnownBytes
	s.badges.inboxes.maxBytes, s.leftovers.maxBytes = maxBadgeBytes, maxLeftoverBytes
	s.mirrors.rooms.maxBytes, s.badges.catchUps = maxMirrorBytes, make(chan struct{}, maxConcurrentCatchUps)
	s.rankings.maxBytes = maxRankingBytes
	s.live.init()
	query.Handle(cfg.Registry, peerop.DeriveEntries, s.deriveHere)
	query.Handle(cfg.Registry, peerop.ReadList, s.readListHere)
	query.Handle(cfg.Registry, peerop.MemberStates, s.memberStatesHere)
	query.Handle(cfg.Registry, peerop.AwaitChanges, s.serveFeed)
	cfg.Replicas.Observe(replica.Observer{Event: s.committed, Moved: s.changed, Reset: s.reset})
	cfg.Cluster.OnAppEnded(func(app string) {
		s.summaries.deleteIf(func(key summaryKey) bool { return key.id.App == app })
		s.badges.inboxes.deleteIf(func(inbox room.ID) bool { return inbox.App == app })
		s.mirrors.dropIf(func(id room.ID, _ *mirror) bool { return id.App == app })
		s.leftovers.deleteIf(func(inbox room.ID) bool { return inbox.App == app })
		s.rankings.deleteIf(func(inbox room.ID) bool { return inbox.App == app })
		s.lastKnown.deleteIf(func(key membership) bool { return key.id.App == app })
	})
	return s
}

// Enabled reports whether lists are derived. Until then, every message updates inboxes.
func (s *Service) Enabled() bool { return s.cfg.Cluster.Supports(directory.LevelDerivedLists) }

// Run updates live lists until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	for changed := s.cfg.Cluster.Changed(); !s.Enabled(); changed = s.cfg.Cluster.Changed() {
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
	s.cfg.Tasks.Go(func() { s.dispatch(ctx) })
	summaries, lastKnown, cuts := time.Tick(summaryLifetime), time.Tick(lastKnownLifetime), time.Tick(retryDelay)
	tallies, directoryChanged := time.Tick(badgeLifetime), s.cfg.Cluster.Changed()
	replicas := s.checkReplicas(nil)
	for placement := s.cfg.Cluster.PlacementChanged(); ; {
		select {
		case <-summaries:
			s.summaries.age()
			s.watchers.expire()
		case <-tallies:
			s.badges.inboxes.age()
			s.mirrors.rooms.age()
			s.rankings.age()
		case <-cuts:
			s.checkCuts()
			replicas = s.checkReplicas(replicas)
		case <-directoryChanged:
			directoryChanged = s.cfg.Cluster.Changed()
			replicas = s.checkReplicas(replicas)
		case <-lastKnown:
			s.lastKnown.age()
			s.leftovers.age()
		case <-placement: // a room that does not exist yet may now be created in another group
			placement = s.cfg.Cluster.PlacementChanged()
			s.live.invalidate(func(e *entry) bool { return e.absent })
		case <-ctx.Done():
			return nil
		}
	}
}

// checkReplicas returns the groups that have a current replica here. It sends watchers elsewhere when a
// replica stops getting entries, because its group has removed it or the disk is full.
func (s *Service) checkReplicas(before map[uint32]bool) (current map[uint32]bool) {
	current = map[uint32]bool{}
	for _, g := range s.cfg.Cluster.State().Groups() {
		switch {
		case s.cfg.Replicas.Has(g.ID):
			current[g.ID] = true
		case before[g.ID]:
			s.reset(g.ID)
		}
	}
	return current
}

// checkCuts marks the watched entries of the groups whose cut has begun or ended.
func (s *Service) checkCuts() {
	l, now := &s.live, map[uint32]bool{}
	var needed map[uint32]bool
	if s.cfg.Cluster.AtSite() && len(s.cfg.Cluster.State().Sites()) > 1 {
		needed = l.groups() // nothing else would restore the link to another site after a cut
	}
	for _, g := range s.cfg.Cluster.State().Groups() {
		cutOff := s.cfg.Router.GroupCutOff
		if needed[g.ID] {
			cutOff = s.cfg.Router.NeededGroupCutOff
		}
		if l.watching() && cutOff(g.ID) {
			now[g.ID] = true
		}
	}
	l.mu.Lock()
	before := l.cutOff
	l.cutOff = maps.Clone(now)
	l.mu.Unlock()
	if !maps.Equal(before, now) {
		l.invalidate(func(e *entry) bool { return before[e.group] != now[e.group] })
	}
}

func (s *Service) committed(group uint32, e room.Published) {
	switch room.Kind(wire.EventKind(e.Data)) {
	case room.React, room.Pin, room.Describe, room.FollowThread, room.Mute, room.Seen, room.Enter: // no list shows these
	case room.Mark, room.News:
		s.badges.counter(e.ID).Add(1)
		s.live.inboxChanged(nil, e.ID, e.Data)
		s.watchers.changed(group, e.ID, e.Data)
	case room.Message, room.Action:
		s.badges.counter(e.ID).Add(1)
		s.live.changed(e.ID)
		s.watchers.changed(group, e.ID, e.Data)
	default:
		s.changed(group, e.ID)
	}
}

func (s *Service) changed(group uint32, id room.ID) {
	s.badges.counter(id).Add(1)
	s.live.changed(id)
	s.watchers.changed(group, id, nil)
}

func (s *Service) reset(group uint32) {
	s.badges.resets.Add(1)
	s.watchers.reset()
	s.cfg.Tasks.Go(func() { s.live.invalidate(func(e *entry) bool { return e.group == group || e.group == 0 }) })
}

var liveMetric = metric.New("conversation_lists", "Conversation lists that this node keeps current: live ones, and those that it writes to inboxes for older clients.", "mode")

var derivedMetric = metric.New("conversations_derived_total",
	"Entries of conversation lists and badges that this node has asked a replica to derive.")

// Collect reports the metrics.
func (s *Service) Collect(out metric.Sink) {
	live, stored := s.live.count()
	out.Gauge(liveMetric, float64(live), "live")
	out.Gauge(liveMetric, float64(stored), "stored")
	out.Counter(derivedMetric, s.derived.Load())
}

func ownerOf(inbox room.ID) string { return strings.TrimPrefix(inbox.Room, room.InboxID("")) }
