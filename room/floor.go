package room

import "fmt"

// SettingHistory is the setting of a group that says which messages new members can read. Its
// values are the names of a [Visibility].
//
// Earlier releases stored any value under this name, without an effect. The rule is therefore in
// Detail.Visibility, which only [Command.ResolveVisibility] sets, and [IsRule] does not list it.
const SettingHistory = "history_visibility"

// Visibility says how much of a group's history a new member can read. The numbers are those of
// the protocol. Using it needs feature level 3.
type Visibility uint8

// The visibilities.
const (
	VisibilityAll    Visibility = 1 // every message
	VisibilityJoined Visibility = 2 // the messages after the member's join
)

// String returns "all" or "joined".
func (v Visibility) String() string {
	switch v {
	case VisibilityAll:
		return "all"
	case VisibilityJoined:
		return "joined"
	}
	return fmt.Sprintf("visibility(%d)", uint8(v))
}

// ParseVisibility returns the Visibility of a name, and 0 for "". The error is a *Refusal.
func ParseVisibility(name string) (Visibility, error) {
	switch name {
	case "":
		return 0, nil
	case "all":
		return VisibilityAll, nil
	case "joined":
		return VisibilityJoined, nil
	}
	return 0, refuse(CodeBadRequest, "invalid %s %.40q: must be all or joined", SettingHistory, name)
}

// Floor returns the seq before which a room's messages do not exist for a user, or 0 if the user
// can read all. It is the user's last join if that hid the earlier history, their invitation to an
// encrypted group or, in a direct conversation, the erasure of a former user with the same ID.
//
// Every read on behalf of a user must apply it, after [MayRead]. The user "" is a backend.
func (s *State) Floor(r Reader, id ID, user string) uint64 {
	if s.Access != Group || !s.Marked {
		return s.Anew(r, id, user)
	}
	return loadStanding(r, appendMemberKey(nil, id, user)).Floor
}

// maxChainLength limits the replies that ChainReader follows.
const maxChainLength = 64

// ChainReader returns the user whose floor applies to an automated answer to e. It is e's author,
// unless e is itself the answer of a bot or a function, and its chain goes back to a user with a
// higher floor.
func (s *State) ChainReader(r Reader, decode func([]byte) (Event, error), id ID, e Event) string {
	reader := e.User
	include := func(user string) {
		if user != "" && user != reader && s.Floor(r, id, user) > s.Floor(r, id, reader) {
			reader = user
		}
	}
	for range maxChainLength {
		d := e.Detail
		if d == nil || d.Stream == nil && !OfMesh(e.User) {
			break
		}
		include(d.Subject)
		e, _ = loadEvent(r, decode, id, d.ReplyTo)
		include(e.User)
	}
	return reader
}

// Below reports whether e's content is hidden from a reader with this floor. For an edit, a
// reaction or a pin, the message that it changes decides.
func (e *Event) Below(floor uint64) bool {
	seq := e.Seq // 0 in a pending send
	if (e.Kind == Edit || e.Kind == React || e.Kind == Pin) && e.Detail != nil {
		seq = e.Detail.Target
	}
	return seq != 0 && seq < floor
}

// HideBelow removes what a reader with this floor must not learn from e. Of an earlier event only the seq
// remains, so that seqs stay dense. A later change to an earlier message loses its content and its user,
// who may be that message's author.
func (e *Event) HideBelow(floor uint64) {
	switch {
	case !e.Below(floor):
	case e.Seq != 0 && e.Seq < floor:
		encrypted := e.Detail != nil && e.Detail.Encrypted
		if *e = (Event{Seq: e.Seq, Removed: Redacted}); encrypted { // or a client might send plain text
			e.Detail = &Detail{Encrypted: true}
		}
	default:
		e.Withhold()
		e.User = ""
	}
}

