package pending

import (
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A watcher subscribes to a room's pending sends. Only the writer goroutine notifies it, so it sees
// each send before that send's result.
type watcher struct {
	room    room.ID
	notify  func(*wire.Pending)
	started bool // it has received the initial list; guarded by Queue.mu
}

// ended is the result of a send, as reported to watchers.
type ended struct {
	room  room.ID
	event *wire.Event
}

// Watch subscribes to a room's persisted sends. It calls notify with the existing ones (at most
// [ShownAtFirst]), and then whenever sends are persisted, committed or rejected. notify may be
// called once more after stop. It must not block or modify its argument.
func (q *Queue) Watch(id room.ID, notify func(*wire.Pending)) (stop func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	w := &watcher{room: id, notify: notify}
	if q.watchers[id] == nil {
		q.watchers[id] = make(map[*watcher]bool)
	}
	q.watchers[id][w] = true
	q.enqueueWrite(write{watcher: w})
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		delete(q.watchers[id], w)
		if len(q.watchers[id]) == 0 {
			delete(q.watchers, id)
		}
	}
}

// reportFinished queues a notification that a persisted send has finished. ack is nil if the send
// was rejected.
func (q *Queue) reportFinished(s *send, ack *wire.Ack) {
	if len(q.watchers[s.queue.id]) > 0 {
		user, id := s.name()
		q.enqueueWrite(write{ended: &ended{s.queue.id, &wire.Event{User: user, ClientMsgId: id, Seq: ack.GetSeq()}}})
	}
}

// updateBatch accumulates the next update for one room's watchers.
type updateBatch struct {
	q      *Queue
	room   room.ID
	update *wire.Pending
	size   int
}

// notifyWatchers reports completed writes to watchers.
func (q *Queue) notifyWatchers(done []write) {
	b := &updateBatch{q: q, update: &wire.Pending{}}
	for _, w := range done {
		switch {
		case w.persist != nil:
			b.add(w.persist.queue.id, event(*w.persist.command, w.persist.since), nil)
			q.mu.Lock()
			w.persist.stored = true // include it in the initial list of a watcher later in done
			q.mu.Unlock()
		case w.ended != nil:
			b.add(w.ended.room, nil, w.ended.event)
		case w.watcher != nil:
			b.flush()
			q.startWatcher(w.watcher)
		}
	}
	b.flush()
}

// updateBytes is the approximate size of one update. Even with one more message of any size, the
// update fits in a client frame.
const updateBytes = 16 << 10

func (b *updateBatch) add(id room.ID, update, end *wire.Event) {
	if b.room != id || b.size > updateBytes {
		b.flush()
		b.room = id
	}
	if update != nil {
		b.update.Events = append(b.update.Events, update)
		b.size += len(update.Content) + update.Detail.SizeVT()
	} else {
		b.update.Ended = append(b.update.Ended, end)
	}
	b.size += 2 * room.NameBytes
}

func (b *updateBatch) flush() {
	if b.size == 0 {
		return
	}
	b.q.mu.Lock()
	var all []*watcher
	for w := range b.q.watchers[b.room] {
		if w.started {
			all = append(all, w)
		}
	}
	b.q.mu.Unlock()
	for _, w := range all {
		w.notify(b.update)
	}
	b.update, b.size = &wire.Pending{}, 0
}

// startWatcher sends a new watcher the room's newest persisted sends.
func (q *Queue) startWatcher(w *watcher) {
	q.mu.Lock()
	w.started = true
	existing := q.newestStored(w.room, ShownAtFirst)
	q.mu.Unlock()
	update, size := &wire.Pending{}, 0
	for _, s := range existing {
		c, err := q.commandOf(nil, s.number)
		if err != nil {
			continue // it has just been committed
		}
		if size += contentSize(&c) + 2*room.NameBytes; size > updateBytes {
			w.notify(update)
			update, size = &wire.Pending{}, 0
		}
		update.Events = append(update.Events, event(c, s.since))
	}
	if len(update.Events) > 0 {
		w.notify(update)
	}
}

func event(c room.Command, since time.Time) *wire.Event {
	e := &wire.Event{
		User: c.User, Kind: wire.Kind(c.Kind), Type: c.Type, Content: c.Content, ClientMsgId: c.ClientMsgID, TsMs: since.UnixMilli(),
	}
	if d := c.Detail; d != nil && (d.Metadata != "" || d.Attachments != "" || d.Thread != 0) {
		e.Detail = &wire.Detail{Metadata: d.Metadata, Attachments: d.Attachments, Thread: d.Thread, AlsoInRoom: d.AlsoInRoom}
	}
	return e
}
