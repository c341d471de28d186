package relay

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Duty is the relay role that other nodes expect of this node when they subscribe to a room through
// it. The values are those of geo.Duty: 0 is no role, 1 is to fetch the room's events for this
// region, and 2 is to fetch them directly from a replica. A higher value includes the lower ones.
type Duty int

// A Feed is the source of a Hub's events. The node implements it.
type Feed interface {
	// Run feeds one room until ctx ends: it calls Hub.Begin, then Hub.Append for every later event.
	// After an interruption it resumes after the seq that last returns, if that is known. duty is
	// this node's relay role for the room. Run may return earlier, and continue in the background.
	Run(ctx context.Context, id room.ID, duty Duty, last func() (seq uint64, known bool))
	// Read returns the encoded events after the given seq, in order. They total at most max bytes,
	// except that the first is always included. The result is empty if there are no such events
	// yet.
	Read(ctx context.Context, id room.ID, after uint64, max int) ([][]byte, error)
	// Head returns the room's current newest seq, epoch and access mode.
	Head(ctx context.Context, id room.ID) (Head, error)
}

// Head is a snapshot of a room's newest seq, epoch and access mode.
type Head struct {
	Seq     uint64 // seq of the newest event, or 0 if there is none
	Epoch   uint64 // the room's epoch, or the one it would be created in
	Guarded bool   // access-controlled: not every user of the app may read the room
	MsgID   string // ID of the newest event, or "" if it is unknown
}

// HubConfig sets a Hub's event source and limits. Zero limits get their defaults.
type HubConfig struct {
	// LatestHead is a linearizable Feed.Head, which also returns the ID of the event at seq, or "".
	// If it is nil, a subscription may start beyond a room's head.
	LatestHead func(ctx context.Context, id room.ID, seq uint64) (head Head, msgID string, err error)

	Feed Feed
	// TailBytes limits one room's tail, the cache of its recent events (default 1 MiB).
	TailBytes int
	// NodeBytes bounds the tails of all rooms (default 256 MiB): above it every
	// tail is halved, oldest events first.
	NodeBytes int64
	// Topics limits the rooms with subscribers (default 262,144). While more than half of the limit
	// is in use, each app is restricted to its fair share.
	Topics int
	// FetchedBytes limits the history that sessions hold for slow peers (default 64 MiB). Above it,
	// a session drops history that it cannot send at once and reads it again later.
	FetchedBytes int64
	// Traced, if not nil, is called after a successful write for each traced event in it
	// (wire.EventTrace), with the receiver and the write's start time.
	Traced func(event []byte, to Peer, begun time.Time)
	// Queued, if not nil, is called once for each new event that clients subscribe to. It must not block.
	Queued func(id room.ID, event []byte, clients int)
	// ShortOfCPU, if not nil, reports whether to do without early copies. It must not block.
	ShortOfCPU func() bool
}

// A Hub caches the recent events of every room that has subscribers on this node, and delivers new
// events to those subscribers. It is safe for concurrent use.
type Hub struct {
	cfg   HubConfig
	pump  *pump
	stats stats
	bytes atomic.Int64
	// trimming is set while trimTails runs.
	trimming atomic.Bool

	// fetched counts the bytes of history that sessions hold.
	fetched atomic.Int64
	// earlyReaders counts the subscriptions that get early copies.
	earlyReaders atomic.Int64

	mu          sync.Mutex
	topics      map[room.ID]*topic
	apps        appBudget // topics per app
	subscribers int
	feeds       sync.WaitGroup
	ctx         context.Context // for history reads and head lookups
	cancel      context.CancelFunc
}

// NewHub returns an empty Hub. It starts no goroutine.
func NewHub(cfg HubConfig) *Hub {
	cfg.TailBytes = cmp.Or(cfg.TailBytes, 1<<20)
	cfg.NodeBytes = cmp.Or(cfg.NodeBytes, 256<<20)
	cfg.Topics = cmp.Or(cfg.Topics, 256<<10)
	cfg.FetchedBytes = cmp.Or(cfg.FetchedBytes, 64<<20)
	h := &Hub{cfg: cfg, topics: make(map[room.ID]*topic), apps: newAppBudget(cfg.Topics)}
	h.pump = newPump(&h.stats)
	h.ctx, h.cancel = context.WithCancel(context.Background())
	return h
}

// Append queues an encoded event for the room's subscribers, and returns the number of client
// subscriptions that will receive it. It does nothing and returns 0 if the room has no subscribers
// or seq is not new.
func (h *Hub) Append(id room.ID, seq uint64, event []byte) (clients int) {
	h.mu.Lock()
	t := h.topics[id]
	if t != nil {
		clients = t.clients
	}
	h.mu.Unlock()
	if t == nil || !t.append(seq, event) {
		return 0
	}
	if clients > 0 && h.cfg.Queued != nil {
		h.cfg.Queued(id, event, clients)
	}
	h.trimTails()
	return clients
}

// Followed reports whether the room has subscribers on this node. If it has none, the caller may
// skip Append for events that Feed.Read can already return.
func (h *Hub) Followed(id room.ID) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.topics[id] != nil
}

// Clients returns the room's current number of client subscriptions on this node.
func (h *Hub) Clients(id room.ID) int {
	h.mu.Lock()
	defer h.mu.Unlock()
	if t := h.topics[id]; t != nil {
		return t.clients
	}
	return 0
}

