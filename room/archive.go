package room

// SettingArchived is the setting that archives a room for everyone. Its only value is
// [ArchivedValue], and removing it reopens the room. Using it needs feature level 7.
//
// Earlier releases stored any value under this name, without an effect. The rule is therefore in
// Detail.Role, which only [Command.ResolveArchive] sets, and [IsRule] does not list it.
const SettingArchived = "archived_for_all"

// ArchivedValue is the value of [SettingArchived] in an archived room.
const ArchivedValue = "true"

// ResolveArchive makes a Set of [SettingArchived] a rule, and reports whether c archives its room.
// Call it before c is encrypted. The error is a *Refusal.
func (c *Command) ResolveArchive() (archives bool, err error) {
	if c.Kind != Set || c.Detail == nil || c.Detail.Key != SettingArchived || c.Content == "" {
		return false, nil
	}
	if c.Content != ArchivedValue {
		return false, refuse(CodeBadRequest, "invalid setting %s = %.40q: must be %s, or empty to reopen the room",
			SettingArchived, c.Content, ArchivedValue)
	}
	detail := *c.Detail
	detail.Role, c.Detail = Admin, &detail
	return true, nil
}

// Archives reports whether e has archived its room. Such an event needs feature level 7.
func (e *Event) Archives() bool { return e.Kind == Set && e.Detail != nil && e.Detail.Role != 0 }

// wellFormedArchive allows a Set to have a role only as ResolveArchive gives it.
func (c *Command) wellFormedArchive() *Refusal {
	d := c.Detail
	if c.Kind != Set || d.Role == 0 || d.Role == Admin && d.Key == SettingArchived && c.Content != "" {
		return nil
	}
	return refuse(CodeBadRequest, "the %v event has a field that its kind does not allow", c.Kind)
}

// setArchived applies a Set of SettingArchived. One without a role removes the setting, or comes from
// an earlier release.
func (s *State) setArchived(me *actor) *Refusal {
	archives := me.Detail.Role != 0
	if archives && s.Access == Direct {
		return refuse(CodeForbidden, "the setting %s is not allowed in %v rooms", SettingArchived, s.Access)
	}
	if archives && me.effectiveRole < Admin { // checkArchived covers reopening
		return refuse(CodeForbidden, "archiving requires the role %v in %s, but %s has the role %v",
			Admin, me.ID.Room, me.User, me.effectiveRole)
	}
	s.Archived = archives
	return nil
}

// checkArchived refuses what an archived room does not take. A user who may not read the room gets the
// usual refusal instead, and so does not learn of it.
func (s *State) checkArchived(me *actor) *Refusal {
	if !s.Archived || me.replay || me.Detail.Imported() || me.allowedInArchive() {
		return nil
	}
	if r := s.checkRole(me, Reading); r != nil {
		return r
	}
	r := refuse(CodeForbidden, "room %s is archived: an admin can reopen it", me.ID.Room)
	r.Reason = reasonArchived
	return r
}

// allowedInArchive reports whether a command adds no content. Content can still be removed, and admins
// still decide who reads the room.
func (me *actor) allowedInArchive() bool {
	hasText := me.Type+me.Content != ""
	switch me.Kind {
	case Message, Action, React, Pin:
		return false
	case Edit: // a streamed message or a call must not stay open
		return me.Detail.Stream.IsEnd() || me.Detail.Key == CallEnded
	case Join:
		return !hasText && me.effectiveRole >= Invited
	case Leave:
		return !hasText
	case Set, Invite, Describe:
		return me.effectiveRole >= Admin
	}
	return true
}
