package room

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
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
	// Uncounted is how many events up to this one are no messages that readers of the room
	// have to read: Seq less Uncounted is a count of those.
	Uncounted uint64
	// Removed is set if the text is gone: the hash of what the command said, 16 bytes.
	Removed string
}

// command returns the command that became e, as it was or what is left of it.
func (e *Event) command(id ID) Command {
	return Command{
		ID: id, User: e.User, ClientMsgID: e.ClientMsgID, Kind: e.Kind, Type: e.Type, Content: e.Content, Trace: e.Trace, Detail: e.Detail,
		Rank: Owner, removed: e.Removed, replay: true,
	}
}

// Ack says where a command's event stands.
type Ack struct {
	MsgID      string
	Seq, Epoch uint64
	TS         int64 // Unix milliseconds
	// Duplicate: the command had taken effect before; all else is as then.
	Duplicate bool
}

// Receipt is what a room remembers of a command for ever.
type Receipt struct {
	Seq     uint64
	MsgID   MsgID
	Payload [16]byte // hash of what the command said
}

// Facts are what State does not hold, because it grows.
type Facts interface {
	// Receipt returns the receipt of the user's earlier command with this id.
	Receipt(user, clientMsgID string) (Receipt, bool)
	// Standing returns that of a user, an Outsider if nothing is known.
	Standing(user string) Standing
	// Said returns an event, the zero one if there is none, and what became of it.
	Said(seq uint64) (Event, Fold)
	// Reacted reports whether a user has reacted so to a message.
	Reacted(seq uint64, user, reaction string) bool
	// Setting reports whether there is a setting of that name.
	Setting(name string) bool
	// Conversation returns what an inbox knows of a room, and by which event; 0 = nothing.
	Conversation(room string) (Conversation, uint64)
	// Place returns what was said last of a device, or with "" of how the user is seen, and by
	// which event; 0 = nothing.
	Place(device string) (Detail, uint64)
}

// State is a room without what grows with its history. The zero State is a
// room that does not exist.
type State struct {
	Epoch   uint64 // with that of the group the identity of the log, see Epoch; 1 at first, any number after a move
	Head    uint64 // seq of the last event
	TS      int64  // its time, Unix milliseconds
	Access  Access
	Members uint32
	Digest  [32]byte // chain hash over all events
	Stay    uint32   // how often it has moved to another group
	Rules
}

// Rules are what most rooms do without.
type Rules struct {
	Uncounted uint64           // as in the last Event
	Slow      uint32           // seconds between two messages of a user
	Marked    bool             // somebody is or was banned or muted
	Deleted   bool             // it is over for all; see delete.go
	Pins      uint8            // messages that are pinned; in an inbox those that wait for their time
	Settings  uint8            // how many there are
	Cut       uint64           // retention has removed the messages up to this seq
	Least     [ruledKinds]Role // the least role for something, if it is not that of the access; see Needs
}

// Outcome is what became of a command.
type Outcome struct {
	Refusal *Refusal // if set, nothing else is, and nothing changed
	Ack     Ack
	// Event, Receipt and Person are what to store; Event.Seq is 0 if the command was a
	// duplicate.
	Event   Event
	Receipt Receipt
	Person  Person
}

// pastWithin is by how much history from another system may be out of order, in milliseconds: what
// comes from there as it is said may come by several ways.
const pastWithin = 60_000

// maxTS is the last time that a MsgID can hold, in the year 10889.
const maxTS = 1<<48 - 1

// Apply returns the room after c, and what became of c. now is the time that
// the log gave to c, in Unix milliseconds. It is pure: same arguments and
// facts, same result. All commands of one State have the same ID.
func (s State) Apply(c Command, now int64, f Facts) (State, Outcome) {
	if r := c.wellFormed(); r != nil {
		return s, Outcome{Refusal: r}
	}
	return s.apply(&c, now, f)
}

// apply is Apply of a well-formed command.
func (s State) apply(c *Command, now int64, f Facts) (State, Outcome) {
	if c.Kind.notes() && !c.replay {
		var unchanged Outcome
		if c, unchanged = s.inboxCommand(c, now, f); c == nil {
			return s, unchanged
		}
	}
	if s.Access != 0 {
		c.resolve(f)
		c.keepMetadata(f)
	}
	payload := c.payload()
	if s.Access != 0 && !c.Kind.notes() {
		if old, ok := f.Receipt(c.User, c.ClientMsgID); ok {
			if !c.isRetry(payload, old) {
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
		if s.TS-sent > pastWithin {
			return s, Outcome{Refusal: refuse(CodeTooOld, "room %s has newer events: import history only into a new room or after the room's last event, or send the message without a time", c.ID.Room)}
		}
		now = min(now, sent)
	}
	s.TS = max(s.TS, min(now, maxTS))
	person, refusal := s.act(c, s.TS, f)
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
	s.Digest = s.chain(c, payload)

	receipt := Receipt{Seq: s.Head, MsgID: newMsgID(s.TS, s.Digest), Payload: payload}
	if c.Options&Rewritten != 0 {
		receipt.Payload = anyPayload
	}
	ack := receipt.ack(s.Epoch, false)
	return s, Outcome{
		Ack: ack,
		Event: Event{
			Seq: s.Head, User: c.User, Kind: c.Kind, Type: c.Type, Content: c.Content,
			TS: s.TS, ClientMsgID: c.ClientMsgID, MsgID: ack.MsgID, Trace: c.Trace,
			Detail: c.Detail, Uncounted: s.Uncounted, Removed: c.removed,
		},
		Receipt: receipt,
		Person:  person,
	}
}

// counts reports whether c is something that readers of the room have to read. What is in a
// thread is for those who read that, and history was read elsewhere.
func (c *Command) counts() bool {
	return c.Kind.speaks() && (c.Detail == nil || c.Detail.Thread == 0 && !c.Detail.Imported())
}

// genesis is the digest of a room without events. It holds the room's id, so
// that no two rooms share a digest, nor a MsgID that comes of one.
func genesis(id ID) [32]byte {
	return sha256.Sum256(appendString(appendString(nil, id.App), id.Room))
}

// chain returns the digest after the event that c becomes; its head and time are already those
// after it. What was said is in it by its hash, so that it may go.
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

// Check says what is wrong with s in itself, nil if nothing is.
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
	case uint64(s.Members) > s.Head, s.Uncounted > s.Head:
		return fmt.Errorf("room: invalid counts: %d members and %d uncounted events at head %d", s.Members, s.Uncounted, s.Head)
	}
	return nil
}

