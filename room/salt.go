package room

import (
	"crypto/sha256"
	"regexp"
)

// A room's digest, its msg_ids and its receipts outlive a deleted text, so they must not let anyone
// test a guess of it. They therefore use a salted payload hash. The only copy of the salt is in the
// stored event, and is deleted with the text (docs/adr/0016-deleting-message-text.md).

const (
	// SaltBytes is the size of Command.Salt.
	SaltBytes = 16
	// Redacted is what readers get as Event.Removed, in place of the hash.
	Redacted = zeros

	zeros = "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00"
	// deletedSalt replaces the salt of an event whose text is deleted.
	deletedSalt = "\x00"
	// adoptSalt is the Salt of an Adopt that contains salted events. It only selects the format.
	adoptSalt = zeros
	// saltFollows is set in the kind of an event in an Adopt if the event's last field is a salt.
	saltFollows = 0x80
)

// NeedsSalt reports whether c should get a Salt, because its event has content that can be deleted.
//
// The [NodesOnly] rooms are exempt. Their writers use a conflict as a failed compare-and-swap, which
// must also work after the winning event has expired. Their hashes are always keyed.
func (c *Command) NeedsSalt() bool {
	return (c.Kind.hasText() || c.Kind == React || c.Kind.isInboxState()) && !NodesOnly(c.ID.Room)
}

// UsesSalt reports whether an encoded command has a salt, or imports salted events. Such a command
// needs feature level 3.
func UsesSalt(command []byte) bool { return len(command) > 0 && command[0] == saltVersion }

// needsSaltFormat reports whether the replayed command c may only be in an Adopt with adoptSalt,
// because releases without that format would refuse it.
func (c *Command) needsSaltFormat() bool {
	return c.Salt != "" || c.hasKeptHash() || c.UsesThreads() || c.Detail.visibility() != 0
}

// cutSalt splits an encoded command into its salt and the command that it wraps. inner is nil if
// the salt is truncated.
func cutSalt(b []byte) (salt, inner []byte) {
	switch {
	case !UsesSalt(b):
		return nil, b
	case len(b) < 1+SaltBytes:
		return nil, nil
	}
	return b[1 : 1+SaltBytes], b[1+SaltBytes:]
}

// checkSalt refuses a salt of the wrong size, and one that has outlived its text.
func (c *Command) checkSalt() *Refusal {
	want := SaltBytes
	if c.removed != "" {
		want = len(deletedSalt)
	}
	if c.Salt != "" && len(c.Salt) != want {
		return refuse(CodeBadRequest, "salt has %d bytes: must have %d", len(c.Salt), want)
	}
	return nil
}

// withSalt returns the salted form of a payload hash. Without a salt, or with deletedSalt, it
// returns the hash unchanged.
func withSalt(payload [PrintBytes]byte, salt string) [PrintBytes]byte {
	if len(salt) != SaltBytes {
		return payload
	}
	var input [SaltBytes + PrintBytes]byte
	copy(input[:], salt)
	copy(input[SaltBytes:], payload[:])
	sum := sha256.Sum256(input[:])
	return [PrintBytes]byte(sum[:])
}

// saltedPayload returns the hash that enters the room's digest and c's receipt.
func (c *Command) saltedPayload() [PrintBytes]byte { return withSalt(c.payload(), c.Salt) }

// markRemoved stores e's hash and deletes its salt. Call it before removing content from e.
func (e *Event) markRemoved(id ID) {
	c := e.command(id)
	hash := c.saltedPayload()
	e.Removed = string(hash[:])
	if e.Salt != "" {
		e.Salt = deletedSalt
	}
}

// Redact removes from e the values that could confirm a guess of its text, and the erased users of a
// merged join. Readers get events only in this form, which cannot be verified or replayed.
func (e *Event) Redact() {
	e.Salt = ""
	e.omitErased()
	if e.Removed == "" {
		return
	}
	e.Removed = Redacted
	if e.Detail.Imported() && derivedID.MatchString(e.ClientMsgID) {
		e.ClientMsgID = "import-" + e.MsgID
	}
}

// derivedID matches the client_msg_id that "edge-node import" gives a line without one. It is a hash
// of the text, and cannot be salted, because a repeated import must derive it again.
var derivedID = regexp.MustCompile(`^import-[0-9a-f]{32}(-[0-9]+)?$`)

// isRetry reports whether c repeats the command of a receipt with the same client_msg_id.
func (s *State) isRetry(c *Command, old Receipt, now int64, f Facts) bool {
	if c.Options&(Rewritten|RetryOnly) != 0 || old.Payload == anyPayload || c.repeats(old.Payload, "") {
		return true
	}
	first, _ := f.Said(old.Seq)
	if c.Salt == "" && first.Salt == "" { // replicas below feature level 3 may apply c too
		return false
	}
	expired := first.Kind.isMessage() && first.due() > 0 && first.due() <= now
	if first.Removed != "" || expired || s.Deleted { // the answer must not depend on the text
		return c.Kind == first.Kind
	}
	return c.repeats(old.Payload, first.Salt)
}
