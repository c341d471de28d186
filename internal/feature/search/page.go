package search

import (
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/feature/search/fulltext"
	"github.com/starling-im/starling/internal/feature/search/scan"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// pageTimeout limits the wait for replicas, and lookupTimeout each read of an inbox entry or
	// a room's location. A page must be ready within the time of an API call.
	pageTimeout   = 6 * time.Second
	lookupTimeout = 1800 * time.Millisecond
	// maxConcurrentCalls limits the groups or rooms that one page asks at once.
	maxConcurrentCalls = 32
)

// page is the work on one page of a search, on the node that received it.
type page struct {
	s     *Service
	query *fulltext.Query
	from  cursor
	// named are the rooms to search, if the caller named any.
	named []string
	// channels limit the search of an external user.
	channels grant.Channels
	// request is the part that the requests to all groups share.
	request peerop.SearchRequest
	// unsureNames are the names in the query whose users may not all have been found.
	unsureNames []string
	// unsureWords are the names for which that is worth a warning even outside a filter.
	unsureWords []string

	mu sync.Mutex
	// hidden has the reader's hidden ranges for each room that has been looked up.
	hidden  map[string]room.Hidden
	results []peerop.SearchResult
	gaps    map[admin.SearchGap]error
	// err fails the whole page.
	err          error
	roomsLimited bool
	// usedCopy reports that a gap was searched in a replica that is cut off from its leader.
	usedCopy bool
}

// search handles admin.SearchMessages.
func (s *Service) search(ctx context.Context, p relay.Peer, a admin.SearchMessagesArgs) (admin.SearchPage, error) {
	pg, err := s.newPage(p, a)
	if err != nil {
		return admin.SearchPage{}, err
	}
	account, guest := s.cfg.Users.Account(pg.request.Reader)
	release, err := s.limits.admit(p.App, account, guest, p.Reader() == "")
	if err != nil {
		return admin.SearchPage{}, err
	}
	defer release()
	if err := s.cfg.Users.Take(usage.Searches, p.App, p.Reader(), 1); err != nil {
		return admin.SearchPage{}, err
	}
	if err := pg.gather(ctx); err != nil {
		return admin.SearchPage{}, err
	}
	pg.dropUnmeantGaps()
	result, err := pg.merge(ctx)
	if err == nil {
		pg.explain(ctx, p, a, &result)
	}
	switch {
	case err != nil:
	case len(result.Unreachable) > 0:
		s.incomplete.Add(1)
	default:
		s.pages.Add(1)
	}
	return result, err
}

func (pg *page) id(name string) room.ID { return room.ID{App: pg.request.App, Room: name} }

// gather collects the results of all groups, and follows the rooms that were not where this node expected them.
func (pg *page) gather(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	rooms, list, err := pg.scope(ctx)
	if err != nil {
		return err
	}
	requests := requests{}
	for _, name := range rooms {
		requests.add(pg, pg.s.cfg.Router.LikelyGroup(pg.id(name)), name)
	}
	if list != "" {
		for _, group := range pg.s.cfg.Cluster.GroupsOf(pg.id("").App) {
			r := requests.of(pg, group)
			if r.List = list; list == peerop.SearchAllRooms {
				r.After, r.Upto, r.Started = pg.from.After, pg.from.Upto, pg.from.Before != nil
			}
		}
	}
	early, stop := pg.resolveNamesAndSearch(ctx, requests)
	defer stop()
	if missed := pg.askGroups(ctx, requests, early); pg.err == nil {
		for _, name := range pg.askGroups(ctx, pg.relocate(ctx, missed), nil) {
			pg.fail(admin.SearchGap{Room: name}, wire.Errorf(wire.CodeUnavailable, "room %q is moving to another group", name))
		}
	}
	if pg.err == nil && len(pg.gaps) > 0 && !pg.usedCopy && (len(pg.results) == 0 || len(pg.named) > 0 && len(pg.gaps) >= len(rooms)) {
		return pg.gaps[pg.sortedGaps()[0]] // nothing was searched
	}
	return pg.err
}

// requests are the requests of one round, by group.
type requests map[uint32]*peerop.SearchRequest

func (rs requests) of(pg *page, group uint32) *peerop.SearchRequest {
	if rs[group] == nil {
		r := pg.request
		r.Group, rs[group] = group, &r
	}
	return rs[group]
}

func (rs requests) add(pg *page, group uint32, name string) {
	r := rs.of(pg, group)
	r.Rooms = append(r.Rooms, peerop.SearchRoom{Room: name, Hidden: pg.hidden[name]})
}

// groupAnswer is the outcome of a request to one group.
type groupAnswer struct {
	result peerop.SearchResult
	stale  bool // it is from a copy
	err    error
}

