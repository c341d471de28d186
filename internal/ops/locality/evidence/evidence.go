// Package evidence records where users connect, and chooses the users by whom a room is placed and the
// time of its next check. Nodes and the model of the geography benchmark share it.
package evidence

import (
	"math/bits"
	"slices"
	"time"

	"github.com/starling-im/starling/geo"
)

const (
	// Window is how far back a room's writers count.
	Window = 14 * 24 * time.Hour
	// MaxMembers limits the members that count for a room with few messages.
	MaxMembers = 16
	// maxSamples limits the events that one check reads.
	maxSamples = 64
	// minSamples is the number of messages from which a room is placed by its writers alone.
	minSamples = 16
	// A room is checked after an event, at most this often.
	minCheckInterval, maxCheckInterval = time.Second, time.Hour
)

// Samples returns evenly spaced seqs in (after, head]. They are multiples of a power of two, so that one
// check reads mostly the same events as the previous one.
func Samples(after, head uint64) (seqs []uint64) {
	if head <= after {
		return nil
	}
	stride := uint64(1) << bits.Len64((head-after-1)/maxSamples)
	for block := after / stride; block*stride < head; block++ {
		// The offset varies, because two users who take turns would otherwise look like one.
		offset := block * 0x9e3779b97f4a7c15 >> 32 % stride
		if seq := block*stride + offset + 1; after < seq && seq <= head {
			seqs = append(seqs, seq)
		}
	}
	return seqs
}

// NeedsMembers reports whether a room with so many sampled messages is also placed by its members.
func NeedsMembers(samples int) bool { return samples < minSamples }

// Weigh returns the distinct users among the authors of the sampled messages and the members, and a
// participant without whereabouts for each. The members share the weight of the missing samples.
func Weigh(authors, members []string) (users []string, participants []geo.Participant) {
	participant := func(user string) *geo.Participant {
		i := slices.Index(users, user)
		if i < 0 {
			i, users, participants = len(users), append(users, user), append(participants, geo.Participant{})
		}
		return &participants[i]
	}
	for _, user := range authors {
		p := participant(user)
		p.Weight, p.Writes = p.Weight+1, true
	}
	if NeedsMembers(len(authors)) {
		for _, user := range members {
			participant(user).Weight += float64(minSamples-len(authors)) / float64(len(members))
		}
	}
	return users, participants
}

// CheckInterval returns the least time until the next check of a room of some age.
func CheckInterval(age time.Duration) time.Duration {
	return min(max(age/4, minCheckInterval), maxCheckInterval)
}
