package migration

import (
	"context"
	"errors"
	"testing"

	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// fullLink fails the first proposal, and like the router all others of that generation.
type fullLink struct {
	generation uint64
	accepted   int
}

func (l *fullLink) Generation() uint64 { return l.generation }

func (l *fullLink) Propose(_ uint32, generation uint64, _ []byte, done router.Done) {
	if generation == 0 {
		l.generation++
		done(nil, wire.Errorf(wire.CodeOverloaded, "the link is full"))
		return
	}
	l.accepted++
	done(&wire.Ack{}, nil)
}

func TestArrivalDoesNotOvertakeFailedBacklog(t *testing.T) {
	link, m := &fullLink{}, &migrator{cfg: &Config{}}
	parts := []room.Command{{Kind: room.Deliver}, {Kind: room.Arrive}}
	if _, err := m.sendBatch(t.Context(), link, &move{}, parts); err == nil || link.accepted != 0 {
		t.Fatalf("the target accepted %d parts after a failure; error %v", link.accepted, err)
	}
	if _, err := m.sendBatch(t.Context(), link, &move{}, parts); err != nil || link.accepted != 2 {
		t.Errorf("the retry delivered %d of 2 parts; error %v", link.accepted, err)
	}
}

func TestCopyEndsWhenNodeStops(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	err := copyUntilArrival(ctx, func() (bool, error) {
		if ctx.Err() != nil {
			t.Fatal("the copy continues")
		}
		stop()
		return false, nil
	})
	if !errors.Is(err, context.Canceled) {
		t.Errorf("the copy ended with %v", err)
	}
}
