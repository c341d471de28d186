package migration

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers/consumer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// batchBytes is how much of a room is read at once.
	batchBytes = 1 << 20
	// throttledBatchBytes replaces it while a move yields to senders, who wait behind each batch.
	throttledBatchBytes = 128 << 10
	// maxBatchParts bounds the parts in flight to the target. Each is one command in its log.
	maxBatchParts = 8
	// maxLagAtDeparture is how many events the target may lack when the room departs.
	// Senders wait until these are copied.
	maxLagAtDeparture = 256
	// retryDelay is the pause after a failed step.
	retryDelay = 200 * time.Millisecond
	// stallTimeout abandons a move that makes no progress, unless the room has departed.
	stallTimeout = 30 * time.Second
)

// errRemoved ends the move of a room that was erased or deleted before its departure.
var errRemoved = wire.Errorf(wire.CodeNotFound, "the room was removed during its move")

// errOvertaken ends a move whose room another leader has sent elsewhere. Finishing both would leave the
// room in two groups.
var errOvertaken = wire.Errorf(wire.CodeConflict, "the room has moved to another group meanwhile")

// errMayBeRevived delays a move out of a recovered group. An outdated copy that moved would have as many
// moves as the room itself, and nothing could distinguish the two.
var errMayBeRevived = wire.Errorf(wire.CodeUnavailable,
	"the room's group was recovered, and has not checked all groups for its moved rooms: "+
		"see edge-node groups confirm-loss")

// transfer copies most of a room, makes it depart from its group, and copies the rest.
func (m *migrator) transfer(ctx context.Context, mv *move) error {
	// This node may be newly elected. In a global group, the barrier costs each new room a distant commit.
	if _, caughtUp := m.cfg.Replicas.Led()[mv.from]; !caughtUp || !mv.automatic {
		if err := m.cfg.Replicas.Host().Barrier(ctx, mv.from); err != nil {
			return err
		}
	}
	arrived, err := m.copyEvents(ctx, mv)
	if err != nil || arrived { // an earlier leader started the move
		return err
	}
	caughtUpAt := time.Now()
	delivered, resume := m.cfg.PauseConsumers(ctx, consumer.Key{Group: mv.from, ID: mv.id}, mv.to)
	defer resume()
	mv.delivered = delivered
	if time.Since(caughtUpAt) > retryDelay { // senders would wait for the copy of all that they have sent since
		if arrived, err := m.copyEvents(ctx, mv); err != nil || arrived {
			return err
		}
	}
	pauseStart := time.Now()
	if _, err := m.proposeRetrying(ctx, mv, mv.from, room.Command{ID: mv.id, Kind: room.Depart, Group: mv.to}); err != nil {
		return err
	}
	mv.departed = true
	err = copyUntilArrival(ctx, func() (bool, error) { return m.copyEvents(ctx, mv) })
	mv.mu.Lock()
	defer mv.mu.Unlock()
	mv.paused = time.Since(pauseStart)
	return err
}

// copyUntilArrival repeats a copy. If another replica committed the departure, this one may not have
// applied it yet, and never will if the node is stopping.
func copyUntilArrival(ctx context.Context, copyEvents func() (arrived bool, err error)) error {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, cluster.RetryDelay) {
		if arrived, err := copyEvents(); arrived || err != nil {
			return err
		}
	}
	return ctx.Err()
}

// copyEvents copies until the target is nearly caught up or, after the departure, until the room has arrived.
func (m *migrator) copyEvents(ctx context.Context, mv *move) (arrived bool, err error) {
	for caughtUp := false; !arrived && !caughtUp; {
		mv.throttle(ctx, func(maxBytes int) { arrived, caughtUp, err = m.copyBatch(ctx, mv, maxBytes) })
		if err != nil {
			if err = m.waitToRetry(ctx, mv, err); err != nil {
				return false, err
			}
		}
		m.pace(ctx, mv)
	}
	return arrived, nil
}

