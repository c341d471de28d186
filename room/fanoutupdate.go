package room

import (
	"cmp"
	"encoding/binary"
	"slices"
)

// buildUpdates fills t.to with each recipient's view of the room at t.head.
func (t *fanout) buildUpdates() {
	if len(t.to) == 0 {
		return
	}
	t.describeRoom()
	t.count = t.counted(t.head)
	quiet := t.derived && t.state.defaultLevel(t.setting(SettingNotify)) == NotifyMentions
	for user := range t.to {
		if t.to[user] = t.newRecipient(user, t.standing(user)); quiet {
			t.to[user].Notify = NotifyMentions
		}
	}
	t.each(t.since, t.head, func(e *Event) bool {
		t.addEvent(e)
		return true
	})
	for _, c := range t.to {
		if c.mayRead && len(t.deleted) > 0 {
			c.Own = append(c.Own, t.deleted...)
			slices.Sort(c.Own)
			c.Own = slices.Compact(after(c.Own, c.Read))
		}
	}
}

// describeRoom reads the last message, the title and the picture.
func (t *fanout) describeRoom() {
	t.last, t.lastAlerts = t.lastMessage()
	t.title = shortened(t.setting(settingTitle))
	if t.picture = t.setting(settingPicture); len(t.picture) > PictureBytes {
		t.picture = ""
	}
}

// mentionsSince returns the seq after which the updates list mentions. Repeating an earlier one would
// bring it back after its thread was read.
func (t *fanout) mentionsSince() uint64 {
	if t.derived {
		return t.after
	}
	return t.since
}

// standing returns a user's membership state.
func (t *fanout) standing(user string) Standing {
	return t.state.standing(t.id, user, func(user string) Standing { return loadStanding(t, appendMemberKey(nil, t.id, user)) })
}

// maxLookups is the number of recent events that are cheaper to look up than to scan.
const maxLookups = 3

// fanoutReadBytes limits the size of the events that are read at once.
const fanoutReadBytes = 256 << 10

// each calls fn for the events in (after, upto], until it returns false. A deleted room may have no
// events left.
func (t *fanout) each(after, upto uint64, fn func(*Event) bool) {
	for ; after < upto && upto-after <= maxLookups; after++ {
		if e, ok := loadEvent(t, t.decode, t.id, after+1); !ok || !fn(&e) {
			return
		}
	}
	for after < upto {
		events := Read(t, t.id, after, int(upto-after), fanoutReadBytes)
		if len(events) == 0 {
			return
		}
		for _, b := range events {
			e := must(t.decode(b))
			if !fn(&e) {
				return
			}
			after++
		}
	}
}

// newRecipient returns a user's update, before individual events are added to it.
func (t *fanout) newRecipient(user string, is Standing) *recipient {
	s := &t.state
	erasedAt := s.Anew(t, t.id, user)
	is.Joined = max(is.Joined, erasedAt)
	c := &recipient{user: user, Conversation: Conversation{Room: t.id.Room, Role: is.Role, Epoch: t.epoch, Head: t.head, Kept: s.notifiesAll()}}
	c.floor = s.Floor(t, t.id, user)
	if is.Role == Outsider && !s.notifiesAll() && !s.listedInInboxes() {
		c.Role = 0 // the room does not require membership
	}
	if erasedAt > 0 && t.noMessagesAfter(erasedAt) {
		c.Role = Outsider // hide the conversation from a new user of this ID until it has a new message
	}
	if c.Deleted = s.Deleted; s.Deleted {
		c.Role = Outsider
	}
	if !c.Over() {
		c.Access, c.Title, c.Picture = s.Access, t.title, t.picture
	}
	if c.mayRead = is.Role >= s.Needs(Reading) && (c.Role == 0 || c.Role >= Member); c.mayRead {
		if c.Count = t.count; t.last.Seq > c.floor {
			c.Last = t.last
		}
		// Expired messages, and those from before the user joined, count as read.
		start := s.readingStart(is.Joined, c.floor)
		isNews := max(is.Joined, s.Cut) > t.since
		first := max(start, s.Cut)
		derivedSkipsEvents := t.derived && first > 0
		lostHistory := s.Cut > start || erasedAt > 0
		if isNews || derivedSkipsEvents || lostHistory {
			c.Read, c.ReadCount = first, t.counted(first)
		}
	}
	return c
}

