package room

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"
)

// Telling says what is to be told of a room, and to whom.
type Telling struct {
	After uint64 // what comes after this seq
	// From is the last one to whom it was told before. If many members are to hear of it they do
	// so in pages, in the order of their names.
	From string
	// Late are those to whom it is told, who did not hear of it when others did, by what they have:
	// who has all of it already is left out. nil = all whom it concerns.
	Late map[string]uint64
	// Old is when something was said that alerts nobody any more, Unix milliseconds.
	Old int64
	// Extended adds previews and alerts, which need feature level 2.
	Extended bool
}

// Tell returns what inboxes are to hear of a room, and up to which event that is all. Each command
// is for the inbox of its user. next is the From of the next page, "" if there is none.
func Tell(r Reader, decode func([]byte) (Event, error), id ID, what Telling) (news []Command, upto uint64, next string) {
	t, ok := tellingOf(r, decode, id)
	if !ok {
		return nil, math.MaxUint64, ""
	}
	if NodesOnly(id.Room) { // a preview would copy secrets to an inbox
		return nil, t.state.Head, ""
	}
	if s := &t.state; s.Access == Direct && s.Marked && s.Head == s.Uncounted && t.silent(0) { // Block created it
		return nil, s.Head, ""
	}
	t.since, t.after, t.old, t.extended = what.After, what.After, what.Old, what.Extended
	t.meet()
	if what.Late == nil {
		next = t.page(what.From)
		for user := range t.names {
			if user > what.From && (next == "" || user <= next) {
				t.to[user] = nil
			}
		}
	}
	for user, has := range what.Late {
		if has < t.head {
			t.to[user] = nil
		}
	}
	return t.news(), t.head, next
}

// Look returns what an inbox would know of a room that does not tell all, if it did.
func Look(r Reader, decode func([]byte) (Event, error), id ID, user string, c Conversation) Conversation {
	t, ok := tellingOf(r, decode, id)
	if !ok {
		return c
	}
	t.head, t.after, t.extended = t.state.Head, t.state.Head, true
	t.since = max(min(c.Read, t.head), t.head-min(t.head, toldEvents))
	if from := min(t.head, max(c.Read, t.state.Cut)); c.OwnMore > 0 && t.head-from <= maxRecount {
		t.since, c.Own, c.OwnMore, c.OwnUpto = from, nil, 0, 0 // the inbox lists only some of them
	}
	t.deleted = t.deletedBetween(min(t.head, max(c.Read, c.OwnUpto, t.state.Cut)), t.head)
	t.to[user], t.hidden = nil, c.Hidden
	t.tell()
	return c.hear(&t.to[user].Conversation)
}

// telling is what one call of Tell finds out.
type telling struct {
	Reader
	decode func([]byte) (Event, error)
	id     ID
	state  State
	// What is told comes after one event, up to the head. What users have said themselves, and who
	// was called, is told since an earlier one, if not all was told there.
	since, after, head uint64
	old                int64 // as in Telling
	last               Glimpse
	title, picture     string
	count              uint64
	names              map[string]bool // who is to hear of it,
	least              Role            // as are all who have this role; 0 = nobody else
	gone               []uint64        // messages that called somebody, and were taken back
	deleted            []uint64        // counted messages that were deleted
	to                 map[string]*listener
	hidden             Hidden // from the one who asks

	extended bool              // as in Telling
	senders  map[uint64]Sender // of the messages that mention or alert somebody
}

// listener is somebody who is told.
type listener struct {
	Conversation
	reads, alerted bool // may read the room; something is to alert them
}

func tellingOf(r Reader, decode func([]byte) (Event, error), id ID) (t telling, ok bool) {
	t = telling{Reader: r, decode: decode, id: id, names: map[string]bool{}, to: map[string]*listener{}, senders: map[uint64]Sender{}}
	t.state, ok = Load(r, id)
	return t, ok
}

