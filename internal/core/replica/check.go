package replica

import (
	"errors"
	"fmt"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// checkRooms verifies that the state of each room that the commands touch
// follows from its events. It runs in builds with invariants enabled. The check
// reads every event, so long rooms are checked only periodically.
func checkRooms(store consensus.Reader, commands [][]byte) error {
	const short = 32
	for _, b := range commands {
		c, err := room.DecodeCommand(b)
		if err != nil {
			continue // the machine refused it
		}
		state, ok := room.Load(store, c.ID)
		if !ok || state.Deleted || state.Head > short && state.Head%(8*short) != 0 {
			continue
		}
		if err := errors.Join(room.Check(store, c.ID), checkReplay(store, c.ID, state)); err != nil {
			return err
		}
	}
	return nil
}

// checkReplay replays a room from its first event and compares the result with want.
func checkReplay(store consensus.Reader, id room.ID, want room.State) error {
	got := room.State{Access: want.Access}
	for got.Head < want.Head {
		events := room.Read(store, id, got.Head, wire.PageEvents, wire.PageBytes)
		if len(events) == 0 {
			return fmt.Errorf("%v: no event follows event %d of %d", id, got.Head, want.Head)
		}
		for _, b := range events {
			e, err := DecodeEvent(b)
			if err == nil {
				got, err = got.Next(id, &e)
			}
			if err != nil {
				return fmt.Errorf("%v: %w", id, err)
			}
		}
	}
	if got.Digest != want.Digest || got.TS != want.TS {
		return fmt.Errorf("%v: replaying the events does not yield the stored state", id)
	}
	return nil
}
