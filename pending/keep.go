package pending

import (
	"encoding/binary"
	"fmt"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A write is one thing to do for the goroutine that writes, in its order: a send or a
// refusal is to be kept, the record with a number is to go, watchers are to hear that a send
// has ended, or one of them is new.
type write struct {
	keep    *send
	refusal *refusal
	remove  uint64
	ended   *ended
	watcher *watcher
}

func (q *Queue) change(w write) {
	q.writes = append(q.writes, w)
	select {
	case q.wake <- struct{}{}:
	default:
	}
}

// watch keeps the lane's sends once the first of them has been without an end for
// Patience. It is called with mu held.
func (q *Queue) watch(l *lane, wait time.Duration) {
	l.patience = time.AfterFunc(wait, func() {
		q.mu.Lock()
		defer q.unlock()
		l.patience = nil
		for ; l.unkept < l.end() && l.at(l.unkept) == nil; l.unkept++ {
		}
		if q.closed || l.unkept == l.end() {
			return
		}
		if left := Patience - time.Since(l.at(l.unkept).since); left > 0 && l.kept == 0 {
			q.watch(l, left)
			return
		}
		q.keep(l)
		q.rest(l)
		if l.unkept < l.end() {
			q.watch(l, Patience) // it is under way, and there was no place
		}
	})
}

// keep has the lane's sends written, in their order. Where there is no place for one, it
// and those behind it are refused, save those that are under way.
func (q *Queue) keep(l *lane) {
	for ; l.unkept < l.end(); l.unkept++ {
		s := l.at(l.unkept)
		if s == nil {
			continue
		}
		if !q.fits(l.id.App, s.size) {
			q.refuseFrom(l, l.unkept)
			return
		}
		q.use(l.id.App, 1, s.size)
		l.kept++
		q.last++
		s.number = q.last
		q.change(write{keep: s})
	}
}

func (q *Queue) refuseFrom(l *lane, place uint64) {
	for end := l.end(); place < end; place++ {
		if place < l.first {
			continue // all before were taken out
		}
		if s := l.at(place); s != nil && !s.calling {
			err := errFull
			if s.maybe {
				err = wire.Errorf(wire.CodeUnavailable, "%s", errFull.Message).After(fullPause)
			}
			q.settle(s, nil, err)
		}
	}
}

// usage is what is kept for an app, or for all of them.
type usage struct {
	sends int
	bytes int64
}

func (u usage) plus(sends, bytes int) usage { return usage{u.sends + sends, u.bytes + int64(bytes)} }

func (u usage) within(sends int, bytes int64) bool { return u.sends <= sends && u.bytes <= bytes }

// use counts what is kept.
func (q *Queue) use(app string, sends, bytes int) {
	q.all = q.all.plus(sends, bytes)
	if q.apps[app] = q.apps[app].plus(sends, bytes); q.apps[app].sends == 0 {
		delete(q.apps, app)
	}
}

func (q *Queue) fits(app string, size int) bool {
	return q.apps[app].plus(1, size).within(q.cfg.Sends, q.cfg.Bytes) && q.all.plus(1, size).within(SendsInAll, BytesInAll)
}

// settle takes out a send that has its end, and tells it.
func (q *Queue) settle(s *send, ack *wire.Ack, err *wire.Error) {
	l := s.lane
	l.remove(s)
	if s.number > 0 {
		q.over(s, ack)
		l.kept--
		q.use(l.id.App, -1, -s.size)
	}
	var end error
	if err != nil {
		end = err
	}
	switch done, later := s.done, s.later; {
	case done != nil:
		s.done = nil
		if s.number > 0 {
			q.change(write{remove: s.number})
		}
		q.tell(func() { done(ack, end) })
	case err == nil:
		q.counts.committed++
		q.change(write{remove: s.number})
		if later != nil {
			q.tell(func() { later(ack, nil) })
		}
	default:
		q.counts.refused++
		user, id := s.name()
		q.cfg.Log.Warn("a pending send was refused", "app", l.id.App, "room", l.id.Room, "user", user, "client_msg_id", id, "err", err)
		q.refused(s, err, later)
	}
}

// write does what there is to do, and tells whose sends are safe now.
func (q *Queue) write() error {
	for {
		q.mu.Lock()
		var records []Record
		n, size := 0, 0
		for ; n < len(q.writes) && size < writeBytes; n++ {
			if r, ok := q.record(q.writes[n]); ok {
				size += len(r.Value)
				records = append(records, r)
			}
		}
		done := q.writes[:n]
		if q.writes = q.writes[n:]; len(q.writes) == 0 {
			q.writes = nil // which may have been long
		}
		watched := len(q.watchers) > 0
		q.mu.Unlock()
		if n == 0 {
			return nil
		}
		if len(records) > 0 {
			if err := q.cfg.Store.Keep(records); err != nil {
				return err
			}
		}
		if watched {
			q.show(done)
		}
		q.mu.Lock()
		for _, w := range done {
			if w.keep != nil {
				q.kept(w.keep)
			}
		}
		q.unlock()
	}
}

// kept is called when the record of a send is durable.
func (q *Queue) kept(s *send) {
	s.stored, s.command = true, nil
	if done := s.done; done != nil {
		s.done = nil
		q.counts.accepted++
		q.tell(func() { done(s.accepted(), nil) })
	}
}

// recordVersion is the first byte of each record; a wire.PendingRecord follows.
const recordVersion = 1

func recordKey(number uint64) []byte { return binary.BigEndian.AppendUint64(nil, number) }

// record returns what a write changes in the store, if anything.
func (q *Queue) record(w write) (Record, bool) {
	switch {
	case w.keep != nil:
		s := w.keep
		c := *s.command
		q.cfg.Seal(&c)
		return encode(s.number, &wire.PendingRecord{SinceMs: s.since.UnixMilli(), Command: c.Append(nil)}), true
	case w.refusal != nil:
		r := w.refusal
		c := room.Command{ID: r.room, Kind: room.Message, User: r.key[:r.user], ClientMsgID: r.key[r.user+1:]}
		return encode(r.number, &wire.PendingRecord{SinceMs: r.since.UnixMilli(), Command: c.Append(nil), Refusal: r.err}), true
	}
	return Record{Key: recordKey(w.remove)}, w.remove > 0
}

func encode(number uint64, r *wire.PendingRecord) Record {
	value, err := r.MarshalVT()
	if err != nil {
		panic("pending: " + err.Error()) // of strings that are not UTF-8, which no command has
	}
	return Record{recordKey(number), append([]byte{recordVersion}, value...)}
}

func decode(value []byte) (r *wire.PendingRecord, c room.Command, err error) {
	r = new(wire.PendingRecord)
	if len(value) == 0 || value[0] != recordVersion {
		return r, c, wire.Errorf(wire.CodeNewerFormat, "a pending send has format %v; this release supports format %d", value[:min(1, len(value))], recordVersion)
	}
	if err := r.UnmarshalVT(value[1:]); err != nil {
		return r, c, fmt.Errorf("pending: a record is damaged: %w", err)
	}
	c, err = room.DecodeCommand(r.Command)
	return r, c, err
}

// commandOf returns the command of a send, which is in memory until its record is durable.
func (q *Queue) commandOf(c *room.Command, number uint64) (room.Command, error) {
	if c != nil {
		return *c, nil
	}
	value, err := q.cfg.Store.Get(recordKey(number))
	if err != nil {
		return room.Command{}, err
	}
	_, command, err := decode(value)
	if err == nil {
		err = q.cfg.Open(&command)
	}
	return command, err
}

// load reads what was kept when the node ended.
func (q *Queue) load() error {
	err := q.cfg.Store.Each(func(rec Record) error {
		if len(rec.Key) != 8 {
			return fmt.Errorf("pending: a record has a key of %d bytes", len(rec.Key))
		}
		r, c, err := decode(rec.Value)
		if err != nil {
			return err
		}
		if err := q.cfg.Open(&c); err != nil { // it waits until it can be
			q.cfg.Log.Warn("cannot read a pending send", "app", c.ID.App, "room", c.ID.Room, "err", err)
		}
		q.last = binary.BigEndian.Uint64(rec.Key)
		since := time.UnixMilli(r.SinceMs)
		if r.Refusal != nil {
			q.refusals.add(&refusal{room: c.ID, key: keyOf(c.User, c.ClientMsgID), user: len(c.User), number: q.last, since: since, err: r.Refusal})
			return nil
		}
		l := q.lanes[c.ID]
		if l == nil {
			l = newLane(c.ID)
			l.most = 1
			q.lanes[c.ID] = l
		}
		s := &send{
			key: keyOf(c.User, c.ClientMsgID), user: len(c.User), size: commandSize(&c), payload: q.payload(&c),
			since: since, number: q.last, stored: true,
		}
		l.push(s)
		l.kept++
		l.unkept = l.end()
		q.use(c.ID.App, 1, s.size)
		return nil
	})
	q.forget(time.Now())
	return err
}

// commandSize is about what a command takes on disk, in bytes.
func commandSize(c *room.Command) int {
	return len(c.ID.App) + len(c.ID.Room) + len(c.User) + len(c.ClientMsgID) + len(c.Type) + contentSize(c) + recordMargin
}

// contentSize is the size of a command's text, metadata and attachments.
func contentSize(c *room.Command) int {
	if c.Detail == nil {
		return len(c.Content)
	}
	return len(c.Content) + len(c.Detail.Metadata) + len(c.Detail.Attachments)
}

// recordMargin is what a record has besides the words of its command.
const recordMargin = 40
