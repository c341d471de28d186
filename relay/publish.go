package relay

import (
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/internal/feature/rooms/spelling"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func (s *Session) publish(id uint64, p *wire.Publish) {
	user, err := s.actingUser(p.ActAs)
	if err != nil {
		s.refuse(id, err)
		return
	}
	if err := s.authorizeImport(p.Detail.GetSentMs(), p.Room); err != nil {
		s.refuse(id, err)
		return
	}
	if p.Ack > wire.AckLevel_ACK_LEVEL_GEO {
		s.refuse(id, wire.Errorf(wire.CodeBadRequest, "unknown ack level %d", p.Ack))
		return
	}
	if err := s.checkPublish(p, user); err != nil {
		s.refuse(id, err)
		return
	}
	access, reserved := room.Access(0), s.reserved(p.Room)
	if reserved && (p.Kind == wire.Kind_KIND_CREATE || p.Kind == wire.Kind_KIND_DELETE) {
		s.refuse(id, errReserved(p.Room))
		return
	}
	passedOn := s.actsAs(p.ActAs) && p.Kind != wire.Kind_KIND_CREATE && s.isReservedID(p.Room)
	if s.cfg.Peer.Guest || reserved || passedOn {
		access = room.Members // so that the send creates no room
	}
	if m := p.Detail.GetMentions(); m != nil && m.SizeVT() == 0 && p.Kind != wire.Kind_KIND_EDIT {
		p.Detail.Mentions = nil // only in an edit does an empty list differ from none
	}
	c := room.Command{
		ID: room.ID{App: s.cfg.Peer.App, Room: p.Room}, User: user, ClientMsgID: p.ClientMsgId,
		Kind: room.Kind(p.Kind), Type: p.Type, Content: p.Content, Trace: string(p.Trace), Detail: p.Detail.Room().WithoutNodeFields(),
		Rank: s.rank(p.Kind, p.Room, p.ActAs), Access: access,
		Sender: s.cfg.Peer.User, Caller: s.callerOf(p.Attempt, p.ActAs),
	}
	if p.Detail.GetSentMs() != 0 { // imported history does not depend on current membership
		c.Rank = room.Owner
	}
	if c.Kind == room.Edit && p.Detail.GetMentions() == nil {
		c.Options = room.KeepMentions
	}
	s.send(id, p.Attempt, p.Ack, c)
}

// checkPublish refuses a misspelled setting, and keeps a backend that acts as a user from what no
// user may do, whatever their role. Imported history has already happened.
func (s *Session) checkPublish(p *wire.Publish, user string) error {
	acts := s.actsAs(p.ActAs)
	switch {
	case p.Detail.GetSentMs() != 0:
	case p.Kind == wire.Kind_KIND_SET && acts && p.Detail.GetKey() == room.SettingHold:
		return wire.Errorf(wire.CodeForbidden, "user %q cannot set or remove a hold on a room: omit act_as", user)
	case p.Kind == wire.Kind_KIND_SET:
		return spelling.CheckSetting(p.Detail.GetKey(), p.Content)
	case p.Kind == wire.Kind_KIND_DELETE && acts && s.isReservedID(p.Room):
		return wire.Errorf(wire.CodeForbidden, "user %q cannot delete the reserved room %q: omit act_as", user, p.Room)
	}
	return nil
}

// authorizeImport allows imported history only from a backend that may manage the room, because the
// original senders' permissions are not checked.
func (s *Session) authorizeImport(sentMs int64, to string) error {
	if sentMs == 0 || s.cfg.Peer.ActAs && s.peer.Load().Grants(grant.Manage, to) {
		return nil
	}
	return wire.Errorf(wire.CodeForbidden, "importing history requires a token that can act as other users and manage the room")
}

// rank returns the role that the token gives regardless of membership. A backend that may manage
// the room is an owner. When it acts as a user it has only that user's rights, except in a join,
// which is how a backend adds a member.
func (s *Session) rank(kind wire.Kind, name, actAs string) room.Role {
	switch p := s.peer.Load(); {
	case !p.ActAs, s.actsAs(actAs) && kind != wire.Kind_KIND_JOIN, !p.Grants(grant.Manage, name):
		return 0
	}
	return room.Owner
}

