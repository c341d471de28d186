package router

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// chain runs the pre-send steps, and keeps the order of each sender's commands to a room:
//
//   - A command that waits at any step is in its sender's queue, and so are those that follow it.
//     It begins a step only after the command before it has begun that step, and is sent only
//     after that command. The waits themselves run concurrently.
//   - When a command fails with a retryable error, at a step or after it was sent, the commands
//     that would overtake its retry fail too; see [source]. Those of the sender's other sessions
//     and calls continue.
//
// A sender has no queue while none of its commands waits or has just failed.
type chain struct {
	steps  []Step
	send   SendFunc
	router *Router

	mu         sync.Mutex
	queues     map[roomSender]*sendQueue
	queueCount atomic.Int64 // len(queues), for reading without mu
}

// roomSender identifies the commands that keep their order.
type roomSender struct {
	room   room.ID
	sender string
}

// recoveredCaller is the Caller of a pending send from before the node's restart.
type recoveredCaller interface{ Recovered() }

// senderOf returns the room and the authenticated user of a command, whichever user it acts as.
// Recovered sends do not record that user, so all those of a room count as one sender's.
func senderOf(c *room.Command) roomSender {
	if _, recovered := c.Caller.(recoveredCaller); recovered {
		return roomSender{room: c.ID}
	}
	return roomSender{c.ID, cmp.Or(c.Sender, c.User)}
}

// sendQueue holds the commands of one sender to one room that have not been sent yet.
type sendQueue struct {
	key      roomSender
	last     *queuedCommand
	failures map[failureScope]*failure // those being reported, or within failureRetention
}

// queuedCommand is a command in a sendQueue. The goroutine that sets busy owns command, done and
// err until it clears it. chain.mu guards the rest.
type queuedCommand struct {
	queue      *sendQueue
	prev, next *queuedCommand
	begun      int  // the number of steps whose Plan has returned
	busy       bool // a Plan, a Wait, the send or done is running
	overtakes  bool // it follows a failure that is no longer in queue.failures

	source     source
	command    room.Command
	generation uint64
	app        context.Context // ends with the command's app
	done       Done
	err        error // reported once the command is the first of its queue
}

// submit passes a command through the steps and sends it. done must pass the outcome to report.
func (ch *chain) submit(key roomSender, from source, c room.Command, generation uint64, done Done) {
	if ch.hasQueue(key) {
		ch.advance(ch.enqueue(key, &queuedCommand{source: from, command: c, generation: generation, done: done}))
		return
	}
	for i := range ch.steps {
		plan, err := ch.steps[i].Plan(c)
		if err != nil {
			done(nil, ch.refusal(key.room, from, err))
			return
		}
		c, done = plan.Command, plan.wrap(done)
		if plan.Wait != nil {
			ch.startWait(ch.enqueue(key, &queuedCommand{source: from, command: c, generation: generation, done: done, begun: i + 1, busy: true}), plan.Wait)
			return
		}
	}
	ch.sendOf(from)(c, generation, done)
}

func (ch *chain) sendOf(from source) SendFunc {
	if from.send != nil {
		return from.send
	}
	return ch.send
}

func isRetryable(err error) bool { return err != nil && wire.AsError(err).Retryable }

func (ch *chain) hasQueue(key roomSender) bool {
	if ch.queueCount.Load() == 0 {
		return false
	}
	ch.mu.Lock()
	defer ch.mu.Unlock()
	return ch.queues[key] != nil
}

func (ch *chain) queueLocked(key roomSender) *sendQueue {
	q := ch.queues[key]
	if q == nil {
		q = &sendQueue{key: key}
		ch.queues[key] = q
		ch.queueCount.Add(1)
	}
	return q
}

func (q *sendQueue) idle() bool { return q.last == nil && len(q.failures) == 0 }

func (ch *chain) removeIfIdleLocked(q *sendQueue) {
	if q.idle() {
		delete(ch.queues, q.key)
		ch.queueCount.Add(-1)
	}
}

// enqueue appends a command to its sender's queue, and returns it.
func (ch *chain) enqueue(key roomSender, qc *queuedCommand) *queuedCommand {
	qc.app = ch.router.appLifetime(key.room.App)
	ch.mu.Lock()
	defer ch.mu.Unlock()
	q := ch.queueLocked(key)
	if q.last != nil {
		q.last.next = qc
	}
	qc.queue, qc.prev, q.last = q, q.last, qc
	return qc
}

