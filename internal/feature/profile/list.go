package profile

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
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// scanBudget is the number of users that one call examines in all groups together, unless
	// that leaves a group less than a page.
	scanBudget = 20_000
	// maxSearches limits a user's calls in searchWindow.
	maxSearches  = 50
	searchWindow = 10 * time.Second
)

// cursor is a position in a list, which has two parts: the users whose ID begins with the query,
// and then the other matches. The first part is a range of keys, so it is quick in an app of any size.
type cursor struct {
	others bool
	after  string // a user ID
}

func (c cursor) encode() string {
	part := "1"
	if c.others {
		part = "2"
	}
	return part + base64.RawURLEncoding.EncodeToString([]byte(c.after))
}

func parseCursor(text string) (cursor, error) {
	if text == "" {
		return cursor{}, nil
	}
	after, err := base64.RawURLEncoding.DecodeString(text[1:])
	if err != nil || text[0] != '1' && text[0] != '2' || len(after) > 0 && checkUser(string(after)) != nil {
		return cursor{}, wire.Errorf(wire.CodeBadRequest, "invalid cursor %.40q: must be the one of the previous page", text)
	}
	return cursor{others: text[0] == '2', after: string(after)}, nil
}

// list handles admin.ListUsers.
func (s *Service) list(ctx context.Context, p relay.Peer, a admin.ListUsersArgs) (none admin.UserPage, _ error) {
	if !isBackend(p) && !s.cfg.Cluster.State().UsersMaySearch(p.App) {
		return none, wire.Errorf(wire.CodeForbidden,
			"only the backend of app %q may list its users; allow users with: %s", p.App,
			shellcmd.Format("edge-node apps set %s --user-search users", p.App))
	}
	if a.Suspended && !isBackend(p) {
		return none, wire.Errorf(wire.CodeForbidden, "only the backend of app %q may list its suspended users", p.App)
	}
	if a.Limit > admin.MaxUserPage {
		return none, wire.Errorf(wire.CodeBadRequest, "invalid limit %d: must be at most %d", a.Limit, admin.MaxUserPage)
	}
	at, err := parseCursor(a.Cursor)
	if err == nil {
		err = s.AdmitQuery(p, a.Query)
	}
	if err == nil {
		err = s.cfg.Usage.Users().Take(usage.Searches, p.App, p.Reader(), 1)
	}
	if err != nil {
		return none, err
	}
	if p.External != "" {
		return s.listContacts(ctx, p, a, at), nil
	}
	scan := peerop.UserScan{Query: strings.TrimSpace(a.Query), Limit: int(cmp.Or(a.Limit, admin.DefaultUserPage)), Guests: isBackend(p)}
	scan.OmitSuspended, scan.OmitActive = !isBackend(p), a.Suspended
	if a.Suspended {
		if err := s.cfg.Cluster.Require(directory.LevelRelease05, "listing suspended users"); err != nil {
			return none, err
		}
	}
	groups := s.cfg.Cluster.GroupsOf(p.App)
	scan.Budget = max(scanBudget/max(len(groups), 1), admin.MaxUserPage)
	return page(groups, scan, at, func(group uint32, scan peerop.UserScan) (peerop.ScannedUsers, error) {
		args := peerop.ScanUsersArgs{App: p.App, Group: group, Region: s.cfg.Cluster.Region, Scan: scan}
		found, err := s.scanGroup(ctx, inboxOf(p.App, p.User), args)
		s.markExternal(p.App, found.Users)
		if found.Others != nil {
			s.markExternal(p.App, found.Others.Users)
		}
		return found, err
	})
}

// scanGroup runs a scan at the closest replica of a group. inbox spreads the scans over equally near ones.
func (s *Service) scanGroup(ctx context.Context, inbox room.ID, a peerop.ScanUsersArgs) (peerop.ScannedUsers, error) {
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	ask := func(ctx context.Context, node string, recent bool) (peerop.ScannedUsers, error) {
		args := a
		args.Scan.Recent = recent
		return query.Call(ctx, s.cfg.Registry, node, peerop.ScanUsers, args)
	}
	return router.CallClosest(ctx, s.cfg.Router, router.ReplicaChoice{Room: inbox, Group: a.Group}, ask)
}

