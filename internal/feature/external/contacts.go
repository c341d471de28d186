package external

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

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
	// lookupTimeout limits the wait for a user's channels.
	lookupTimeout = 2 * time.Second
	// maxListedMembers limits the members of one channel in a list. A lookup by ID finds the others too.
	maxListedMembers = 2000
	// maxAuthorEvents limits the events of a room that are examined for one user.
	maxAuthorEvents = 512
)

// Contacts implements access.ExternalUsers. It keeps no copy, so it follows each join and removal.
func (s *Service) Contacts(ctx context.Context, app, user string, among []string) (found []string, complete bool) {
	return s.peopleIn(ctx, s.channelsOf(app, user), peerop.RoomPeopleArgs{App: app, Reader: user, Users: among})
}

// Acquaintances implements access.ExternalUsers.
func (s *Service) Acquaintances(ctx context.Context, app, user string, among []string) (found []string, complete bool) {
	if len(among) == 0 {
		return nil, true
	}
	args := peerop.RoomPeopleArgs{App: app, Reader: user, Users: among, Authors: true}
	found, complete = s.peopleIn(ctx, s.channelsOf(app, user), args)
	args.Users = slices.DeleteFunc(slices.Clone(among), func(other string) bool { return slices.Contains(found, other) })
	if len(args.Users) == 0 {
		return found, true
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	entries, err := s.conversations(ctx, app, user, false)
	var direct []string
	for _, c := range entries {
		if slices.Contains(args.Users, otherParty(c.Room, user)) {
			direct = append(direct, c.Room)
		}
	}
	more, answered := s.peopleIn(ctx, direct, args)
	return slices.Compact(slices.Sorted(slices.Values(append(found, more...)))), complete && answered && err == nil
}

// otherParty returns the other user of a user's direct conversation, or "" for any other room.
func otherParty(name, user string) string {
	parties := room.Parties(name)
	if i := slices.Index(parties, user); i >= 0 && len(parties) == 2 {
		return parties[1-i]
	}
	return ""
}

// peopleIn asks a near replica of each room. The result includes the reader, if the arguments select them.
func (s *Service) peopleIn(ctx context.Context, names []string, args peerop.RoomPeopleArgs) ([]string, bool) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	people := make([][]string, len(names))
	var settled atomic.Bool
	err := forEachRoom(names, func(i int, name string) (err error) {
		people[i], err = s.askRoom(ctx, name, args)
		if len(args.Users) == 1 && slices.Contains(people[i], args.Users[0]) {
			settled.Store(true) // so a direct message does not wait for the slowest channel
			cancel()
		}
		if wire.Code(err) == wire.CodeNotFound {
			return nil
		}
		return err
	})
	found := slices.Concat(people...)
	if len(args.Users) == 0 || slices.Contains(args.Users, args.Reader) {
		found = append(found, args.Reader)
	}
	if len(args.Users) > 0 { // a site answers for its rooms, and must not add anyone
		found = slices.DeleteFunc(found, func(user string) bool { return !slices.Contains(args.Users, user) })
	}
	slices.Sort(found)
	return slices.Compact(found), err == nil || settled.Load()
}

func (s *Service) askRoom(ctx context.Context, name string, args peerop.RoomPeopleArgs) ([]string, error) {
	id := room.ID{App: args.App, Room: name}
	return router.AtRoom(ctx, s.cfg.Router, id, func(group uint32) ([]string, error) {
		if err := s.cfg.Cluster.CheckTransit(id, group); err != nil {
			return nil, err
		}
		args.Room, args.Group = name, group
		ask := func(ctx context.Context, node string) ([]string, error) {
			return query.Call(ctx, s.cfg.Registry, node, peerop.RoomPeople, args)
		}
		return router.CallReplica(ctx, s.cfg.Router, router.ReplicaChoice{Room: id, Group: group}, ask)
	})
}

// peopleHere handles peerop.RoomPeople.
func (s *Service) peopleHere(_ context.Context, _ relay.Peer, a peerop.RoomPeopleArgs) (people []string, _ error) {
	id, exists := room.ID{App: a.App, Room: a.Room}, false
	err := s.cfg.Index.Read(a.Group, func(v index.View) {
		var state room.State
		if state, exists = room.Load(v, id); exists && !state.Deleted {
			people = peopleOf(v, id, &state, a)
		}
	})
	if err == nil && !exists { // it may have moved
		err = wire.Errorf(wire.CodeNotFound, "room %s does not exist", id.Room)
	}
	return people, err
}

func peopleOf(v index.View, id room.ID, state *room.State, a peerop.RoomPeopleArgs) (people []string) {
	isMember := func(user string) bool { return state.StandingOf(v, id, user).Role >= room.Member }
	if !isMember(a.Reader) {
		return nil
	}
	if len(a.Users) == 0 {
		for _, p := range room.People(v, id, "", maxListedMembers) {
			if p.Role >= room.Member {
				people = append(people, p.User)
			}
		}
	}
	for _, user := range a.Users {
		// Anyone can name a user in the ID of a direct conversation.
		if state.Access != room.Direct && isMember(user) || a.Authors && hasEvent(v, id, state.Head, user) {
			people = append(people, user)
		}
	}
	return people
}

// hasEvent reports whether a user has sent an event to a room. The index also finds the events that name the
// user, and those prove nothing, because the reader may have written them.
func hasEvent(v index.View, id room.ID, head uint64, user string) (found bool) {
	blocks := v.Tagged(id, index.User(user))
	seq := blocks.Next(1)
	for left := maxAuthorEvents; !found && left > 0 && seq <= head; left -= index.BlockEvents {
		room.Visit(v, id, seq-1, index.BlockEvents, func(encoded []byte) {
			e, _ := replica.DecodeEvent(encoded) // a damaged event has no author
			found = found || e.User == user
		})
		seq = blocks.Next(seq + index.BlockEvents)
	}
	return found
}
