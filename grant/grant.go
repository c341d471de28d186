package grant

import (
	"fmt"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// Subject is who asks, as a token or a certificate has proved. Subjects can be compared.
type Subject struct {
	// Node is set on links between nodes, the others for clients.
	Node string
	App  string
	User string
	// ActAs: a server, which may speak for any user of the app.
	ActAs bool
	// Operator: one who runs the mesh.
	Operator bool
	// Guest: nobody knows who it is.
	Guest bool
	// Lacks are the scopes that the key of its token does not have.
	Lacks Scope
	// Rooms are those that its token is for; "" = as the app's other tokens.
	Rooms Rooms
	// Signer is the directory.Fingerprint of the app key that signed its token, or "" if none did.
	Signer string `json:"-"`
	// IssuerKey identifies the identity provider's key that signed its token, or is "" if none did.
	// It is for edge.CheckIssuerKey.
	IssuerKey string `json:"-"`
	// SignIn is the ID of the signed-in device for which a node issued its token, or "".
	SignIn string `json:"-"`
	// External is not empty for an external user, and has their channels.
	External Channels `json:",omitzero"`
}

// Reader is whose rights count where the subject reads a room: a server's may read all.
func (s Subject) Reader() string {
	if s.ActAs || s.Operator || s.Node != "" {
		return ""
	}
	return s.User
}

func (s *Subject) kind() kind {
	switch {
	case s.Node != "":
		return node
	case s.Operator:
		return operator
	case s.Guest:
		return guest
	case s.ActAs:
		return server
	}
	return user
}

// Authorize returns nil if a subject may take an action on a room, else a *room.Refusal. An ID
// without a room is the app itself, and the zero ID the mesh. Whether a room exists makes no difference.
func Authorize(s Subject, a Action, on room.ID) error {
	r, known := rules[a]
	is := s.kind()
	switch {
	case !known || r.may[is] == nowhere:
		return r.refuse(a, is)
	case r.needs&s.Lacks != 0:
		return refuse(room.CodeForbidden, "%s requires the scope %s, which this token's key does not have", a, r.needs)
	case s.External != "" && !externalActions[a]:
		return refuse(room.CodeForbidden, "%s is not allowed for an external user", a)
	case s.away(on) > r.may[is], room.NodesOnly(on.Room) && is != node, on.Room != "" && s.External.Hides(on.Room):
		return missing(on)
	case on.Room == "" && r.filtersRooms:
	case !s.Grants(r.needs, on.Room):
		return refuse(room.CodeForbidden, "the token is limited to specific rooms and does not grant %s in %q", r.needs, on.Room)
	}
	return nil
}

// Grants reports whether the token of a subject has scopes in a room: its key does, and if it is
// for certain rooms, so does it there.
func (s *Subject) Grants(needs Scope, room string) bool {
	return needs&s.Lacks == 0 && (s.Rooms == "" || needs == 0 || s.Rooms.allow(room, needs))
}

// directoryRoom holds the keys of all apps.
var directoryRoom = room.ID{App: directory.SystemApp, Room: directory.SystemRoom}

// away is how far one must get for a room.
func (s *Subject) away(on room.ID) reach {
	if on.App != s.App || on.App == "" || on == directoryRoom {
		return all
	}
	switch private, in := room.Private(on.Room, s.User); {
	case !private:
		return rooms
	case in:
		return own
	}
	return app
}

// missing is the refusal of a room that is not for who asks: package room says the same of one
// that does not exist.
func missing(on room.ID) error {
	if on.Room == "" {
		return refuse(room.CodeNotFound, "app %s does not exist", on.App)
	}
	return refuse(room.CodeNotFound, "room %s does not exist", on.Room)
}

func refuse(code, format string, args ...any) error {
	return &room.Refusal{Code: code, Message: fmt.Sprintf(format, args...)}
}

// refuse says that a kind of subject never may do something. Clients are told of queries between
// nodes what they are told of those that there are not.
func (r rule) refuse(a Action, is kind) error {
	what, isQuery := strings.CutPrefix(string(a), queries)
	switch {
	case isQuery && r.may[operator] == nowhere:
		return refuse(room.CodeNotFound, "unknown query %q", what)
	case is != node && r.may[operator] > nowhere && r.may[server] == nowhere:
		return refuse(room.CodeForbidden, "%s requires an operator token", a)
	}
	return refuse(room.CodeForbidden, "%s is not allowed for a %s", a, kindNames[is])
}

// Administers reports whether an action changes the mesh or an app, or reads what is not the subject's
// own as a whole: who runs the mesh wants to know of each.
func (a Action) Administers() bool {
	r := rules[a]
	return r.needs == Manage && r.may[operator] == all
}
