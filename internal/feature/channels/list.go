package channels

import (
	"cmp"
	"context"
	"encoding/base64"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	maxQueryBytes = 256
	// groupTimeout limits the wait for one group.
	groupTimeout = 3 * time.Second
)

// retries covers an election.
var retries = retry.Policy{Delay: cluster.RetryDelay, MaxDelay: time.Second, UseRetryAfter: true}

func (p *position) cursor() string {
	return base64.RawURLEncoding.EncodeToString([]byte(p.room + "\x00" + p.name))
}

// checkRequest returns the position after which the requested page begins.
func checkRequest(a peerop.ChannelsArgs) (after position, _ error) {
	text, err := base64.RawURLEncoding.DecodeString(a.Cursor)
	id, name, complete := strings.Cut(string(text), "\x00")
	switch {
	case len(a.Query) > maxQueryBytes:
		return after, wire.TooLarge("the query", uint64(len(a.Query)), maxQueryBytes)
	case a.Limit > admin.MaxChannelPage:
		return after, wire.Errorf(wire.CodeBadRequest, "invalid limit %d: must be at most %d", a.Limit, admin.MaxChannelPage)
	case err != nil, a.Cursor != "" && !complete:
		return after, wire.Errorf(wire.CodeBadRequest, "invalid cursor %.40q: must be the one of the previous page", a.Cursor)
	}
	return position{name, id}, nil
}

// list handles admin.Channels.
func (s *Service) list(ctx context.Context, p relay.Peer, a admin.ChannelsArgs) (none admin.ChannelPage, _ error) {
	args := peerop.ChannelsArgs{
		App: p.App, Region: s.cfg.Cluster.Region, Reader: p.Reader(), Query: a.Query, Cursor: a.Cursor, Limit: cmp.Or(a.Limit, admin.DefaultChannelPage), Exact: a.Exact,
	}
	if _, err := checkRequest(args); err != nil {
		return none, err
	}
	if err := s.cfg.Cluster.Require(directory.LevelRelease05, "listing channels"); err != nil {
		return none, err
	}
	if err := s.cfg.Usage.Users().Take(usage.Searches, p.App, p.Reader(), 1); err != nil {
		return none, err
	}
	groups := s.cfg.Cluster.GroupsOf(p.App)
	pages := make([]peerop.FoundChannels, len(groups))
	var calls sync.WaitGroup
	for i, group := range groups {
		calls.Go(func() { pages[i] = s.askGroup(ctx, group, args) })
	}
	calls.Wait()
	return merge(pages, int(args.Limit)), nil
}

// askGroup returns an empty, incomplete page if no current replica is reachable.
func (s *Service) askGroup(ctx context.Context, group uint32, args peerop.ChannelsArgs) peerop.FoundChannels {
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	args.Group = group
	found := peerop.FoundChannels{Incomplete: true}
	_ = retries.Do(ctx, func() error {
		if s.cfg.Router.NeededGroupCutOff(group) {
			return nil
		}
		page, err := s.browse(ctx, args)
		if err == nil {
			found = page
		}
		return err
	})
	return found
}

// browse asks a near replica, unless the request needs the leader or involves a site.
func (s *Service) browse(ctx context.Context, args peerop.ChannelsArgs) (peerop.FoundChannels, error) {
	c := s.cfg.Cluster
	_, ofSite := c.State().SiteOfGroup(args.Group)
	involvesSite := ofSite || c.AtSite()
	if args.Exact || involvesSite || !c.Supports(directory.LevelRelease06) {
		return s.askReplica(ctx, args)
	}
	choice, browsing := router.ReplicaChoice{Room: room.ID{App: args.App}, Group: args.Group, PreferLeader: true, LeaderBeforeLocal: true}, args
	browsing.Browse = true
	ask := func(ctx context.Context, node string, _ bool) (peerop.FoundChannels, error) { // Browse implies recent
		return query.Call(ctx, s.cfg.Registry, node, peerop.Channels, browsing)
	}
	found, err := router.CallClosest(ctx, s.cfg.Router, choice, ask)
	if wire.Code(err) == wire.CodeNotLeader { // the near replicas lag
		return s.askReplica(ctx, args)
	}
	return found, err
}

// merge returns the first channels of the groups' pages, up to the position that all groups have reached.
func merge(pages []peerop.FoundChannels, limit int) admin.ChannelPage {
	type row struct {
		position
		admin.Channel
		endsPage bool // its group has more
	}
	var rows []row
	result := admin.ChannelPage{Channels: []admin.Channel{}}
	for _, page := range pages {
		result.Incomplete = result.Incomplete || page.Incomplete
		for i, c := range page.Channels {
			rows = append(rows, row{positionOf(c.Room, c.Title), c, page.More && i == len(page.Channels)-1})
		}
	}
	slices.SortFunc(rows, func(a, b row) int { return a.compare(&b.position) })
	end := slices.IndexFunc(rows, func(r row) bool { return r.endsPage })
	if end >= 0 {
		rows = rows[:end+1]
	}
	rows = slices.CompactFunc(rows, func(a, b row) bool { return a.Room == b.Room }) // it has moved meanwhile
	for _, r := range rows[:min(len(rows), limit)] {
		result.Channels = append(result.Channels, r.Channel)
	}
	result.Channels = query.Fit(result.Channels)
	if n := len(result.Channels); n > 0 && (end >= 0 || n < len(rows)) {
		result.Cursor = rows[n-1].cursor()
	}
	return result
}
