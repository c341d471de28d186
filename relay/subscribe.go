package relay

import (
	"cmp"
	"context"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxSeq is the highest position that a subscription accepts: JSON has no larger exact integers.
const maxSeq = 1<<53 - 1

// subscribe registers the cursor at once, so that an Unfollow right behind finds it. The rest runs
// on another goroutine, to keep the long-lived reader's stack small.
func (s *Session) subscribe(id uint64, f *wire.Follow) {
	c, err := s.reserve(id)
	if err == nil {
		if err = s.acquireRequest(); err != nil {
			s.abandon(c)
		}
	}
	if err != nil {
		s.replyError(id, err)
		return
	}
	s.respond(id, func(ctx context.Context) (*wire.Frame, error) { return nil, s.start(ctx, c, f) })
}

// start responds to a Follow frame and starts delivery. If replies and events share a stream, the
// response precedes the first event. Signals may precede the response.
func (s *Session) start(ctx context.Context, c *cursor, f *wire.Follow) error {
	live, startList := s.prepareList(ctx, f)
	absent := s.takeAbsent(f)
	head, err := s.attach(ctx, c, f, absent)
	var entry Entry
	c.limited = s.cfg.Limited != nil && s.cfg.Limited()
	if absent != nil {
		c.guarded, entry.Receipts = true, true
	} else if err == nil && (c.limited || head.Guarded && s.cfg.Peer.Reader() != "") {
		c.guarded = true
		entry, err = s.cfg.Backend.Admit(ctx, s.cfg.Peer, c.topic.id)
		c.denied, c.public = entry.Barred, !head.Guarded && !entry.Barred && head.Seq >= entry.Upto
	}
	valid := true
	if err == nil && !c.denied {
		head, valid, err = s.checkCursor(ctx, c.topic, f, head)
	}
	if err == nil && !c.denied && valid {
		err = s.checkReplayLimit(f, head)
	}
	if err != nil {
		if s.startPendingOnly(c, f, err) {
			return nil
		}
		s.abandon(c)
		return err
	}
	generation, current := c.topic.checkEpoch(head.Seq > 0 || f.Epoch > 0, head.Epoch)
	if !current || f.Epoch > head.Epoch && valid {
		s.abandon(c)
		return wire.Errorf(wire.CodeUnavailable, "this node has not learned the new epoch of room %q yet", c.topic.id.Room).After(readRetryDelay)
	}
	s.place(c, f, head, entry, generation)
	if !valid { // its events are of no use to the subscriber, and were not limited
		c.after = max(c.after, min(head.Seq, cmp.Or(entry.Upto, head.Seq)))
	}
	recovered := valid && (f.FromHead || f.Epoch == 0 || f.Epoch == head.Epoch)
	if c.denied && c.limited { // the node's subscribers may have missed the event that ended their access
		c.after, recovered = entry.Upto, recovered && (f.FromHead || f.AfterSeq >= head.Seq)
	} else if c.denied { // respond as if the room did not exist
		c.after, head.Seq = entry.Upto, 0
	}
	if c.denied {
		head.MsgID = ""
	}
	s.recordAccess(c, entry, head)
	if s.asksEarly(f) && !c.denied && !c.limited {
		c.topic.addEarlyReader(c)
	}
	noSignals := s.listen(c, f.Signals && !c.denied && !entry.Silenced)
	s.reply(&wire.Frame{Id: c.follow, Body: &wire.Frame_Followed{Followed: &wire.Followed{
		Recovered: recovered, HeadSeq: head.Seq, Epoch: head.Epoch, NoSignals: noSignals, List: live, HeadMsgId: head.MsgID,
	}}})
	s.watch(c, f.Pending && !c.denied && !c.limited)
	s.watchList(c, startList)
	s.keepChecking(c, entry)
	if s.cfg.Events == nil && s.replies.Flush(s.ctx) != nil {
		return nil // the session ends
	}
	s.enqueue(c)
	return nil
}

// place sets the position from which a new subscription is delivered.
func (s *Session) place(c *cursor, f *wire.Follow, head Head, entry Entry, generation uint64) {
	// The access check may have gone to a new replica, which lacks the room and so refuses nobody.
	c.early = head.Seq == 0 && s.cfg.Peer.Reader() != "" || c.guarded && entry.Upto == 0
	c.position = c.topic.position(f.AfterSeq, generation)
	c.ahead = head.Seq == 0 && f.AfterSeq > 0 && !f.FromHead && !c.denied
	if f.FromHead || c.early || c.ahead { // if the room is unknown here, an earlier reader may have been removed since
		c.after = head.Seq
	}
	if c.guarded { // do not skip access changes made after the check
		c.after = min(c.after, entry.Upto)
	} else if s.cfg.Peer.Reader() != "" && c.after > head.Seq { // a public room can ban, or become private
		c.known, c.after = c.after, head.Seq
	}
	if entry.First > 0 { // earlier events are available from history, without their text
		c.after = max(c.after, entry.First-1)
	}
}

// recordAccess stores the result of a new subscription's access check.
func (s *Session) recordAccess(c *cursor, entry Entry, head Head) {
	checked := entry.Upto
	if known, _ := c.topic.moderatedAt(s.cfg.Peer.User); known == 0 {
		checked = max(checked, head.Seq)
	}
	s.mu.Lock()
	if s.firstSubscribed.IsZero() && s.cfg.Peer.Node == "" {
		s.firstSubscribed = time.Now()
		s.cfg.Hub.pump.storm.subscribed(s.firstSubscribed)
	}
	c.admitted, c.first, c.silenced, c.checked = !c.denied, entry.First, entry.Silenced || entry.Muted, checked
	if c.silenced {
		s.admittedRoom = room.ID{} // it may have been admitted before the block
	}
	s.mu.Unlock()
}

// checkReplayLimit rejects a user's subscription that is more than wire.FollowsBack events behind.
// Such a client should read the newest history pages first. Backends and nodes are exempt.
func (s *Session) checkReplayLimit(f *wire.Follow, head Head) error {
	if f.FromHead || s.cfg.Peer.Reader() == "" || f.Epoch > 0 && f.Epoch != head.Epoch || head.Seq <= f.AfterSeq+wire.FollowsBack {
		return nil
	}
	e := wire.Errorf(wire.CodeTooFar, "room %q has %d events after seq %d, and a subscription replays at most %d: read the history instead", f.Room, head.Seq-f.AfterSeq, f.AfterSeq, wire.FollowsBack)
	e.HeadSeq = head.Seq
	return e
}

// duty returns the relay role that f requests from this node. It is 0 for clients.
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

// reserve registers a new cursor under id, within Limits.Follows.
func (s *Session) reserve(id uint64) (*cursor, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.subs == nil:
		return nil, context.Cause(s.ctx)
	case len(s.subs) >= s.cfg.Limits.Follows:
		e := wire.Errorf(wire.CodeTooMany, "a session can subscribe to at most %d rooms", s.cfg.Limits.Follows)
		e.Limit = uint64(s.cfg.Limits.Follows)
		return nil, e
	case id == 0 || s.subs[id] != nil:
		return nil, wire.Errorf(wire.CodeBadRequest, "invalid subscription ID %d: must be unused and not 0", id)
	}
	c := &cursor{session: s, follow: id}
	s.subs[id] = c
	return c, nil
}

