// Package entry is the format of an app's revocation log. Entries merge in any order and any number
// of times with the same result.
package entry

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

// MaxBatch limits the entries in one message of the log.
const MaxBatch = 500

// The first byte of an encoded batch is its format. Only a batch with a kind of level 7 or 8 has a newer one,
// so that older releases read all others, and do not take that one for damaged.
const (
	baseFormat         = 1
	deactivationFormat = 2
	erasingFormat      = 3
)

// Kind says what has ended.
type Kind byte

// The kinds of entries.
const (
	Revocation Kind = 'r' // a user's tokens from before At
	Erasure    Kind = 'e' // the same, because the user was erased
	Suspension Kind = 's' // all access of a user
	SignOut    Kind = 'd' // one signed-in device
	// A Deactivation is a suspension by one of the app's administrators. It needs feature level 7.
	// Administrators write no other kind, so not even a race lets them replace an operator's Suspension.
	// A later Suspension, lifted or not, supersedes it.
	Deactivation Kind = 'a'
	// External ends a user's access to all rooms but those that they were given, until it is lifted.
	// It needs feature level 7.
	External Kind = 'x'
	// Erasing keeps everyone from using an ID while rooms may still have its erased user as a member. It is lifted
	// when the erasure has finished, and needs feature level 8.
	Erasing Kind = 'g'
)

// Level returns the feature level from which all nodes can read the kind.
func (k Kind) Level() directory.Level {
	switch k {
	case Erasing:
		return directory.LevelRelease08
	case Deactivation, External:
		return directory.LevelRelease07
	}
	return directory.LevelRelease05
}

// Suspends reports whether entries of the kind lock a user out until they are lifted.
func (k Kind) Suspends() bool { return k == Suspension || k == Deactivation }

// ID is the hash of a user ID, as the directory has it, or that of a device.
type ID [12]byte

// UserID returns the ID of a user.
func UserID(user string) ID {
	sum := sha256.Sum256([]byte(user))
	return ID(sum[:])
}

// DeviceID returns the ID of a user's sign-in. No user ID contains the separator.
func DeviceID(user, signIn string) ID { return UserID(user + "\x00" + signIn) }

// String returns the hash in the directory's notation.
func (id ID) String() string { return base64.RawURLEncoding.EncodeToString(id[:]) }

func parseID(text string) (id ID) {
	b, _ := base64.RawURLEncoding.DecodeString(text) // any other text matches no user
	copy(id[:], b)
	return id
}

// Key identifies the entries that merge with each other.
type Key struct {
	Kind Kind
	ID   ID
}

// Entry says that some access has ended. Times are in Unix milliseconds.
type Entry struct {
	Key
	At int64
	// Until is when the affected credentials have expired. In External, Erasing and a kind that suspends
	// it is 0, or At once that is lifted.
	Until int64
}

// Lifted reports whether a Suspension, a Deactivation, an External or an Erasing has ended.
func (e Entry) Lifted() bool { return e.Until != 0 }

// Merge returns the entry that includes both. other may be the zero Entry.
func (e Entry) Merge(other Entry) Entry {
	switch {
	case !e.Kind.Suspends() && e.Kind != External && e.Kind != Erasing:
		e.At, e.Until = max(e.At, other.At), max(e.Until, other.Until)
	case other.At > e.At, other.At == e.At && !other.Lifted():
		return other
	}
	return e
}

// OfRevocation converts a record of the directory.
func OfRevocation(r directory.Expelled) Entry {
	e := Entry{Key{Revocation, parseID(r.User)}, r.Before, r.Until}
	if r.Erasure {
		e.Kind = Erasure
	}
	return e
}

// OfSuspension converts a record of the directory.
func OfSuspension(s directory.Suspension) Entry {
	e := Entry{Key: Key{Suspension, parseID(s.User)}, At: s.At}
	if s.Lifted {
		e.Until = s.At
	}
	return e
}

// Expelled is the inverse of [OfRevocation].
func (e Entry) Expelled(app string) directory.Expelled {
	return directory.Expelled{App: app, User: e.ID.String(), Before: e.At, Until: e.Until, Erasure: e.Kind == Erasure}
}

// Encode returns entries as text: in base64, the format and then each kind, ID and pair of times.
func Encode(entries []Entry) string {
	b := []byte{baseFormat}
	for _, e := range entries {
		switch e.Kind.Level() {
		case directory.LevelRelease07:
			b[0] = max(b[0], deactivationFormat)
		case directory.LevelRelease08:
			b[0] = erasingFormat
		}
		b = append(append(b, byte(e.Kind)), e.ID[:]...)
		b = binary.AppendUvarint(binary.AppendUvarint(b, uint64(e.At)), uint64(e.Until))
	}
	return base64.RawStdEncoding.EncodeToString(b)
}

var errDamaged = wire.Errorf(wire.CodeBadRequest, "the entries of a revocation log are damaged")

// Decode is the inverse of [Encode]. "" has no entries.
func Decode(text string) (entries []Entry, _ error) {
	b, err := base64.RawStdEncoding.DecodeString(text)
	switch {
	case err != nil:
		return nil, errDamaged
	case len(b) == 0:
		return nil, nil
	case b[0] < baseFormat || b[0] > erasingFormat:
		return nil, wire.Errorf(wire.CodeNewerFormat,
			"a revocation log has format %d; this release supports up to format %d", b[0], erasingFormat)
	}
	for b = b[1:]; len(b) > 0; {
		var e Entry
		if e, b = cut(b); !e.valid() {
			return nil, errDamaged
		}
		entries = append(entries, e)
	}
	return entries, nil
}

// cut returns the first entry of b, or the zero Entry if b is truncated.
func cut(b []byte) (e Entry, rest []byte) {
	e.Kind = Kind(b[0])
	b = b[1+copy(e.ID[:], b[1:]):]
	for _, time := range []*int64{&e.At, &e.Until} {
		n, size := binary.Uvarint(b)
		if size <= 0 || n >= 1<<53 {
			return Entry{}, nil
		}
		*time, b = int64(n), b[size:]
	}
	return e, b
}

func (e Entry) valid() bool {
	switch e.Kind {
	case Revocation, Erasure, Suspension, SignOut, Deactivation, External, Erasing:
		return e.At > 0
	}
	return false
}
