package router

import (
	"time"

	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// failureRetention is how long a queue remembers a retryable failure. Commands that were admitted
// before their sender knew of the failure have reached the chain by then.
const failureRetention = time.Second

// source says who retries a command, and so which commands would overtake that retry:
//
//   - A session resends all of a failed attempt in a new one. Only the failed attempt is affected,
//     so its late failures cannot fail the resends.
//   - The pending queue retries by itself. Its later sends are affected, and so is each attempt of
//     the session or call that made the send.
type source struct {
	origin  origin.Origin
	pending bool
	// send, if not nil, takes the command after the last step, in place of chain.send.
	send SendFunc
}

// A failureScope is a set of commands within a sendQueue.
type failureScope struct {
	kind   failureKind
	origin origin.Origin
}

type failureKind uint8

const (
	oneAttempt failureKind = iota
	allAttempts
	allPending
)

func (s source) session() failureScope {
	return failureScope{allAttempts, origin.Origin{Scope: s.origin.Scope}}
}

// affects returns the scopes in which a failure of the command counts.
func (s source) affects() []failureScope {
	if s.pending {
		return []failureScope{{kind: allPending}, s.session()}
	}
	return []failureScope{{oneAttempt, s.origin}}
}

// failure records the recent retryable failures in one scope. chain.mu guards it.
type failure struct {
	reporting int    // failures that are being reported
	retained  int    // failures that are being reported, or were within failureRetention
	failedAt  uint64 // the generation after the last of them; see [Router.Generation]
}

// precedes reports whether a command of this generation was admitted before its sender knew of f,
// which may be nil.
func (f *failure) precedes(generation uint64) bool {
	return f != nil && (f.reporting > 0 || generation < f.failedAt)
}

// followsFailure reports whether a command would overtake a retry. The caller holds chain.mu.
func (qc *queuedCommand) followsFailure() bool {
	failed := func(scope failureScope) bool { return qc.queue.failures[scope].precedes(qc.generation) }
	switch {
	case qc.overtakes:
		return true
	case qc.source.pending:
		return failed(failureScope{kind: allPending})
	}
	return failed(failureScope{oneAttempt, qc.source.origin}) || failed(qc.source.session())
}

// ofCommand marks a retryable error that is due to one command, and not to its room. The pending
// queue then delays only that command's sender.
func ofCommand(err error) error {
	if !isRetryable(err) {
		return err
	}
	return origin.Refusal{Err: err}
}

// refusal is ofCommand for the error of a step, which may be nil.
// While the room is cut off nobody gets through, and the queue keeps the order of all senders.
func (ch *chain) refusal(id room.ID, from source, err error) error {
	if !from.pending || !isRetryable(err) || ch.router.RoomCutOff(id) {
		return err
	}
	return ofCommand(err)
}

// report gives a command's outcome to its sender, and fails the commands behind a retryable error.
func (ch *chain) report(key roomSender, from source, done Done, ack *wire.Ack, err error) {
	if !isRetryable(err) {
		done(ack, err)
		return
	}
	scopes := from.affects()
	ch.mu.Lock()
	q := ch.queueLocked(key)
	if q.failures == nil {
		q.failures = make(map[failureScope]*failure)
	}
	for _, scope := range scopes {
		if q.failures[scope] == nil {
			q.failures[scope] = new(failure)
		}
		q.failures[scope].reporting++
		q.failures[scope].retained++
	}
	ch.mu.Unlock()

	done(ack, err)

	ch.mu.Lock()
	generation := ch.router.inFlight.generation.Add(1)
	for _, scope := range scopes {
		q.failures[scope].reporting--
		q.failures[scope].failedAt = generation
	}
	ch.mu.Unlock()
	time.AfterFunc(failureRetention, func() { ch.expire(q, scopes) })
}

// expire forgets a failure. The commands that it affects and that still wait keep a mark.
func (ch *chain) expire(q *sendQueue, scopes []failureScope) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	for _, scope := range scopes {
		f := q.failures[scope]
		if f.retained--; f.retained > 0 {
			continue
		}
		for qc := q.last; qc != nil; qc = qc.prev {
			qc.overtakes = qc.followsFailure()
		}
		delete(q.failures, scope)
	}
	ch.removeIfIdleLocked(q)
}