// attach acquires the cursor's topic and then reads the room's head. In that order, no event
// between the head and the first delivery is missed.
func (s *Session) attach(ctx context.Context, c *cursor, f *wire.Follow, absent *absentRoom) (Head, error) {
	where, err := s.roomID(f.App, f.Room)
	if err == nil && f.AfterSeq > maxSeq {
		err = wire.Errorf(wire.CodeBadRequest, "invalid after_seq %d: out of range", f.AfterSeq)
	}
	if err != nil {
		return Head{}, err
	}
	t, err := s.cfg.Hub.acquireFor(where, s.duty(f), s.cfg.Peer.Node == "", s.asksEarly(f))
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
	if err := s.may("Follow", where); err != nil { // the token may have been refreshed meanwhile
		return Head{}, err
	}
	if absent != nil {
		return Head{Epoch: absent.epoch, Guarded: true}, nil
	}
	return t.heads.get(ctx, t)
}

// abandon unregisters and releases a reserved cursor.
func (s *Session) abandon(c *cursor) {
	s.mu.Lock()
	if s.subs[c.follow] == c { // otherwise the ID has been reused
		delete(s.subs, c.follow)
	}
	s.mu.Unlock()
	s.drop(c)
}

func (s *Session) unsubscribe(id uint64) {
	s.mu.Lock()
	c := s.subs[id]
	s.mu.Unlock()
	if c != nil {
		s.abandon(c)
		return
	}
	s.endReads(func(read uint64, _ *streamRead) bool { return read == id }, nil)
}