// meet finds out who is to hear of what comes next, and up to where that is told together.
func (t *telling) meet() {
	came, went, retitled := uint64(0), uint64(0), false
	t.head = max(t.after, min(t.state.Head, t.after+toldEvents))
	t.each(t.after, t.head, func(e *Event) bool {
		switch e.Kind {
		case Join:
			came++
		case Leave, Kick, Ban:
			went++
		}
		retitled = retitled || e.Kind == Recall && inInboxes(e.Detail.Key)
		t.about(e)
		t.deleted = append(t.deleted, t.deletedBy(e)...)
		if len(t.gone) >= toldEvents || len(t.deleted) >= toldEvents {
			t.head = e.Seq
		}
		return e.Seq < t.head
	})
	s, more := &t.state, t.state.Head-min(t.head, t.state.Head)
	switch {
	case s.kept():
		t.least = Member
		if uint64(s.Members)+went+more > KeptMembers { // it was larger, and told less
			t.since -= min(t.since, ownEvery)
			t.deleted = t.deletedBetween(max(min(s.Cut, t.head), t.head-min(t.head, maxRecount)), t.head)
			t.deleted = t.deleted[max(0, len(t.deleted)-toldEvents):]
		}
	case uint64(s.Members) <= KeptMembers+came+more: // it has just become too large for that, and says so
		t.least = Member
	}
	if !s.kept() && t.head/ownEvery > t.after/ownEvery {
		t.since -= min(t.since, ownEvery)
		t.each(t.since, t.head, func(e *Event) bool {
			if e.Kind.speaks() {
				t.call(&Detail{Mentions: []string{e.User}})
			}
			return true
		})
	}
	if s.Deleted && t.head == s.Head || retitled {
		t.least = Invited
	}
}

// page adds those who are to hear of all, as many as are told together, and returns the last of
// them; "" if no others come.
func (t *telling) page(from string) (last string) {
	if _, a, b := private(t.id.Room); a != "" {
		t.names[a], t.names[b] = true, true
		return ""
	}
	if t.least == 0 {
		return ""
	}
	people := People(t, t.id, from, peopleTold)
	for _, p := range people {
		if p.Role >= t.least {
			t.names[p.User] = true
		}
	}
	if len(people) < peopleTold {
		return ""
	}
	return people[len(people)-1].User
}

// news are the commands for all who are told.
func (t *telling) news() (news []Command) {
	t.tell()
	slices.Sort(t.gone)
	for user, c := range t.to {
		c.Mentions = slices.DeleteFunc(c.Mentions, t.isGone)
		c.Unmentions = append(c.Unmentions, t.gone...)
		if t.extended {
			t.addSenders(&c.Conversation)
		}
		detail := &Detail{Conversation: &c.Conversation, Silent: !c.alerted}
		news = append(news, Command{ID: ID{t.id.App, InboxID(user)}, User: user, Kind: News, Rank: Owner, Detail: detail})
	}
	t.discreet()
	slices.SortFunc(news, func(a, b Command) int { return strings.Compare(a.User, b.User) })
	return news
}

func (t *telling) isGone(seq uint64) bool {
	_, gone := slices.BinarySearch(t.gone, seq)
	return gone
}

// discreet leaves the text of the last message to those whom it calls, where not all hear of all:
// they alone hear when it is gone.
func (t *telling) discreet() {
	if t.state.kept() {
		return
	}
	last, _ := loadEvent(t, t.decode, t.id, t.last.Seq)
	for user, c := range t.to {
		if last.Detail == nil || !last.Detail.calls(user, c.Role) {
			c.Last.Text, c.Last.Preview = "", ""
		}
	}
}

// tell has all in to know the room as it is at the head, and what has happened there.
func (t *telling) tell() {
	if len(t.to) == 0 {
		return
	}
	t.last, t.count = t.glimpse(), t.counted(t.head)
	t.title = shortened(t.setting(settingTitle))
	if t.picture = t.setting(settingPicture); len(t.picture) > PictureBytes {
		t.picture = ""
	}
	for user := range t.to {
		t.to[user] = t.listener(user)
	}
	t.each(t.since, t.head, func(e *Event) bool {
		t.hear(e)
		return true
	})
	for _, c := range t.to {
		if c.reads && len(t.deleted) > 0 {
			c.Own = append(c.Own, t.deleted...)
			slices.Sort(c.Own)
			c.Own = slices.Compact(after(c.Own, c.Read))
		}
	}
}

// toldBytes bounds what is in memory of the events that are looked at.
const toldBytes = 256 << 10

