package function

import (
	"context"
	"slices"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/feature/function/journal"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The error of a failed event often quotes the event. These texts replace it.
const (
	errorOfDeleted    = "(removed: the event's content is deleted)"
	errorOfUnreadable = "(withheld: cannot check whether the event's content is deleted)"
)

// deletedEvents returns the failed events of a room whose content is deleted.
func (s *Service) deletedEvents(ctx context.Context, id room.ID, states map[string]journal.State, linearizable bool) (map[uint64]bool, error) {
	var seqs []uint64
	for _, state := range states {
		for _, f := range state.Failures {
			if f.Error != errorOfDeleted {
				seqs = append(seqs, f.Event.Seq)
			}
		}
	}
	slices.Sort(seqs)
	deleted := map[uint64]bool{}
	for len(seqs) > 0 {
		h := &wire.History{AfterSeq: seqs[0] - 1, Limit: uint32(len(seqs)), Linearizable: linearizable}
		page, err := s.cfg.Router.Read(ctx, id, h, wire.PageBytes)
		if err != nil {
			return nil, err
		}
		for first := seqs[0]; len(seqs) > 0 && seqs[0]-first < uint64(max(1, len(page.Events))); seqs = seqs[1:] {
			if page.Deleted || len(page.Events) > 0 && len(page.Events[seqs[0]-first].Removed) > 0 {
				deleted[seqs[0]] = true
			}
		}
	}
	return deleted, nil
}

// withoutErrorsOf returns a state without the errors of the deleted events.
func withoutErrorsOf(state journal.State, deleted map[uint64]bool) journal.State {
	state.Failures = slices.Clone(state.Failures)
	for i, f := range state.Failures {
		if deleted[f.Event.Seq] {
			state.Failures[i].Error = errorOfDeleted
		}
	}
	return state
}

// EraseUser removes from a companion in a local replica what its records have copied from an erased
// user: earlier values, the messages in answer to the user, and the errors of erased events. The
// current values are the function's own, and remain. With an empty user, so do the messages.
func (s *Service) EraseUser(ctx context.Context, group uint32, companion room.Info, user string) error {
	var summary journal.Summary
	err := s.cfg.Replicas.Read(group, func(r consensus.Reader) { summary = journal.Summarize(r, companion) })
	if err != nil || summary.Idle && !summary.HasFailures {
		return err
	}
	parent, _ := room.CompanionOf(companion.ID.Room)
	id := room.ID{App: companion.ID.App, Room: parent}
	cached, _ := s.rooms.acquire(s.placer, id)
	defer s.rooms.release(cached)
	if err := cached.journal.Sync(ctx, journal.Lease{}, true); err != nil {
		return err
	}
	states := cached.journal.States()
	deleted, err := s.deletedEvents(ctx, id, states, true)
	if err != nil || summary.Idle && len(deleted) == 0 || len(states) == 0 { // the last: it was just removed with its room
		return err
	}
	err = cached.journal.Compact(ctx, s.cfg.Cluster.Now(), func(_ string, state journal.State) (journal.State, bool) {
		state.Outbox = slices.DeleteFunc(slices.Clone(state.Outbox), func(m journal.Message) bool { return user != "" && m.Subject == user })
		return withoutErrorsOf(state, deleted), true
	})
	if err != nil {
		return wire.Errorf(wire.CodeUnavailable, "cannot compact the records of the functions in room %q: %v", parent, err).After(busyDelay)
	}
	return nil
}
