package room

import (
	"cmp"
	"slices"
)

// A Summary is what conversation lists show of a room, for all of its members. It reads the room
// on demand and remembers the result, so a member's entry costs little more than a lookup. The zero
// Summary is empty. It is not safe for concurrent use.
type Summary struct {
	head, epoch    uint64
	digest         [8]byte // the start of State.Digest at head
	last           Glimpse
	lastAlerts     bool // the last message is complete and not silent
	title, picture string
	notify         string // the value of SettingNotify
	imported       *bool  // the room's first event is imported; nil until needed

	// These describe the events in (from, head].
	from     uint64
	messages []authored
	mentions []mentioning
	// deleted has the counted messages in (deletedFrom, head] that are deleted.
	deletedFrom uint64
	deleted     []uint64
	// members caches roles once the room is active: it has had a message since s first read it.
	members map[string]joined
	active  bool
}

// joined is the part of a Standing that an entry needs.
type joined struct {
	role Role
	seq  uint64
}

func (s *Summary) standing(t *fanout, user string) Standing {
	if m, ok := s.members[user]; ok {
		return Standing{Role: m.role, Joined: m.seq}
	}
	is := t.standing(user)
	if s.active && t.state.Access != Direct {
		if s.members == nil {
			s.members = map[string]joined{}
		}
		s.members[user] = joined{is.Role, is.Joined}
	}
	return is
}

// authored is a message that can be unread.
type authored struct{ seq, author uint64 }

// mentioning is an event that sets or clears the mentions of a message.
type mentioning struct {
	Mention
	event    uint64
	users    []string
	everyone Role
}

// A Mention is a message that mentions a user.
type Mention struct {
	Seq    uint64
	Thread uint64 // the root, if the message is a reply
	User   string // the author
}

// Look returns c, a user's inbox entry, brought up to the room's current state. To do that
// repeatedly or for many users, use a [Summary].
func Look(r Reader, decode func([]byte) (Event, error), id ID, user string, c Conversation) Conversation {
	state, ok := Load(r, id)
	if ok {
		c, _ = new(Summary).Derive(r, decode, Info{id, state}, Epoch(r, id), user, c)
	}
	return c
}

// Derive returns c, a user's inbox entry, brought up to the state and the epoch that a room has in r.
// It also returns the mentions that it has added, because only the inbox knows whether their author
// is blocked or their thread is read. All calls must be for the same room.
func (s *Summary) Derive(r Reader, decode func([]byte) (Event, error), room Info, epoch uint64, user string, c Conversation) (Conversation, []Mention) {
	return s.DeriveWithout(r, decode, room, epoch, user, c, nil)
}

// DeriveWithout is like [Summary.Derive], but the messages of blocked users are not unread, mention
// nobody and are not previewed. The result must not be stored, because a block can end.
func (s *Summary) DeriveWithout(r Reader, decode func([]byte) (Event, error), room Info, epoch uint64, user string, c Conversation, blocked Authors) (Conversation, []Mention) {
	t := &fanout{Reader: r, decode: decode, id: room.ID, state: room.State, epoch: epoch, head: room.State.Head, extended: true}
	s.advance(t)
	t.last, t.title, t.picture, t.count = s.last, s.title, s.picture, t.head-t.state.Uncounted
	t.hidden, t.blocked = c.Hidden, blocked
	if t.omits(t.last.Seq, t.last.User) {
		t.last, _ = t.lastMessage()
	}
	t.since = min(c.Read, t.head)
	n := t.newRecipient(user, s.standing(t, user))
	if !n.mayRead {
		if n.Over() {
			return c.merge(&n.Conversation), nil
		}
		return c, nil // an invitation, or a mark for a room that the user cannot see
	}
	read, stored := min(t.head, max(c.Read, n.Read)), min(t.head, c.Head)
	since := max(read, t.head-min(t.head, fanoutEvents))
	switch {
	case c.OwnMore > 0 && t.head-read <= maxRecount: // the inbox lists only some of them
		since, c.Own, c.OwnMore, c.OwnUpto = read, nil, 0, 0
	case c.Kept:
		since = max(since, stored)
	}
	s.cover(t, since, max(read, min(t.head, c.OwnUpto)))
	n.Own, n.OwnUpto = append(s.writtenBy(user, since), after(s.deleted, read)...), stored
	slices.Sort(n.Own)
	added := s.addMentions(t, n, since, stored)
	n.Unmentions = append(n.Unmentions, after(s.deleted, read)...)
	c = s.skipImported(t, c.merge(&n.Conversation))
	if len(blocked) > 0 {
		s.discountBlocked(t, &c)
	}
	return c, added
}

// LastAlert returns the seq of the last message, or 0 if that is silent or still being written, and
// the room's default notification level. Call it after Derive, with the same state.
func (s *Summary) LastAlert(state *State) (seq uint64, level string) {
	return s.last.Seq * oneIf(s.lastAlerts), state.defaultLevel(s.notify)
}

