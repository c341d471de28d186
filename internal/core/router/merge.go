package router

import (
	"bytes"
	"slices"
	"sync"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A merge passes the users of a merged join through the pre-send steps as separate joins, so that no
// step needs to know of merging. It then sends one command for those whom the steps have treated alike.
type merge struct {
	send  SendFunc
	users []string
	done  Done

	mu      sync.Mutex
	waiting int          // the joins that are still in the steps
	passed  []queuedSend // in the order of users
	failure error        // of the first join that has not passed
}

// errSkipped ends a join that is left out of a merged one.
func errSkipped() error {
	return wire.Errorf(wire.CodeConflict, "the user cannot be added together with others: send a separate join")
}

// submitMerged is chain.submit for a merged join.
func (rt *Router) submitMerged(key roomSender, from source, c room.Command, generation uint64, done Done) {
	if err := rt.requireFinal(directory.LevelRelease08, "adding several users with one join"); err != nil {
		done(nil, err)
		return
	}
	rt.chain.merge(key, from, c, generation, done)
}

func (ch *chain) merge(key roomSender, from source, c room.Command, generation uint64, done Done) {
	m := &merge{send: ch.send, users: c.Detail.Users, done: done, waiting: len(c.Detail.Users)}
	for _, user := range m.users {
		passed := false
		from.send = func(own room.Command, generation uint64, done Done) {
			if own.Options&room.RetryOnly != 0 || own.Content != "" { // a step has refused or rewritten it
				done(nil, errSkipped())
				return
			}
			passed = true
			m.settle(&queuedSend{own, generation, done}, nil)
		}
		ch.submit(key, from, c.JoinOf(user), generation, func(_ *wire.Ack, err error) {
			if !passed {
				m.settle(nil, err)
			}
		})
	}
}

// settle records a join that has passed the steps, or its failure. The last call sends the command,
// before the sender's next one can leave the steps.
func (m *merge) settle(passed *queuedSend, failure error) {
	m.mu.Lock()
	if passed != nil {
		m.passed = append(m.passed, *passed)
	} else if m.failure == nil {
		m.failure = failure
	}
	m.waiting--
	isLast := m.waiting == 0
	m.mu.Unlock()
	switch {
	case !isLast:
	case len(m.passed) == 0:
		m.done(nil, m.failure)
	default:
		m.sendPassed()
	}
}

func (m *merge) sendPassed() {
	first, users := m.passed[0], []string(nil)
	for _, own := range m.passed {
		if bytes.Equal(own.command.Append(nil), first.command.JoinOf(own.command.User).Append(nil)) {
			users = append(users, own.command.User)
		}
	}
	m.send(first.command.JoinOf(users...), first.generation, func(ack *wire.Ack, err error) {
		var added []string
		for i, user := range users {
			if err == nil && !slices.Contains(ack.Skipped, byte(i)) {
				added = append(added, user)
			}
		}
		for _, own := range m.passed { // the steps refund or record what they have counted
			switch {
			case err != nil:
				own.done(nil, err)
			case slices.Contains(added, own.command.User):
				own.done(ack, nil)
			default:
				own.done(nil, errSkipped())
			}
		}
		if err == nil {
			ack.Skipped = []byte(room.Skipped(m.users, added))
		}
		m.done(ack, err)
	})
}
