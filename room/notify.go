package room

import (
	"cmp"
	"slices"
)

// An inbox applies its user's notification levels when it receives an update, so that push, the
// offline webhook and clients agree on which messages alert. Levels do not change unread counts.

// The notification levels. They need feature level 3.
const (
	NotifyAll = "all"
	// NotifyMentions alerts for mentions and invitations. As a user's default, it also alerts for
	// all direct messages.
	NotifyMentions = "mentions"
	NotifyNone     = "none"
)

// notifyLevels has the values of Conversation.Notify. The index is stored in two bits of the
// conversation's bit set, from notifyShift.
var notifyLevels = [4]string{"", NotifyAll, NotifyMentions, NotifyNone}

const notifyShift = 8

// DefaultNotifyRecord names the record in RecordNotifications that has a user's default level. The
// level is the event's Type, because replicas cannot read encrypted content.
const DefaultNotifyRecord = "level"

// SettingNotify is the room setting with the level of the members who have chosen none: NotifyAll or
// NotifyMentions. It needs feature level 4.
const SettingNotify = "default_notify"

// DefaultLevel returns the notification level of a room's members who have chosen none.
func DefaultLevel(r Reader, decode func([]byte) (Event, error), room Info) string {
	t := fanout{Reader: r, decode: decode, id: room.ID, state: room.State}
	return t.state.defaultLevel(t.setting(SettingNotify))
}

// defaultLevel is DefaultLevel, given the value of SettingNotify. A large room without the setting
// was imported or grew below feature level 4, and has never alerted for every message.
func (s *State) defaultLevel(setting string) string {
	if s.Access != Direct && (setting == NotifyMentions || setting != NotifyAll && !s.notifiesAll()) {
		return NotifyMentions
	}
	return NotifyAll
}

// setsDefaultLevel reports whether e, a Set, is a rule and not a text that an earlier release stored
// under the same name. An encrypted value counts as a rule.
func (e *Event) setsDefaultLevel() bool {
	mark, _, value := Unmarked(e.Content)
	return e.Detail.Key == SettingNotify && (mark == SealedMark || value == NotifyAll || value == NotifyMentions)
}

// keepDefaultLevel sets SettingNotify when a join would otherwise change the room's default level.
func (m *Machine) keepDefaultLevel(s Store, room *cached, join *Command, added uint32) {
	outgrown := room.state.Members > KeptMembers && room.state.Members <= KeptMembers+added
	if outgrown && room.state.listedInInboxes() && !join.Detail.Imported() && !Has(s, room.id, SettingNotify) {
		m.commit(s, room, &Command{
			ID: room.id, User: systemUser, ClientMsgID: "notify-" + room.state.MsgID(), Kind: Set, Rank: Owner, Content: NotifyAll,
			Detail: &Detail{Key: SettingNotify}, Options: Derived,
		})
	}
}

// Notifies reports whether the user's notification level lets the event seq alert. userDefault
// applies if the conversation has no level; "" means NotifyAll.
func (c *Conversation) Notifies(seq uint64, userDefault string) bool {
	switch cmp.Or(c.Notify, userDefault) {
	case NotifyNone:
		return false
	case NotifyMentions:
		return c.Role == Invited || c.Access == Direct && c.Notify == "" || slices.Contains(c.Mentions, seq)
	}
	return true
}

// withoutUnwanted returns an update of the conversation was without the alerts that the user's
// notification level excludes.
func withoutUnwanted(update, was *Conversation, f Facts) *Conversation {
	if len(update.Alerts) == 0 {
		return update
	}
	userDefault := cmp.Or(defaultNotify(f), update.Notify)
	if was.Notify == "" && userDefault == "" {
		return update
	}
	filtered := *update
	filtered.Notify = was.Notify
	filtered.Alerts = slices.DeleteFunc(slices.Clone(update.Alerts), func(seq uint64) bool { return !filtered.Notifies(seq, userDefault) })
	return &filtered
}

// defaultNotify returns the default level of an inbox's user, or "".
func defaultNotify(f Facts) string {
	if records, ok := f.(recordFacts); ok {
		if seq := records.recordSeq(RecordNotifications, DefaultNotifyRecord); seq > 0 {
			e, _ := f.Said(seq)
			return e.Type
		}
	}
	return ""
}

// SetsNotifications reports whether c has notification preferences, which need feature level 3.
func (c *Command) SetsNotifications() bool {
	d := c.Detail
	return d != nil && (c.Kind == Record && d.Key == RecordNotifications || c.Kind == Mark && d.Key == MarkNotify ||
		d.Conversation != nil && d.Conversation.Notify != "")
}

// addInvitation records an Invite in the update of the invited user, who sees only who invited them.
func (t *fanout) addInvitation(c *recipient, e *Event) {
	c.Last = Glimpse{Seq: e.Seq, TS: uint64(e.TS), User: e.User}
	if t.invitations && e.Seq > t.after && e.TS >= t.old && e.User != e.Detail.Subject {
		t.alert(c, e.Seq, e)
	}
}
