package pending

import (
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A watcher is told what is pending in a room. Only the goroutine that writes tells it,
// so that it hears of a send before it hears of its end.
type watcher struct {
	room  room.ID
	tell  func(*wire.Pending)
	begun bool // it has heard what was there before; guarded by the queue's lock
}

// ended is the end of a send, for those who watch.
type ended struct {
	room  room.ID
	event *wire.Event
}

// Watch has tell called with what is pending in a room, and then with what changes, until
// stop is called; perhaps once more. tell must not block, and not change what it gets.
func (q *Queue) Watch(id room.ID, tell func(*wire.Pending)) (stop func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	w := &watcher{room: id, tell: tell}
	if q.watchers[id] == nil {
		q.watchers[id] = make(map[*watcher]bool)
	}
	q.watchers[id][w] = true
	q.change(write{watcher: w})
	return func() {
		q.mu.Lock()
		defer q.mu.Unlock()
		delete(q.watchers[id], w)
		if len(q.watchers[id]) == 0 {
			delete(q.watchers, id)
		}
	}
}

// over notes that a send that was kept has ended; ack is nil if it was refused.
func (q *Queue) over(s *send, ack *wire.Ack) {
	if len(q.watchers[s.lane.id]) > 0 {
		user, id := s.name()
		q.change(write{ended: &ended{s.lane.id, &wire.Event{User: user, ClientMsgId: id, Seq: ack.GetSeq()}}})
	}
}

// bulletin is what those who watch a room are to hear next.
type bulletin struct {
	q    *Queue
	room room.ID
	news *wire.Pending
	size int
}

// show tells watchers what was done.
func (q *Queue) show(done []write) {
	b := &bulletin{q: q, news: &wire.Pending{}}
	for _, w := range done {
		switch {
		case w.keep != nil:
			b.add(w.keep.lane.id, event(*w.keep.command, w.keep.since), nil)
			q.mu.Lock()
			w.keep.stored = true // so that a watcher behind it in done begins with it
			q.mu.Unlock()
		case w.ended != nil:
			b.add(w.ended.room, nil, w.ended.event)
		case w.watcher != nil:
			b.flush()
			q.begin(w.watcher)
		}
	}
	b.flush()
}

// newsBytes is about how much watchers are told at once: it fits a client's frame with
// any one message.
const newsBytes = 16 << 10

func (b *bulletin) add(id room.ID, news, end *wire.Event) {
	if b.room != id || b.size > newsBytes {
		b.flush()
		b.room = id
	}
	if news != nil {
		b.news.Events = append(b.news.Events, news)
		b.size += len(news.Content) + news.Detail.SizeVT()
	} else {
		b.news.Ended = append(b.news.Ended, end)
	}
	b.size += 2 * room.NameBytes
}

func (b *bulletin) flush() {
	if b.size == 0 {
		return
	}
	b.q.mu.Lock()
	var all []*watcher
	for w := range b.q.watchers[b.room] {
		if w.begun {
			all = append(all, w)
		}
	}
	b.q.mu.Unlock()
	for _, w := range all {
		w.tell(b.news)
	}
	b.news, b.size = &wire.Pending{}, 0
}

// begin tells a new watcher what is there.
func (q *Queue) begin(w *watcher) {
	q.mu.Lock()
	w.begun = true
	var there []*send
	if l := q.lanes[w.room]; l != nil {
		for i := len(l.sends) - 1; i >= 0 && len(there) < ShownAtFirst; i-- {
			if s := l.sends[i]; s != nil && s.stored {
				there = append(there, s)
			}
		}
	}
	q.mu.Unlock()
	news, size := &wire.Pending{}, 0
	for i := len(there) - 1; i >= 0; i-- {
		c, err := q.commandOf(nil, there[i].number)
		if err != nil {
			continue // it has just been committed
		}
		if size += contentSize(&c) + 2*room.NameBytes; size > newsBytes {
			w.tell(news)
			news, size = &wire.Pending{}, 0
		}
		news.Events = append(news.Events, event(c, there[i].since))
	}
	if len(news.Events) > 0 {
		w.tell(news)
	}
}

func event(c room.Command, since time.Time) *wire.Event {
	e := &wire.Event{
		User: c.User, Kind: wire.Kind(c.Kind), Type: c.Type, Content: c.Content, ClientMsgId: c.ClientMsgID, TsMs: since.UnixMilli(),
	}
	if d := c.Detail; d != nil && (d.Metadata != "" || d.Attachments != "") {
		e.Detail = &wire.Detail{Metadata: d.Metadata, Attachments: d.Attachments}
	}
	return e
}
