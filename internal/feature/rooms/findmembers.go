package rooms

import (
	"context"
	"maps"
	"slices"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

const (
	// maxNamedMembers limits the members of a room whose names a query examines.
	maxNamedMembers = 10_000
	// maxFoundMembers limits its result.
	maxFoundMembers = 20
)

// FindMembers returns the members of a room who match a name, best first. The reader is as in Show.
func (s *Service) FindMembers(ctx context.Context, id room.ID, name, reader string) (users []string, _ error) {
	shown, err := s.show(ctx, peerop.ShowRoomArgs{App: id.App, Room: id.Room, Reader: reader, Name: name})
	for _, p := range shown.People {
		users = append(users, p.User)
	}
	return users, err
}

// candidates returns the members whom a query examines. In a larger room, these include the IDs
// that begin with the query.
func candidates(r room.Reader, id room.ID, name string) map[string]room.Person {
	people := room.People(r, id, "", maxNamedMembers)
	if last := len(name) - 1; len(people) == maxNamedMembers {
		before := name[:last] + string([]byte{name[last] - 1, 0xff})
		people = append(people, room.People(r, id, before, maxFoundMembers)...)
	}
	members := make(map[string]room.Person, len(people))
	for _, p := range people {
		if p.Role >= room.Member {
			members[p.User] = p
		}
	}
	return members
}

// matching returns the best of the members for a name.
func (s *Service) matching(ctx context.Context, app string, members map[string]room.Person, name string) (people []admin.PersonInfo) {
	users := s.cfg.Profiles.Matching(ctx, app, slices.Collect(maps.Keys(members)), name)
	for _, user := range users[:min(len(users), maxFoundMembers)] {
		people = append(people, personInfo(members[user], ""))
	}
	return people
}
