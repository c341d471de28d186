package room

import "strings"

// The effect of a command depends only on its event and on earlier events, so that replaying the
// events rebuilds the same room. The sender's rights and the time limits only decide whether there
// is an event.

// applyRules checks c and applies it to s. ts is the time that the event will have. The result is
// the user whose membership state has changed; its User is empty if there is none.
func (s *State) applyRules(c *Command, ts int64, f Facts) (Person, *Refusal) {
	if r := c.checkCallStart(f); r != nil {
		return Person{}, r
	}
	if r := s.checkStarted(c, f); r != nil {
		return Person{}, r
	}
	if s.Access == 0 {
		if person, r := s.create(c); r != nil || c.Kind != Later && c.Kind != Ban {
			return person, r
		}
	}
	if s.Deleted {
		return Person{}, refuseDeleted(c.ID)
	}
	if c.Kind == Create {
		return Person{}, refuse(CodeExists, "room %s already exists", c.ID.Room)
	}
	if c.Kind.isMessage() && c.Detail == nil && !s.Marked && !s.Archived && s.Slow == 0 && s.Needs(Message) <= Outsider {
		return Person{}, nil // nothing needs to be looked up
	}
	command := *c // a copy, so that c does not escape to the heap on the fast path above
	me := actor{Standing: s.standing(c.ID, c.User, f.Standing), Command: &command, ts: ts, facts: f}
	me.effectiveRole = max(me.Role, c.Rank)
	if r := s.checkArchived(&me); r != nil {
		return Person{}, r
	}
	switch {
	case c.Kind == Join:
		return s.join(&me)
	case c.Kind == Leave:
		return s.leave(&me)
	case c.Kind.isMessage():
		return s.send(&me)
	case c.Kind == Set:
		return Person{}, s.set(&me)
	case c.Kind.isInboxState():
		return Person{}, s.checkRole(&me, c.Kind)
	case c.Kind == Later:
		return Person{}, s.schedule(&me)
	case c.Kind == Recall, c.Kind == Expire:
		return Person{}, s.recall(&me)
	case c.Kind == Describe:
		return Person{}, s.describe(&me)
	case c.Kind == FollowThread:
		return Person{}, s.checkFollow(&me)
	case c.Kind == Commit:
		return Person{}, s.admitCommit(&me)
	case c.Kind == Delete:
		return Person{}, s.deleteRoom(&me)
	case c.Kind != Edit && c.Detail.Subject != "":
		return s.moderate(&me)
	}
	return Person{}, s.changeMessage(&me)
}

// actor is the sender of a command, with everything needed to authorize it.
type actor struct {
	Standing
	*Command
	effectiveRole Role // the higher of the role in the room and the token's rank
	ts            int64
	facts         Facts
}

// standing returns a user's membership state. A private room's ID determines its members.
func (s *State) standing(id ID, user string, known func(string) Standing) Standing {
	if s.Access != Direct && s.Access != Inbox {
		return known(user)
	}
	if _, in := Private(id.Room, user); in {
		return Standing{Role: Member}
	}
	return Standing{Role: Outsider}
}

// checkRole refuses a sender who lacks the role for a kind of command.
func (s *State) checkRole(me *actor, k Kind) *Refusal {
	need := s.Needs(k)
	switch {
	case me.effectiveRole >= need:
		return nil
	case me.effectiveRole == Banned:
		return refuseBanned(me.User, me.ID)
	case me.effectiveRole < s.Needs(Reading):
		return refuseMissing(me.ID)
	case need == nobody:
		return refuse(CodeForbidden, "%v is not allowed in %v rooms", k, s.Access)
	case need == Member:
		return refuse(CodeNotMember, "%s is not a member of %s", me.User, me.ID.Room)
	}
	return refuse(CodeForbidden, "%v requires the role %v in %s, but %s has the role %v", k, need, me.ID.Room, me.User, me.effectiveRole)
}

// refuseMissing is the refusal both for a room that does not exist and for one that the sender may
// not read, so that the sender cannot distinguish them.
func refuseMissing(id ID) *Refusal { return refuse(CodeNotFound, "room %s does not exist", id.Room) }