// The formats of stored states. The first is version, access, members, epoch, head, time,
// digest, numbers big-endian; in the second the stay comes last, if there was more than one;
// in the third the stay and the rules, if there are any, as uvarints: of Least each kind that
// has a role, and that; in the fourth it is said before these where the room is cut.
const (
	stateVersion = 1
	stateBytes   = 1 + 1 + 4 + 8 + 8 + 8 + 32
	stayVersion  = 2
	stayBytes    = 4
	rulesVersion = 3
	cutVersion   = 4
)

// The bits of what is yes or no in Rules.
const isMarked, isDeleted = 1, 2

// Append appends the encoding of s to dst.
func (s State) Append(dst []byte) []byte {
	version := byte(stateVersion)
	if s.Cut > 0 {
		version = cutVersion
	} else if s.Rules != (Rules{}) {
		version = rulesVersion
	} else if s.Stay > 0 {
		version = stayVersion
	}
	dst = append(dst, version, byte(s.Access))
	dst = binary.BigEndian.AppendUint32(dst, s.Members)
	dst = binary.BigEndian.AppendUint64(dst, s.Epoch)
	dst = binary.BigEndian.AppendUint64(dst, s.Head)
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.TS))
	dst = append(dst, s.Digest[:]...)
	switch version {
	case stayVersion:
		dst = binary.BigEndian.AppendUint32(dst, s.Stay)
	case cutVersion:
		dst = binary.AppendUvarint(dst, s.Cut)
		fallthrough
	case rulesVersion:
		dst = s.Rules.append(binary.AppendUvarint(dst, uint64(s.Stay)))
	}
	return dst
}

func (r *Rules) append(dst []byte) []byte {
	is := uint64(0)
	if r.Marked {
		is = isMarked
	}
	if r.Deleted {
		is |= isDeleted
	}
	for _, n := range [...]uint64{r.Uncounted, uint64(r.Slow), is, uint64(r.Pins), uint64(r.Settings)} {
		dst = binary.AppendUvarint(dst, n)
	}
	for k, role := range r.Least {
		if role != 0 {
			dst = append(dst, byte(k), byte(role))
		}
	}
	return dst
}

func decodeRules(s *scanner) (r Rules) {
	r = Rules{Uncounted: s.number(), Slow: uint32(s.number())}
	is := s.number()
	r.Marked, r.Deleted = is&isMarked != 0, is&isDeleted != 0
	r.Pins, r.Settings = uint8(s.number()), uint8(s.number())
	for len(s.rest) > 0 {
		if k, role := s.number(), s.number(); k < uint64(ruledKinds) {
			r.Least[k] = Role(role)
		}
	}
	return r
}

// DecodeState decodes what Append made. The error is a *Refusal: newer_format,
// or internal for what is damaged.
func DecodeState(b []byte) (State, error) {
	size := stateBytes
	if len(b) > 0 && b[0] == stayVersion {
		size += stayBytes
	}
	if len(b) > stateBytes && b[0] >= rulesVersion {
		size = len(b)
	}
	if r := checkFormat("state", b, cutVersion, size); r != nil {
		return State{}, r
	}
	s := State{
		Access:  Access(b[1]),
		Members: binary.BigEndian.Uint32(b[2:]),
		Epoch:   binary.BigEndian.Uint64(b[6:]),
		Head:    binary.BigEndian.Uint64(b[14:]),
		TS:      int64(binary.BigEndian.Uint64(b[22:])),
		Digest:  [32]byte(b[30:]),
	}
	switch b[0] {
	case stayVersion:
		s.Stay = binary.BigEndian.Uint32(b[stateBytes:])
	case rulesVersion, cutVersion:
		rest, cut := scanner{rest: b[stateBytes:]}, uint64(0)
		if b[0] == cutVersion {
			cut = rest.number()
		}
		s.Stay = uint32(rest.number())
		s.Rules = decodeRules(&rest)
		s.Cut = cut
	}
	err := s.Check()
	if err == nil && b[0] > stateVersion && !bytes.Equal(s.Append(nil), b) {
		err = errors.New("room: the encoding is not canonical")
	}
	if err != nil {
		return State{}, refuse(CodeInternal, "stored state is damaged: %v", err)
	}
	return s, nil
}

// checkFormat checks the version and, unless size is 0, the size of a stored value.
func checkFormat(what string, b []byte, version byte, size int) *Refusal {
	switch {
	case len(b) == 0 || b[0] == 0:
		return refuse(CodeInternal, "stored %s has no version", what)
	case b[0] > version:
		return refuse(CodeNewerFormat, "stored %s has format %d; this release supports format %d", what, b[0], version)
	case size != 0 && len(b) != size:
		return refuse(CodeInternal, "stored %s has %d bytes, expected %d", what, len(b), size)
	}
	return nil
}