// copyBatch is one round of copyEvents. A departed room needs no slot, because its senders are waiting.
func (m *migrator) copyBatch(ctx context.Context, mv *move, maxBytes int) (arrived, caughtUp bool, err error) {
	if !mv.departed {
		select {
		case m.copySlots <- struct{}{}:
		case <-ctx.Done():
			return false, false, ctx.Err()
		}
		defer func() { <-m.copySlots }()
	}
	parts, departed, err := m.readBatch(mv, maxBytes)
	mv.departed = mv.departed || departed
	switch {
	case err != nil, len(parts) == 0:
		return departed, false, err
	case slices.ContainsFunc(parts, func(c room.Command) bool { return room.Erases(c.Append(nil)) }):
		// Such a part can be delayed until all nodes support it, so copy it before the departure.
	case !departed && mv.copied > 0 && mv.copied+maxLagAtDeparture >= mv.head && mv.copied <= mv.head:
		return false, true, nil
	}
	copied, err := m.sendBatch(ctx, m.cfg.Router, mv, parts)
	switch code := wire.Code(err); {
	case code == wire.CodeExists && departed: // the acknowledgement of the arrival was lost
		return true, false, nil
	case err == nil && parts[len(parts)-1].Kind == room.Arrive:
		return true, false, nil
	case code == wire.CodeConflict, err == nil && copied > mv.head:
		// The target has a history from before a recovery with loss, or a partly discarded copy.
		m.cfg.Log.Warn("restarting the copy of a moving room", "app", mv.id.App, "room", mv.id.Room, "to", mv.to)
		copied, err = 0, m.discardInTarget(ctx, mv)
	}
	if err == nil {
		mv.progressed = time.Now()
	}
	mv.mu.Lock()
	defer mv.mu.Unlock()
	mv.copied = copied
	return false, false, err
}

// readBatch returns the next commands for the target. The last batch of a departed room
// ends with the arrival, which saves the waiting senders a round trip.
func (m *migrator) readBatch(mv *move, maxBytes int) (parts []room.Command, departed bool, err error) {
	var (
		events  [][]byte
		state   room.State
		backlog []room.Owed
		exists  bool
		target  uint32 // of the room's redirect
	)
	err = m.cfg.Replicas.Read(mv.from, func(r consensus.Reader) {
		if state, exists = room.Load(r, mv.id); !exists {
			state, departed = room.Left(r, mv.id)
			target, _ = room.Moved(r, mv.id)
		}
		events = room.Read(r, mv.id, mv.copied, maxBytes/64, maxBytes)
		backlog = room.OwedToAll(r, mv.id)
	})
	if err != nil {
		return nil, departed, err
	}
	switch {
	case exists && m.cfg.Replicas.MayHaveRevived(mv.from):
		return nil, false, errMayBeRevived
	case exists:
	case target == 0 && !mv.departed:
		return nil, false, errRemoved
	case !departed: // the source discards a room only after its arrival
		return nil, true, nil
	case target != mv.to:
		return nil, false, errOvertaken
	}
	mv.stay = state.Stay
	mv.mu.Lock()
	mv.head = state.Head
	mv.mu.Unlock()
	rest := room.Part{ID: mv.id, Access: state.Access, Stay: state.Stay, After: mv.copied}
	for _, encoded := range events {
		e, err := replica.DecodeEvent(encoded)
		if err != nil {
			return nil, departed, err
		}
		rest.Events = append(rest.Events, e)
	}
	// There is always one part: an empty one asks the target how far it is.
	for len(parts) < maxBatchParts && (len(rest.Events) > 0 || len(parts) == 0) {
		c, n := rest.Command()
		parts = append(parts, c)
		rest.After += uint64(n)
		rest.Events = rest.Events[n:]
	}
	if departed && rest.After == state.Head {
		for _, offsets := range backlog { // before the arrival, or consumers would get new events first
			parts = append(parts, mv.delivered.Advance(offsets, state.Head).Command())
		}
		parts = append(parts, room.Arrival(mv.id, state))
	}
	return parts, departed, nil
}

// proposer is the part of router.Router that keeps a sender's commands in order.
type proposer interface {
	Generation() uint64
	Propose(group uint32, generation uint64, command []byte, done router.Done)
}