// each calls fn for the events after one and up to another, until it returns false. A room that was
// deleted may have none any more.
func (t *telling) each(after, upto uint64, fn func(*Event) bool) {
	for after < upto {
		events := Read(t, t.id, after, int(upto-after), toldBytes)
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

// listener returns a user as they were before the events that they are told of.
func (t *telling) listener(user string) *listener {
	s := &t.state
	is := s.standing(t.id, user, func(user string) Standing { return loadStanding(t, appendMemberKey(nil, t.id, user)) })
	anew := s.Anew(t, t.id, user)
	is.Joined = max(is.Joined, anew)
	c := &listener{Conversation: Conversation{Room: t.id.Room, Role: is.Role, Epoch: Epoch(t, t.id), Head: t.head, Kept: s.kept()}}
	if is.Role == Outsider && !s.kept() && !s.listed() {
		c.Role = 0 // nobody has to be a member there
	}
	if anew > 0 && t.silent(anew) {
		c.Role = Outsider // as long as nobody says anything to who comes next
	}
	if c.Deleted = s.Deleted; s.Deleted {
		c.Role = Outsider
	}
	if !c.Over() {
		c.Access, c.Title, c.Picture = s.Access, t.title, t.picture
	}
	if c.reads = is.Role >= s.Needs(Reading) && (c.Role == 0 || c.Role >= Member); c.reads {
		if c.Count = t.count; t.last.Seq > anew { // earlier messages were for an erased user of that name
			c.Last = t.last
		}
		// What was said before they came, or is not kept any more, is nothing that they have yet to read.
		if first := max(is.Joined, s.Cut); first > t.since || s.Cut > is.Joined || anew > 0 {
			c.Read, c.ReadCount = first, t.counted(first)
		}
	}
	return c
}

// setting returns the value of one.
func (t *telling) setting(name string) string {
	seq, ok := t.Get(append(appendKey(nil, tableSetting, t.id), name...))
	if !ok {
		return ""
	}
	e, _ := loadEvent(t, t.decode, t.id, binary.BigEndian.Uint64(seq))
	return e.Content
}

// hear tells users what an event is to them.
func (t *telling) hear(e *Event) {
	d := cmp.Or(e.Detail, &Detail{})
	if is := t.to[d.Subject]; e.Kind == Invite && is != nil && is.Role == Invited { // who is invited reads nothing but by whom
		is.Last = Glimpse{Seq: e.Seq, TS: uint64(e.TS), User: e.User}
	}
	if d.Imported() || !e.Kind.speaks() && e.Kind != Edit {
		return
	}
	there := e.Removed == ""
	silent, thread := d.Silent || d.Stream.IsOpen(), d.Thread
	if d.Stream.IsEnd() { // a streamed message alerts when its text is complete
		opened, _ := loadEvent(t, t.decode, t.id, d.Target)
		first := cmp.Or(opened.Detail, &Detail{})
		silent, thread = first.Silent || d.Stream.State == StreamCancelled, first.Thread
	}
	if seq := cmp.Or(d.Target, e.Seq); d.callsAny() && t.senders[seq].Seq == 0 {
		t.senders[seq] = Sender{Seq: seq, User: e.User}
	}
	fresh := there && !silent && e.Seq > t.after && e.TS >= t.old
	for user, c := range t.to {
		own, calls := user == e.User, there && d.calls(user, c.Role)
		switch {
		case !c.reads:
		case e.Kind == Edit:
			if !own {
				c.called(d.Target, calls)
			}
			if !own && fresh && d.Stream.IsEnd() && (calls || c.Kept && thread == 0) {
				t.alert(c, d.Target, e)
			}
		case own:
			if d.Thread == 0 {
				c.Own = append(c.Own, e.Seq)
			}
		default:
			if calls {
				c.Mentions = append(c.Mentions, e.Seq)
			}
			if fresh && (calls || c.Kept && d.Thread == 0) {
				t.alert(c, e.Seq, e)
			}
		}
	}
}

// calls reports whether a message is for a user in particular. Those who are there now are no
// others than all: a room does not know who is, and who comes later wants to know, too.
func (d *Detail) calls(user string, role Role) bool {
	return slices.Contains(d.Mentions, user) || d.Everyone != 0 && role >= d.Everyone
}

// callsAny reports whether a message is for anybody in particular.
func (d *Detail) callsAny() bool { return len(d.Mentions) > 0 || d.Everyone != 0 }

// called notes that a message is for the user, or is not any more.
func (c *Conversation) called(seq uint64, is bool) {
	c.Mentions = slices.DeleteFunc(c.Mentions, func(s uint64) bool { return s == seq })
	if is {
		c.Mentions = append(c.Mentions, seq)
	} else {
		c.Unmentions = append(c.Unmentions, seq)
	}
}

// counted returns how many messages there are up to an event.
func (t *telling) counted(seq uint64) uint64 {
	e, _ := loadEvent(t, t.decode, t.id, seq)
	return e.Seq - e.Uncounted
}