// askGroup sends a request to a replica. It does not change the page.
func (pg *page) askGroup(ctx context.Context, r peerop.SearchRequest, copyOnly bool) (a groupAnswer) {
	to := target{app: r.App, group: r.Group, linearizable: r.Linearizable, copyOnly: copyOnly, closest: true}
	args := func(linearizable, recent bool) peerop.SearchGroupArgs {
		args := peerop.SearchGroupArgs{Request: r}
		args.Request.Linearizable, args.Request.Recent = linearizable, recent
		return args
	}
	a.result, a.stale, a.err = askOrCopy(ctx, pg.s, to, peerop.SearchGroup, pg.s.searchGroup, args)
	return a
}

// askGroups gets the answer to each request. It returns the rooms that the replicas did not have.
func (pg *page) askGroups(ctx context.Context, rs requests, early earlyAnswers) (missed []string) {
	var all []*peerop.SearchRequest
	for _, r := range rs {
		all = append(all, r)
	}
	copyOnly := pg.copyOnlyGroups(rs)
	forEach(all, func(r *peerop.SearchRequest) {
		var answer groupAnswer
		if begun := early[r.Group]; begun != nil {
			answer = <-begun
		} else {
			answer = pg.askGroup(ctx, *r, copyOnly[r.Group])
		}
		result, err := answer.result, answer.err
		if answer.stale {
			pg.markStale(r.Group)
		}
		if err != nil {
			for _, named := range r.Rooms {
				pg.fail(admin.SearchGap{Room: named.Room}, err)
			}
			if r.List != "" {
				pg.fail(admin.SearchGap{Group: r.Group}, err)
			}
			if result, err = pg.searchCopy(ctx, *r, err); err != nil {
				return
			}
		}
		for _, name := range result.Restricted {
			err := pg.s.cfg.Cluster.CheckTransit(pg.id(name), r.Group)
			if err == nil { // the replica has newer rules
				err = wire.Errorf(wire.CodeRegion, "the content of room %q must not pass through region %s", name, r.Region)
			}
			pg.fail(admin.SearchGap{Room: name}, err)
		}
		pg.mu.Lock()
		defer pg.mu.Unlock()
		pg.results, missed = append(pg.results, result), append(missed, result.Elsewhere...)
	})
	return missed
}

// markStale records that a group of an offline site or region was read from its copy.
func (pg *page) markStale(group uint32) {
	pg.mu.Lock()
	defer pg.mu.Unlock()
	pg.gaps[admin.SearchGap{Group: group, Code: wire.CodeStale}], pg.usedCopy = nil, true
}

// searchCopy repeats a request at the local replica, if it has failed because the site is offline.
func (pg *page) searchCopy(ctx context.Context, r peerop.SearchRequest, failure error) (peerop.SearchResult, error) {
	if !pg.s.cfg.Peers.IsOffline(failure) || !pg.s.cfg.Replicas.Has(r.Group) {
		return peerop.SearchResult{}, failure
	}
	r.Linearizable = false
	result, err := pg.s.searchGroup(ctx, relay.Peer{Node: pg.s.cfg.Cluster.Node}, peerop.SearchGroupArgs{Request: r})
	pg.mu.Lock()
	defer pg.mu.Unlock()
	pg.usedCopy = pg.usedCopy || err == nil
	return result, err
}

// relocate returns the requests for rooms in their current groups. It leaves out those that do not exist.
func (pg *page) relocate(ctx context.Context, rooms []string) requests {
	rs := requests{}
	forEach(distinct(rooms), func(name string) {
		group, exists, err := pg.locate(ctx, pg.id(name))
		if err != nil {
			pg.fail(admin.SearchGap{Room: name}, err)
		} else if exists {
			pg.mu.Lock()
			defer pg.mu.Unlock()
			rs.add(pg, group, name)
		}
	})
	return rs
}

// fail records why a room or a group was not searched.
func (pg *page) fail(gap admin.SearchGap, err error) {
	pg.mu.Lock()
	defer pg.mu.Unlock()
	switch gap.Code = wire.AsError(err).Code; gap.Code {
	case wire.CodeKeyMissing, wire.CodeOverloaded, wire.CodeBadRequest: // the same page must be requested again, or cannot be served
		pg.err = err
	case wire.CodeRegion:
		pg.gaps[gap] = err
	default:
		gap.Code = wire.CodeUnavailable
		pg.gaps[gap] = wire.Errorf(wire.CodeUnavailable, "cannot search now: %s", wire.AsError(err).Message)
	}
}

// searchable returns the rooms that the search covers, of those given.
func (pg *page) searchable(rooms []string) (covered []string) {
	for _, name := range rooms {
		if scan.Searchable(&pg.request, pg.query, name) && !pg.channels.Hides(name) {
			covered = append(covered, name)
		}
	}
	return covered
}

// forEach calls do for all items, for maxConcurrentCalls at a time.
func forEach[T any](items []T, do func(T)) {
	var calls sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentCalls)
	for _, item := range items {
		slots <- struct{}{}
		calls.Go(func() {
			defer func() { <-slots }()
			do(item)
		})
	}
	calls.Wait()
}