// Withhold removes from e everything that a user has written. Its position, kind, author and
// references remain, so seqs stay dense. The result looks like a deleted event.
func (e *Event) Withhold() {
	if e.Kind.isMessage() || e.Kind == Edit || e.Kind == React || e.Kind == Set || e.Type+e.Content+e.Removed != "" {
		e.Removed = Redacted
	}
	e.Type, e.Content, e.Trace, e.Salt, e.ClientMsgID = "", "", "", "", e.MsgID
	d := e.Detail
	if d == nil {
		return
	}
	e.Detail = &Detail{Target: d.Target, Upto: d.Upto, ReplyTo: d.ReplyTo, Thread: d.Thread, Role: d.Role, Until: d.Until, Undo: d.Undo, Sent: d.Sent, Encrypted: d.Encrypted}
	if d.MLS != nil {
		e.Removed = Redacted
	}
	if !e.Kind.isMessage() && e.Kind != Edit {
		e.Detail.Subject = d.Subject
	}
}

// ResolveVisibility makes a Set of [SettingHistory] a rule, and reports whether c has a Visibility.
// Call it before c is encrypted. The error is a *Refusal.
func (c *Command) ResolveVisibility() (has bool, err error) {
	if c.Kind == Set && c.Detail != nil && c.Detail.Key == SettingHistory {
		detail := *c.Detail
		detail.Visibility, err = ParseVisibility(c.Content)
		c.Detail = &detail
	}
	return c.Detail.visibility() != 0, err
}

// visibility returns d.Visibility. d may be nil.
func (d *Detail) visibility() Visibility {
	if d == nil {
		return 0
	}
	return d.Visibility
}

// wellFormedVisibility holds the rules for Detail.Visibility that need no room.
func (c *Command) wellFormedVisibility() *Refusal {
	switch v := c.Detail.visibility(); {
	case v == 0:
	case v > VisibilityJoined:
		return refuse(CodeBadRequest, "invalid %s %d: must be all or joined", SettingHistory, v)
	case c.Kind == Set && c.Detail.Key != SettingHistory:
		return refuse(CodeBadRequest, "the setting %.64q cannot have a history visibility", c.Detail.Key)
	case c.Kind == Invite && v != VisibilityJoined:
		return refuse(CodeBadRequest, "an invitation cannot have the %s %v", SettingHistory, v)
	case c.Kind == Join && c.Rank < Owner:
		return refuse(CodeForbidden, "only a backend token that may manage the room can set %s for a member", SettingHistory)
	}
	return nil
}

// checkVisibility refuses a Visibility in a room where it would hide nothing.
func (s *State) checkVisibility(c *Command) *Refusal {
	switch v := c.Detail.visibility(); {
	case v != 0 && s.Access != Group:
		return refuse(CodeBadRequest, "%s is only for rooms of the type group, and %s has the type %v", SettingHistory, c.ID.Room, s.Access)
	case v == VisibilityJoined && s.Needs(Reading) < Member:
		return refuseOpenHistory(c.ID)
	}
	return nil
}

func refuseOpenHistory(id ID) *Refusal {
	return refuse(CodeConflict, "%s = joined cannot be combined with %sread below member: users could read %s without joining", SettingHistory, settingNeeds, id.Room)
}

// setVisibility applies a Set of SettingHistory. One without a Visibility removes the setting, or
// comes from an earlier release.
func (s *State) setVisibility(me *actor) *Refusal {
	v := me.Detail.Visibility
	if r := s.checkVisibility(me.Command); r != nil {
		return r
	}
	if (v != 0 || s.HidesHistory) && me.effectiveRole < Admin {
		return refuse(CodeForbidden, "changing %s requires the role %v in %s, but %s has the role %v", SettingHistory, Admin, me.ID.Room, me.User, me.effectiveRole)
	}
	s.HidesHistory = v == VisibilityJoined
	return nil
}

// admit makes the sender of a Join a member, with a new floor or that of their invitation.
func (s *State) admit(me *actor) Person {
	p := s.setRole(me.User, me.Standing, Member)
	if me.Detail.visibility() == 0 && s.readsFromInvitation(me.Standing, me.facts) && !me.facts.Setting(SettingHistory) {
		return p
	}
	p.Floor = 0
	if v := me.Detail.visibility(); v == VisibilityJoined || v == 0 && s.HidesHistory {
		p.Floor, s.Marked = p.Joined, true
	}
	return p
}

// belowFloor reports whether an event does not exist for the sender. Backends and replays have no
// floor, and a floor must not keep a stream open.
func (me *actor) belowFloor(seq uint64) bool {
	return seq != 0 && seq < me.Floor && me.Rank < Owner && !me.Detail.stream().IsEnd()
}
