package room

import (
	"encoding/binary"
	"fmt"
)

// Role is what a user is in a room. A higher one may all that a lower one may.
type Role uint8

// The roles. Their numbers are those of the protocol.
const (
	Banned    Role = 1
	Outsider  Role = 2 // whoever the room knows nothing of
	Invited   Role = 3
	Member    Role = 4
	Moderator Role = 5
	Admin     Role = 6
	Owner     Role = 7

	nobody Role = 255
)

var roleNames = [...]string{Banned: "banned", Outsider: "outsider", Invited: "invited", Member: "member", Moderator: "moderator", Admin: "admin", Owner: "owner"}

// String returns the role's name in lower case.
func (r Role) String() string {
	if r == 0 || r > Owner {
		return fmt.Sprintf("role(%d)", uint8(r))
	}
	return roleNames[r]
}

// parseRole returns the role of a name, 0 if there is none.
func parseRole(name string) Role {
	for r, n := range roleNames {
		if n == name && n != "" {
			return Role(r)
		}
	}
	return 0
}

// Access is what kind of room it is: who may do what there, at first. The numbers are those
// of the protocol.
type Access uint8

const (
	// Open rooms are for anyone of the app. They come to be when somebody says something there.
	Open Access = 1
	// Members rooms are read by anyone, and anyone may join; those who have may speak.
	Members Access = 2
	// Group rooms are for those who were invited. To others they do not exist.
	Group Access = 3
	// Direct rooms are for the two users who are named in their id; see DirectID.
	Direct Access = 4
	// Channel rooms are read by many; moderators speak there.
	Channel Access = 5
	// Live rooms are for anyone, and nobody is a member.
	Live Access = 6
	// Inbox rooms hold the conversations of the user who is named in their id; see InboxID.
	Inbox Access = 7
)

var accessNames = [...]string{Open: "open", Members: "members", Group: "group", Direct: "direct", Channel: "channel", Live: "live", Inbox: "inbox"}

// String returns the access' name in lower case.
func (a Access) String() string {
	if a == 0 || a > Inbox {
		return fmt.Sprintf("access(%d)", uint8(a))
	}
	return accessNames[a]
}

// What one needs a role for that makes no event.
const (
	Reading Kind = 0
	// Calling is to mention everyone. It has the place of Create, for which no room knows a role.
	Calling = Create
)

// needed is the least role for what one does in a room, by its access; neededElse has the
// rest. Recall is of what others have said: for one's own, and for edits, Message counts.
var (
	needed = [...][ruledKinds]Role{
		Open:    {Reading: Outsider, Message: Outsider, React: Outsider, Join: Outsider, Invite: nobody},
		Members: {Reading: Outsider, Message: Member, React: Member, Join: Outsider, Invite: Member},
		Group:   {Reading: Member, Message: Member, React: Member, Join: Invited, Invite: Member, Calling: Member},
		Direct: {
			Reading: Member, Message: Member, React: Member, Pin: Member, Set: Member, Calling: Member,
			Join: nobody, Leave: nobody, Invite: nobody, Kick: nobody, Ban: Member, Mute: nobody, Recall: Owner, Appoint: nobody, Delete: nobody,
		},
		Channel: {Reading: Outsider, Message: Moderator, React: Member, Join: Outsider, Invite: Member},
		Live:    {Reading: Outsider, Message: Outsider, React: Outsider, Join: nobody, Leave: nobody, Invite: nobody},
		Inbox: {
			Reading: Member, Mark: Member, Seen: Member, News: Owner, Enter: Owner, Later: Member, Recall: Member, Message: nobody, Calling: nobody, React: nobody, Pin: nobody, Set: nobody,
			Join: nobody, Leave: nobody, Invite: nobody, Kick: nobody, Ban: nobody, Mute: nobody, Appoint: nobody, Delete: nobody,
		},
	}
	neededElse = [ruledKinds]Role{
		Calling: Moderator, // where anyone may come in
		Leave:   Outsider, Pin: Moderator, Recall: Moderator, Kick: Moderator, Ban: Moderator, Mute: Moderator, Set: Admin, Appoint: Admin,
		News: nobody, Mark: nobody, Later: nobody, Enter: nobody, Seen: nobody, Expire: Owner, Delete: Owner,
	}
)