// scanFunc runs a scan in one group.
type scanFunc func(group uint32, scan peerop.UserScan) (peerop.ScannedUsers, error)

// withOthersAhead returns a scanFunc for one page. It asks for the list's second part together with the
// first, which saves a round trip, and asks again only the groups that have not sent it.
func withOthersAhead(ask scanFunc) scanFunc {
	var ahead sync.Map // group → *peerop.ScannedUsers
	return func(group uint32, scan peerop.UserScan) (peerop.ScannedUsers, error) {
		if others, ok := ahead.Load(group); ok && !scan.ByPrefix {
			return *others.(*peerop.ScannedUsers), nil
		}
		scan.ThenOthers = scan.ByPrefix && scan.Query != ""
		found, err := ask(group, scan)
		if err == nil && found.Others != nil {
			ahead.Store(group, found.Others)
		}
		return found, err
	}
}

// page returns the page that begins at a cursor. It scans each group at most once for each part of the list.
func page(groups []uint32, scan peerop.UserScan, at cursor, ask scanFunc) (admin.UserPage, error) {
	result, left := admin.UserPage{Users: []admin.Profile{}}, query.MaxListBytes
	ask = withOthersAhead(ask)
	for {
		scan.ByPrefix, scan.After = !at.others, at.after
		found, answered, err := gather(groups, scan, ask)
		if err != nil {
			return admin.UserPage{}, err
		}
		groups, result.Incomplete = answered, result.Incomplete || found.Incomplete
		taken := query.FitWithin(found.Users[:min(len(found.Users), scan.Limit)], &left)
		result.Users, scan.Limit = append(result.Users, taken...), scan.Limit-len(taken)
		switch {
		case len(taken) < len(found.Users):
			if len(taken) > 0 {
				at.after = taken[len(taken)-1].User
			}
		case found.Upto != "":
			at.after = found.Upto
		case at.others || scan.Query == "":
			return result, nil
		default:
			if at = (cursor{others: true}); scan.Limit > 0 {
				continue
			}
		}
		result.Cursor = at.encode()
		return result, nil
	}
}

// gather runs a scan in all groups, and returns the users up to the ID that all of them have
// reached. It fails if no group answers or one is overloaded, because a retry is better then.
func gather(groups []uint32, scan peerop.UserScan, ask scanFunc) (all peerop.ScannedUsers, answered []uint32, err error) {
	results, errs := make([]peerop.ScannedUsers, len(groups)), make([]error, len(groups))
	var calls sync.WaitGroup
	for i, group := range groups {
		calls.Go(func() { results[i], errs[i] = ask(group, scan) })
	}
	calls.Wait()
	for i, r := range results {
		if wire.Code(errs[i]) == wire.CodeOverloaded {
			return all, nil, errs[i]
		}
		if all.Incomplete = all.Incomplete || r.Incomplete || errs[i] != nil; errs[i] != nil {
			continue
		}
		answered, all.Users = append(answered, groups[i]), append(all.Users, r.Users...)
		if r.Upto != "" && (all.Upto == "" || r.Upto < all.Upto) {
			all.Upto = r.Upto
		}
	}
	if len(answered) == 0 && len(groups) > 0 {
		return all, nil, wire.Errorf(wire.CodeUnavailable, "no group is responding: %v", errs[0]).After(time.Second)
	}
	all.Users = slices.DeleteFunc(all.Users, func(p admin.Profile) bool { return all.Upto != "" && p.User > all.Upto })
	// A lagging replica may still have an inbox that has moved.
	slices.SortFunc(all.Users, func(a, b admin.Profile) int {
		return cmp.Or(cmp.Compare(a.User, b.User), cmp.Compare(b.Version, a.Version))
	})
	all.Users = slices.CompactFunc(all.Users, func(a, b admin.Profile) bool { return a.User == b.User })
	return all, answered, nil
}