func (s *Session) create(id uint64, c *wire.Create) {
	user, err := s.actingUser(c.ActAs)
	if err != nil {
		s.refuse(id, err)
		return
	}
	if err := s.authorizeImport(c.SentMs, c.Room); err != nil {
		s.refuse(id, err)
		return
	}
	if s.reserved(c.Room) {
		s.refuse(id, errReserved(c.Room))
		return
	}
	made := &wire.Detail{SentMs: c.SentMs, Encrypted: c.Encrypted}
	s.send(id, c.Attempt, wire.AckLevel_ACK_LEVEL_COMMITTED, room.Command{
		ID: room.ID{App: s.cfg.Peer.App, Room: c.Room}, User: user, ClientMsgID: c.ClientMsgId,
		Kind: room.Create, Access: room.Access(c.Access), Detail: made.Room(),
		Sender: s.cfg.Peer.User, Caller: s.callerOf(c.Attempt, c.ActAs),
	})
}

// callerOf returns the Caller of a command. Only the reading goroutine calls it.
func (s *Session) callerOf(attempt uint32, actAs string) *origin.Caller {
	last, peer, acts := s.caller, s.peer.Load(), s.actsAs(actAs)
	if last != nil && last.Attempt == attempt && last.Peer == peer && last.ActsAs == acts {
		return last
	}
	s.caller = &origin.Caller{Origin: origin.Origin{Attempt: attempt}, Peer: peer, ActsAs: acts}
	_, carriesCalls := s.cfg.Replies.(origin.CallStream)
	if last == nil || carriesCalls && last.Attempt != attempt {
		s.caller.Scope = origin.NewScope()
	} else {
		s.caller.Scope = last.Scope
	}
	return s.caller
}

// actsAs reports whether a backend names a user. Its own ID is no exception, since a person can have it.
func (s *Session) actsAs(actAs string) bool { return s.cfg.Peer.ActAs && actAs != "" }

// actingUser returns the user of a send: the token's user, or actAs if the token allows it.
func (s *Session) actingUser(actAs string) (string, error) {
	switch {
	case actAs == "" || actAs == s.cfg.Peer.User:
		return s.cfg.Peer.User, nil
	case !s.cfg.Peer.ActAs:
		err := wire.Errorf(wire.CodeForbidden, "the token does not allow acting as %q", actAs)
		s.reportDenied("act_as", err)
		return "", err
	}
	if room.OfMesh(actAs) {
		return "", wire.Errorf(wire.CodeForbidden, "the user ID %q is reserved for the system", actAs)
	}
	return actAs, nil
}

// send admits a command and passes it to the backend. The response is asynchronous.
func (s *Session) send(id uint64, attempt uint32, level wire.AckLevel, c room.Command) {
	if err := c.Validate(); err != nil {
		s.refuse(id, refused(err))
		return
	}
	if level == wire.AckLevel_ACK_LEVEL_ACCEPTED && c.UsesE2EE() { // only the sender can encrypt it again for a later generation
		s.refuse(id, wire.Errorf(wire.CodeEncrypted, "an end-to-end encrypted %v cannot have the ack level accepted", c.Kind))
		return
	}
	if level == wire.AckLevel_ACK_LEVEL_ACCEPTED && c.Detail.Merged() { // nobody would learn whom it has skipped
		s.refuse(id, wire.Errorf(wire.CodeBadRequest, "a join of several users cannot have the ack level accepted"))
		return
	}
	if level != wire.AckLevel_ACK_LEVEL_GEO && s.cfg.Defers != nil && s.cfg.Defers(c.ID, c.Kind) {
		level = wire.AckLevel_ACK_LEVEL_ACCEPTED
	}
	generation, now := s.cfg.Backend.Moment(), time.Now()
	level, err := s.admit(&c, attempt, level, now)
	if err != nil {
		s.refuse(id, err)
		return
	}
	c.Trace = s.cfg.Admission.trace(&c, !s.cfg.Peer.Operator)
	end := func(ack *wire.Ack, err error) {
		if err == nil && !ack.GetDuplicate() {
			s.cfg.Account.countCommitted(countsAsMessage(c.Kind))
		}
		if s.cfg.Peer.ActAs && c.Rank == 0 && c.Kind != room.Create {
			err = explainNotFound(err, c.User)
		}
		if c.Kind == room.Create {
			s.confirmCreate(c.ID.Room, err)
		}
		s.complete(c.ID, attempt, level, err)
		s.cfg.Admission.complete(c.ID.App, now, err)
		s.acked(id, ack, err)
	}
	done := func(ack *wire.Ack, err error) {
		if err != nil || level != wire.AckLevel_ACK_LEVEL_GEO {
			end(ack, err)
			return
		}
		s.cfg.Backend.Spread(c.ID, func(spread bool) {
			if spread {
				ack.Level = wire.AckLevel_ACK_LEVEL_GEO
			}
			end(ack, nil)
		})
	}
	if level == wire.AckLevel_ACK_LEVEL_ACCEPTED {
		s.cfg.Backend.Accept(c, generation, done, s.late.callback(id))
	} else {
		s.cfg.Backend.Publish(c, generation, done)
	}
}

