package pending

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Record is a key-value pair in a Store.
type Record struct{ Key, Value []byte }

// Store persists records on the node's disk. A write error ends [Queue.Run], which stops the node.
type Store interface {
	// Keep writes records atomically and returns once they are durable. A nil Value deletes the
	// record.
	Keep(records []Record) error
	// Get returns the value of a record.
	Get(key []byte) ([]byte, error)
	// Each calls fn for every record, in key order. The record's bytes are valid only until fn
	// returns.
	Each(fn func(Record) error) error
}

// Config configures a Queue. Limits that are zero get their defaults.
type Config struct {
	Store Store
	// Moment returns the router's current failure generation, which the queue passes to Publish.
	// The queue reads it before deciding to publish a send, so that Publish can detect an earlier
	// send that failed in between, and keep the order.
	Moment func() uint64
	// Publish routes a command to its room's leader. It must not block, and must call done once,
	// from any goroutine, possibly before it returns.
	Publish func(c room.Command, generation uint64, done func(*wire.Ack, error))
	// Seal encrypts a command's content in place before it is written to disk, and Open decrypts
	// it. If Seal is nil, neither is used. A send that cannot be decrypted stays queued and is
	// retried.
	Seal func(*room.Command)
	Open func(*room.Command) error
	// Sends and Bytes limit each app's persisted sends (default 100,000 and 256 MiB).
	Sends int
	Bytes int64
	Log   *slog.Logger
	// Check, if not nil, is called before each attempt to publish a persisted send, with the time at
	// which the send was accepted. It may block. An error is treated like one of Publish.
	Check func(c room.Command, accepted time.Time) error
	// Unrestricted, if not nil, reports whether a command's session has exactly the rights of its user.
	// It must not block. The Caller of a persisted send has a method of this name with the result.
	Unrestricted func(room.Command) bool
	// DirectChanged, if not nil, is called when the persisted sends of a direct conversation change.
	// It must neither block nor use the queue.
	DirectChanged func(room.ID)
}

// storedCaller is the Caller of a persisted send.
type storedCaller bool

// Unrestricted returns what Config.Unrestricted reported for the send.
func (c storedCaller) Unrestricted() bool { return bool(c) }

// scopedCaller is the Caller of a persisted send whose session or call is known.
type scopedCaller struct {
	storedCaller
	origin.Origin
}

// recoveredCaller is the Caller of a send that Open loaded.
type recoveredCaller struct{ storedCaller }

// Recovered marks a command whose Sender is unknown.
func (recoveredCaller) Recovered() {}

// Queue holds a node's sends that requested the ack level "accepted" and are neither committed nor
// rejected yet. It is safe for concurrent use. Call Open, then Run.
type Queue struct {
	cfg  Config
	wake chan struct{} // holds a token when there is something to write
	work sync.WaitGroup

	mu         sync.Mutex
	rooms      map[room.ID]*roomQueue
	apps       map[string]usage
	all        usage
	rejections rejections
	watchers   map[room.ID]map[*watcher]bool
	direct     map[party]map[*roomQueue]bool // the direct conversations with persisted sends
	fences     map[fence]bool
	last       uint64 // last record number assigned
	writes     []write
	callbacks  []func() // run by unlock, after releasing mu
	closed     bool
	counts     counts
}

type counts struct{ accepted, committed, refused, full uint64 }

// Open returns a queue with the sends and rejections found in cfg.Store. [Queue.Run] resumes those
// sends.
func Open(cfg Config) (*Queue, error) {
	cfg.Sends = cmp.Or(cfg.Sends, SendsPerApp)
	cfg.Bytes = cmp.Or(cfg.Bytes, BytesPerApp)
	if cfg.Seal == nil {
		cfg.Seal, cfg.Open = func(*room.Command) {}, func(*room.Command) error { return nil }
	}
	if cfg.Log == nil {
		cfg.Log = slog.New(slog.DiscardHandler)
	}
	q := &Queue{
		cfg: cfg, wake: make(chan struct{}, 1),
		rooms: make(map[room.ID]*roomQueue), apps: make(map[string]usage), rejections: newRejections(),
		watchers: make(map[room.ID]map[*watcher]bool), direct: make(map[party]map[*roomQueue]bool),
		fences: make(map[fence]bool),
	}
	return q, q.load()
}

// Run retries the sends that Open loaded and performs the queue's disk writes. It returns nil when
// ctx ends, or the error of a failed write.
func (q *Queue) Run(ctx context.Context) error {
	defer q.close()
	q.mu.Lock()
	for _, l := range q.rooms {
		q.pumpAsync(l)
	}
	q.mu.Unlock()
	tick := time.NewTicker(time.Hour)
	defer tick.Stop()
	for {
		select {
		case <-q.wake:
		case <-tick.C:
			q.mu.Lock()
			q.expireRejections(time.Now())
			q.unlock()
		case <-ctx.Done():
			return nil
		}
		if err := q.write(); err != nil {
			return err
		}
	}
}