// Size estimates the memory of s in bytes.
func (s *Summary) Size() int {
	texts := len(s.last.User) + len(s.last.Text) + len(s.last.Preview) + len(s.title) + len(s.picture)
	return 320 + texts + 16*cap(s.messages) + 192*cap(s.mentions) + 8*cap(s.deleted) + 96*len(s.members)
}

// advance brings s to t.head. It starts again unless the room has only gained events that change no
// earlier one.
func (s *Summary) advance(t *fanout) {
	digest := [8]byte(t.state.Digest[:])
	if s.head == t.head && s.epoch == t.epoch && s.digest == digest {
		return
	}
	if s.head > 0 && s.epoch == t.epoch && s.head < t.head && t.head-s.head <= ownMessagesInterval {
		t.each(s.head, t.head, func(e *Event) bool { return s.append(t, e) })
		if s.digest = digest; s.head == t.head && len(s.messages)+len(s.mentions) <= maxRecount+fanoutEvents {
			return
		}
	}
	*s = Summary{head: t.head, epoch: t.epoch, digest: digest, from: t.head, deletedFrom: t.head}
	if !t.state.Deleted { // its events may be gone
		t.describeRoom()
		s.last, s.lastAlerts, s.title, s.picture, s.notify = t.last, t.lastAlerts, t.title, t.picture, t.setting(SettingNotify)
	}
}

// append adds the event after s.head, unless it changes earlier ones.
func (s *Summary) append(t *fanout, e *Event) bool {
	switch e.Kind {
	case Edit, Recall, Expire, Set, Delete:
		return false
	case Message, Action:
		if !e.Detail.onlyInThread() {
			s.last, s.lastAlerts = t.previewOf(e), e.alerts()
		}
		s.active = true
	case Join:
		for _, user := range e.Joiners() {
			delete(s.members, user)
		}
	case Leave, Invite, Kick, Ban, Appoint:
		delete(s.members, cmp.Or(cmp.Or(e.Detail, &Detail{}).Subject, e.User))
	}
	s.index(t, e)
	s.head = e.Seq
	return true
}

// cover makes s describe the events after since, and the deleted messages after deletedSince.
func (s *Summary) cover(t *fanout, since, deletedSince uint64) {
	if since < s.from {
		var older Summary
		t.each(since, s.from, func(e *Event) bool {
			older.index(t, e)
			return true
		})
		s.from, s.messages, s.mentions = since, append(older.messages, s.messages...), append(older.mentions, s.mentions...)
	}
	// A longer scan can end early, which must not hide recent deletions from other members.
	for _, from := range [...]uint64{max(deletedSince, s.head-min(s.head, maxRecount)), deletedSince} {
		if from < s.deletedFrom {
			s.deletedFrom, s.deleted = from, append(t.deletedBetween(from, s.deletedFrom), s.deleted...)
		}
	}
}

// index records the author and the mentions of an event.
func (s *Summary) index(t *fanout, e *Event) {
	d := e.Detail
	if d.Imported() || !e.Kind.isMessage() && e.Kind != Edit {
		return
	}
	if e.Kind != Edit && !d.onlyInThread() {
		s.messages = append(s.messages, authored{e.Seq, hashName(e.User)})
	}
	if d == nil || e.Kind != Edit && !d.hasMentions() {
		return
	}
	m := mentioning{Mention: Mention{cmp.Or(d.Target, e.Seq), d.Thread, e.User}, event: e.Seq}
	if e.Removed == "" && !t.orphaned(d) {
		m.users, m.everyone = d.Mentions, d.Everyone
	}
	s.mentions = append(s.mentions, m)
}

// writtenBy returns a user's messages after a seq, newest first.
func (s *Summary) writtenBy(user string, since uint64) (seqs []uint64) {
	author := hashName(user)
	for i := len(s.messages) - 1; i >= 0 && s.messages[i].seq > since; i-- {
		if s.messages[i].author == author {
			seqs = append(seqs, s.messages[i].seq)
		}
	}
	return seqs
}

// addMentions adds the mentions after since that an inbox lacks if its entry is from the seq stored.
func (s *Summary) addMentions(t *fanout, n *recipient, since, stored uint64) (added []Mention) {
	for _, m := range s.mentions {
		isMessage := func(a Mention) bool { return a.Seq == m.Seq }
		unsent := m.everyone != 0 && t.state.Members > CalledMembers || slices.ContainsFunc(added, isMessage)
		if m.event <= since || m.event <= stored && !unsent || m.User == n.user || m.Seq < n.floor {
			continue
		}
		mentioned := (&Detail{Mentions: m.users, Everyone: m.everyone}).mentions(n.user, n.Role)
		n.setMention(m.Seq, mentioned)
		if added = slices.DeleteFunc(added, isMessage); mentioned {
			added = append(added, m.Mention)
		}
	}
	return added[max(0, len(added)-MentionsKept):]
}

// hashName is FNV-1a.
func hashName(name string) uint64 {
	hash := uint64(14695981039346656037)
	for i := range len(name) {
		hash = (hash ^ uint64(name[i])) * 1099511628211
	}
	return hash
}
