package messenger

import (
	"math"
	"sort"
	"sync"
	"sync/atomic"
	"time"
)

// A path is one way in which a message reaches a user.
type path int

const (
	pathAck path = iota
	pathDelivery
	pathList
	pathPush
	pathFirstPush // the part of pathPush that no pause between repeats may delay
	paths
)

var pathNames = [paths]string{"acknowledgement", "delivery", "list update", "push", "first push"}

// firstPushSilence is how long a room must have been silent for its next push to be a first one. It
// is well above the pause that nodes make between the pushes of one conversation.
const firstPushSilence = 10 * time.Second

// limits has the p99 under which each path must stay.
type limits [paths]time.Duration

// limitsOf gives repeated pushes more time in a realistic run: most of their delay is deliberate.
func limitsOf(cfg Config) limits {
	l := limits{500 * time.Millisecond, 500 * time.Millisecond, 1500 * time.Millisecond, 5 * time.Second, pending}
	if cfg.Realistic {
		l[pathPush], l[pathFirstPush] = 10*time.Second, time.Second
	}
	return l
}

// pending is the delay of something that has not arrived.
const pending = time.Duration(math.MaxInt64)

type message struct {
	room       *room
	sender     *user
	due, acked time.Duration
	seq        atomic.Uint64 // 0 until acked is set
	first      bool          // it follows firstPushSilence
	silent     bool          // it causes no push
}

// addMessage records a message. Messages must be added in the order in which they are due.
func (rm *room) addMessage(sender *user, due time.Duration) *message {
	n := len(rm.messages)
	m := &message{room: rm, sender: sender, due: due, first: n == 0 || due-rm.messages[n-1].due >= firstPushSilence}
	rm.messages = append(rm.messages, m)
	return m
}

// receivers returns those who are timed on a path. They may include the sender.
func (m *message) receivers(p path) []*receiver {
	switch {
	case p < pathPush:
		return m.room.receivers[p]
	case m.silent, p == pathFirstPush && !m.first:
		return nil
	}
	return m.room.receivers[pathPush]
}

// delays appends the message's delay for each receiver on a path, other than its sender.
func (m *message) delays(p path, to []time.Duration) []time.Duration {
	seq := m.seq.Load()
	if p == pathAck {
		if seq == 0 {
			return append(to, pending)
		}
		return append(to, m.acked-m.due)
	}
	for _, rc := range m.receivers(p) {
		if rc.user != m.sender {
			to = append(to, rc.delay(seq, m.due))
		}
	}
	return to
}

// receiver records when one user learned of a room's seqs on one path. Updates may be merged, so
// an arrival covers all earlier seqs.
type receiver struct {
	user     *user
	mu       sync.Mutex
	arrivals []arrival
}

type arrival struct {
	seq uint64
	at  time.Duration
}

func (rm *room) addReceiver(p path, u *user) *receiver {
	rc := &receiver{user: u}
	rm.receivers[p] = append(rm.receivers[p], rc)
	return rc
}

// record does nothing on a nil receiver, which stands for an update that is not timed.
func (rc *receiver) record(seq uint64, at time.Duration) {
	if rc == nil {
		return
	}
	rc.mu.Lock()
	defer rc.mu.Unlock()
	if n := len(rc.arrivals); n == 0 || seq > rc.arrivals[n-1].seq {
		rc.arrivals = append(rc.arrivals, arrival{seq, at})
	}
}

func (rc *receiver) delay(seq uint64, due time.Duration) time.Duration {
	rc.mu.Lock()
	defer rc.mu.Unlock()
	i := sort.Search(len(rc.arrivals), func(i int) bool { return rc.arrivals[i].seq >= seq })
	if seq == 0 || i == len(rc.arrivals) {
		return pending
	}
	return rc.arrivals[i].at - due
}
