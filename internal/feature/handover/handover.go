// Package handover gives a room a new owner when its last active one leaves, is demoted, suspended or erased.
//
// It chooses the earliest member with the highest role, but no bot and no muted or external user. A suspended
// member gets a room only if it would otherwise have no owner at all.
// A suspended owner keeps the role.
//
// A suspension can be lifted, but an appointment stays. So a suspension changes no role in a private room,
// unless an operator or the backend asks for that. The tests are in test/mesh/access/handover_test.go.
package handover

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/index"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// timeout limits one call of allRooms.
	timeout = 5 * time.Second
	// maxListed limits the rooms in one result, which must fit into a frame.
	maxListed = 150
	// membersPageSize is the number of members that are read at once.
	membersPageSize = 1000
)

// Config configures a Service.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Index     *index.Index
	Router    *router.Router
	Log       *slog.Logger
	Access    Access
	Suspended func(app, user string) bool
}

// Access is the part of access.Service that says who may become an owner, and when one is needed.
type Access interface {
	Register(access.Column)
	IsBot(app, user string) bool
	IsAdmin(app, user string) bool
	IsExternal(app, user string) bool
}

// Service hands rooms over.
type Service struct {
	cfg     Config
	changed changedRooms
}

// New returns a Service and registers its operation.
func New(cfg Config) *Service {
	s := &Service{cfg: cfg, changed: changedRooms{groups: map[room.ID]uint32{}, added: make(chan struct{}, 1)}}
	cfg.Replicas.Observe(replica.Observer{Event: s.changed.observe})
	cfg.Replicas.ChooseSuccessorWith(s.succession)
	query.Handle(cfg.Registry, peerop.HandOverRooms, s.inGroup)
	cfg.Access.Register(access.Column{
		Kind: accessend.Ownership, Undated: true,
		Steps: access.Steps{accessend.Suspension: s.suspended, accessend.Erasure: access.ByErasure},
	})
	return s
}

// suspended is the access.Step that hands over a suspended user's rooms.
func (s *Service) suspended(ctx context.Context, e *access.Ending) error {
	if e.App != directory.SystemApp {
		e.Owners = new(s.allRooms(ctx, e.App, e.User, e.PrivateRooms))
	}
	return nil
}

// allRooms hands over the public rooms of a suspended user in all groups, and on request the private ones.
// It is idempotent.
func (s *Service) allRooms(ctx context.Context, app, user string, private bool) (all admin.RoomOwners) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	scope := peerop.HandOverPublic
	if private {
		scope = peerop.HandOverAll
	}
	groups := s.cfg.Cluster.GroupsOf(app)
	results := make([]admin.RoomOwners, len(groups))
	var calls sync.WaitGroup
	for i, group := range groups {
		if s.cfg.Router.NeededGroupCutOff(group) {
			results[i].Incomplete = true
			continue
		}
		calls.Go(func() {
			var err error
			args := peerop.HandOverRoomsArgs{App: app, User: user, Group: group, Scope: scope}
			results[i], err = query.CallLeader(ctx, s.cfg.Registry, group, peerop.HandOverRooms, args)
			results[i].Incomplete = results[i].Incomplete || err != nil
		})
	}
	calls.Wait()
	for _, r := range results {
		all.Appointed, all.Ownerless = append(all.Appointed, r.Appointed...), append(all.Ownerless, r.Ownerless...)
		all.Unlisted, all.Incomplete = all.Unlisted+r.Unlisted, all.Incomplete || r.Incomplete
		all.UnlistedOwnerless += r.UnlistedOwnerless
	}
	slices.SortFunc(all.Appointed, func(a, b admin.RoomOwner) int { return strings.Compare(a.Room, b.Room) })
	slices.Sort(all.Ownerless)
	if all.Incomplete {
		s.cfg.Log.Warn("some rooms of a suspended user may lack an active owner; repeat the suspension when all groups are reachable", "app", app)
	}
	return shortened(all)
}