// create initializes a room from its first command.
func (s *State) create(c *Command) (Person, *Refusal) {
	refers := c.Detail != nil && c.Kind != Later && (c.Detail.Thread != 0 || c.Detail.ReplyTo != 0)
	reserved := c.Access == Direct || c.Access == Inbox || strings.HasPrefix(c.ID.Room, directPrefix) || strings.HasPrefix(c.ID.Room, inboxPrefix)
	access, a, b := private(c.ID.Room)
	switch {
	case access != 0 && (c.User != a && c.User != b || !access.createdBy(c) || c.updatesLastSeen()): // a last-seen update must not recreate an erased inbox
		return Person{}, refuseMissing(c.ID)
	case access == 0 && reserved:
		return Person{}, refuse(CodeBadRequest, "room ID %s does not match the users of the direct conversation", c.ID.Room)
	case c.Kind == Create:
		s.Access, s.Members = c.Access, 1
		s.Encrypted = c.Detail != nil && c.Detail.Encrypted
		s.HidesHistory = s.Encrypted
		return Person{c.User, Standing{Role: Owner, Joined: 1}}, nil
	case access == 0 && (c.Access != Open || c.Kind > Create):
		return Person{}, refuseMissing(c.ID)
	case refers:
		return Person{}, refuse(CodeNotFound, "room %s has no messages yet", c.ID.Room)
	}
	s.Access, s.Encrypted = max(access, Open), c.encryptsDirect()
	if c.Kind == Join {
		s.Members = 1
		return Person{c.User, Standing{Role: Member, Joined: 1}}, s.checkVisibility(c)
	}
	return Person{}, nil
}

// createdBy reports whether c implicitly creates a private room of this type.
func (a Access) createdBy(c *Command) bool {
	if a == Direct {
		return c.Kind.isMessage() || c.blocks() || c.encryptsDirect()
	}
	return a == Inbox && (c.Kind.isInboxState() || c.Kind == Later)
}

func (s *State) join(me *actor) (Person, *Refusal) {
	if r := s.checkVisibility(me.Command); r != nil {
		return Person{}, r
	}
	if me.Role >= Member {
		if s.Access == Open {
			return Person{}, nil
		}
		return Person{}, refuse(CodeAlreadyMember, "%s is already a member of %s", me.User, me.ID.Room)
	}
	if r := s.checkRole(me, Join); r != nil {
		return Person{}, r
	}
	return s.admit(me), nil
}

func (s *State) leave(me *actor) (Person, *Refusal) {
	if me.Detail != nil && me.Detail.Subject != "" {
		return s.erase(me)
	}
	if s.Access == Direct || s.Access == Inbox {
		return Person{}, s.checkRole(me, Leave)
	}
	if me.Role >= Invited { // an invited user declines by leaving
		return s.setRole(me.User, me.Standing, Outsider), nil
	}
	if s.Access == Open {
		return Person{}, nil
	}
	if r := s.checkRole(me, Reading); r != nil {
		return Person{}, r
	}
	return Person{}, refuse(CodeNotMember, "%s is not a member of %s", me.User, me.ID.Room)
}

// setRole gives a user a role and updates the member count.
func (s *State) setRole(user string, is Standing, role Role) Person {
	was := is.Role >= Member
	is.Role = role
	switch {
	case role >= Member && !was:
		s.Members++
		is.Joined = s.Head + 1
	case role < Member && was:
		s.Members--
		is.Joined = 0
	}
	s.Marked = s.Marked || role == Banned
	return Person{user, is}
}

// checkMuted refuses a sender who is muted, or banned from a direct conversation.
func (s *State) checkMuted(me *actor) *Refusal {
	wait := me.Muted - me.ts
	switch {
	case me.effectiveRole >= Moderator:
		return nil
	case s.Access == Direct && s.Marked && me.facts.Standing(me.User).Role == Banned:
		return refuseBanned(me.User, me.ID)
	case wait <= 0:
		return nil
	}
	r := refuse(CodeMuted, "%s is muted in %s", me.User, me.ID.Room)
	r.After = wait
	return r
}

func (s *State) send(me *actor) (Person, *Refusal) {
	r := s.checkRole(me, Message)
	if r == nil {
		r = s.checkMuted(me)
	}
	if r == nil {
		r = s.checkMentionAll(me)
	}
	if r == nil {
		r = s.checkReferences(me)
	}
	if r == nil {
		r = me.checkSingleGroupCall()
	}
	if r != nil || s.Slow == 0 {
		return Person{}, r
	}
	if wait := me.Spoke + int64(s.Slow)*1000 - me.ts; wait > 0 && me.Spoke > 0 && me.effectiveRole < Moderator {
		r := refuse(CodeRateLimited, "%s is in slow mode: each user can send one message every %d s", me.ID.Room, s.Slow)
		r.After, r.Reason = wait, reasonSlowMode
		return Person{}, r
	}
	me.Spoke = me.ts
	return Person{me.User, me.Standing}, nil
}

