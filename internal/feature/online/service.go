// Package online notifies the leader of an inbox whether its user has a session.
//
// Each node reports its users' first and last sessions to the leaders of their inboxes, in batches
// (reporter.go). A leader keeps them in memory (table.go), and asks for all of them after a new term or
// a new link (leader.go). A user of whom it knows nothing, or whose node is unreachable, is offline.
//
// Nodes are asked instead (ask.go) until those reports can have arrived, below feature level 6, and
// across uplinks, which must stay quiet while users come and go.
//
// Its tests run on clusters, in test/mesh/push/push_online_test.go.
package online

import (
	"context"
	"crypto/rand"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
)

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Peers    *peer.Peers
	Registry *query.Registry
	Replicas *replica.Replicas
	Router   *router.Router
	Tasks    *tasks.Group

	// Whereabouts is locality.Service.Whereabouts.
	Whereabouts func(ctx context.Context, app, user string) geo.Whereabouts
}

// Service reports this node's sessions, and knows those of the inboxes that it leads.
type Service struct {
	cfg      Config
	reporter reporter
	table    table
	asker    asker
	onLeft   []func(group uint32, inbox room.ID)
	moves    tasks.Batches[appNode, string] // users whose inboxes have left
}

type appUser struct{ app, user string }

func (u appUser) inbox() room.ID { return room.ID{App: u.app, Room: room.InboxID(u.user)} }

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg}
	s.reporter = reporter{
		cfg: &s.cfg, process: rand.Text(), lookups: make(chan struct{}, maxLookups),
		users: map[appUser]*connection{}, pending: map[destination]map[string]struct{}{},
	}
	s.table.init()
	s.asker.queues.Go, s.asker.queues.Run, s.asker.connected = cfg.Tasks.Go, s.asker.answerAll, s.askNodes
	s.moves.Go, s.moves.Run = cfg.Tasks.Go, s.announceMoves
	query.Handle(cfg.Registry, peerop.ReportSessions, s.acceptReport)
	query.Handle(cfg.Registry, peerop.RepeatSessions, s.reporter.repeat)
	cfg.Replicas.Observe(replica.Observer{Moved: s.moved})
	return s
}

// Connected notes a user's session on this node until end is called.
func (s *Service) Connected(app, user string) (end func()) {
	return s.reporter.add(appUser{app, user})
}

// reports is true if this node sends and receives reports.
func reports(c *cluster.Cluster) bool { return c.Supports(directory.LevelRelease06) && !c.AtSite() }

// Has reports whether the user of an inbox that this node leads has a session.
func (s *Service) Has(ctx context.Context, app, user string) (bool, error) {
	nodes, complete := s.nodesOf(appUser{app, user})
	if len(nodes) > 0 {
		return true, nil
	}
	if !complete {
		w := s.cfg.Whereabouts(ctx, app, user)
		return s.asker.online(ctx, scope{app: app, home: w.Home, away: w.Away}, user)
	}
	if !slices.ContainsFunc(s.cfg.Cluster.View().Members, func(m mesh.Member) bool { return m.Site && m.Linked }) {
		return false, nil
	}
	return s.asker.online(ctx, scope{app: app, onlySites: true}, user)
}

// Confirmed is [Service.Has] for many users, and for a caller that must not act on a session that has
// just ended. It returns those whose node confirms one.
func (s *Service) Confirmed(ctx context.Context, app string, users []string) []string {
	named, complete := map[string]bool{}, true
	for _, user := range users {
		nodes, known := s.nodesOf(appUser{app, user})
		for _, node := range nodes {
			named[node] = true
		}
		complete = complete && known
	}
	selected := func(m mesh.Member) bool { return !complete || m.Site || named[m.ID] }
	connected, _ := query.GatherAmong(ctx, s.cfg.Registry, peerop.ConnectedUsers, peerop.ConnectedUsersArgs{App: app, Users: users}, selected)
	return connected
}

// nodesOf returns the nodes that have reported a user, and whether all can have done so.
func (s *Service) nodesOf(u appUser) (nodes []string, complete bool) {
	if !reports(s.cfg.Cluster) {
		return nil, false
	}
	nodes, complete = s.table.lookup(u, s.cfg.Replicas.Led())
	return slices.DeleteFunc(nodes, func(node string) bool { return !s.cfg.Cluster.Reachable(node) }), complete
}

// OnLeft registers a function that is called at the leader of an inbox when a node has lost the user's
// last session there. It must be called before the node runs.
func (s *Service) OnLeft(observe func(group uint32, inbox room.ID)) {
	s.onLeft = append(s.onLeft, observe)
}