// shortened cuts the lists to maxListed rooms in all. Those that need the operator come first.
func shortened(o admin.RoomOwners) admin.RoomOwners {
	if len(o.Ownerless) > maxListed {
		o.Ownerless, o.UnlistedOwnerless = o.Ownerless[:maxListed], o.UnlistedOwnerless+len(o.Ownerless)-maxListed
	}
	if fit := maxListed - len(o.Ownerless); len(o.Appointed) > fit {
		o.Appointed, o.Unlisted = o.Appointed[:fit], o.Unlisted+len(o.Appointed)-fit
	}
	return o
}

// inGroup handles peerop.HandOverRooms.
func (s *Service) inGroup(ctx context.Context, _ relay.Peer, a peerop.HandOverRoomsArgs) (result admin.RoomOwners, _ error) {
	if a.App == "" { // the scan would cover all apps
		return result, cluster.NoApp(a.App)
	}
	if err := s.cfg.Replicas.Host().Barrier(ctx, a.Group); err != nil {
		return result, err
	}
	from := leaver{user: a.User, suspended: true, keepsPrivate: a.Scope != peerop.HandOverAll}
	err := s.cfg.Index.ScanRooms(ctx, a.Group, index.Selection{App: a.App, Tags: []index.Tag{index.User(a.User)}}, func(rooms []room.Info) (bool, error) {
		for _, info := range rooms {
			if err := s.handOver(ctx, a.Group, info.ID, from, &result); err != nil {
				result.Incomplete = true // for example, the room is moving
			}
		}
		return true, ctx.Err()
	})
	return shortened(result), err
}

// leaver is the owner whose rooms are handed over. The user "" stands for all suspended owners of a
// public room.
type leaver struct {
	user         string
	suspended    bool // otherwise the user is being erased, or gives up the role
	keepsPrivate bool // private rooms are only reported
}

// Room hands over a room of a group that this node leads, if its only active owner is a user who is being
// erased. It adds what it has done to result.
func (s *Service) Room(ctx context.Context, group uint32, id room.ID, user string, result *admin.RoomOwners) error {
	return s.handOver(ctx, group, id, leaver{user: user}, result)
}

func (s *Service) handOver(ctx context.Context, group uint32, id room.ID, from leaver, result *admin.RoomOwners) error {
	var state room.State
	var c choice
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		state, _ = room.Load(r, id)
		hasRoles := state.Head > 0 && !state.Deleted && len(room.Parties(id.Room)) == 0
		switch {
		case !hasRoles:
		case from.user == "" && isPublic(&state),
			from.user != "" && state.StandingOf(r, id, from.user).Role == room.Owner:
			c = s.choose(r, id, &state, from)
		}
	})
	// Others can still join a public room, so a suspension reports it even if no active member remains.
	staysInUse := c.hasPeople || from.suspended && from.user != "" && isPublic(&state)
	if err != nil || !c.hadOwner {
		return err
	}
	if from.keepsPrivate && !isPublic(&state) {
		if staysInUse {
			result.Ownerless = append(result.Ownerless, id.Room)
		}
		return nil
	}
	if c.successor == "" && staysInUse {
		result.Ownerless = append(result.Ownerless, id.Room)
		s.cfg.Log.Warn("a room has no active owner, because no member qualifies; appoint one", "app", id.App, "room", id.Room)
	}
	heir := c.heir(from)
	if heir == "" {
		return nil
	}
	_, err = s.cfg.Router.ProposeNotify(ctx, group, room.Command{
		ID: id, User: directory.SystemApp, ClientMsgID: "successor-" + state.MsgID(), Kind: room.Appoint, Rank: room.Owner,
		Placement: room.Staying(state.Stay), Detail: &room.Detail{Subject: heir, Role: room.Owner},
	})
	if err == nil && c.successor != "" {
		result.Appointed = append(result.Appointed, admin.RoomOwner{Room: id.Room, User: c.successor})
	}
	if wire.Code(err) == wire.CodeDeleted {
		return nil
	}
	return err
}

