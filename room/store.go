package room

import (
	"bytes"
	"encoding/binary"
	"math"
	"strings"
)

// Reader reads the key-value store of one group. Keys and values are valid until the next call.
// Methods return no errors: an implementation must end the process if its disk fails.
type Reader interface {
	Get(key []byte) ([]byte, bool)
	// Scan calls fn in key order for from <= key < to, until fn returns false.
	Scan(from, to []byte, fn func(key, value []byte) bool)
	// Last returns the highest key with from <= key < to.
	Last(from, to []byte) ([]byte, bool)
}

// Store is the store of one group while it applies commands. It sees its own
// writes and keeps no reference to the slices that it is given.
type Store interface {
	Reader
	Set(key, value []byte)
	Delete(key []byte)
}

// The tables of a group's store. A key is the table byte, app 0x00 room 0x00, and the suffix given
// here. Names have no control characters, so keys never collide, and sort by app and room.
const (
	tableCount   = 'c' // a single key without a room: the number of rooms
	tableEvent   = 'e' // seq, big-endian
	tableMember  = 'm' // user
	tableReceipt = 'r' // client_msg_id 0x00 user
	tableState   = 's' // no suffix
)

// Formats of the values that are not described elsewhere: an event is its
// version and the encoding that Config.Encode makes; the count is the version and
// the number.
const (
	eventVersion = 1
	countVersion = 1
	numberBytes  = 1 + 8
)

func appendKey(dst []byte, table byte, id ID) []byte {
	dst = append(dst, table)
	dst = append(dst, id.App...)
	dst = append(dst, 0)
	dst = append(dst, id.Room...)
	return append(dst, 0)
}

func appendEventKey(dst []byte, id ID, seq uint64) []byte {
	return binary.BigEndian.AppendUint64(appendKey(dst, tableEvent, id), seq)
}

func appendMemberKey(dst []byte, id ID, user string) []byte {
	return append(appendKey(dst, tableMember, id), user...)
}

// appendReceiptKey puts the client_msg_id before the user. Most IDs start with a time, so
// consecutive lookups touch neighboring keys, which are still in the CPU cache. With the user
// first, these lookups take a fifth of a node's CPU time.
func appendReceiptKey(dst []byte, id ID, user, clientMsgID string) []byte {
	dst = append(appendKey(dst, tableReceipt, id), clientMsgID...)
	dst = append(dst, 0)
	return append(dst, user...)
}

// prefixEnd returns the first key after all those that begin with prefix,
// which must not end in 0xff.
func prefixEnd(prefix []byte) []byte {
	end := bytes.Clone(prefix)
	end[len(end)-1]++
	return end
}

// must panics if a stored value cannot be decoded.
func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func appendNumber(dst []byte, version byte, n uint64) []byte {
	return binary.BigEndian.AppendUint64(append(dst, version), n)
}

func decodeNumber(what string, b []byte, version byte) (uint64, error) {
	if r := checkFormat(what, b, version, numberBytes); r != nil {
		return 0, r
	}
	return binary.BigEndian.Uint64(b[1:]), nil
}

// Load returns a room's state, false if there is no such room.
func Load(r Reader, id ID) (State, bool) {
	v, ok := r.Get(appendKey(nil, tableState, id))
	if !ok {
		return State{}, false
	}
	return must(DecodeState(v)), true
}

// Read returns a room's encoded events after a seq, in order: at most limit events and maxBytes in
// total, except that the first event may exceed maxBytes. The caller owns the slices.
func Read(r Reader, id ID, after uint64, limit, maxBytes int) (events [][]byte) {
	if limit <= 0 || after == math.MaxUint64 {
		return nil
	}
	size := 0
	end := prefixEnd(appendKey(nil, tableEvent, id))
	r.Scan(appendEventKey(nil, id, after+1), end, func(_, value []byte) bool {
		if err := checkFormat("event", value, eventVersion, 0); err != nil {
			panic(err)
		}
		size += len(value) - 1
		if len(events) > 0 && size > maxBytes {
			return false
		}
		events = append(events, bytes.Clone(value[1:]))
		return len(events) < limit
	})
	return events
}

// Visit calls fn with the encodings of at most limit events after a seq, in order. Unlike Read it
// copies nothing: each is valid only during the call, and fn must not use r.
func Visit(r Reader, id ID, after uint64, limit int, fn func(event []byte)) {
	visit := func(_, value []byte) bool {
		if err := checkFormat("event", value, eventVersion, 0); err != nil {
			panic(err)
		}
		fn(value[1:])
		return true
	}
	if limit < 0 || limit > maxLookups {
		r.Scan(appendEventKey(nil, id, after+1), appendEventKey(nil, id, after+1+uint64(limit)), visit)
		return
	}
	// A scan opens the store's tables even for recent events, which a lookup finds in memory.
	for i := range uint64(limit) {
		if value, ok := r.Get(appendEventKey(nil, id, after+1+i)); ok {
			visit(nil, value)
		}
	}
}

// Info is a room's ID and state, as returned by [List].
type Info struct {
	ID    ID
	State State
}

// List returns up to limit rooms of an app whose IDs sort after the given one, in byte order. Pass
// "" for the first page.
func List(r Reader, app string, after string, limit int) (rooms []Info) {
	if limit <= 0 {
		return nil
	}
	// A room's key ends in 0x00; 0x01 is after it and before any longer id.
	from := append(append([]byte{tableState}, app...), 0)
	to := prefixEnd(from)
	if after != "" {
		from = append(append(from, after...), 1)
	}
	r.Scan(from, to, func(key, value []byte) bool {
		rooms = append(rooms, Info{ID: stateKeyID(key), State: must(DecodeState(value))})
		return len(rooms) < limit
	})
	return rooms
}

// ListAll is List for all apps, in the order of keys.
func ListAll(r Reader, after ID, limit int) (rooms []Info) {
	if limit <= 0 {
		return nil
	}
	r.Scan(keyAfter(tableState, after), []byte{tableState + 1}, func(key, value []byte) bool {
		rooms = append(rooms, Info{ID: stateKeyID(key), State: must(DecodeState(value))})
		return len(rooms) < limit
	})
	return rooms
}

// EventsOf returns the key range [from, to) that holds the events of all of an app's rooms.
func EventsOf(app string) (from, to []byte) {
	from = append(append([]byte{tableEvent}, app...), 0)
	return from, prefixEnd(from)
}

// keyAfter returns the key at which the rooms after the given one start in a table. The zero ID is
// before all rooms.
func keyAfter(table byte, after ID) []byte {
	if after == (ID{}) {
		return []byte{table}
	}
	key := appendKey(nil, table, after)
	return append(key[:len(key)-1], 1)
}

// stateKeyID returns the room of a key of the state table.
func stateKeyID(key []byte) ID {
	app, rest, _ := strings.Cut(string(key[1:]), "\x00")
	return ID{App: app, Room: strings.TrimSuffix(rest, "\x00")}
}

// CountRooms returns the number of rooms of all apps. It costs one Get.
func CountRooms(r Reader) int {
	v, ok := r.Get([]byte{tableCount})
	if !ok {
		return 0
	}
	return int(must(decodeNumber("count", v, countVersion)))
}