// kinds is how many kinds there are that make events, and Reading.
const kinds = Describe + 1

// ruledKinds is how many of them have a role in Rules.Least, whose length is part of the API.
const ruledKinds = Seen + 1

// Needs returns the least role for something that one does in the room.
func (s *State) Needs(k Kind) Role {
	if s.Deleted {
		return nobody
	}
	if k == Action || k == Edit {
		k = Message
	}
	switch {
	case k == Record:
		k = News
	case k == Describe && (s.Access == Live || s.Access == Inbox):
		return nobody
	case k == Describe: // for the member's own metadata
		return max(Member, s.Needs(Reading))
	}
	if r := s.Least[k]; r != 0 {
		return r
	}
	if r := needed[s.Access][k]; r != 0 {
		return r
	}
	return neededElse[k]
}

// Standing is what a room knows of one user.
type Standing struct {
	Role   Role
	Joined uint64 // the seq by which they became a member, 0 = they are none
	Muted  int64  // until when they say nothing, Unix milliseconds
	Spoke  int64  // when they said something, if the room is slow
}

// Formats of stored standings: version and seq, of a member who is nothing else; since the
// second version, role, seq and the two times.
const (
	memberVersion   = 1
	standingVersion = 2
	standingBytes   = 1 + 1 + 3*8
)

func (s Standing) append(dst []byte) []byte {
	if s == (Standing{Role: Member, Joined: s.Joined}) {
		return appendNumber(dst, memberVersion, s.Joined)
	}
	dst = append(dst, standingVersion, byte(s.Role))
	dst = binary.BigEndian.AppendUint64(dst, s.Joined)
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.Muted))
	return binary.BigEndian.AppendUint64(dst, uint64(s.Spoke))
}

func decodeStanding(b []byte) (Standing, error) {
	if len(b) == 0 || b[0] != standingVersion {
		joined, err := decodeNumber("member", b, memberVersion)
		return Standing{Role: Member, Joined: joined}, err
	}
	if r := checkFormat("member", b, standingVersion, standingBytes); r != nil {
		return Standing{}, r
	}
	return Standing{
		Role: Role(b[1]), Joined: binary.BigEndian.Uint64(b[2:]), Muted: int64(binary.BigEndian.Uint64(b[10:])), Spoke: int64(binary.BigEndian.Uint64(b[18:])),
	}, nil
}

// Guarded reports whether there may be users of the app who must not read the room.
func (s *State) Guarded() bool { return s.Marked || s.Needs(Reading) > Outsider }

// MayRead reports whether a user may read a room. To who may not it does not exist.
func MayRead(r Reader, id ID, user string) bool {
	s, ok := Load(r, id)
	if !ok || !s.Guarded() {
		return ok
	}
	known := func(user string) Standing { return loadStanding(r, appendMemberKey(nil, id, user)) }
	return s.standing(id, user, known).Role >= s.Needs(Reading)
}

func loadStanding(r Reader, key []byte) Standing {
	v, ok := r.Get(key)
	if !ok {
		return Standing{Role: Outsider}
	}
	return must(decodeStanding(v))
}

// Rights returns whose right to read the room may change with an event: that of one user, or
// of everyone.
func (e *Event) Rights() (user string, everyone bool) {
	switch {
	case e.Kind == Create, e.Kind == Delete: // who asked before could not be told; nobody may any more
		return "", true
	case e.Kind == Join || e.Kind == Leave:
		return e.User, false
	case e.Detail == nil:
	case e.Kind == Kick || e.Kind == Ban || e.Kind == Appoint:
		return e.Detail.Subject, false
	case e.Kind == Set:
		return "", e.Detail.Key == settingNeeds+"read"
	}
	return "", false
}
