package replica

import (
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// submit hands a checked command to Raft, and keeps track of it until done. If the voters are far away
// and a reader wants it, a message is shown as it enters the log (docs/adr/0075-early-delivery.md).
func (r *Replicas) submit(group uint32, command []byte, done func(*wire.Ack, error)) {
	flights, traced := r.inFlightOf(group), r.cfg.Tracer.Proposed(command)
	failuresBefore := flights.failures.Load()
	if !r.mayDeliverEarly(group) {
		flights.unlisted.Add(1)
		r.Host().ProposeTold(group, command, traced, func(result any, err error) {
			flights.noteOutcome(failuresBefore, err)
			flights.unlisted.Add(-1)
			done(ackOf(result, err))
		})
		return
	}
	// The entry gets a later time. A mute or slow mode that is over by this one is over by then too.
	now := r.cfg.Cluster.Clock.Stamp().UnixMilli()
	var entered *listed // nil if the command never leaves the queue
	var shown bool
	onSubmit := func() {
		if traced != nil {
			traced()
		}
		c, err := room.DecodeCommand(command)
		if err != nil {
			return // the group refuses it
		}
		var before ahead
		entered, before = flights.add(&c)
		shown = !before.mayRefuse && r.showEarly(group, &c, command, now, before.sameSender)
	}
	r.Host().ProposeTold(group, command, onSubmit, func(result any, err error) {
		flights.noteOutcome(failuresBefore, err)
		ack, err := ackOf(result, err)
		if shown && err != nil && !r.willResend(entered, err) {
			r.cfg.Hub.EndEarly(entered.id, entered.user, entered.clientMsgID)
		}
		if entered != nil {
			flights.remove(entered)
		}
		done(ack, err)
	})
}

// mayDeliverEarly is the cheap check that spares most clusters all further work.
func (r *Replicas) mayDeliverEarly(group uint32) bool {
	if group == 0 || !r.cfg.Hub.HasEarlyReaders() {
		return false
	}
	_, ok := r.Host().EarlyTerm(group)
	return ok
}

// willResend reports whether this node's queue of pending sends will repeat a command that has failed.
func (r *Replicas) willResend(l *listed, err error) bool {
	return wire.AsError(err).Retryable && r.cfg.IsQueued != nil && r.cfg.IsQueued(l.id, l.user, l.clientMsgID)
}

// showEarly gives the room's subscribers a copy of a message that the room is going to accept, and
// reports whether it did. No uncommitted command can change that answer, except in slow mode.
func (r *Replicas) showEarly(group uint32, c *room.Command, command []byte, now int64, behindOwnSend bool) bool {
	if !c.MayShowEarly() || c.ID.App == directory.SystemApp || !r.cfg.Hub.WantsEarly(c.ID) {
		return false
	}
	if app, exists := r.cfg.Cluster.State().App(c.ID.App); !exists || app.NoEarlyDelivery || !r.feeds(group, c.ID) {
		return false
	}
	term, ok := r.Host().EarlyTerm(group)
	if !ok {
		return false
	}
	var stored []byte
	var head relay.Head
	err := r.Read(group, func(store consensus.Reader) {
		// Who may read a new room is not settled before its first event.
		state, exists := room.Load(store, c.ID)
		hasCopies := exists && !state.Encrypted && state.Access != room.Inbox
		if !hasCopies || state.Slow > 0 && behindOwnSend {
			return
		}
		head = relay.Head{Seq: state.Head, Epoch: room.Epoch(store, c.ID)}
		stored = room.Preview(room.Config{Encode: EncodeEvent, Decode: DecodeEvent, Group: group}, store, now, command)
	})
	if err != nil || stored == nil {
		return false
	}
	e, err := r.earlyCopy(c.ID, stored)
	if err != nil {
		return false
	}
	// The read may have waited for the disk while another node took over.
	if current, ok := r.Host().EarlyTerm(group); !ok || current != term {
		return false
	}
	return r.cfg.Hub.AddEarly(c.ID, head, e)
}

// earlyCopy returns a stored event as readers get it, without the fields that only the commit decides.
func (r *Replicas) earlyCopy(id room.ID, stored []byte) (*wire.Event, error) {
	plain, err := r.cfg.Keys.Decrypter(id).Encoded(stored)
	if err != nil {
		return nil, err
	}
	e, err := wire.DecodeEvent(plain)
	if err != nil {
		return nil, err
	}
	e.Seq, e.MsgId, e.Uncounted, e.Trace = 0, "", 0, nil
	return e, nil
}
