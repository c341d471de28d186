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

// Size limits of a command, in bytes.
const (
	// NameBytes limits the ID of an app, room, user or message, and a message's type.
	NameBytes = 128
	// ContentBytes bounds the content of a message.
	ContentBytes = 32 << 10
	// longRoomBytes limits a room ID in the log. It is higher because the ID of a direct
	// conversation contains two user IDs.
	longRoomBytes = 300
	// TraceBytes is the size of a trace id.
	TraceBytes = 16
	// commandBytes limits an encoded command. It has space for all fields at their limits.
	commandBytes = 44 << 10
	// partBytes limits the events in one Adopt, and movingBytes the whole command.
	partBytes   = 128 << 10
	movingBytes = partBytes + commandBytes
)

// ID identifies a room in the cluster.
type ID struct{ App, Room string }

// String returns app/room, for logs.
func (id ID) String() string { return id.App + "/" + id.Room }

// Kind is the type of a command or event. The values match the wire protocol.
type Kind uint8

// The kinds of commands and events. Message is a chat message, and Action an emote such as "/me
// waves". Join and Leave change the sender's membership, and Create creates a room.
const (
	Message Kind = 1
	Action  Kind = 2
	Join    Kind = 3
	Leave   Kind = 4
	Create  Kind = 5
	Edit    Kind = 6  // replaces the text of the sender's own message
	Recall  Kind = 7  // deletes messages for everyone
	React   Kind = 8  // adds or removes a reaction to a message
	Pin     Kind = 9  // pins or unpins a message
	Invite  Kind = 10 // invites a user, who may then join
	Kick    Kind = 11 // removes a user without banning them
	Ban     Kind = 12 // removes a user and prevents their return
	Mute    Kind = 13 // prevents a user from sending until a given time
	Appoint Kind = 14 // assigns a role to a member
	Set     Kind = 15 // changes a setting of the room
	News    Kind = 16 // to an inbox: updates a conversation after activity in its room
	Mark    Kind = 17 // to an inbox: marks a conversation as read, pinned, muted and so on
	Later   Kind = 18 // to an inbox: schedules a message
	Enter   Kind = 19 // to an inbox: a session takes a device slot, replacing the previous session
	Expire  Kind = 20 // deletes the oldest messages, to enforce retention
	Delete  Kind = 21 // deletes the room permanently
	Seen    Kind = 22 // to an inbox: sets the user's presence visibility or last-seen time

	Record   Kind = 23 // to an inbox: stores or deletes a record; see PutRecord
	Describe Kind = 24 // sets the metadata of a member

	FollowThread Kind = 25 // follows or unfollows a thread
	ThreadUpdate Kind = 26 // to an inbox: updates a thread after activity in its room
	ReadThread   Kind = 27 // to an inbox: marks a thread as read

	Commit Kind = 28 // changes the devices or keys of an end-to-end encrypted room; see MLS

	// Only nodes send the following kinds, which create no event.
	Claim     Kind = 128 // checks for a room, and blocks creation under older placement rules
	Elsewhere Kind = 129 // stores a redirect to the room's group
	Renew     Kind = 130 // starts a new epoch of the group
	Adopt     Kind = 131 // imports events; see Part
	Arrive    Kind = 132 // activates an imported room; see Arrival
	Depart    Kind = 133 // stops writes to a room that is moving out
	Forget    Kind = 134 // deletes the data of a room that has moved out, or of an unfinished import
	Remove    Kind = 135 // deletes the data of a room or an app
	Scrub     Kind = 136 // makes all replicas purge deleted data from disk
	Deliver   Kind = 137 // advances a backlog record; see Owed
	Reseal    Kind = 138 // stores re-encrypted texts; see Resealed
)

