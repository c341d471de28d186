package rooms

import (
	"context"
	"slices"
	"strings"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxReachUsers limits the users in one call of admin.MentionReach.
const maxReachUsers = 50

// mentionReach handles admin.MentionReach.
func (s *Service) mentionReach(ctx context.Context, p relay.Peer, a admin.MentionReachArgs) (none admin.MentionReachInfo, _ error) {
	if len(a.Users) > maxReachUsers {
		return none, wire.Errorf(wire.CodeTooMany, "the request names %d users, the limit is %d", len(a.Users), maxReachUsers)
	}
	for _, user := range a.Users {
		if (room.ID{App: user, Room: user}).Validate() != nil {
			return none, wire.Errorf(wire.CodeBadRequest, "invalid user ID %.200q: must be 1 to %d bytes of text without control characters", user, room.NameBytes)
		}
	}
	if err := s.cfg.Cluster.Require(directory.LevelRelease05, "checking whom a mention reaches"); err != nil {
		return none, err
	}
	shown, err := s.show(ctx, peerop.ShowRoomArgs{App: p.App, Room: a.Room, Reader: p.Reader(), Users: strings.Join(a.Users, "\n")})
	if err != nil {
		return none, err
	}
	reach := admin.MentionReachInfo{Unreached: []string{}, Nobody: shown.Access == room.Open.String() || shown.Access == room.Live.String()}
	for _, user := range a.Users {
		notified := !reach.Nobody && slices.ContainsFunc(shown.People, func(member admin.PersonInfo) bool { return member.User == user })
		answers := p.External == "" && s.cfg.Profiles.IsBot(p.App, user) // a bot does so without being a member
		if !notified && !answers {
			reach.Unreached = append(reach.Unreached, user)
		}
	}
	return reach, nil
}

// membersAmong returns the members among peerop.ShowRoomArgs.Users.
func membersAmong(r room.Reader, id room.ID, users string) (members []admin.PersonInfo) {
	state, _ := room.Load(r, id)
	for _, user := range strings.SplitN(users, "\n", maxReachUsers) {
		if role := state.StandingOf(r, id, user).Role; role >= room.Member {
			members = append(members, admin.PersonInfo{User: user, Role: role.String()})
		}
	}
	return members
}
