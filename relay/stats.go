package relay

import (
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/times"
)

// stats holds a hub's counters.
type stats struct {
	events, writes, bytes atomic.Uint64
	hits, misses          atomic.Uint64
	pages, full           atomic.Uint64
	earlyCopies           atomic.Uint64
	readers               atomic.Int64
	waited, took, lag     times.Counter
}

// Stats holds a Hub's metrics. Counters start when the hub is created.
type Stats struct {
	// Topics is the current number of rooms with subscribers. Followers is the number of
	// subscriptions, by clients, other nodes and in-process Readers.
	Topics, Followers int
	// Full counts the subscriptions that the limit on topics refused.
	Full uint64
	// Events counts the events sent to subscribers, Writes the writes that carried them, and Bytes
	// the total size of those writes.
	Events, Writes, Bytes uint64
	// EarlyCopies counts the messages that this node, as their leader, has shown before their commit.
	EarlyCopies uint64
	// Hits counts the reads served from cached events, and Misses those that needed history.
	Hits, Misses uint64
	// Readers is the number of subscribers now waiting for history. Pages counts the history reads.
	Readers int64
	Pages   uint64
	// Waited is a histogram of how long batches of deliveries waited for a worker, and Took of how
	// long the worker spent on them.
	Waited, Took times.Times
	// Lag is a histogram of the age of events when they reached the hub. It includes the clock
	// offset between this node and the node that timestamped them.
	Lag times.Times
}

// Stats returns a snapshot of the hub's metrics.
func (h *Hub) Stats() Stats {
	s := &h.stats
	h.mu.Lock()
	topics, followers := len(h.topics), h.subscribers
	h.mu.Unlock()
	return Stats{
		Topics: topics, Followers: followers, Full: s.full.Load(), EarlyCopies: s.earlyCopies.Load(),
		Events: s.events.Load(), Writes: s.writes.Load(), Bytes: s.bytes.Load(),
		Hits: s.hits.Load(), Misses: s.misses.Load(), Readers: s.readers.Load(), Pages: s.pages.Load(),
		Waited: s.waited.Now(), Took: s.took.Now(), Lag: s.lag.Now(),
	}
}

func (s *stats) sent(events, bytes int) {
	s.events.Add(uint64(events))
	s.writes.Add(1)
	s.bytes.Add(uint64(bytes))
}

// turn records a batch's queueing and processing times.
func (s *stats) turn(waited, took time.Duration) {
	s.waited.Add(waited)
	s.took.Add(took)
}