// trimTails halves all tails if together they are too large.
func (h *Hub) trimTails() {
	if h.bytes.Load() <= h.cfg.NodeBytes || !h.trimming.CompareAndSwap(false, true) {
		return
	}
	defer h.trimming.Store(false)
	h.mu.Lock()
	topics := slices.Collect(maps.Values(h.topics))
	h.mu.Unlock()
	for _, t := range topics {
		t.halve()
	}
}

// Begin tells the hub that the caller will Append every event of the room after seq head. epoch is
// the room's epoch, or 0 if unknown. A newer epoch discards the cached events and makes subscribers
// resubscribe.
func (h *Hub) Begin(id room.ID, head, epoch uint64) {
	h.mu.Lock()
	t := h.topics[id]
	h.mu.Unlock()
	if t != nil {
		t.begin(head, epoch)
	}
}

// End discards the room's cached events and ends its subscriptions with an epoch_changed error. Use
// it when this node may no longer serve the room: subscribers learn that when they resubscribe.
func (h *Hub) End(id room.ID) {
	h.mu.Lock()
	t := h.topics[id]
	h.mu.Unlock()
	if t != nil {
		t.end()
	}
}

// Epoch returns the room's epoch, or 0 if it is unknown or the room has no subscribers on this
// node.
func (h *Hub) Epoch(id room.ID) uint64 {
	h.mu.Lock()
	t := h.topics[id]
	h.mu.Unlock()
	if t == nil {
		return 0
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.epoch
}

// Tail returns cached, encoded events of a room after the given seq, and the room's head as this
// node knows it. The events total at most max bytes, except that the first is always included. ok
// is false if the room has no subscribers or the cache cannot serve that position.
func (h *Hub) Tail(id room.ID, after uint64, max int) (events [][]byte, head Head, ok bool) {
	h.mu.Lock()
	t := h.topics[id]
	h.mu.Unlock()
	if t == nil {
		return nil, Head{}, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.next == 0 || t.epoch == 0 {
		return nil, Head{}, false
	}
	got, _, older, err := t.take(&position{after: after, generation: t.generation, floor: t.redactedAt}, max)
	if older || err != nil {
		return nil, Head{}, false
	}
	return wire.SplitRun(got.run), Head{Seq: t.next - 1, Epoch: t.epoch, Guarded: !t.public.known}, true
}

// Bytes returns the memory used by the cached events of all rooms.
func (h *Hub) Bytes() int64 { return h.bytes.Load() }

// Rooms returns the rooms that have subscribers on this node, in no particular order.
func (h *Hub) Rooms() []room.ID {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Keys(h.topics))
}

// Close cancels every Feed.Run call and waits for them to return. [Hub.Follow] fails afterwards.
func (h *Hub) Close() {
	h.mu.Lock()
	h.cancel()
	for _, t := range h.topics {
		t.stop()
	}
	h.mu.Unlock()
	h.feeds.Wait()
}

// acquire returns the room's topic, creating it if needed. The caller must release it. The per-app
// share applies only to clients, because a node subscribes for clients that it has already
// admitted. The topic exists before the feed is read, so every event is either returned by the feed
// or appended later.
func (h *Hub) acquire(id room.ID, duty Duty, client bool) (*topic, error) {
	return h.acquireFor(id, duty, client, false)
}

// acquireFor is acquire for a subscriber who may ask for early copies. A new feed then knows that at once.
func (h *Hub) acquireFor(id room.ID, duty Duty, client, early bool) (*topic, error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx.Err() != nil {
		return nil, errHubClosed
	}
	t := h.topics[id]
	switch {
	case t == nil && h.apps.full():
		h.stats.full.Add(1)
		return nil, tooManyTopics(h.apps.held, "")
	case t == nil && client && h.apps.over(id.App):
		h.stats.full.Add(1)
		return nil, tooManyTopics(h.apps.by[id.App], " for your app")
	case t == nil:
		t = &topic{id: id, hub: h, duty: duty}
		h.topics[id] = t
		h.apps.take(id.App)
		h.run(t)
	case duty > t.duty:
		t.duty = duty
		t.stop()
		h.run(t)
	}
	if early {
		t.noteEarlyAsked()
	}
	t.refs++
	if client {
		t.clients++
	}
	h.subscribers++
	return t, nil
}

func tooManyTopics(n int, whose string) error {
	e := wire.Errorf(wire.CodeTooMany, "this node has reached its limit of %d rooms with subscribers%s", n, whose).After(capacityRetryDelay)
	e.Limit, e.Retryable = uint64(n), true
	return e
}

// errHubClosed is returned after Hub.Close.
var errHubClosed = wire.Errorf(wire.CodeShuttingDown, "the node is shutting down")

// spawn runs f on a goroutine that Close waits for. It returns false if the hub is closed.
func (h *Hub) spawn(f func()) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx.Err() != nil {
		return false
	}
	h.feeds.Go(f)
	return true
}

// run starts the topic's feed. h.mu must be held.
func (h *Hub) run(t *topic) {
	ctx, stop := context.WithCancel(context.Background())
	duty := t.duty
	t.stop = stop
	h.feeds.Go(func() { h.cfg.Feed.Run(ctx, t.id, duty, t.last) })
}

func (h *Hub) release(t *topic, client bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	t.refs--
	if client {
		t.clients--
	}
	h.subscribers--
	if t.refs > 0 {
		return
	}
	t.stop()
	if h.topics[t.id] == t {
		delete(h.topics, t.id)
		h.apps.release(t.id.App)
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.account(-t.bytes)
	t.blocks, t.gone = nil, true
	t.older.forget()
}
