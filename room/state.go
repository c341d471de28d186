package room

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
)

// Event is one numbered entry of a room's history.
type Event struct {
	Seq         uint64
	User        string
	Kind        Kind
	Type        string
	Content     string
	TS          int64 // Unix milliseconds, never less than that of the event before
	ClientMsgID string
	MsgID       string // given by the room, unique, sorts by time
	Trace       string // as in the command
	Detail      *Detail
	// Uncounted is the number of events up to and including this one that never count as unread:
	// thread replies, imported history and events other than messages. Seq minus Uncounted is the
	// running message count.
	Uncounted uint64
	// Removed is empty unless the content was deleted. In a stored event it then holds the 16-byte
	// salted payload hash; readers get Redacted.
	Removed string
	// Salt is that of the command, or one zero byte once the content is deleted. Readers do not get it.
	Salt string
	// Order, if not 0, replaces TS in the event's position for webhooks. Only [Sequenced] sets it.
	Order int64
}

// command reconstructs the command that created e, for replay.
func (e *Event) command(id ID) Command {
	return Command{
		ID: id, User: e.User, ClientMsgID: e.ClientMsgID, Kind: e.Kind, Type: e.Type, Content: e.Content, Trace: e.Trace, Detail: e.Detail,
		Rank: Owner, removed: e.Removed, replay: true, Salt: e.Salt,
	}
}

// Ack acknowledges a command, and identifies the event that it created.
type Ack struct {
	MsgID      string
	Seq, Epoch uint64
	TS         int64 // Unix milliseconds
	// Duplicate is true if the command had already taken effect. The other fields then describe the
	// earlier event.
	Duplicate bool
	// Skipped has the positions in Detail.Users of those whom the ack does not cover, one byte each.
	Skipped string
}

// Receipt is the deduplication record of a command. It is kept for the life of the room.
type Receipt struct {
	Seq     uint64
	MsgID   MsgID
	Payload [16]byte // Command.Payload, hashed with the salt if the command has one
}

// Facts gives [State.Apply] read access to the room data that is too large for State.
type Facts interface {
	// Receipt returns the receipt of the user's earlier command with this id.
	Receipt(user, clientMsgID string) (Receipt, bool)
	// Standing returns a user's membership state. An unknown user has the role Outsider.
	Standing(user string) Standing
	// Said returns the event at seq and its materialized state, or zero values if there is none.
	Said(seq uint64) (Event, Fold)
	// Reacted reports whether user has this reaction on message seq.
	Reacted(seq uint64, user, reaction string) bool
	// Setting reports whether there is a setting of that name.
	Setting(name string) bool
	// Conversation returns the inbox's entry for a room and the seq of its event, or 0 for none.
	Conversation(room string) (Conversation, uint64)
	// Place returns the Detail and seq of the inbox's last Enter event for a device slot or, if
	// device is empty, of its last Seen event. The seq is 0 if there is none.
	Place(device string) (Detail, uint64)
}

// State is the fixed-size part of a room's state. It excludes events, receipts and the member list.
// The zero State is a room that does not exist.
type State struct {
	Epoch   uint64 // added to the group's epoch by func Epoch; initially 1, arbitrary after a move
	Head    uint64 // seq of the last event
	TS      int64  // its time, Unix milliseconds
	Access  Access
	Members uint32
	Digest  [32]byte // chain hash over all events
	Stay    uint32   // placement generation: the number of moves between groups
	Rules
}

// Rules holds the optional counters, flags and permissions of a State. They are stored only if one
// of them is non-zero.
type Rules struct {
	Uncounted uint64           // as in the last Event
	Slow      uint32           // slow mode: the minimum seconds between two messages of a user
	Marked    bool             // a user has ever been banned, muted, given a floor, or erased from a direct conversation
	Deleted   bool             // the room was deleted, and its ID cannot be reused
	Pins      uint8            // the number of pinned messages; in an inbox, of scheduled messages
	Settings  uint8            // the number of settings
	Cut       uint64           // retention has removed the messages up to this seq
	Least     [ruledKinds]Role // the minimum role by Kind; 0 = the room type's default; see State.Needs

	HidesHistory bool // new members get a floor; see SettingHistory
	Encrypted    bool // the room is end-to-end encrypted; see MLSGroup
	Archived     bool // the room takes no new content; see SettingArchived
}

// Outcome is the result of [State.Apply].
type Outcome struct {
	Refusal *Refusal // if set, the other fields are zero and the room is unchanged
	Ack     Ack
	// The caller must store Event, Receipt and Person. Event.Seq is 0 for a duplicate, and
	// Person.User is empty if no membership state has changed.
	Event   Event
	Receipt Receipt
	Person  Person
	// Others are the members whom a merged Join adds after Person. Each has the same Receipt.
	Others []Person
}

// maxImportDisorder is how far imported events may be out of order, in milliseconds. Events that
// are mirrored live from another system can arrive by different routes.
const maxImportDisorder = 60_000

// maxTS is the last time that a MsgID can hold, in the year 10889.
const maxTS = 1<<48 - 1

// Apply returns the room's state after c, and the outcome of c. now is the log time of c in Unix
// milliseconds. Apply is a pure function of its arguments and facts. All commands applied to one
// State must have the same room ID.
func (s State) Apply(c Command, now int64, f Facts) (State, Outcome) {
	if r := c.wellFormed(); r != nil {
		return s, Outcome{Refusal: r}
	}
	return s.apply(&c, now, f)
}

