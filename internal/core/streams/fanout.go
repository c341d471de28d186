package streams

import (
	"context"
	"sync/atomic"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// A FanOutCounter attributes bytes that a client receives to their author. It must not block.
type FanOutCounter = func(author string, bytes int)

// A countedReader attributes new text to its author. Catching up is the reader's own doing, or readers could
// use up an author's share by reading again and again.
type countedReader struct {
	relay.StreamReader
	feed             *feed
	count            FanOutCounter
	attached, behind atomic.Bool
}

func (r *countedReader) Offer(d *wire.Delta) bool {
	sent := r.StreamReader.Offer(d)
	wasBehind := r.behind.Swap(!sent)
	isNew := r.attached.Load() && !wasBehind
	if author := r.feed.author.Load(); sent && isNew && author != nil {
		r.count(*author, d.SizeVT())
	}
	return sent
}

// attachCounted is attach for a reader whose bytes count, unless count is nil.
func (f *feed) attachCounted(from *wire.ReadStream, reader relay.StreamReader, count FanOutCounter) (detach func()) {
	if count == nil {
		return f.attach(from, reader)
	}
	r := &countedReader{StreamReader: reader, feed: f, count: count}
	defer r.attached.Store(true)
	return f.attach(from, r)
}

// setAuthor names the user to whom deliveries are attributed. A message with a subject comes from a bot or a
// backend, which no limit of users can stop.
func (f *feed) setAuthor(user, subject string) {
	if subject == "" {
		f.author.Store(&user)
	}
}

// findAuthor reads the author of a mirrored message, whom deltas do not name.
func (s *Service) findAuthor(m *mirror) {
	ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), cluster.RequestTimeout)
	defer cancel()
	page, err := s.cfg.Router.Read(ctx, m.id.ID, &wire.History{AfterSeq: m.id.Seq - 1, Limit: 1, Linearizable: true}, 0)
	if events := page.GetEvents(); err == nil && len(events) == 1 && events[0].Seq == m.id.Seq {
		m.feed.setAuthor(events[0].User, events[0].GetDetail().GetSubject())
	}
}
