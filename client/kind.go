package client

import (
	"fmt"
	"strings"

	"github.com/starling-im/starling/wire"
)

// Kind says what an event does to its room.
type Kind uint8

// The kinds of events. From KindEdit on they change
// something that Message.Detail names.
const (
	KindMessage Kind = Kind(wire.Kind_KIND_MESSAGE)
	KindAction  Kind = Kind(wire.Kind_KIND_ACTION)
	KindJoin    Kind = Kind(wire.Kind_KIND_JOIN)
	KindLeave   Kind = Kind(wire.Kind_KIND_LEAVE)
	KindCreate  Kind = Kind(wire.Kind_KIND_CREATE)
	KindEdit    Kind = Kind(wire.Kind_KIND_EDIT)    // another text for a message of one's own
	KindRecall  Kind = Kind(wire.Kind_KIND_RECALL)  // messages are taken back
	KindReact   Kind = Kind(wire.Kind_KIND_REACT)   // to a message
	KindPin     Kind = Kind(wire.Kind_KIND_PIN)     // a message
	KindInvite  Kind = Kind(wire.Kind_KIND_INVITE)  // a user may join
	KindKick    Kind = Kind(wire.Kind_KIND_KICK)    // a user is out
	KindBan     Kind = Kind(wire.Kind_KIND_BAN)     // a user is out for good
	KindMute    Kind = Kind(wire.Kind_KIND_MUTE)    // a user may not say anything for a while
	KindAppoint Kind = Kind(wire.Kind_KIND_APPOINT) // a member gets a role
	KindSet     Kind = Kind(wire.Kind_KIND_SET)     // a setting of the room
	KindNews    Kind = Kind(wire.Kind_KIND_NEWS)    // in an inbox: what is new in a conversation
	KindMark    Kind = Kind(wire.Kind_KIND_MARK)    // in an inbox: what its user says of a conversation
	KindExpire  Kind = Kind(wire.Kind_KIND_EXPIRE)  // what was said first is not kept any more
	KindDelete  Kind = Kind(wire.Kind_KIND_DELETE)  // the room is over for all
	KindSeen    Kind = Kind(wire.Kind_KIND_SEEN)    // in an inbox: who sees its user, see SeenBy
	KindLater   Kind = Kind(wire.Kind_KIND_LATER)   // in an inbox: a message that waits for its time

	KindRecord   Kind = Kind(wire.Kind_KIND_RECORD)   // in an inbox: a node has stored a profile, a block or a device
	KindDescribe Kind = Kind(wire.Kind_KIND_DESCRIBE) // sets the metadata of a member; see Describing
)

// String returns the kind's name in lower case.
func (k Kind) String() string { return nameOf("KIND_", wire.Kind_name, uint8(k)) }

// ParseKind returns the kind with that name.
func ParseKind(name string) (Kind, error) {
	n, err := valueOf("kind", "KIND_", wire.Kind_value, name)
	return Kind(n), err
}

// Access is what kind of room it is: who may do what there, at first.
type Access uint8

const (
	// AccessOpen is for anyone of the app.
	AccessOpen Access = Access(wire.Access_ACCESS_OPEN)
	// AccessMembers is read by anyone, and anyone may join; those who have may speak.
	AccessMembers Access = Access(wire.Access_ACCESS_MEMBERS)
	// AccessGroup is for those who were invited. To others the room does not exist.
	AccessGroup Access = Access(wire.Access_ACCESS_GROUP)
	// AccessDirect is for the two users whom DirectRoom names. Such a room comes to be by itself.
	AccessDirect Access = Access(wire.Access_ACCESS_DIRECT)
	// AccessChannel is read by anyone; moderators speak.
	AccessChannel Access = Access(wire.Access_ACCESS_CHANNEL)
	// AccessLive is for anyone, and nobody is a member.
	AccessLive Access = Access(wire.Access_ACCESS_LIVE)
	// AccessInbox is for the user whom InboxRoom names. Such a room comes to be by itself.
	AccessInbox Access = Access(wire.Access_ACCESS_INBOX)
)

// String returns the access' name in lower case.
func (a Access) String() string { return nameOf("ACCESS_", wire.Access_name, uint8(a)) }

// ParseAccess returns the access with that name.
func ParseAccess(name string) (Access, error) {
	n, err := valueOf("access", "ACCESS_", wire.Access_value, name)
	return Access(n), err
}

// nameOf returns the name of an enum's value as people write it.
func nameOf(prefix string, names map[int32]string, n uint8) string {
	if name := names[int32(n)]; n != 0 && name != "" {
		return strings.ToLower(name[len(prefix):])
	}
	return fmt.Sprintf("%s(%d)", strings.ToLower(prefix[:len(prefix)-1]), n)
}

// valueOf returns the value of an enum that people write so.
func valueOf(what, prefix string, values map[string]int32, name string) (uint8, error) {
	if n := values[prefix+strings.ToUpper(name)]; n != 0 && name == strings.ToLower(name) {
		return uint8(n), nil
	}
	return 0, fmt.Errorf("client: unknown %s %q", what, name)
}

// Level says how safe a message is.
type Level uint8

const (
	// LevelCommitted: a quorum of the room's home has it on disk, and it has its place.
	// What says no level means this one.
	LevelCommitted Level = Level(wire.AckLevel_ACK_LEVEL_COMMITTED)
	// LevelAccepted: the node that took it has it on disk, and commits it once it can
	// reach the room.
	LevelAccepted Level = Level(wire.AckLevel_ACK_LEVEL_ACCEPTED)
	// LevelGeo: a second region has it on disk too. Where that is not known within some
	// seconds the Ack says LevelCommitted.
	LevelGeo Level = Level(wire.AckLevel_ACK_LEVEL_GEO)
)

// ParseLevel returns the level with that name.
func ParseLevel(name string) (Level, error) {
	for _, l := range []Level{LevelCommitted, LevelAccepted, LevelGeo} {
		if l.String() == name {
			return l, nil
		}
	}
	return 0, fmt.Errorf("client: unknown ack level %q", name)
}

// String returns "committed", "accepted" or "geo".
func (l Level) String() string {
	switch l {
	case LevelCommitted, 0:
		return "committed"
	case LevelAccepted:
		return "accepted"
	case LevelGeo:
		return "geo"
	}
	return fmt.Sprintf("level(%d)", uint8(l))
}
