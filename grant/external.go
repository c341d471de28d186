package grant

import (
	"slices"
	"strings"

	"github.com/starling-im/starling/room"
)

// Channels are the rooms that an external user was given. The zero value stands for a subject that is
// not external. Only ChannelsOf makes others.
type Channels string

// ChannelsOf returns the Channels of an external user who has these rooms, or none. No room ID has a
// line break.
func ChannelsOf(rooms []string) Channels {
	lines := "\n"
	for _, name := range slices.Sorted(slices.Values(rooms)) {
		lines += name + "\n"
	}
	return Channels(lines)
}

// Names returns the sorted IDs of the rooms.
func (c Channels) Names() []string {
	return strings.FieldsFunc(string(c), func(r rune) bool { return r == '\n' })
}

// Hides reports whether a room is closed to the subject because it is external. The ID of an inbox or a
// direct conversation names its users, so those need not be given.
func (c Channels) Hides(name string) bool {
	if c == "" {
		return false
	}
	if private, _ := room.Private(name, ""); private {
		return false
	}
	return strings.Contains(name, "\n") || !strings.Contains(string(c), "\n"+name+"\n")
}

// externalActions are all that an external user may do. Any other action is refused, so a new one is
// too until it is added here. Authorize checks the room that an action names. Add an action only if
// it reveals no other room, and no person who is in none of the user's channels.
var externalActions = actionSet(
	// These concern one room, or the session.
	`Ping Refresh Follow Unfollow History ReadStream Append CancelStream Signal
	Publish:message Publish:action Publish:edit Publish:recall Publish:react Publish:join Publish:describe
	Publish:follow_thread Publish:commit
	Query:rooms.show Query:rooms.readers Query:rooms.reactions Query:rooms.reach Query:reports.add
	Query:files.show Query:upload.begin Query:messages.link-preview Query:calls.sync Query:calls.group
	Query:e2ee.room Query:e2ee.missing Query:e2ee.claim
	Query:permissions Query:nodes.nearest`,
	// These concern only the user's own data.
	`Publish:mark Publish:seen Publish:later Publish:read_thread
	Query:users.set Query:users.avatar.set Query:users.block Query:users.unblock Query:users.blocks
	Query:push.key Query:push.register Query:push.unregister Query:push.devices
	Query:push.preferences Query:push.preferences.set Query:signins Query:signins.end
	Query:e2ee.register Query:e2ee.devices Query:e2ee.revoke
	Query:e2ee.backup Query:e2ee.backup.create Query:e2ee.backup.update Query:e2ee.backup.delete`,
	// The handlers of these leave out the other rooms and people.
	`Presence Query:users.profiles Query:users.list Query:messages.search Query:uplink
	Query:messages.save Query:messages.unsave Query:messages.saved`,
)

func actionSet(lists ...string) map[Action]bool {
	set := map[Action]bool{}
	for name := range strings.FieldsSeq(strings.Join(lists, " ")) {
		set[Action(name)] = true
	}
	return set
}
