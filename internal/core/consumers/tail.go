package consumers

import (
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/room"
)

// Tail continues a Batch while Handle runs. Handle may return the seq of any event that it has
// read. A Tail is not safe for concurrent use, and is invalid once Handle has returned.
type Tail struct {
	set    *Set
	runner runner
	key    consumer.Key
	last   uint64 // the last event that Handle has received
}

// Next returns the next events of the room, or none if there are no more yet. It does not wait.
func (t *Tail) Next() ([]room.Event, error) {
	batch, err := t.set.read(consumer.Range{Key: t.key, After: t.last})
	if len(batch.Events) == 0 {
		return nil, err
	}
	t.last = batch.Events[len(batch.Events)-1].Seq
	return batch.Events, nil
}

// Wake returns a channel that receives after the room has committed an event that the consumer wants.
func (t *Tail) Wake() <-chan struct{} { return t.runner.Wake(t.key) }

// Advance reports that the events up to seq are finished. The cursor is saved at the usual
// intervals, although Handle has not returned.
func (t *Tail) Advance(seq uint64) { t.runner.Advance(t.key, min(seq, t.last)) }
