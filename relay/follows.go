package relay

import (
	"context"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxSeq bounds the positions that are followed: JSON carries no greater number exactly.
const maxSeq = 1<<53 - 1

// follow makes a cursor at once, so that an Unfollow right behind finds it. The rest is not
// for the goroutine that reads: what is called there deepens a stack that is kept.
func (s *Session) follow(id uint64, f *wire.Follow) {
	c, err := s.reserve(id)
	if err == nil {
		if err = s.mayAsk(); err != nil {
			s.abandon(c)
		}
	}
	if err != nil {
		s.replyError(id, err)
		return
	}
	s.answer(id, func(ctx context.Context) (*wire.Frame, error) { return nil, s.start(ctx, c, f) })
}

// start answers a follow and begins it. On a stream that carries both, the answer comes
// before the first event; signals may come before it.
func (s *Session) start(ctx context.Context, c *cursor, f *wire.Follow) error {
	head, err := s.meet(ctx, c, f)
	var entry Entry
	if err == nil && head.Guarded && s.cfg.Peer.Reader() != "" {
		c.guarded = true
		entry, err = s.cfg.Backend.Admit(ctx, s.cfg.Peer, c.topic.id)
		c.barred = entry.Barred
	}
	if err == nil && !c.barred {
		err = s.tooFar(f, head)
	}
	if err != nil {
		s.abandon(c)
		return err
	}
	life, current := c.topic.meet(head.Seq > 0 || f.Epoch > 0, head.Epoch)
	if !current || f.Epoch > head.Epoch {
		s.abandon(c)
		return wire.Errorf(wire.CodeUnavailable, "this node has not learned the new epoch of room %q yet", c.topic.id.Room).After(readAgain)
	}
	c.early = head.Seq == 0 && s.cfg.Peer.Reader() != ""
	c.position = c.topic.position(f.AfterSeq, life)
	if f.FromHead || c.early { // who has read a room of which this node knows nothing may have been put out since
		c.after = head.Seq
	}
	if c.guarded { // what has changed since they were admitted stands behind that
		c.after = min(c.after, entry.Upto)
	}
	if entry.First > 0 { // who misses what is before gets it from history, without the texts
		c.after = max(c.after, entry.First-1)
	}
	if c.barred { // what is said is what a room says that does not exist
		c.after, head.Seq = entry.Upto, 0
	}
	s.mu.Lock()
	c.entered, c.first, c.silenced = !c.barred, entry.First, entry.Silenced
	if c.silenced {
		s.inside = room.ID{} // it may have been admitted before the block
	}
	s.mu.Unlock()
	unheard := s.listen(c, f.Signals && !c.barred && !entry.Silenced)
	s.reply(&wire.Frame{Id: c.follow, Body: &wire.Frame_Followed{Followed: &wire.Followed{
		Recovered: f.FromHead || f.Epoch == 0 || f.Epoch == head.Epoch, HeadSeq: head.Seq, Epoch: head.Epoch, NoSignals: unheard,
	}}})
	s.watch(c, f.Pending && !c.barred)
	if s.cfg.Events == nil && s.replies.Flush(s.ctx) != nil {
		return nil // the session ends
	}
	s.enqueue(c)
	return nil
}

// tooFar refuses to stream to a user what a room has said in months: who was away for long reads
// the newest pages first. Servers and nodes may need all.
func (s *Session) tooFar(f *wire.Follow, head Head) error {
	if f.FromHead || s.cfg.Peer.Reader() == "" || f.Epoch > 0 && f.Epoch != head.Epoch || head.Seq <= f.AfterSeq+wire.FollowsBack {
		return nil
	}
	e := wire.Errorf(wire.CodeTooFar, "room %q has %d events after seq %d, and a subscription replays at most %d: read the history instead", f.Room, head.Seq-f.AfterSeq, f.AfterSeq, wire.FollowsBack)
	e.HeadSeq = head.Seq
	return e
}

// duty is what the asker counts on this node for: clients for nothing.
func (s *Session) duty(f *wire.Follow) Duty {
	switch {
	case s.cfg.Peer.Node == "":
		return 0
	case f.ToReplica:
		return 2
	case f.AsRelay:
		return 1
	}
	return 0
}

// reserve takes a place among the session's follows.
func (s *Session) reserve(id uint64) (*cursor, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.follows == nil:
		return nil, context.Cause(s.ctx)
	case len(s.follows) >= s.cfg.Limits.Follows:
		e := wire.Errorf(wire.CodeTooMany, "a session can subscribe to at most %d rooms", s.cfg.Limits.Follows)
		e.Limit = uint64(s.cfg.Limits.Follows)
		return nil, e
	case id == 0 || s.follows[id] != nil:
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid subscription ID %d: must be unused and not 0", id)
	}
	c := &cursor{session: s, follow: id}
	s.follows[id] = c
	return c, nil
}

// meet gives a cursor a hold on its topic before the head is read, so that nothing is missed
// between that and the first event.
func (s *Session) meet(ctx context.Context, c *cursor, f *wire.Follow) (Head, error) {
	where, err := s.roomID(f.App, f.Room)
	if err == nil && f.AfterSeq > maxSeq {
		err = wire.Errorf(wire.CodeBadRequest, "invalid after_seq %d: out of range", f.AfterSeq)
	}
	if err != nil {
		return Head{}, err
	}
	t, err := s.cfg.Hub.acquire(where, s.duty(f), s.cfg.Peer.Node == "")
	if err != nil {
		return Head{}, err
	}
	s.mu.Lock()
	ended := c.ended
	if !ended {
		c.topic = t
	}
	s.mu.Unlock()
	if ended {
		s.cfg.Hub.release(t, s.cfg.Peer.Node == "")
		return Head{}, wire.Errorf(wire.CodeBadRequest, "subscription %d was cancelled before it started", c.follow)
	}
	if err := s.may("Follow", where); err != nil { // a Refresh may have come since it was asked for
		return Head{}, err
	}
	return t.heads.ask(ctx, t)
}

// abandon takes a reserved follow back.
func (s *Session) abandon(c *cursor) {
	s.mu.Lock()
	if s.follows[c.follow] == c { // else another one has the id by now
		delete(s.follows, c.follow)
	}
	s.mu.Unlock()
	s.drop(c)
}

func (s *Session) unfollow(id uint64) {
	s.mu.Lock()
	c := s.follows[id]
	s.mu.Unlock()
	if c != nil {
		s.abandon(c)
		return
	}
	s.endReads(func(read uint64, _ *streamRead) bool { return read == id }, nil)
}