var kindNames = [...]string{
	Message: "message", Action: "action", Join: "join", Leave: "leave", Create: "create",
	Edit: "edit", Recall: "recall", React: "react", Pin: "pin",
	Invite: "invite", Kick: "kick", Ban: "ban", Mute: "mute", Appoint: "appoint", Set: "set", News: "news", Mark: "mark", Later: "later", Enter: "enter", Expire: "expire", Delete: "delete", Seen: "seen",
	Record: "record", Describe: "describe", FollowThread: "follow_thread", ThreadUpdate: "thread_update", ReadThread: "read_thread", Commit: "commit",
	Claim: "claim", Elsewhere: "elsewhere", Renew: "renew", Adopt: "adopt", Arrive: "arrive", Depart: "depart", Forget: "forget", Remove: "remove", Scrub: "scrub", Deliver: "deliver", Reseal: "reseal",
}

// String returns the name of a kind in lower case.
func (k Kind) String() string {
	if k <= Reseal && kindNames[k] != "" {
		return kindNames[k]
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// isMessage reports whether k is Message or Action.
func (k Kind) isMessage() bool { return k == Message || k == Action }

// hasText reports whether k may have a Type and Content. Deletion does not look for text in other
// kinds.
func (k Kind) hasText() bool {
	return k <= Leave || k == Edit || k == Set || k == Later || k == Record || k == Describe
}

// isInboxState reports whether k updates an inbox's state. These kinds are idempotent, and so have
// no receipts.
func (k Kind) isInboxState() bool {
	return k == News || k == Mark || k == Enter || k == Seen || k == Record || k.isThreadState()
}

// parseKind parses the permission name in a "needs." setting.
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

// Exists is the value of Command.Placement by which a sender asserts that the room already exists
// in this group, whichever placement version created it. For a room that has moved, use [Staying].
const Exists = math.MaxUint64

// Staying is like [Exists] for a room whose placement generation (State.Stay) is stay. The group
// refuses the command in any other generation. Otherwise, if a room moved away and back, a command
// could be accepted after an earlier one was refused, and so overtake it.
func Staying(stay uint32) uint64 { return Exists - uint64(stay) }

// generation returns the argument of Staying, or false if c.Placement is a placement version.
func (c *Command) generation() (stay uint32, ok bool) {
	return uint32(Exists - c.Placement), Exists-c.Placement <= math.MaxUint32
}

// Command is a request to append an event to a room or, for node-only kinds, to maintain its data.
type Command struct {
	ID          ID
	User        string
	ClientMsgID string
	Kind        Kind
	Type        string
	Content     string
	Detail      *Detail // optional fields; may be nil
	// Access is the room type in a Create. In other commands, Open allows the command to create a
	// missing room as an open room. For Group in a Set, see [Command.IfPrivate].
	Access Access
	// Placement is the directory's placement version with which the command was routed, or [Exists]
	// or [Staying]. In Renew it is the group's new epoch, in Adopt the seq before the first event,
	// and in Deliver Owed.After.
	Placement uint64
	// Group is the room's group in Elsewhere, the target group in Depart, and the Listener in
	// Deliver.
	Group uint32
	// Trace is the ID, of TraceBytes bytes, under which nodes trace the command and its event; "" =
	// not traced. It does not affect the room's state.
	Trace string
	// Rank is a role that the sender's token gives, in all rooms; 0 = none.
	Rank Role
	// Within is how many seconds authors have to edit or delete a message; 0 = no limit.
	Within uint32
	// Owed is true if the event must be delivered to the app's webhooks; see [Owed].
	Owed bool
	// Consumers lists the named consumers that must receive the event, separated by commas. In
	// Deliver it is the one consumer whose record is replaced.
	Consumers string
	// Options select rules that older releases do not have.
	Options Options
	// Succession is the leader's choice for AppointSuccessor. If it is nil, the room chooses.
	Succession *Succession

	// Sender is the authenticated user, when that user acts on behalf of User. Only the session's
	// node uses it, and it is not encoded.
	Sender string
	// Caller is the identity of the session that sent the command, for checks on that session's
	// node. It is opaque to this package, and no part of the encoding.
	Caller any
	// Signer is the fingerprint of the app key that authorized an accepted send or a scheduled
	// message. The leader rejects the command if that key has leaked; see [CutSigner].
	Signer string

	// removed is the payload hash of an event whose text was deleted. replay is true if the command
	// was reconstructed from an event, and so has already been authorized.
	removed string
	replay  bool
	// containsErasure is true for an Adopt with events affected by an erasure; see Erases.
	containsErasure bool

	// Salt is empty, or SaltBytes unpredictable bytes that keep the content from being guessed after
	// its deletion; see [Command.NeedsSalt]. A retry may have a different salt.
	Salt string
}

// Validate checks a client's command without looking at the room. It returns nil or a *Refusal,
// usually with code bad_request or too_large. Names must be 1 to NameBytes bytes of UTF-8 in NFC
// without control characters; only Type may be empty.
func (c Command) Validate() error {
	if c.Kind >= kinds || c.Kind == News || c.Kind == Enter || c.Kind == Record || c.Kind == ThreadUpdate || c.updatesLastSeen() {
		return refuse(CodeBadRequest, "clients cannot send %v", c.Kind)
	}
	if c.Detail.CallState(c.Kind) != "" {
		return refuse(CodeBadRequest, "the %v event has a field that its kind does not allow", c.Kind)
	}
	if c.erases() {
		return refuse(CodeBadRequest, "%v has a field that is reserved for user erasure: clients cannot set it", c.Kind)
	}
	if r := c.wellFormed(); r != nil {
		return r
	}
	if c.marked() { // only nodes encrypt
		return refuse(CodeBadRequest, "content is not valid UTF-8")
	}
	if r := cmp.Or(c.validateStream(), c.validateExtras(), c.validateMLS(), c.validateUsers()); r != nil {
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

// Validate checks a room ID received from a client, and returns nil or a *Refusal.
//
// It requires Unicode NFC. Replicas skip that check when they apply the log, because NFC depends on
// the Unicode version, and all releases must agree.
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

// wellFormed holds the checks that replicas run. They must be the same in every release.
func (c *Command) wellFormed() *Refusal {
	if r := cmp.Or(c.checkConsumers(), c.checkSalt()); r != nil {
		return r
	}
	switch {
	case c.Kind >= Adopt && c.Kind <= Reseal:
		return c.wellFormedInternal()
	case c.Kind >= Claim && c.Kind <= Renew:
		return c.wellFormedPlacement()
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
	if r := checkName("client_msg_id", c.ClientMsgID, NameBytes); r != nil && (c.ClientMsgID != "" || !c.Kind.isInboxState()) {
		return r
	}
	if c.Type != "" {
		if r := checkName("type", c.Type, NameBytes); r != nil {
			return r
		}
	}
	if exceeds(c.Content, ContentBytes) {
		return refuse(CodeTooLarge, "content has %d bytes, the limit is %d", len(c.Content), ContentBytes).
			withReason(reasonTextTooLong).withLimit(ContentBytes)
	}
	if !readable(c.Content) {
		return refuse(CodeBadRequest, "content is not valid UTF-8")
	}
	if len(c.Trace) != 0 && len(c.Trace) != TraceBytes {
		return refuse(CodeBadRequest, "trace has %d bytes: must have %d", len(c.Trace), TraceBytes)
	}
	if r := c.checkDetail(); r != nil || c.Detail == nil {
		return r
	}
	return cmp.Or(c.wellFormedVisibility(), c.wellFormedArchive(), c.wellFormedMLS(), c.wellFormedUsers())
}

func checkName(what, name string, max int) *Refusal {
	switch {
	case name == "":
		return refuse(CodeBadRequest, "%s is empty", what)
	case len(name) > max:
		return refuse(CodeBadRequest, "%s has %d bytes, the limit is %d", what, len(name), max)
	}
	for i, r := range name {
		// Unicode guarantees that the set of control characters never changes.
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

// detailMarker replaces the access byte in the payload hash's input when a detail follows.
const detailMarker = 255

// payload implements Payload. It excludes fields that can differ between retries: the Access of a
// send, which reflects the app's current settings; the trace ID; and Detail.Sent, because an import
// may repeat a message that the room already has.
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
	if detail := c.hashedDetail(); detail != nil {
		b[1] = detailMarker
		b = appendString(b, string(detail.mapTexts(hashInput).append(nil)))
	}
	b = append(b, c.Content...)
	sum := sha256.Sum256(b)
	copy(hash[:], sum[:])
	return hash
}