// setting returns the value of a room setting.
func (t *fanout) setting(name string) string {
	if t.state.Settings == 0 {
		return ""
	}
	seq, ok := t.Get(append(appendKey(nil, tableSetting, t.id), name...))
	if !ok {
		return ""
	}
	e, _ := loadEvent(t, t.decode, t.id, binary.BigEndian.Uint64(seq))
	return e.Content
}

// addEvent records e as an own message, a mention or an alert for each recipient.
func (t *fanout) addEvent(e *Event) {
	d := cmp.Or(e.Detail, &Detail{})
	if is := t.to[d.Subject]; e.Kind == Invite && is != nil && is.Role == Invited {
		t.addInvitation(is, e)
	}
	if d.Imported() || !e.Kind.isMessage() && e.Kind != Edit {
		return
	}
	if e.Seq <= t.mentionsSince() {
		if c := t.to[e.User]; c != nil && c.mayRead && e.Kind != Edit && !d.onlyInThread() {
			c.Own = append(c.Own, e.Seq)
		}
		return
	}
	hasText := e.Removed == ""
	silent, inThread := d.Silent || d.Stream.IsOpen(), d.onlyInThread()
	if d.Stream.IsEnd() { // a streamed message alerts when its text is complete
		opened, _ := loadEvent(t, t.decode, t.id, d.Target)
		first := cmp.Or(opened.Detail, &Detail{})
		silent, inThread = first.Silent || d.Stream.State == StreamCancelled, first.onlyInThread()
	}
	if seq := cmp.Or(d.Target, e.Seq); d.hasMentions() && t.senders[seq].Seq == 0 {
		t.senders[seq] = Sender{Seq: seq, User: e.User}
	}
	fresh := hasText && !silent && e.Seq > t.after && e.TS >= t.old
	mentions, alertsAll := hasText && d.hasMentions() && !(t.derived && t.orphaned(d)), (t.derived || t.state.notifiesAll()) && !inThread
	for user, c := range t.to {
		own, mentioned := user == e.User, mentions && d.mentions(user, c.Role)
		switch {
		case !c.mayRead, e.Below(c.floor):
		case e.Kind == Edit:
			if !own {
				c.setMention(d.Target, mentioned)
			}
			if !own && fresh && d.Stream.IsEnd() && (mentioned || alertsAll) {
				t.alert(c, d.Target, e)
			}
		case own:
			if !inThread {
				c.Own = append(c.Own, e.Seq)
			}
		default:
			if mentioned {
				c.Mentions = append(c.Mentions, e.Seq)
			}
			if fresh && (mentioned || alertsAll) {
				t.alert(c, e.Seq, e)
			}
		}
	}
}

// mentions reports whether a message mentions a user. It ignores Here: a room does not track
// presence, and users who come online later also want to see the mention.
func (d *Detail) mentions(user string, role Role) bool {
	return slices.Contains(d.Mentions, user) || d.Everyone != 0 && role >= d.Everyone
}

// hasMentions reports whether a message mentions any user.
func (d *Detail) hasMentions() bool { return len(d.Mentions) > 0 || d.Everyone != 0 }

// setMention records whether message seq mentions the user.
func (c *Conversation) setMention(seq uint64, is bool) {
	c.Mentions = slices.DeleteFunc(c.Mentions, func(s uint64) bool { return s == seq })
	if is {
		c.Mentions = append(c.Mentions, seq)
	} else {
		c.Unmentions = append(c.Unmentions, seq)
	}
}

// counted returns how many messages there are up to an event.
func (t *fanout) counted(seq uint64) uint64 {
	e, _ := loadEvent(t, t.decode, t.id, seq)
	return e.Seq - e.Uncounted
}
