package importer

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/wire"
)

// Result is the outcome of an import.
type Result struct {
	Rooms   int `json:"rooms"`
	Events  int `json:"events"`
	Present int `json:"present"` // duplicates, and events that changed nothing
	// Failed has the first rejected line of each room, up to maxFailures. Failures counts all such rooms.
	Failed   []Failure `json:"failed"`
	Failures int       `json:"failures"`
	// LeftOut and Changed are those of an export's Plan.
	LeftOut map[string]int `json:"left_out,omitempty"`
	Changed map[string]int `json:"changed,omitempty"`
	// Invitations are those of Export.Invite.
	Invitations []Invitation `json:"invitations,omitempty"`
}

// Failure is a line that the cluster rejected.
type Failure struct {
	Line int    `json:"line"` // 0 for an export
	Room string `json:"room"`
	Why  string `json:"why"`
}

// Client is the part of [client.Client] that a Sender uses.
type Client interface {
	Send(ctx context.Context, m client.Message, done func(client.Ack, error))
}

// Sender sends the events of a validated file, in order within each room.
type Sender struct {
	client Client

	mu       sync.Mutex
	answered *sync.Cond // signaled when a send completes
	inFlight int
	rooms    map[string]*sentRoom
	result   Result
}

type sentRoom struct {
	inFlight  int
	failed    bool
	mayRetry  bool // an event that a user's has overtaken ends this attempt, and is no failure
	overtaken bool
	seqs      []uint64 // by number in the model; 0 until acknowledged, or if the room added no event
}

// NewSender returns a sender for one import.
func NewSender(c Client) *Sender {
	s := &Sender{client: c, rooms: map[string]*sentRoom{}, result: Result{Failed: []Failure{}}}
	s.answered = sync.NewCond(&s.mu)
	return s
}

// Run sends all events and waits for their outcomes. Rejected events are in [Sender.Result].
func (s *Sender) Run(ctx context.Context, src *Source, opts Options) error {
	p, err := newPlanner(src, opts)
	for err == nil {
		var events []*event
		events, err = p.next(ctx)
		for _, e := range events {
			s.send(ctx, e)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for s.inFlight > 0 {
		s.answered.Wait()
	}
	if err == io.EOF {
		return context.Cause(ctx)
	}
	return err
}

// Result returns the outcome so far. It is safe to call during Run.
func (s *Sender) Result() Result {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Rooms = len(s.rooms)
	return s.result
}

// begin starts an attempt to continue a room that has head events.
func (s *Sender) begin(room string, head uint64, mayRetry bool) {
	r := &sentRoom{seqs: make([]uint64, head+1), mayRetry: mayRetry}
	for i := range r.seqs {
		r.seqs[i] = uint64(i)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rooms[room] = r
}

// countPresent counts events that need not be sent.
func (s *Sender) countPresent(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.result.Present += max(n, 0)
}

// skip passes over an event that no other refers to.
func (s *Sender) skip(e *event) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rooms[e.Room]
	r.seqs = append(r.seqs, 0)
}

// send starts to send an event. It returns false if the room has failed.
func (s *Sender) send(ctx context.Context, e *event) bool {
	r, ok := s.prepare(e)
	if ok {
		s.client.Send(ctx, e.Message, func(ack client.Ack, err error) { s.answer(r, e, ack, err) })
	}
	return ok
}

// complete records the outcome of an event without sending it.
func (s *Sender) complete(e *event, ack client.Ack, err error) {
	if r, ok := s.prepare(e); ok {
		s.answer(r, e, ack, err)
	}
}

func (s *Sender) answer(r *sentRoom, e *event, ack client.Ack, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inFlight--
	r.inFlight--
	s.record(r, e, ack, err)
	s.answered.Broadcast()
}

// flush waits for the outcomes of a room after begin. It returns false if the room has failed.
func (s *Sender) flush(room string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rooms[room]
	for r.inFlight > 0 {
		s.answered.Wait()
	}
	return !r.failed
}

// finish ends an attempt and frees its memory. It reports whether the room needs another.
func (s *Sender) finish(room string) (overtaken bool) {
	s.flush(room)
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rooms[room]
	r.seqs = nil
	return r.overtaken
}

// prepare translates the references of an event, and reports whether to send it.
func (s *Sender) prepare(e *event) (*sentRoom, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.rooms[e.Room]
	if r == nil {
		r = &sentRoom{seqs: []uint64{0}}
		s.rooms[e.Room] = r
	}
	if r.failed {
		return nil, false
	}
	d := e.Detail
	for d.Target < d.Upto && s.await(r, d.Target) == 0 { // a range shrinks to the events that the room added
		d.Target++
	}
	for d.Target < d.Upto && s.await(r, d.Upto) == 0 {
		d.Upto--
	}
	for _, ref := range [...]*uint64{&d.ReplyTo, &d.Thread, &d.Target, &d.Upto} {
		if *ref == 0 {
			continue
		}
		if *ref = s.await(r, *ref); *ref == 0 {
			s.fail(r, e, "the event refers to a line that added no event to the room")
		}
	}
	if r.failed {
		return nil, false
	}
	if e.number != 0 {
		r.seqs = append(r.seqs, 0)
	}
	s.inFlight++
	r.inFlight++
	return r, true
}

// await returns the seq that the room gave to an event, or 0 if it gave none. s.mu is held.
func (s *Sender) await(r *sentRoom, number uint64) uint64 {
	for r.seqs[number] == 0 && r.inFlight > 0 {
		s.answered.Wait()
	}
	return r.seqs[number]
}

// record counts the outcome of a send. s.mu is held.
func (s *Sender) record(r *sentRoom, e *event, ack client.Ack, err error) {
	rejected, isRejected := errors.AsType[*client.Rejected](err)
	switch {
	case e.exclusive && isTaken(err):
		s.fail(r, e, "the room exists and may have other readers, so nothing was added to it: choose other room IDs with --room-prefix")
	case isRejected && e.changesNothing(rejected.Err.Code), err == nil && ack.Duplicate:
		s.result.Present++
	case isRejected && r.mayRetry && rejected.Err.Code == wire.CodeTooOld:
		r.overtaken, r.failed = r.overtaken || !r.failed, true
	case isRejected:
		s.fail(r, e, rejected.Err.Error())
	case err != nil:
		s.fail(r, e, fmt.Sprintf("%v (run the same command again to resume)", err))
	default:
		s.result.Events++
	}
	if err == nil && e.number != 0 {
		r.seqs[e.number] = ack.Seq
	}
}

// fail stops the import of a room. s.mu is held.
func (s *Sender) fail(r *sentRoom, e *event, why string) {
	if r.failed {
		return
	}
	r.failed = true
	if s.result.Failures++; len(s.result.Failed) < maxFailures {
		s.result.Failed = append(s.result.Failed, Failure{e.position.Line, e.Room, why})
	}
}
