package room

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"math"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// The bounds of a command, in bytes.
const (
	// NameBytes bounds the id of an app, room, user or message, and the type.
	NameBytes = 128
	// ContentBytes bounds the content of a message.
	ContentBytes = 32 << 10
	// longRoomBytes is what the log accepts as a room's id: room for the ids of
	// direct conversations, which hold two users.
	longRoomBytes = 300
	// TraceBytes is the size of a trace id.
	TraceBytes = 16
	// commandBytes bounds an encoded command: all of the above fits.
	commandBytes = 44 << 10
	// partBytes bounds the events that one Adopt takes over, and movingBytes the command.
	partBytes   = 128 << 10
	movingBytes = partBytes + commandBytes
)

// ID names a room within the whole mesh.
type ID struct{ App, Room string }

// String returns app/room, for logs.
func (id ID) String() string { return id.App + "/" + id.Room }

// Kind says what a command or event does. The numbers are those of the protocol.
type Kind uint8

// The kinds of commands and events.
const (
	Message Kind = 1
	Action  Kind = 2
	Join    Kind = 3
	Leave   Kind = 4
	Create  Kind = 5
	Edit    Kind = 6  // another text for a message of one's own
	Recall  Kind = 7  // messages are taken back: their texts are gone
	React   Kind = 8  // to a message
	Pin     Kind = 9  // a message
	Invite  Kind = 10 // a user, who may join then
	Kick    Kind = 11 // a user is out, and may come again as anyone
	Ban     Kind = 12 // a user is out, and may not come again
	Mute    Kind = 13 // a user may not say anything for a while
	Appoint Kind = 14 // a member gets a role
	Set     Kind = 15 // a setting of the room
	News    Kind = 16 // to an inbox: what is new in a conversation
	Mark    Kind = 17 // to an inbox: what its user does with a conversation
	Later   Kind = 18 // to an inbox: a message that is to be said at a time
	Enter   Kind = 19 // to an inbox: a device of the user takes the place of another one
	Expire  Kind = 20 // what was said first is not kept any more
	Delete  Kind = 21 // the room is over for all, and goes
	Seen    Kind = 22 // to an inbox: who sees how its user is, and when they were last seen

	Record   Kind = 23 // to an inbox: stores or deletes a record; see PutRecord
	Describe Kind = 24 // sets the metadata of a member

	// These are between nodes only and make no event; see Machine.
	Claim     Kind = 128
	Elsewhere Kind = 129
	Renew     Kind = 130
	Adopt     Kind = 131
	Arrive    Kind = 132
	Depart    Kind = 133
	Forget    Kind = 134
	Remove    Kind = 135
	Scrub     Kind = 136
	Deliver   Kind = 137
	Reseal    Kind = 138
)

var kindNames = [...]string{
	Message: "message", Action: "action", Join: "join", Leave: "leave", Create: "create",
	Edit: "edit", Recall: "recall", React: "react", Pin: "pin",
	Invite: "invite", Kick: "kick", Ban: "ban", Mute: "mute", Appoint: "appoint", Set: "set", News: "news", Mark: "mark", Later: "later", Enter: "enter", Expire: "expire", Delete: "delete", Seen: "seen",
	Record: "record", Describe: "describe",
	Claim: "claim", Elsewhere: "elsewhere", Renew: "renew", Adopt: "adopt", Arrive: "arrive", Depart: "depart", Forget: "forget", Remove: "remove", Scrub: "scrub", Deliver: "deliver", Reseal: "reseal",
}