// checkMentionAll refuses a sender who may not mention everyone. Any sender may mention all
// moderators, admins or owners.
func (s *State) checkMentionAll(me *actor) *Refusal {
	need := s.Needs(Calling)
	if me.Detail == nil || me.Detail.Everyone == 0 || me.Detail.Everyone > Member || me.effectiveRole >= need || me.Kind == Edit && me.Options&KeepMentions != 0 {
		return nil
	}
	return refuse(CodeForbidden, "%severyone requires the role %v in %s, but %s has the role %v: mention users by name instead", settingNeeds, need, me.ID.Room, me.User, me.effectiveRole).
		withReason(reasonMentionEveryone)
}

// checkReferences checks a message's ReplyTo and Thread.
func (s *State) checkReferences(me *actor) *Refusal {
	if me.Detail == nil {
		return nil
	}
	if me.Detail.ReplyTo > s.Head || me.belowFloor(me.Detail.ReplyTo) {
		return refuse(CodeNotFound, "message %d not found in %s", me.Detail.ReplyTo, me.ID.Room)
	}
	if me.Detail.Thread == 0 {
		return nil
	}
	root, _, r := me.message(me.Detail.Thread)
	if r == nil && root.Detail != nil && root.Detail.Thread != 0 {
		r = refuse(CodeBadRequest, "message %d is a reply and cannot start a thread", root.Seq)
	}
	return r
}

// message returns an earlier message, or a refusal if it is missing, deleted or below the sender's floor.
func (me *actor) message(seq uint64) (Event, Fold, *Refusal) {
	e, fold := me.facts.Said(seq)
	if !isLiveMessage(&e, &fold) || me.belowFloor(seq) {
		return e, fold, refuse(CodeNotFound, "message %d not found in %s", seq, me.ID.Room)
	}
	return e, fold, nil
}

// changeMessage checks an Edit, React or Pin, and counts the pins.
func (s *State) changeMessage(me *actor) *Refusal {
	d := me.Detail
	r := s.checkRole(me, me.Kind)
	if r == nil {
		r = s.checkMuted(me)
	}
	if r == nil {
		r = s.checkMentionAll(me)
	}
	if r != nil {
		return r
	}
	e, fold, r := me.message(d.Target)
	switch {
	case r != nil:
	case me.Kind == Edit && e.Detail.origin() != "":
		r = refuse(CodeForbidden, "message %d was forwarded and cannot be edited", d.Target)
	case me.Kind == Edit && (d.Key != "" || e.Detail.CallState(e.Kind) != ""):
		r = me.continuesCall(&e)
	case d.Stream.IsEnd(): // neither the edit window nor the limit of edits may keep a stream open
		r = me.continuesStream(&e)
	case me.Kind == Edit:
		if d.Stream != nil {
			r = me.continuesStream(&e)
		} else {
			r = me.checkAuthor(&e)
		}
		if r == nil && fold.Versions >= EditsOfMessage && !me.replay { // a recalled end looks like any edit
			r = refuse(CodeTooMany, "message %d was edited %d times, which is the limit", d.Target, EditsOfMessage).
				withReason(reasonEditLimit).withLimit(EditsOfMessage)
		} else if r == nil && len(fold.Edits) >= EditsKept-streamReserve(d) && s.hasLegalHold(me) {
			r = refuse(CodeTooMany, "message %d has the maximum number of earlier versions, and the room has a legal hold", d.Target).
				withReason(reasonLegalHold)
		}
	case me.Kind == React:
		r = me.checkReaction(&fold)
	case d.Undo && fold.Pinned == 0:
		r = refuse(CodeConflict, "message %d is not pinned", d.Target)
	case !d.Undo && fold.Pinned != 0:
		r = refuse(CodeConflict, "message %d is already pinned", d.Target)
	case d.Undo:
		s.Pins--
	case s.Pins >= PinsOfRoom:
		r = refuse(CodeTooMany, "%d messages are pinned in %s, which is the limit", s.Pins, me.ID.Room).
			withReason(reasonPinLimit).withLimit(PinsOfRoom)
	default:
		s.Pins++
	}
	return r
}

// checkAuthor refuses a change to e unless the sender wrote it and the time limit has not passed.
func (me *actor) checkAuthor(e *Event) *Refusal {
	switch late := me.ts - e.TS; {
	case me.replay:
		return nil
	case e.User != me.User:
		return refuse(CodeForbidden, "message %d belongs to another user, %s", e.Seq, e.User)
	case me.Within > 0 && late > int64(me.Within)*1000:
		return refuse(CodeTooLate, "message %d is %d s old, and can be changed only within %d s", e.Seq, late/1000, me.Within)
	}
	return nil
}