func (q *Queue) close() {
	q.mu.Lock()
	q.closed = true
	for _, l := range q.rooms {
		l.stop()
	}
	q.mu.Unlock()
	q.work.Wait()
}

// unlock releases mu, then runs the callbacks queued by afterUnlock.
func (q *Queue) unlock() {
	callbacks := q.callbacks
	q.callbacks = nil
	q.mu.Unlock()
	for _, notify := range callbacks {
		notify()
	}
}

// Accept queues a send and forwards it to its room's leader.
//
// The done callback runs once, possibly before Accept returns. It gets the room's ack or rejection
// if that arrives before the send is persisted (see [Patience]). Otherwise it gets an "accepted"
// ack once the send is on this node's disk, and the callback named later gets the final result.
// That callback reports whether it delivered the result to the sender. An undelivered rejection is
// stored, and returned when the message is sent again. After a retryable error, done is the end:
// the sender retries, with a new attempt.
//
// Repeating a pending send does not queue it twice: the new callbacks replace the old ones, and get
// the ack and the final result. Reusing its client_msg_id with different content fails with
// wire.CodeConflict. A send without a client_msg_id is never a repetition.
func (q *Queue) Accept(c room.Command, done func(*wire.Ack, error), later func(*wire.Ack, error) bool) {
	s := &send{
		key: keyOf(c.User, c.ClientMsgID), userLen: len(c.User), size: commandSize(&c), payload: c.Payload(),
		sender: c.Sender, scope: origin.Of(c.Caller).Scope, since: time.Now(), command: &c, done: done, later: later,
		request: origin.Of(c.Caller),
	}
	q.mu.Lock()
	defer q.unlock()
	if r := q.rejections.take(c.ID, s.key); r != nil {
		q.enqueueWrite(write{remove: r.number})
		q.afterUnlock(func() { done(nil, r.err) })
		return
	}
	l := q.rooms[c.ID]
	if l == nil {
		l = newRoomQueue(c.ID)
	} else if before := l.byKey[s.key]; before != nil {
		q.handleDuplicate(before, s)
		return
	}
	if err := q.admit(l, s); err != nil {
		q.afterUnlock(func() { done(nil, err) })
		return
	}
	q.rooms[c.ID] = l
	l.push(s)
	if l.backedUp() {
		q.persist(l)
	} else if l.persistTimer == nil {
		q.schedulePersist(l, Patience)
	}
	if l.persisted > 0 && q.cfg.Check != nil { // it may block
		q.pumpAsync(l)
	} else {
		q.pump(l)
	}
}

// handleDuplicate responds to a repetition of the queued send s.
func (q *Queue) handleDuplicate(s, repeated *send) {
	done, old := repeated.done, s.done
	switch {
	case s.payload != repeated.payload:
		q.afterUnlock(func() { done(nil, wire.Errorf(wire.CodeConflict, "another pending send has the same client_msg_id")) })
	case old == nil:
		s.noteResend(repeated.scope)
		s.later = repeated.later
		q.afterUnlock(func() { done(s.accepted(), nil) })
	default: // the first request's session is gone, or it sent the message twice
		s.noteResend(repeated.scope)
		s.done, s.later, s.request = done, repeated.later, repeated.request
		q.afterUnlock(func() {
			old(nil, wire.Errorf(wire.CodeUnavailable, "this request was superseded by a retry of the same message"))
		})
	}
}

// Holds reports whether user has a send in the room's queue while that queue is backed up: paused,
// persisted or not fully forwarded, or one that a refusal has delayed. A send by that user that
// bypassed the queue could then arrive out of order. Within a node, user may also be the name of a
// session or an API call.
func (q *Queue) Holds(id room.ID, user string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.rooms[id]
	if l != nil && l.resent[origin.Scope(user)] > 0 {
		return true
	}
	if l == nil || l.users[user] == 0 {
		return false
	}
	return l.paused || l.backedUp() || l.parked[user] > 0 || l.next < l.end() || l.publishing.isOpenSendOf(user)
}

// HoldsSend reports whether the queue has a user's send with this client_msg_id.
func (q *Queue) HoldsSend(id room.ID, user, clientMsgID string) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	l := q.rooms[id]
	return l != nil && l.byKey[keyOf(user, clientMsgID)] != nil
}

func (q *Queue) afterUnlock(f func()) { q.callbacks = append(q.callbacks, f) }