// succession is the replica.ChooseSuccessor for an owner who leaves, is removed or steps down.
func (s *Service) succession(r room.Reader, id room.ID, user string) room.Succession {
	state, exists := room.Load(r, id)
	if !exists || state.StandingOf(r, id, user).Role != room.Owner {
		return room.Succession{}
	}
	from := leaver{user: user}
	c := s.choose(r, id, &state, from)
	if !c.hadOwner { // there is another one, so no member was considered
		return room.Succession{}
	}
	return room.Succession{User: c.heir(from), Head: state.Head}
}

// choice is the result of choose. It is zero for a room with an active owner.
type choice struct {
	hadOwner  bool   // an owner is suspended or leaving
	hasPeople bool   // there are members who can sign in
	successor string // "" if none of them qualifies
	overtakes bool   // without suspensions, another member would come before the successor
	// standby is the first suspended user who would otherwise qualify. It can be an owner already.
	standby room.Person
}

// heir returns the user to appoint, or "". A suspended leaver stays an owner, so the room needs no standby.
func (c choice) heir(from leaver) string {
	if c.successor != "" || from.suspended || c.standby.Role == room.Owner {
		return c.successor
	}
	return c.standby.User
}

// accountlessPrefixes start the IDs of imported users who have no account, and of webhooks.
var accountlessPrefixes = []string{"slack:", "mattermost:", admin.WebhookUserPrefix}

func (s *Service) isPerson(app, user string) bool {
	hasNoAccount := slices.ContainsFunc(accountlessPrefixes, func(prefix string) bool { return strings.HasPrefix(user, prefix) })
	return !hasNoAccount && !room.OfMesh(user) && !s.cfg.Access.IsBot(app, user)
}

func isPublic(state *room.State) bool { return state.Needs(room.Reading) <= room.Outsider }

// choose finds the earliest active member with the highest role. The app's administrators can suspend
// people, so in a private room none of them gains by a suspension: of the leaver, or of an earlier candidate.
func (s *Service) choose(r room.Reader, id room.ID, state *room.State, from leaver) choice {
	c := s.scan(r, id, state, from.user, false)
	gainsBySuspension := c.successor != "" && (from.suspended || c.overtakes)
	if gainsBySuspension && !isPublic(state) && s.cfg.Access.IsAdmin(id.App, c.successor) {
		return s.scan(r, id, state, from.user, true)
	}
	return c
}

// precedes reports whether a comes before b in the order of succession.
func precedes(a, b room.Standing) bool {
	return a.Role > b.Role || a.Role == b.Role && a.Joined < b.Joined
}

// scan reads a room's members for choose.
func (s *Service) scan(r room.Reader, id room.ID, state *room.State, leaving string, skipsAdmins bool) (c choice) {
	now := s.cfg.Cluster.Now().UnixMilli()
	best := room.Standing{Role: max(room.Member, state.Needs(room.Message)), Joined: math.MaxUint64}
	bestSuspended := best
	c.standby.Standing = best
	qualifies := func(p room.Person) bool { return p.Muted <= now && !s.cfg.Access.IsExternal(id.App, p.User) }
	for after, more := "", true; more; {
		people := room.People(r, id, after, membersPageSize)
		for _, p := range people {
			after = p.User
			ranksHigher := precedes(p.Standing, best)
			switch {
			case p.Role < room.Member, c.hasPeople && !ranksHigher && p.Role < room.Owner: // spares most lookups
			case p.User == leaving || s.cfg.Suspended(id.App, p.User):
				c.hadOwner = c.hadOwner || p.Role == room.Owner
				if p.User != leaving && precedes(p.Standing, bestSuspended) {
					bestSuspended = p.Standing
				}
				mayOwn := p.User != leaving && (p.Role == room.Owner || qualifies(p))
				if mayOwn && precedes(p.Standing, c.standby.Standing) {
					c.standby = p
				}
			case p.Role == room.Owner:
				return choice{}
			case s.isPerson(id.App, p.User):
				c.hasPeople = true
				isSkipped := skipsAdmins && s.cfg.Access.IsAdmin(id.App, p.User)
				if ranksHigher && !isSkipped && qualifies(p) {
					best, c.successor = p.Standing, p.User
				}
			}
		}
		more = len(people) == membersPageSize
	}
	c.overtakes = precedes(bestSuspended, best)
	return c
}
