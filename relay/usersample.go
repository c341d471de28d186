package relay

import (
	"crypto/sha256"
	"encoding/binary"
	"math"
	"slices"
)

// A user can subscribe on several nodes, so the sum of their counts is too high. Each node therefore
// also reports the smallest hashes of its users (a bottom-k sketch). All nodes sample the same users,
// and the share of duplicates in the samples is that of the room.

// maxUserSample limits the hashes in one node's state. The count is exact while no node has more
// users in the room, and beyond that within a few percent.
const maxUserSample = 256

// localUsers holds the users who subscribe to a room on this node.
type localUsers struct {
	byName map[string]localUser
	hashes []uint32 // the last result of sample
	stale  bool     // hashes may have changed since
}

type localUser struct {
	subscriptions int32
	hash          uint32
}

// userHash must be the same in all releases.
func userHash(name string) uint32 {
	sum := sha256.Sum256([]byte(name))
	return binary.BigEndian.Uint32(sum[:])
}

// add changes the number of a user's subscriptions by n.
func (l *localUsers) add(name string, n int32) {
	u, known := l.byName[name]
	if !known {
		u.hash = userHash(name)
	}
	u.subscriptions += n
	if u.subscriptions > 0 {
		l.byName[name] = u
	} else {
		delete(l.byName, name)
	}
	if !known || u.subscriptions <= 0 {
		l.stale = l.stale || withinSample(l.hashes, u.hash)
	}
}

// sample returns the smallest hashes in ascending order. The caller must not change them.
func (l *localUsers) sample() []uint32 {
	if !l.stale {
		return l.hashes
	}
	l.hashes, l.stale = nil, false
	for _, u := range l.byName {
		if withinSample(l.hashes, u.hash) {
			kept := l.hashes[:min(len(l.hashes), maxUserSample-1)]
			i, _ := slices.BinarySearch(kept, u.hash)
			l.hashes = slices.Insert(kept, i, u.hash)
		}
	}
	return l.hashes
}

// withinSample reports whether a user with this hash belongs into a sample.
func withinSample(sample []uint32, hash uint32) bool {
	return len(sample) < maxUserSample || hash <= sample[len(sample)-1]
}

// countUsers returns the number of different users on all nodes. Those of a state without a sample, which
// comes from or through a node of release 0.7.0, are taken to be on no other node.
func countUsers(states map[string]*nodeState) int {
	var all, sampled, most int
	limit := uint32(math.MaxUint32) // up to which all samples are complete
	for _, s := range states {
		users := int(s.Users)
		all, most = all+users, max(most, users)
		if len(s.UserSample) == 0 {
			continue
		}
		sampled += users
		if len(s.UserSample) < users {
			limit = min(limit, slices.Max(s.UserSample))
		}
	}
	if all == most || sampled == 0 {
		return all
	}
	var hashes []uint32
	for _, s := range states {
		for _, hash := range s.UserSample {
			if hash <= limit {
				hashes = append(hashes, hash)
			}
		}
	}
	slices.Sort(hashes)
	duplicates := float64(len(hashes)-len(slices.Compact(hashes))) / float64(len(hashes))
	return max(most, all-int(math.Round(duplicates*float64(sampled))))
}
