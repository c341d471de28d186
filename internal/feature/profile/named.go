package profile

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
)

// MaxNamesakes limits the users whom one name in a message search stands for.
const MaxNamesakes = 100

// Named returns for each name the users whose display name has all of its words. A final "*" makes
// them prefixes. The lists are sorted, and end at MaxNamesakes. Unless overUplinks is set, the names
// cross no site's uplink. skipped reports that some group was not asked, and failed that one had no answer.
func (s *Service) Named(ctx context.Context, app string, names []string, overUplinks bool) (users [][]string, skipped, failed bool) {
	return s.namedIn(ctx, app, s.cfg.Cluster.GroupsOf(app), names, overUplinks)
}

// NamedLocally returns the part of Named's users that this node's replicas have.
func (s *Service) NamedLocally(ctx context.Context, app string, names []string) (users [][]string) {
	isRemote := func(group uint32) bool { return !s.cfg.Replicas.Has(group) }
	groups := slices.DeleteFunc(s.cfg.Cluster.GroupsOf(app), isRemote)
	users, _, _ = s.namedIn(ctx, app, groups, names, false)
	return users
}

// namedIn is Named for some groups.
func (s *Service) namedIn(
	ctx context.Context, app string, groups []uint32, names []string, overUplinks bool,
) (users [][]string, skipped, failed bool) {
	users = make([][]string, len(names))
	cutOff := false
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, group := range groups {
		if !s.mayAsk(app, group, overUplinks) {
			skipped = true
			continue
		}
		if !s.cfg.Replicas.Has(group) && s.cfg.Router.GroupCutOff(group) {
			cutOff = true
			continue
		}
		calls.Go(func() {
			args := peerop.ScanUsersArgs{App: app, Group: group, Region: s.cfg.Cluster.Region, Scan: peerop.UserScan{Names: names}}
			found, err := s.askNamed(ctx, args)
			mu.Lock()
			defer mu.Unlock()
			if err != nil || len(found.Named) != len(names) {
				failed = true
				return
			}
			for i, more := range found.Named {
				all := slices.Compact(slices.Sorted(slices.Values(append(users[i], more...))))
				users[i] = all[:min(len(all), MaxNamesakes)]
			}
		})
	}
	calls.Wait()
	return users, skipped, failed || cutOff
}

// askNamed prefers the cloud's copy of a site's group. That spares the uplink, and a limited site may
// not learn what others search for.
func (s *Service) askNamed(ctx context.Context, a peerop.ScanUsersArgs) (peerop.ScannedUsers, error) {
	state := s.cfg.Cluster.State()
	g, _ := state.Group(a.Group)
	copies := g.Replicas().Learners
	i := slices.IndexFunc(copies, s.cfg.Cluster.Reachable)
	if i < 0 || !state.IsSite(g.Region) || s.cfg.Replicas.Has(a.Group) {
		return s.scanGroup(ctx, inboxOf(a.App, ""), a)
	}
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	return query.Call(ctx, s.cfg.Registry, copies[i], peerop.ScanUsers, a)
}

// NamedAmong returns, for each name, those of the users whom Named would find. It reports whether all
// users were reachable. It does not use cached names, which would miss a user who has just been renamed.
func (s *Service) NamedAmong(ctx context.Context, app string, names, users []string) (found [][]string, complete bool) {
	valid := slices.DeleteFunc(slices.Clone(users), func(user string) bool { return checkUser(user) != nil })
	current, complete := s.lookUpNames(ctx, app, valid)
	for _, name := range names {
		m := newNameMatcher(name)
		found = append(found, slices.DeleteFunc(slices.Clone(valid), func(user string) bool { return !m.matches("", current[user]) }))
	}
	return found, complete
}

func (s *Service) mayAsk(app string, group uint32, overUplinks bool) bool {
	if s.cfg.Replicas.Has(group) {
		return true
	}
	state := s.cfg.Cluster.State()
	g, _ := state.Group(group)
	here, atSite := state.Site(s.cfg.Cluster.Region)
	_, ofSite := state.Site(g.Region)
	crossesUplink := (atSite || ofSite) && g.Region != s.cfg.Cluster.Region
	return !crossesUplink || overUplinks && (!here.Limited || state.UsersMaySearch(app))
}

// namedHere is one group's part of Named. Without an index it has no answer.
func (s *Service) namedHere(ctx context.Context, a peerop.ScanUsersArgs) (found peerop.ScannedUsers, err error) {
	names := a.Scan.Names[:min(len(a.Scan.Names), peerop.MaxScanNames)]
	s.indexes.use(ctx, appGroup{a.App, a.Group}, func(x *index) {
		for i := 0; x != nil && i < len(names); i++ {
			found.Named = append(found.Named, x.find(newNameMatcher(names[i]), "", "", MaxNamesakes))
		}
	})
	for i, users := range found.Named {
		m := newNameMatcher(names[i])
		err = cmp.Or(err, s.cfg.Replicas.Read(a.Group, func(r consensus.Reader) {
			found.Named[i] = slices.DeleteFunc(users, func(user string) bool {
				stored, _, _ := s.readRecord(r, inboxOf(a.App, user), a.Group, a.Region) // an unreadable record has no name
				return !m.matches("", stored.name())
			})
		}))
	}
	return found, err
}