// String returns the name of a kind in lower case.
func (k Kind) String() string {
	if k <= Reseal && kindNames[k] != "" {
		return kindNames[k]
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// speaks reports whether k is something to be read.
func (k Kind) speaks() bool { return k == Message || k == Action }

// texts reports whether k has a text, which is its Type and Content. What somebody has said is looked
// for nowhere else when it has to go.
func (k Kind) texts() bool {
	return k <= Leave || k == Edit || k == Set || k == Later || k == Record || k == Describe
}

// notes reports whether k is for inboxes. What they are told twice changes nothing, so that they
// keep no receipts.
func (k Kind) notes() bool { return k == News || k == Mark || k == Enter || k == Seen || k == Record }

// parseKind returns what one needs a role for, by its name.
func parseKind(name string) (k Kind, ok bool) {
	switch name {
	case "read":
		return Reading, true
	case "everyone":
		return Calling, true
	}
	for k, n := range kindNames[:kinds] {
		if n == name && n != "" && Kind(k) != Create && Kind(k) <= Set {
			return Kind(k), true
		}
	}
	return 0, false
}

// Exists is the Placement of a command whose sender knows that the room is in
// this group, by whatever placement that was made; see Staying.
const Exists = math.MaxUint64

// Staying is Exists for a room in a later stay than its first one. Of two commands in a
// row for one that moves to and fro the first could else be refused and the second taken.
func Staying(stay uint32) uint64 { return Exists - uint64(stay) }

// staying returns the stay that the sender knows of, if it knows of any.
func (c *Command) staying() (stay uint32, ok bool) {
	return uint32(Exists - c.Placement), Exists-c.Placement <= math.MaxUint32
}

// Command asks a room for one event.
type Command struct {
	ID          ID
	User        string
	ClientMsgID string
	Kind        Kind
	Type        string
	Content     string
	Detail      *Detail // what else it says; nil = nothing
	// Access of the room that Create makes. In any other command: Open lets the
	// command bring an open room into being; otherwise the room must exist.
	Access Access
	// Placement is that of the directory by which the room belongs in this group,
	// or Exists; in Renew it is the epoch of the group, in Adopt the seq before the first event.
	Placement uint64
	// Group is where the room is, in Elsewhere, or goes, in Depart; in Deliver it is the Listener.
	Group uint32
	// Trace is an id of TraceBytes bytes under which nodes note what they do with the
	// command and its event; "" = not traced. The room itself does not know of it.
	Trace string
	// Rank is a role that the sender's token gives, in all rooms; 0 = none.
	Rank Role
	// Within is for how many seconds messages may be edited and taken back by who said them;
	// 0 = for ever.
	Within uint32
	// Owed: the app's webhooks are to hear of the event; see Owed.
	Owed bool
	// Consumers lists the named consumers that must receive the event, separated by commas. In
	// Deliver it is the one consumer whose record is replaced.
	Consumers string
	// Options select rules that older releases do not have.
	Options Options

	// Sender is who is signed in, if User is somebody for whom they speak. It is for the node
	// that has the session, and no part of the encoding.
	Sender string
	// Caller is the identity of the session that sent the command, for checks on that session's
	// node. It is opaque to this package, and no part of the encoding.
	Caller any

	// removed is the payload of an event whose text is gone, and replay that the command is
	// made of an event: it was allowed.
	removed string
	replay  bool
	// bringsErased: an Adopt has events that Erases is about.
	bringsErased bool
}

// Validate says whether a door may let c in: a *Refusal with code bad_request
// or too_large, or nil. Names are 1 to NameBytes bytes of UTF-8 in NFC without
// control characters; only the type may be empty.
func (c Command) Validate() error {
	if c.Kind >= kinds || c.Kind == News || c.Kind == Enter || c.Kind == Record || c.sighting() {
		return refuse(CodeBadRequest, "clients cannot send %v", c.Kind)
	}
	if c.erases() {
		return refuse(CodeBadRequest, "%v has a field that is reserved for user erasure: clients cannot set it", c.Kind)
	}
	if r := c.wellFormed(); r != nil {
		return r
	}
	if c.marked() { // only nodes seal
		return refuse(CodeBadRequest, "content is not valid UTF-8")
	}
	if r := cmp.Or(c.validateStream(), c.validateExtras()); r != nil {
		return r
	}
	if err := c.ID.Validate(); err != nil {
		return err
	}
	if d := c.Detail; d != nil && d.Conversation != nil {
		if err := (ID{c.ID.App, d.Conversation.Room}).Validate(); err != nil {
			return err
		}
	}
	if d := c.Detail; d != nil {
		for _, name := range append([]string{d.Subject, d.Key}, d.Mentions...) {
			if !norm.NFC.IsNormalString(name) {
				return refuse(CodeBadRequest, "%q must be normalized to Unicode NFC", name)
			}
		}
	}
	for _, n := range [...]struct{ what, name string }{{"user", c.User}, {"client_msg_id", c.ClientMsgID}, {"type", c.Type}} {
		if !norm.NFC.IsNormalString(n.name) {
			return refuse(CodeBadRequest, "%s must be normalized to Unicode NFC", n.what)
		}
	}
	return nil
}

// Validate says whether a door may let the id in: a *Refusal, or nil.
//
// What is NFC changes with the version of Unicode. Replicas of different
// releases must agree, so the log accepts what the door would not.
func (id ID) Validate() error {
	most := NameBytes
	if access, _, _ := private(id.Room); access != 0 {
		most = longRoomBytes
	}
	for _, n := range [...]struct{ what, name string }{{"app", id.App}, {"room", id.Room}} {
		if r := checkName(n.what, n.name, most); r != nil {
			return r
		}
		if !norm.NFC.IsNormalString(n.name) {
			return refuse(CodeBadRequest, "%s must be normalized to Unicode NFC", n.what)
		}
	}
	return nil
}

// wellFormed holds the rules that every replica checks, of every release.
func (c *Command) wellFormed() *Refusal {
	if r := c.checkConsumers(); r != nil {
		return r
	}
	switch {
	case c.Kind >= Adopt && c.Kind <= Reseal:
		return c.wellMoving()
	case c.Kind >= Claim && c.Kind <= Renew:
		return c.wellPlaced()
	}
	if c.Group != 0 {
		return refuse(CodeBadRequest, "%v must not name a group", c.Kind)
	}
	if c.Kind < Message || c.Kind >= kinds {
		return refuse(CodeBadRequest, "unknown kind: %v", c.Kind)
	}
	if c.Access > Inbox || c.Rank > Owner || c.Kind == Create && c.Access == 0 {
		return refuse(CodeBadRequest, "invalid room type %v: must be one of %s", c.Access, strings.Join(accessNames[Open:], ", "))
	}
	if r := checkName("app", c.ID.App, NameBytes); r != nil {
		return r
	}
	if r := checkName("room", c.ID.Room, longRoomBytes); r != nil {
		return r
	}
	if r := checkName("user", c.User, NameBytes); r != nil {
		return r
	}
	if r := checkName("client_msg_id", c.ClientMsgID, NameBytes); r != nil && (c.ClientMsgID != "" || !c.Kind.notes()) {
		return r
	}
	if c.Type != "" {
		if r := checkName("type", c.Type, NameBytes); r != nil {
			return r
		}
	}
	if exceeds(c.Content, ContentBytes) {
		return refuse(CodeTooLarge, "content has %d bytes, the limit is %d", len(c.Content), ContentBytes)
	}
	if !readable(c.Content) {
		return refuse(CodeBadRequest, "content is not valid UTF-8")
	}
	if len(c.Trace) != 0 && len(c.Trace) != TraceBytes {
		return refuse(CodeBadRequest, "trace has %d bytes: must have %d", len(c.Trace), TraceBytes)
	}
	return c.detailed()
}

func checkName(what, name string, max int) *Refusal {
	switch {
	case name == "":
		return refuse(CodeBadRequest, "%s is empty", what)
	case len(name) > max:
		return refuse(CodeBadRequest, "%s has %d bytes, the limit is %d", what, len(name), max)
	}
	for i, r := range name {
		// The controls of Unicode are these for ever.
		if r < 0x20 || r >= 0x7f && r < 0xa0 {
			return refuse(CodeBadRequest, "%s contains the control character %U", what, r)
		}
		if r == utf8.RuneError {
			if _, n := utf8.DecodeRuneInString(name[i:]); n == 1 {
				return refuse(CodeBadRequest, "%s is not valid UTF-8", what)
			}
		}
	}
	return nil
}

// detailed stands in a payload where else the access is: a detail follows.
const detailed = 255

// payload returns the hash that tells a retry from another command under the
// same client_msg_id. The access that a send carries is the app's rule of that
// moment, the trace is for who looks on, and history may say again what is there; none of
// these are the sender's words.
func (c *Command) payload() (hash [16]byte) {
	if c.removed != "" {
		copy(hash[:], c.removed)
		return hash
	}
	if _, prints, _ := Unmarked(c.Content); prints != "" {
		copy(hash[:], prints)
		return hash
	}
	var stack [512]byte
	b := append(stack[:0], byte(c.Kind), 0)
	if c.Kind == Create {
		b[1] = byte(c.Access)
	}
	b = appendString(b, c.Type)
	if words := c.Detail.words(); words != nil {
		b[1] = detailed
		b = appendString(b, string(words.reword(said).append(nil)))
	}
	b = append(b, c.Content...)
	sum := sha256.Sum256(b)
	copy(hash[:], sum[:])
	return hash
}
