package relay

import (
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/starling-im/starling/wire"
)

const (
	// maxBatchMessages and maxBatchBytes limit a room's ephemeral messages per flush.
	maxBatchMessages = 32
	maxBatchBytes    = 8 << 10
	// liveOverhead is a message's size in bytes, apart from its user and content.
	liveOverhead = 16
	// liveSourceTTL is how long an inactive source node is remembered. No link delivers a duplicate
	// that late.
	liveSourceTTL = 30 * time.Second
)

// A liveBatch holds a room's ephemeral messages since the last flush, or a sample if there are too
// many. Like presenceState, it has no clock or goroutine.
//
// Each node numbers the messages of its clients. Receivers ignore numbers that they have seen,
// whichever node relays them. Numbers without a message were sampled out or lost.
type liveBatch struct {
	self         string
	tieBreaker   func(round uint64, user string) uint64
	round        uint64        // incremented by each flush with new messages
	total        uint64        // text messages of all nodes so far
	flushedTotal uint64        // total at the last flush
	dirty        bool          // changed since the last flush
	messages     []liveMessage // in arrival order
	bytes        int
	nodes        map[string]*liveSource
}

type liveMessage struct {
	*wire.Line
	source   *liveSource
	rank     int // earlier messages of the same user and node
	tieBreak uint64
}

// A liveSource is a node whose clients send ephemeral messages.
type liveSource struct {
	began       int64  // start time of its numbering, Unix ms
	after, upto uint64 // the range of numbers to forward
	receipts    uint64 // messages in that range that are only read receipts
	from        string // the node that relayed them
	fromParent  bool
	receivedAt  time.Time
	texts       int // its messages in the batch that have text
}

// addLocal adds a local user's message, and returns how many messages were dropped to keep the
// batch within max bytes. If the message starts a new numbering, began is its start time in Unix
// ms.
func (t *liveBatch) addLocal(is *wire.Line, now time.Time, began int64, max int) (lost int) {
	by := t.nodes[t.self]
	if by == nil {
		by = t.newSource(t.self, began, 0)
	}
	t.dirty = true
	by.upto++
	by.from, by.receivedAt = t.self, now
	if is.Content == "" {
		by.receipts++
	} else {
		t.total++
	}
	is.TsMs = now.UnixMilli()
	return t.put(by, is, max)
}

// merge adds messages received from a node. It returns how many messages were dropped, and whether
// the source was rejected at maxSignalNodes.
func (t *liveBatch) merge(from string, fromParent bool, is *wire.Talk, now time.Time, max int) (lost int, full bool) {
	by := t.nodes[is.Node]
	switch {
	case is.Node == t.self:
		return 0, false
	case by == nil && len(t.nodes) >= maxSignalNodes:
		return 0, true
	case by == nil || is.BeganMs > by.began:
		by = t.newSource(is.Node, is.BeganMs, is.After)
	case is.BeganMs < by.began || is.Upto <= by.upto:
		return 0, false
	}
	t.dirty = true
	known := is.After < by.upto
	receipts := min(is.Receipts, is.Upto-by.upto) // an estimate if the ranges overlap
	by.receipts += receipts
	t.total += is.Upto - by.upto - receipts
	by.upto, by.from, by.fromParent, by.receivedAt = is.Upto, from, fromParent, now
	if known { // the ranges overlap, so new messages cannot be told from duplicates
		return 0, false
	}
	for _, l := range is.Lines {
		lost += t.put(by, l, max)
	}
	return lost, false
}

func (t *liveBatch) newSource(node string, began int64, after uint64) *liveSource {
	if t.nodes == nil {
		t.nodes = map[string]*liveSource{}
	}
	t.nodes[node] = &liveSource{began: began, after: after, upto: after}
	return t.nodes[node]
}

// put appends a message, then drops messages until the batch is within its limits.
func (t *liveBatch) put(by *liveSource, is *wire.Line, max int) (lost int) {
	l := liveMessage{Line: is, source: by, tieBreak: t.tieBreaker(t.round, is.User)}
	for _, o := range t.messages {
		if o.source == by && o.User == is.User && o.textCount() == l.textCount() {
			l.rank++
		}
	}
	t.messages = append(t.messages, l)
	by.texts += l.textCount()
	t.bytes += l.size()
	for len(t.messages) > maxBatchMessages || t.bytes > max {
		last := 0
		for i := range t.messages {
			if t.messages[i].dropsBefore(t.messages[last]) {
				last = i
			}
		}
		t.bytes -= t.messages[last].size()
		t.messages[last].source.texts -= t.messages[last].textCount()
		t.messages = slices.Delete(t.messages, last, last+1)
		lost++
	}
	return lost
}

// textCount returns 1 for a message with text, and 0 for a bare read receipt.
func (l liveMessage) textCount() int { return min(1, len(l.Content)) }

// dropsBefore reports whether l is dropped before o. Read receipts go first, then messages of the
// node that has more, then a user's later messages. A random value per user and flush breaks ties.
func (l liveMessage) dropsBefore(o liveMessage) bool {
	switch {
	case l.textCount() != o.textCount():
		return l.textCount() < o.textCount()
	case l.source.texts != o.source.texts:
		return l.source.texts > o.source.texts
	case l.rank != o.rank:
		return l.rank > o.rank
	}
	return l.tieBreak > o.tieBreak
}

func (l liveMessage) size() int { return len(l.User) + len(l.Content) + liveOverhead }

// forPeer returns the messages to forward to peer. A parent (up) gets none that came from a parent.
// Sources with messages come first, because a truncated source's count is implied by its next
// range.
func (t *liveBatch) forPeer(peer string, up bool) []*wire.Talk {
	var silent, talks []*wire.Talk
	for node, by := range t.nodes {
		if by.after == by.upto || by.from == peer || node == peer || up && by.fromParent {
			continue
		}
		is := &wire.Talk{Node: node, BeganMs: by.began, After: by.after, Upto: by.upto, Receipts: by.receipts}
		for _, l := range t.messages {
			if l.source == by {
				is.Lines = append(is.Lines, l.Line)
			}
		}
		if is.Lines == nil {
			silent = append(silent, is)
		} else {
			talks = append(talks, is)
		}
	}
	talks = append(talks, silent...)
	return talks[:min(len(talks), maxAggregateShares)]
}

// live returns the messages for local clients.
func (t *liveBatch) live() []*wire.Line {
	lines := make([]*wire.Line, len(t.messages))
	for i, l := range t.messages {
		lines[i] = l.Line
	}
	return lines
}

// reset starts a new batch after a flush.
func (t *liveBatch) reset(now time.Time) {
	if t.dirty {
		t.dirty = false
		t.round++
		t.flushedTotal = t.total
		t.messages, t.bytes = nil, 0
		for _, by := range t.nodes {
			by.after, by.texts, by.receipts = by.upto, 0, 0
		}
	}
	maps.DeleteFunc(t.nodes, func(_ string, by *liveSource) bool { return now.Sub(by.receivedAt) >= liveSourceTTL })
}

// newTieBreaker returns a function that gives each user one unpredictable value per round.
func newTieBreaker() func(round uint64, user string) uint64 {
	type draw struct {
		round uint64
		user  string
	}
	seed := maphash.MakeSeed()
	return func(round uint64, user string) uint64 { return maphash.Comparable(seed, draw{round, user}) }
}