// removeLocked takes a command out of its queue. It stays busy, so that nothing runs it again.
func (ch *chain) removeLocked(qc *queuedCommand) {
	if qc.prev != nil {
		qc.prev.next = qc.next
	}
	if qc.next != nil {
		qc.next.prev = qc.prev
	} else {
		qc.queue.last = qc.prev
	}
	ch.removeIfIdleLocked(qc.queue)
}

// startWait runs a step's Wait for a busy command, and continues with the command afterwards.
func (ch *chain) startWait(qc *queuedCommand, wait WaitFunc) {
	ch.router.cfg.Tasks.Go(func() {
		command, err := wait(qc.command)
		qc.command, qc.err = command, ch.refusal(qc.queue.key.room, qc.source, err)
		ch.mu.Lock()
		qc.busy = false
		ch.mu.Unlock()
		ch.advance(qc)
	})
}

// advance moves a command as far as it can go, and then each later one for which that made way.
func (ch *chain) advance(qc *queuedCommand) {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	for qc != nil && ch.mayProceed(qc) {
		for ch.mayProceed(qc) {
			ch.proceedLocked(qc)
		}
		qc = qc.next
	}
}

// mayProceed reports whether a command is free to begin its next step, or to leave its queue.
func (ch *chain) mayProceed(qc *queuedCommand) bool {
	switch {
	case qc.busy:
		return false
	case qc.prev == nil:
		return true
	}
	return qc.err == nil && qc.begun < qc.prev.begun
}

// proceedLocked fails a command, sends it or begins its next step. It releases mu meanwhile.
func (ch *chain) proceedLocked(qc *queuedCommand) {
	// No earlier command has failed up to this generation, unless the check below says so.
	generation := ch.router.Generation()
	if qc.err == nil {
		if qc.err = qc.obstacle(); qc.err != nil {
			return
		}
	}
	qc.busy = true
	if qc.err == nil && qc.begun < len(ch.steps) {
		ch.beginStepLocked(qc)
		return
	}
	ch.mu.Unlock()
	if qc.err != nil {
		qc.done(nil, qc.err)
	} else {
		ch.sendOf(qc.source)(qc.command, generation, qc.done)
	}
	ch.mu.Lock()
	ch.removeLocked(qc)
}

// obstacle returns why a command must go no further, or nil. The caller holds chain.mu.
func (qc *queuedCommand) obstacle() error {
	q := qc.queue
	if qc.followsFailure() {
		return wire.Errorf(wire.CodeOutOfOrder, "an earlier message to room %q failed", q.key.room.Room)
	}
	if qc.app.Err() != nil { // a command can wait for longer than it takes to replace its app
		return cluster.NoApp(q.key.room.App)
	}
	return nil
}

// beginStepLocked calls the next step for a busy command. It releases mu meanwhile.
func (ch *chain) beginStepLocked(qc *queuedCommand) {
	step := &ch.steps[qc.begun]
	ch.mu.Unlock()
	plan, err := step.Plan(qc.command)
	if err != nil && !isRetryable(err) {
		qc.done(nil, err)
		ch.mu.Lock()
		ch.removeLocked(qc)
		return
	}
	// A retryable error waits for its turn: reported now, it would also fail the earlier commands.
	qc.err = ch.refusal(qc.queue.key.room, qc.source, err)
	if err == nil {
		qc.command, qc.done = plan.Command, plan.wrap(qc.done)
	}
	waits := err == nil && plan.Wait != nil
	ch.mu.Lock()
	qc.begun++
	qc.busy = waits
	if waits {
		ch.mu.Unlock()
		ch.startWait(qc, plan.Wait)
		ch.mu.Lock()
	}
}

// check verifies the invariants of the queues, and returns the first violation.
func (ch *chain) check() error {
	ch.mu.Lock()
	defer ch.mu.Unlock()
	for key, q := range ch.queues {
		if q.idle() {
			return fmt.Errorf("pre-send queue %v is empty but was not removed", key)
		}
		for _, f := range q.failures {
			if f.reporting < 0 || f.reporting > f.retained {
				return fmt.Errorf("pre-send queue %v has inconsistent counts: %d recent failures, %d being reported", key, f.retained, f.reporting)
			}
		}
		for qc := q.last; qc != nil && qc.prev != nil; qc = qc.prev {
			if qc.prev.next != qc {
				return fmt.Errorf("pre-send queue %v has a broken link before step %s", key, ch.nextStep(qc))
			}
		}
	}
	return nil
}

func (ch *chain) nextStep(qc *queuedCommand) string {
	if qc.begun == len(ch.steps) {
		return "send"
	}
	return ch.steps[qc.begun].Name
}
