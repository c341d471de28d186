package attachment

import (
	"context"
	"sync"

	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/wire"
)

// Opening a file of a distant room takes three answers: that the user may read the room, the file's record,
// and a message that still shares the file. The record says where to look for that message. A node that
// remembers the place asks all three questions at once. It keeps no answer, so a removed member or a deleted
// message is noticed by the next request.

// maxOpenedFiles limits the files whose message a node remembers.
const maxOpenedFiles = 65_536

// openedFiles has the seq of a message for each file that this node has opened without a replica of its room,
// or 0 if it knows none. A wrong entry only costs a round trip. The zero value is empty.
type openedFiles struct {
	mu   sync.Mutex
	seqs map[uint64]uint64 // by Service.markOf, so that no name outlives an erasure here
}

func (o *openedFiles) get(mark uint64) (seq uint64, ok bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	seq, ok = o.seqs[mark]
	return seq, ok
}

// put adds or updates a file, but keeps a known message if seq is 0. If o is full, an arbitrary file goes.
func (o *openedFiles) put(mark, seq uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.seqs == nil {
		o.seqs = map[uint64]uint64{}
	}
	if _, known := o.seqs[mark]; !known && len(o.seqs) >= maxOpenedFiles {
		for other := range o.seqs {
			delete(o.seqs, other)
			break
		}
	} else if known && seq == 0 {
		return
	}
	o.seqs[mark] = seq
}

// noteOpened records that a file is in use, by the message seq if that is not 0.
func (s *Service) noteOpened(ref fileRef, seq uint64) {
	if !s.cfg.Replicas.Has(s.cfg.Router.LikelyGroup(ref.id())) {
		s.opened.put(s.markOf(ref, 0), seq)
	}
}

// inBackground starts do, and returns a function that waits for its result.
func inBackground[T any](group *tasks.Group, do func() T) (wait func() T) {
	var result T
	done := make(chan struct{})
	group.Go(func() {
		defer close(done)
		result = do()
	})
	return func() T { <-done; return result }
}

type readAheadKey struct{}

// readAhead reports whether this node has opened a file before, and may still handle its room. Only then is
// the file looked for before the user's access is known, so that guessed IDs cause no requests to all nodes.
// It also starts to read the file's message, for a checkInUse with the returned context. The caller must end ctx.
func (s *Service) readAhead(ctx context.Context, ref fileRef) (_ context.Context, early bool) {
	if s.checkAccess(ref.id(), false) != nil {
		return ctx, false
	}
	seq, opened := s.opened.get(s.markOf(ref, 0))
	if seq == 0 {
		return ctx, opened
	}
	read := inBackground(s.cfg.Tasks, func() *wire.Page {
		ctx, cancel := context.WithTimeout(ctx, useCheckTimeout)
		defer cancel()
		// After a failure, checkInUse searches as if it knew no message.
		h := &wire.History{AfterSeq: seq - 1, Limit: firstPageEvents}
		page, _ := s.cfg.Router.Read(ctx, ref.id(), h, wire.PageBytes)
		return page
	})
	return context.WithValue(ctx, readAheadKey{}, read), true
}

// pageReadAhead waits for the page that readAhead has requested. It returns nil if there is none.
func pageReadAhead(ctx context.Context) *wire.Page {
	if read, ok := ctx.Value(readAheadKey{}).(func() *wire.Page); ok {
		return read()
	}
	return nil
}
