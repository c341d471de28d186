package consumers

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// gatherTime is how long the first checkpoint of a group waits for the others.
	gatherTime = 100 * time.Millisecond
	// maxCheckpoints limits those that are proposed at once, so that sends find a short queue.
	maxCheckpoints = 512
)

// groupStore is a Store that proposes the checkpoints of a group together, so that they share log entries.
type groupStore struct {
	Store
	mu      sync.Mutex
	waiting map[uint32][]checkpoint // at most one for each room in memory
}

type checkpoint struct {
	command []byte
	done    func(head uint64, err error)
}

// Save implements consumer.Store. The first call for a group does the work for all.
func (s *groupStore) Save(ctx context.Context, group uint32, record room.Owed, done func(head uint64, err error)) {
	record.Consumer = s.Name
	command := record.Command()
	s.mu.Lock()
	first := len(s.waiting[group]) == 0
	s.waiting[group] = append(s.waiting[group], checkpoint{command.Append(nil), done})
	s.mu.Unlock()
	if !first {
		return
	}
	backoff.Sleep(ctx, gatherTime)
	s.mu.Lock()
	all := s.waiting[group]
	delete(s.waiting, group)
	s.mu.Unlock()
	for batch := range slices.Chunk(all, maxCheckpoints) {
		s.propose(ctx, group, batch)
	}
}

// propose waits for the outcomes, unless the node stops.
func (s *groupStore) propose(ctx context.Context, group uint32, batch []checkpoint) {
	outcomes := make(chan func(), len(batch))
	for _, c := range batch {
		s.Replicas.Propose(group, c.command, func(ack *wire.Ack, err error) {
			outcomes <- func() { c.done(ack.GetSeq(), err) }
		})
	}
	for range batch {
		select {
		case report := <-outcomes:
			report()
		case <-ctx.Done():
			return
		}
	}
}