// apply is Apply of a well-formed command.
func (s State) apply(c *Command, now int64, f Facts) (State, Outcome) {
	if c.Detail.Merged() && !c.replay {
		return s.applyMerged(*c, now, f)
	}
	return s.applyEvent(c, now, f)
}

// applyEvent applies a command that creates its event as a whole, or none.
func (s State) applyEvent(c *Command, now int64, f Facts) (State, Outcome) {
	if c.Kind.isInboxState() && !c.replay {
		var unchanged Outcome
		if c, unchanged = s.inboxCommand(c, now, f); c == nil {
			return s, unchanged
		}
	}
	if s.Access != 0 {
		c.resolve(f)
		s.resolveInvitation(c, f)
		c.keepMetadata(f)
	}
	if s.Access != 0 && !c.Kind.isInboxState() {
		if old, ok := f.Receipt(c.User, c.ClientMsgID); ok {
			if !s.isRetry(c, old, now, f) {
				return s, Outcome{Refusal: refuse(CodeConflict, "client_msg_id %s was already used for a different command, at seq %d", c.ClientMsgID, old.Seq)}
			}
			return s, Outcome{Ack: old.ack(s.Epoch, true)}
		}
	}
	if c.Options&RetryOnly != 0 {
		return s, Outcome{Refusal: refuse(CodeNotFound, "no earlier command has the client_msg_id %s", c.ClientMsgID)}
	}
	before := s
	if c.Detail.Imported() && !c.replay {
		sent := int64(c.Detail.Sent)
		if s.TS-sent > maxImportDisorder {
			return s, Outcome{Refusal: refuse(CodeTooOld, "room %s has newer events: import history only into a new room or after the room's last event, or send the message without a time", c.ID.Room)}
		}
		c.Detail, now = c.Detail.importedAt(now), min(now, sent)
	}
	s.TS = max(s.TS, min(now, maxTS))
	person, refusal := s.applyRules(c, s.TS, f)
	if refusal == nil && (s.Encrypted || c.Detail.mls() != nil) {
		refusal = s.checkEncrypted(c, f)
	}
	var others []Person
	if refusal == nil && c.Detail.Merged() {
		others, refusal = s.admitOthers(*c, f)
	}
	if refusal != nil {
		return before, Outcome{Refusal: refusal}
	}
	if before.Access == 0 {
		s.Epoch, s.Digest = 1, genesis(c.ID)
	}
	s.Head++
	if !c.counts() {
		s.Uncounted++
	}
	payload := c.saltedPayload()
	s.Digest = s.chain(c, payload)

	receipt := Receipt{Seq: s.Head, MsgID: newMsgID(s.TS, s.Digest), Payload: c.retryPayload(payload)}
	ack := receipt.ack(s.Epoch, false)
	return s, Outcome{
		Ack: ack,
		Event: Event{
			Seq: s.Head, User: c.User, Kind: c.Kind, Type: c.Type, Content: c.Content,
			TS: s.TS, ClientMsgID: c.ClientMsgID, MsgID: ack.MsgID, Trace: c.Trace,
			Detail: c.Detail, Uncounted: s.Uncounted, Removed: c.removed, Salt: c.Salt,
		},
		Receipt: receipt,
		Person:  person,
		Others:  others,
	}
}

// retryPayload returns the hash by which the receipt of c, whose salted payload is given, knows a retry.
func (c *Command) retryPayload(salted [16]byte) [16]byte {
	switch {
	case c.Options&Rewritten != 0:
		return anyPayload
	case c.Detail.Merged(): // each user's retry is a separate join
		own := c.JoinOf(c.User)
		return own.payload()
	}
	return salted
}

// counts reports whether c can count as unread. Replies are counted in their threads instead,
// and imported history was read in the other system.
func (c *Command) counts() bool {
	return c.Kind.isMessage() && !c.Detail.onlyInThread() && !c.Detail.Imported()
}

// genesis returns the digest of a room without events. It depends on the room's ID, so that no two
// rooms share a digest or a MsgID.
func genesis(id ID) [32]byte {
	return sha256.Sum256(appendString(appendString(nil, id.App), id.Room))
}

// chain returns the digest after c's event; s.Head and s.TS must already be those of the event. It
// hashes the payload hash instead of the content, so that the content can be deleted.
func (s *State) chain(c *Command, payload [16]byte) [32]byte {
	var stack [512]byte
	b := append(stack[:0], s.Digest[:]...)
	b = append(b, byte(c.Kind), byte(s.Access))
	b = append(b, payload[:]...)
	b = binary.BigEndian.AppendUint64(b, s.Head)
	b = binary.BigEndian.AppendUint64(b, uint64(s.TS))
	b = appendString(b, c.User)
	b = appendString(b, c.ClientMsgID)
	return sha256.Sum256(b)
}

// Check returns an error if the fields of s are out of range or inconsistent with each other.
func (s State) Check() error {
	switch {
	case s == State{}:
		return nil
	case s.Access == 0 || s.Access > Inbox:
		return fmt.Errorf("room: unknown room type %v", s.Access)
	case s.Head == 0:
		return fmt.Errorf("room: the room exists but has no events")
	case s.TS < 0 || s.TS > maxTS:
		return fmt.Errorf("room: time %d is out of range", s.TS)
	case s.Cut > s.Head:
		return fmt.Errorf("room: truncated at %d, after its last event %d", s.Cut, s.Head)
	case uint64(s.Members-min(1, s.Members))/MergedUsers >= s.Head, s.Uncounted > s.Head:
		return fmt.Errorf("room: invalid counts: %d members and %d uncounted events at head %d", s.Members, s.Uncounted, s.Head)
	}
	return nil
}
