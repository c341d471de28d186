// Package search serves full-text search of messages.
//
// The node that receives a search chooses the rooms, asks one replica of each of their
// groups for its newest hits (package scan), and merges these by time. A cursor is one
// position in that order, so it stays valid on every node and when rooms move.
//
// A page never hides a failure: it names the rooms that could not be searched. Queries
// are not logged, traced or stored.
//
// docs/adr/0032-search-index.md explains the design.
//
// Subpackages:
//   - fulltext parses queries, matches messages and gives their keys for the index.
//   - scan searches one replica, and skips the blocks of events that the index rules out.
//   - searchtest supports the tests and benchmarks of search.
package search

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/profile"
	"github.com/starling-im/starling/internal/feature/search/scan"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// sweepInterval is how often unused rate limits and lists of mentioned users are dropped.
const sweepInterval = 5 * time.Minute

// Access is the part of access.Service that limits the searches of external and erased users.
type Access interface {
	CheckErasure(app, user string) error
	ChannelsOf(app, user string, since int64) (grant.Channels, error)
	Acquaintances(ctx context.Context, app, user string, among []string) (found []string, complete bool)
}

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Peers    *peer.Peers
	Registry *query.Registry
	Replicas *replica.Replicas
	Index    *index.Index
	Keys     *replica.Keys
	Router   *router.Router
	Users    *usage.Users
	Profiles *profile.Service
	Access   Access
	// FindMembers is rooms.Service.FindMembers.
	FindMembers func(ctx context.Context, id room.ID, name, reader string) ([]string, error)

	Scan scan.Config
	// NoRateLimits turns off the limits on pages per second.
	NoRateLimits bool
}

// Service serves searches.
type Service struct {
	cfg    Config
	engine *scan.Engine
	limits limits
	links  sync.Map // node → chan struct{} with a slot for each request in flight

	pages, incomplete atomic.Uint64
}

// New returns a Service and registers its operations.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, engine: scan.New(cfg.Scan), limits: limits{unlimitedRate: cfg.NoRateLimits, callers: map[callerKey]*caller{}}}
	cfg.Replicas.Observe(replica.Observer{Event: func(uint32, room.Published) { s.engine.Applied() }})
	query.Handle(cfg.Registry, admin.SearchMessages, s.search)
	query.Handle(cfg.Registry, peerop.SearchGroup, s.searchGroup)
	query.Handle(cfg.Registry, peerop.SearchInbox, s.listInbox)
	query.Handle(cfg.Registry, peerop.MentionedUsers, s.listMentioned)
	cfg.Cluster.OnAppEnded(s.limits.endApp)
	cfg.Cluster.OnAppEnded(s.engine.EndApp)
	cfg.Index.SetWords(scan.Words)
	return s
}

// Run frees unused memory until ctx ends.
func (s *Service) Run(ctx context.Context) error {
	tick := time.NewTicker(sweepInterval)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return nil
		case now := <-tick.C:
			s.limits.sweep(now)
			s.engine.Sweep()
		}
	}
}

var (
	pagesMetric  = metric.New("search_pages_total", "Pages of message searches that this node answered, by whether all rooms were reached.", "result")
	blocksMetric = metric.New("search_blocks_total", "Blocks of events that message searches read, or skipped with the index.", "result")
	cacheMetric  = metric.New("search_cache_bytes", "Always 0: search uses the stored index.")
)

// Collect reports the metrics.
func (s *Service) Collect(m metric.Sink) {
	stats := s.engine.Stats()
	m.Counter(pagesMetric, s.pages.Load(), "complete")
	m.Counter(pagesMetric, s.incomplete.Load(), "incomplete")
	m.Counter(blocksMetric, stats.BlocksRead, "read")
	m.Counter(blocksMetric, stats.BlocksSkipped, "skipped")
	m.Gauge(cacheMetric, 0)
}

// searchGroup handles peerop.SearchGroup.
func (s *Service) searchGroup(ctx context.Context, _ relay.Peer, a peerop.SearchGroupArgs) (peerop.SearchResult, error) {
	req := &a.Request
	if req.Recent {
		if err := s.cfg.Replicas.CheckRecent(req.Group); err != nil {
			return peerop.SearchResult{}, err
		}
	}
	local, err := s.localReplica(ctx, req.Group, req.Linearizable)
	if err != nil {
		return peerop.SearchResult{}, err
	}
	local.MayLeave = func(id room.ID) bool { return s.cfg.Cluster.AllowsTransit(id, req.Group, req.Region) }
	return s.engine.Search(ctx, local, req)
}

// listInbox handles peerop.SearchInbox.
func (s *Service) listInbox(ctx context.Context, _ relay.Peer, a peerop.SearchInboxArgs) (peerop.SearchInboxResult, error) {
	local, err := s.localReplica(ctx, a.Group, a.Linearizable)
	if err != nil {
		return peerop.SearchInboxResult{}, err
	}
	return s.engine.Conversations(ctx, local, a.App, a.User)
}

// listMentioned handles peerop.MentionedUsers.
func (s *Service) listMentioned(ctx context.Context, _ relay.Peer, a peerop.MentionedUsersArgs) (peerop.Mentioned, error) {
	local, err := s.localReplica(ctx, a.Group, a.Linearizable)
	if err != nil {
		return peerop.Mentioned{}, err
	}
	return s.engine.Mentioned(ctx, local, room.ID{App: a.App, Room: a.Room})
}

// localReplica returns this node's replica of a group. If linearizable is set, it has all acknowledged events.
func (s *Service) localReplica(ctx context.Context, group uint32, linearizable bool) (scan.Replica, error) {
	if !s.cfg.Replicas.Has(group) {
		return scan.Replica{}, wire.Errorf(wire.CodeNotLeader, "group %d has no replica on %q", group, s.cfg.Cluster.Node)
	}
	if linearizable {
		ctx, cancel := context.WithTimeout(ctx, barrierTimeout)
		defer cancel()
		if err := s.cfg.Replicas.Host().Barrier(ctx, group); err != nil {
			return scan.Replica{}, err
		}
	}
	return scan.Replica{
		Read:      func(read func(index.View)) error { return s.cfg.Index.Read(group, read) },
		Select:    func(rooms index.Selection) index.Candidates { return s.cfg.Index.Select(group, rooms) },
		Decrypter: func(id room.ID) scan.Decrypter { return s.cfg.Keys.Decrypter(id) },
	}, nil
}
