package room

import (
	"slices"
	"sort"
	"strings"
)

const (
	// recentKeys limits the cached keys of one room. It roughly covers the sends that arrive out of
	// order because of clock skew and network delay.
	recentKeys = 64
	// maxRecentTotal limits the cached keys of a Machine, about 80 bytes each. At the limit, no
	// room's cache grows.
	maxRecentTotal = 8192
)

// recent caches all of a room's receipt keys above floor. Most client_msg_ids start with a time, so
// a new one is above floor and needs no store lookup, which is slowest for a missing key. Other IDs
// only cost that lookup.
//
// The keys omit the table and the room.
type recent struct {
	floor string   // all of the room's keys after it are in keys
	keys  []string // sorted
}

// new reports whether key is certainly absent from the store. It does not retain key.
func (r *recent) new(key []byte) bool {
	if string(key) <= r.floor { // the conversion does not allocate
		return false
	}
	i := sort.Search(len(r.keys), func(i int) bool { return r.keys[i] >= string(key) }) // cmp.Compare would allocate
	return i == len(r.keys) || r.keys[i] != string(key)
}

// add caches a key that is being stored. If the cache cannot grow, the lowest key, possibly this
// one, becomes the floor. It returns the change in the number of keys.
func (r *recent) add(key string, more bool) int {
	i, _ := slices.BinarySearch(r.keys, key) // never found: receipts are written once
	switch {
	case key <= r.floor:
		return 0
	case more && len(r.keys) < recentKeys:
		r.keys = slices.Insert(r.keys, i, key)
		return 1
	case i == 0:
		r.floor = key
		return 0
	}
	r.floor = r.keys[0]
	copy(r.keys, r.keys[1:i])
	r.keys[i-1] = key
	return 0
}

// recentKey returns a receipt's key without the table and the room.
func recentKey(user, clientMsgID string) string {
	var b strings.Builder
	b.Grow(len(clientMsgID) + 1 + len(user))
	b.WriteString(clientMsgID)
	b.WriteByte(0)
	b.WriteString(user)
	return b.String()
}

// lastReceipt returns the highest key of a room's receipts, "" if it has none.
func lastReceipt(r Reader, id ID) string {
	prefix := appendKey(nil, tableReceipt, id)
	key, ok := r.Last(prefix, prefixEnd(prefix))
	if !ok {
		return ""
	}
	return string(key[len(prefix):])
}