// lateAcks delivers the final results of early-accepted sends to their session, if it is still
// open. A node may hold a send for days, and must not retain the session that long.
type lateAcks struct{ session atomic.Pointer[Session] }

// callback returns a function that delivers the final result of the send with this frame ID.
func (l *lateAcks) callback(id uint64) func(*wire.Ack, error) bool {
	return func(ack *wire.Ack, err error) bool {
		s := l.session.Load()
		if s != nil {
			s.acked(id, ack, err)
		}
		return s != nil
	}
}

// refuse counts a rejected send and responds with err.
func (s *Session) refuse(id uint64, err error) {
	s.cfg.Admission.refuse(err)
	s.replyError(id, err)
}

// admit checks the session's own limits first, so that a session over them uses none of the shared
// budgets. It returns the ack level to use.
func (s *Session) admit(c *room.Command, attempt uint32, level wire.AckLevel, now time.Time) (wire.AckLevel, error) {
	s.mu.Lock()
	s.creates.restrict(c)
	s.forgetAbsent(c.ID.Room)
	level, err := s.sends.admit(c.ID.Room, attempt, level, c.Detail.Imported(), now)
	s.mu.Unlock()
	if err != nil {
		return level, err
	}
	if err = s.cfg.Account.admit(s.cfg.Peer.Reader(), now, isCleanup(c)); err == nil {
		err = s.cfg.Admission.admitEvent(c.ID, c.User, c.Detail.Imported(), now)
	}
	if err != nil {
		s.complete(c.ID, attempt, level, err)
		return level, err
	}
	return level, nil
}

func (s *Session) complete(id room.ID, attempt uint32, level wire.AckLevel, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sends.complete(id.Room, attempt, level, err)
}

func (s *Session) acked(id uint64, ack *wire.Ack, err error) {
	if err != nil {
		s.replyError(id, err)
		return
	}
	s.reply(&wire.Frame{Id: id, Body: &wire.Frame_Ack{Ack: ack}})
}

// propose handles a command that another node forwards to a group. It applies no limit: the
// sender's edge did, and the group's queue is bounded. After a transient failure, later proposals
// of the same attempt fail too, to keep the order.
func (s *Session) propose(id uint64, p *wire.Propose) {
	s.proposing.Lock()
	defer s.proposing.Unlock()
	s.mu.Lock()
	early := s.proposals.refuses(p.Group, p.Attempt)
	s.mu.Unlock()
	if early {
		s.replyError(id, wire.Errorf(wire.CodeOutOfOrder, "an earlier command for group %d failed", p.Group))
		return
	}
	var submitted atomic.Bool
	defer submitted.Store(true)
	s.cfg.Backend.Propose(p.Group, p.Command, func(ack *wire.Ack, err error) {
		if err != nil && wire.AsError(err).HoldsUp() {
			s.mu.Lock()
			s.proposals.failed(p.Group, p.Attempt)
			s.mu.Unlock()
			// The next proposal may have passed the check above. The group refuses it only until this
			// callback returns.
			if submitted.Load() {
				s.proposing.Lock()
				defer s.proposing.Unlock()
			}
		}
		s.acked(id, ack, err)
	})
}
