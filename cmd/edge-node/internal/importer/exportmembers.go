package importer

import (
	"fmt"
	"maps"
	"slices"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer/stored"
	"github.com/starling-im/starling/room"
)

// nobody is the key of the placeholder that acts where no user can.
const nobody = "(nobody)"

// creation returns the event that creates a room.
func (x *Export) creation(r *Room) client.Message {
	access := client.AccessGroup
	if r.Public {
		access = client.AccessMembers
	}
	return client.Message{Room: r.ID, Kind: client.KindCreate, Access: access, ActAs: r.Owner, ID: x.creationID(r.channel.Key, r.Public, r.Members)}
}

// creationID covers the readers. So an existing room accepts it, as a duplicate, only if it was imported with the same ones.
func (x *Export) creationID(key string, public bool, members []string) string {
	return fmt.Sprintf("%s-%x", x.system, digestOf(append([]string{key, fmt.Sprint(public)}, members...)...))
}

// setUp creates a channel's room, or updates its settings and members.
func (c *converter) setUp() {
	r := c.room
	if c.stored.Head == 0 {
		c.require(r.channel.Created, c.creation(r), client.Detail{})
	} else if !r.Public {
		c.closeRoom()
	} else if !c.stored.OpenTo(stored.NeedsRead) {
		c.changed["public channels stay private, because their rooms are"]++
	}
	if r.vanished || c.keepsState() {
		return
	}
	c.describe()
	for _, user := range r.Members {
		if c.stored.People[user].LocalExit {
			c.leftOut["memberships that have ended since the earlier import"]++
		} else if !c.isMember(user) {
			c.manage(client.KindJoin, user, "join", client.Detail{})
		}
	}
	roles := c.roles()
	for i, user := range slices.Sorted(maps.Keys(roles)) {
		if room.Role(roles[user]) != c.model.Standing(user).Role {
			c.manage(client.KindAppoint, r.Owner, fmt.Sprint("role-", i), client.Detail{Subject: user, Role: roles[user]})
		}
	}
	for _, user := range c.members() {
		if roles[user] == 0 {
			c.manage(client.KindLeave, user, "leave", client.Detail{})
		}
	}
}

func (c *converter) manage(kind client.Kind, user, name string, d client.Detail) {
	c.require(c.room.channel.Created, client.Message{Kind: kind, ActAs: user, ID: c.changeID(c.system + "-" + name)}, d)
}

func (c *converter) set(key, value string) {
	m := client.Message{Kind: client.KindSet, ActAs: c.room.Owner, ID: c.changeID(c.system + "-" + key), Content: value}
	c.require(c.room.channel.Created, m, client.Detail{Key: key})
}

func (c *converter) describe() {
	plain := func(text string) string {
		return c.workspace.Markdown(text, func(key string) string { return "@" + c.users.ID(key) })
	}
	r := c.room
	settings := [][2]string{{"title", r.title}, {"topic", plain(r.channel.Topic)}, {"description", plain(r.channel.Purpose)}}
	if r.Public { // as in a group, and as in the other system
		settings = append(settings, [2]string{"needs.everyone", client.RoleMember.String()})
	}
	for _, setting := range settings {
		if len(setting[1]) > room.SettingBytes {
			c.changed["long titles, topics and descriptions are shortened"]++
		}
		key, value := setting[0], truncate(setting[1], room.SettingBytes)
		if old := c.stored.Settings[key]; !old.Local && old.Value != value {
			c.set(key, value)
		}
	}
}

// closeRoom makes a public room private. A room's type cannot change, so it sets a group's permissions.
func (c *converter) closeRoom() {
	if c.stored.OpenTo(stored.NeedsJoin) {
		c.set(stored.NeedsJoin, client.RoleInvited.String())
	}
	if c.stored.OpenTo(stored.NeedsRead) {
		c.set(stored.NeedsRead, client.RoleMember.String())
		c.changed["public rooms become private"]++
	}
	membersUnknown := c.room.vanished || c.isUnlisted()
	for i, user := range slices.Sorted(maps.Keys(c.stored.People)) {
		switch {
		case !c.stored.People[user].Walkin, c.room.lists(user):
		case membersUnknown && c.isMember(user):
			c.hasWalkins = true
		default:
			c.manage(client.KindKick, c.room.Owner, fmt.Sprint("kick-", i), client.Detail{Subject: user})
			c.changed["users who joined a public room or were invited to it are removed, because its channel is private"]++
		}
	}
}

// isUnlisted reports whether the export has the channel's messages, but not its kind and members.
func (c *converter) isUnlisted() bool {
	return slices.Contains(c.workspace.Unlisted, c.room.channel.Key)
}

// roles returns the members who stay, with their roles. One of them is an owner.
func (c *converter) roles() map[string]client.Role {
	roles, successor := map[string]client.Role{}, ""
	for _, user := range c.members() {
		switch p, listed := c.stored.People[user], c.room.lists(user); {
		case p.Imported && !listed:
			continue
		case p.LocalRole || !listed:
			roles[user] = p.Role
		case user == c.room.Owner:
			roles[user] = client.RoleOwner
		case slices.Contains(c.room.admins, user):
			roles[user] = client.RoleAdmin
		default:
			roles[user] = client.RoleMember
		}
		if roles[user] > roles[successor] {
			successor = user
		}
	}
	if successor != "" {
		roles[successor] = client.RoleOwner
	}
	return roles
}

func (c *converter) isMember(user string) bool { return c.model.Standing(user).Role >= room.Member }

// members returns the room's sorted members after the events so far.
func (c *converter) members() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.model.members)), func(user string) bool { return !c.isMember(user) })
}

// lists reports whether the export has a user as a member.
func (r *Room) lists(user string) bool {
	_, found := slices.BinarySearch(r.Members, user)
	return found
}
