package consensus

import "time"

// maxRevisionDelay is how long a command may be queued and still be revised. Each revision holds up the
// group for a round trip, so this limits the delay that a burst of such commands causes.
const maxRevisionDelay = 2 * time.Second

// revision replaces a queued command, unless the deadline has passed.
type revision struct {
	revise   func() []byte
	deadline time.Time
}

// ProposeRevised is like ProposeTold for a command that depends on the group's state. It waits until the
// earlier commands have completed, and then submits the result of revise, which may call Read. Later
// commands stay behind it. After a long time in the queue, command is submitted as it is.
func (h *Host) ProposeRevised(id uint32, command []byte, revise func() []byte, onSubmit func(), done func(any, error)) {
	r := &revision{revise: revise, deadline: time.Now().Add(maxRevisionDelay)}
	h.propose(id, proposal{command: command, onSubmit: onSubmit, done: done, revision: r})
}

func (p proposal) awaitsEarlier() bool {
	return p.revision != nil && time.Now().Before(p.revision.deadline)
}
