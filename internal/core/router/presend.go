package router

import (
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A Step is one stage of the pre-send chain, which every command of [Router.Publish] passes.
// A step only decides what happens to a command. The router keeps the order: while a command
// waits at any step, the same sender's later commands to that room queue behind it.
type Step struct {
	// Name identifies the step in the errors of [Router.CheckPreSend].
	Name string
	// Plan is called for each command, in the sender's order, and must not block. An error that
	// is not retryable rejects the command at once, even if earlier commands are still queued.
	Plan func(room.Command) (Plan, error)
}

// A Plan is a step's decision about one command.
type Plan struct {
	// Command is the command to pass on, with the step's changes.
	Command room.Command
	// Wait, if not nil, is the slow part of the step.
	Wait WaitFunc
	// MapError, if not nil, replaces an error of Wait, of a later step or of the room.
	MapError func(error) error
	// Finished, if not nil, receives the outcome of the command before its sender does.
	Finished func(error)
}

// A WaitFunc returns the command to pass on, or the error for its sender. It runs in a goroutine of
// Config.Tasks, concurrently with those of the sender's other commands, and must return when that
// group's context ends. After a retryable error the commands queued behind it fail with out_of_order.
type WaitFunc = func(room.Command) (room.Command, error)

// SetPreSend sets the steps of the pre-send chain, in order. It must be called before the node runs.
func (rt *Router) SetPreSend(steps ...Step) { rt.buildChain(steps, rt.Send) }

func (rt *Router) buildChain(steps []Step, send SendFunc) {
	rt.chain = &chain{steps: steps, send: send, router: rt, queues: map[roomSender]*sendQueue{}}
}

// CheckPreSend verifies the invariants of the senders' queues.
func (rt *Router) CheckPreSend() error { return rt.chain.check() }

// wrap returns done with the plan's MapError and Finished applied.
func (p *Plan) wrap(done Done) Done {
	mapError, finished := p.MapError, p.Finished
	if mapError == nil && finished == nil {
		return done
	}
	return func(ack *wire.Ack, err error) {
		if finished != nil {
			finished(err)
		}
		if err != nil && mapError != nil {
			err = mapError(err)
		}
		done(ack, err)
	}
}