// sendBatch proposes consecutive parts to the target and returns the last event that the target
// reports. Of several errors it prefers a permanent one.
func (m *migrator) sendBatch(ctx context.Context, rt proposer, mv *move, parts []room.Command) (copied uint64, err error) {
	type result struct {
		ack *wire.Ack
		err error
	}
	results := make(chan result, len(parts))
	done := func(ack *wire.Ack, err error) { results <- result{ack, err} }
	generation := rt.Generation() // the same for all, or the arrival could overtake a failed backlog
	for _, c := range parts {
		if c.Kind == room.Arrive && m.cfg.DropArrival != nil && m.cfg.DropArrival() {
			done(nil, wire.Errorf(wire.CodeUnavailable, "the room transfer was cancelled"))
			continue
		}
		mv.unpaced += len(c.Content)
		rt.Propose(mv.to, generation, c.Append(nil), done)
	}
	copied = mv.copied
	acknowledged := false
	for range parts {
		select {
		case r := <-results:
			if r.err != nil {
				if err == nil || wire.AsError(err).Retryable {
					err = r.err
				}
			} else if !acknowledged || r.ack.Seq > copied {
				copied, acknowledged = r.ack.Seq, true
			}
		case <-ctx.Done():
			return copied, ctx.Err()
		}
	}
	return copied, err
}

// dropLeftoverRedirect deletes the target's redirect if an earlier room of the same ID has left it. It
// makes the target take the room for one that has already moved on. It reports whether it did.
func (m *migrator) dropLeftoverRedirect(ctx context.Context, mv *move) bool {
	state := m.cfg.Cluster.State()
	places, err := state.Places(mv.id.App, mv.id.Room)
	if err != nil || slices.Contains(places, mv.to) || !m.cfg.Cluster.Supports(directory.LevelRelease05) {
		return false // lookups use the redirects of these groups, and delete dead ones
	}
	holder, err := m.cfg.Router.Holder(ctx, mv.id, mv.to)
	if err != nil || holder != 0 && holder != mv.from {
		return false
	}
	_, err = m.cfg.Router.ProposeWait(ctx, mv.to, room.DropRedirect(mv.id, state.Placement()))
	return err == nil
}

// discardInTarget removes a move's partial copy. A former leader must not, because the room may have
// arrived there and be leaving again.
func (m *migrator) discardInTarget(ctx context.Context, mv *move) error {
	if err := m.cfg.Replicas.Host().Barrier(ctx, mv.from); err != nil {
		return err
	}
	return m.discard(ctx, mv, mv.to)
}

// discardInSource removes the copy of a room that has left, and has it purged from the disks. The first
// schedule covers a crash, and the second a purge that came before the removal. The purge starts at once if
// the room may no longer be stored in all the source's regions.
func (m *migrator) discardInSource(ctx context.Context, mv *move) error {
	if err := m.cfg.ScheduleScrub(mv.from); err != nil {
		return err
	}
	if err := m.discard(ctx, mv, mv.from); err != nil {
		return err
	}
	state := m.cfg.Cluster.State()
	if residency.MayStore(state, mv.to, residency.Group(state, mv.from)) {
		return m.cfg.ScheduleScrub(mv.from)
	}
	scrub := room.Command{ID: room.ID{App: directory.SystemApp, Room: "scrub"}, Kind: room.Scrub}
	_, err := m.proposeRetrying(ctx, mv, mv.from, scrub)
	return err
}

// discard removes what a group stores of a room that does not live there.
func (m *migrator) discard(ctx context.Context, mv *move, group uint32) error {
	for {
		ack, err := m.proposeRetrying(ctx, mv, group, room.Command{ID: mv.id, Kind: room.Forget})
		if err != nil || ack.Seq == 0 {
			return err
		}
	}
}

func (m *migrator) proposeRetrying(ctx context.Context, mv *move, group uint32, c room.Command) (*wire.Ack, error) {
	for {
		ack, err := m.cfg.Router.ProposeWait(ctx, group, c)
		if err == nil {
			return ack, nil
		}
		if err = m.waitToRetry(ctx, mv, err); err != nil {
			return nil, err
		}
	}
}

// waitToRetry pauses after err, or returns an error if the move must end.
func (m *migrator) waitToRetry(ctx context.Context, mv *move, err error) error {
	if !wire.AsError(err).Retryable || m.cfg.Replicas.Host().Leader(mv.from) != m.cfg.Cluster.Node ||
		!mv.departed && time.Since(mv.progressed) > stallTimeout {
		return err
	}
	backoff.Sleep(ctx, retryDelay)
	return ctx.Err()
}
