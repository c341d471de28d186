// Package stored reads what a room holds, so that an import can send only what an export adds.
// It distinguishes the events of earlier imports from local ones, which users caused afterwards.
package stored

import (
	"cmp"
	"strings"

	"github.com/starling-im/starling/client"
)

// The settings that decide who can enter a room.
const (
	NeedsRead = "needs.read"
	NeedsJoin = "needs.join"
)

// Room is the state of a room, without its full texts. Head is 0 if the room does not exist.
type Room struct {
	Head     uint64
	Time     int64 // of the last event, in Unix microseconds
	Deleted  bool
	Group    bool         // the room is private by its type
	First    client.Event // the event that created it
	Founders []string     // the members with which an import created it
	People   map[string]Person
	Settings map[string]Setting
	// Messages has the imported messages by their original time, in Unix microseconds.
	Messages map[int64][]*Message
	Pins     map[uint64]bool

	system string
	parts  map[uint64]*Part
}

// Person is a user who is or was in a room.
type Person struct {
	Role      client.Role
	Imported  bool // an import has made the user a member
	LocalRole bool // the role was assigned locally
	Walkin    bool // the user joined or was invited locally while the room was public
	LocalExit bool // the user left or was removed locally
}

// Setting is the value of a setting.
type Setting struct {
	Value string
	Local bool
}

// New returns a room without events, for the exports of a system.
func New(system string) *Room {
	return &Room{
		system: system, People: map[string]Person{}, Settings: map[string]Setting{},
		Messages: map[int64][]*Message{}, Pins: map[uint64]bool{}, parts: map[uint64]*Part{},
	}
}

// Imported reports whether the import of an export has created the room.
func (r *Room) Imported() bool { return r.First.Kind == client.KindCreate && r.fromExport(&r.First) }

// OpenTo reports whether all users have the permission NeedsRead or NeedsJoin.
func (r *Room) OpenTo(permission string) bool {
	role := r.Settings[permission].Value
	return role == client.RoleOutsider.String() || role == "" && !r.Group
}

func (r *Room) fromExport(e *client.Event) bool {
	return e.Detail != nil && !e.Detail.Sent.IsZero() && strings.HasPrefix(e.ID, r.system+"-")
}

// Add applies the room's next event.
func (r *Room) Add(e client.Event) {
	local := !r.fromExport(&e)
	e.Detail = cmp.Or(e.Detail, &client.Detail{})
	if r.Head == 0 {
		r.First = e
	}
	r.Head, r.Time = e.Seq, e.Time.UnixMicro()
	switch e.Kind {
	case client.KindMessage, client.KindAction:
		if !local {
			r.addPart(&e)
		} else if root := r.parts[e.Detail.Thread]; root != nil && !e.Removed {
			root.LocalReply = true
		}
	case client.KindEdit, client.KindReact, client.KindPin:
		r.amend(&e, local)
	case client.KindSet:
		r.Settings[e.Detail.Key] = Setting{e.Content, local || e.Removed}
	default:
		r.addMembership(&e, local)
		for _, e.User = range e.Detail.Users {
			r.addMembership(&e, local)
		}
	}
}

func (r *Room) addMembership(e *client.Event, local bool) {
	user := cmp.Or(e.Detail.Subject, e.User)
	p, public := r.People[user], r.OpenTo(NeedsJoin) || r.OpenTo(NeedsRead)
	switch e.Kind {
	case client.KindCreate:
		p, r.Founders = Person{Role: client.RoleOwner, Imported: !local}, []string{user}
	case client.KindJoin:
		p = Person{Role: client.RoleMember, Imported: !local, Walkin: local && (public || p.Walkin)}
		if !local && e.ID == r.system+"-join" {
			r.Founders = append(r.Founders, user)
		}
	case client.KindInvite:
		p = Person{Role: client.RoleInvited, Walkin: public}
	case client.KindLeave, client.KindKick, client.KindBan:
		p = Person{Role: client.RoleOutsider, Imported: p.Imported, LocalExit: local}
	case client.KindAppoint:
		p.Role, p.LocalRole = e.Detail.Role, local
	default:
		return
	}
	r.People[user] = p
}
