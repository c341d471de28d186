package room

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// reader is a member in an unreadModel.
type reader struct{ joined, read uint64 }

// unreadModel is a reference model that derives unread counts and mentions from a room's events.
type unreadModel struct {
	id            ID
	events        []Event
	count         []int               // the number of counted messages up to each seq
	own           map[string][]uint64 // the counted messages of each user
	mentionsBySeq map[uint64]*Detail  // the current mentions of each undeleted message
	everMentioned map[string][]uint64 // by user; "" is everyone
	deleted       map[uint64]bool     // the events that a Recall has covered
	readers       map[string]*reader  // current members
	left          map[string]bool     // former members
	cut           uint64              // events up to this seq have expired
}

func newUnreadModel(room string) *unreadModel {
	return &unreadModel{
		id: ID{"acme", room}, count: []int{0}, own: map[string][]uint64{}, mentionsBySeq: map[uint64]*Detail{}, everMentioned: map[string][]uint64{},
		readers: map[string]*reader{}, left: map[string]bool{}, deleted: map[uint64]bool{},
	}
}

// observe applies the next event.
func (k *unreadModel) observe(e Event) {
	k.events, k.count = append(k.events, e), append(k.count, k.count[len(k.events)])
	switch e.Kind {
	case Message, Action:
		if e.Detail == nil || e.Detail.Thread == 0 && e.Detail.Sent == 0 {
			k.count[e.Seq]++
			k.own[e.User] = append(k.own[e.User], e.Seq)
		}
		if !e.Detail.Imported() {
			k.recordMentions(e.Seq, e.Detail)
		}
	case Expire:
		k.cut = min(e.Detail.Upto, e.Seq-1)
	case Edit:
		k.recordMentions(e.Detail.Target, e.Detail)
	case Recall:
		for seq := e.Detail.Target; seq <= max(e.Detail.Target, e.Detail.Upto); seq++ {
			if e.Detail.Subject == "" || seq <= e.Seq && k.events[seq-1].User == e.Detail.Subject {
				delete(k.mentionsBySeq, seq)
				if seq < e.Seq && !e.Detail.erases() {
					k.deleted[seq] = true
				}
			}
		}
	case Create, Join:
		k.readers[e.User] = &reader{joined: e.Seq}
		delete(k.left, e.User)
	case Leave:
		k.leave(e.User)
	case Kick:
		k.leave(e.Detail.Subject)
	}
}

func (k *unreadModel) leave(user string) {
	k.left[user] = k.readers[user] != nil || k.left[user]
	delete(k.readers, user)
}

// recordMentions sets the mentions of a message.
func (k *unreadModel) recordMentions(seq uint64, d *Detail) {
	k.mentionsBySeq[seq] = d
	if d == nil {
		return
	}
	for _, user := range d.Mentions {
		k.everMentioned[user] = append(k.everMentioned[user], seq)
	}
	if d.Everyone == Member {
		k.everMentioned[""] = append(k.everMentioned[""], seq)
	}
}

// unread returns a user's unread count, unread mentions, and number of withdrawn mentions.
func (k *unreadModel) unread(user string) (messages int, mentions []uint64, were int) {
	is := k.readers[user]
	from := max(is.joined, is.read, k.cut)
	messages = k.count[len(k.events)] - k.count[from] - len(after(k.own[user], from))
	for seq := range k.deleted {
		if seq > from && k.count[seq] > k.count[seq-1] && k.events[seq-1].User != user {
			messages--
		}
	}
	called := slices.Concat(k.everMentioned[user], k.everMentioned[""])
	slices.Sort(called)
	for _, seq := range after(slices.Compact(called), from) {
		switch d := k.mentionsBySeq[seq]; {
		case k.events[seq-1].User == user:
		case d != nil && (slices.Contains(d.Mentions, user) || d.Everyone == Member):
			mentions = append(mentions, seq)
		default:
			were++
		}
	}
	return messages, mentions, were
}

// preview returns the last message outside threads that is neither deleted nor past its TTL.
func (k *unreadModel) preview() uint64 {
	now := k.events[len(k.events)-1].TS
	for seq := uint64(len(k.events)); seq > k.cut; seq-- {
		e := k.events[seq-1]
		d := cmp.Or(e.Detail, &Detail{})
		if e.Kind.isMessage() && d.Thread == 0 && !k.deleted[seq] && (d.TTL == 0 || e.TS+int64(d.TTL)*1000 > now) {
			return seq
		}
	}
	return 0
}

// hasNewestMentions reports whether has is a long enough suffix of all. An inbox drops mentions
// beyond MentionsKept, and does not recover them when newer ones are withdrawn.
func hasNewestMentions(has, all []uint64, were int) bool {
	least := min(len(all), MentionsKept-were)
	return len(has) >= least && len(has) <= min(len(all), MentionsKept) && slices.Equal(has, all[len(all)-len(has):])
}

// randomCommand returns a random command for a room with a few users.
func (k *unreadModel) randomCommand(r *rand.Rand, n int) Command {
	user := func() string { return fmt.Sprint("user", r.IntN(6)) }
	c := randomChange(r, k.id, n, len(k.events))
	c.User = user()
	switch r.IntN(20) {
	case 0, 1:
		c.Kind, c.Content, c.Detail = Join, "", nil
	case 2:
		c.Kind, c.Content, c.Detail = Leave, "", nil
	case 3:
		c.Kind, c.Content, c.Detail, c.Rank = Kick, "", &Detail{Subject: user()}, Owner
	case 4:
		c.Kind, c.Content, c.Detail, c.Rank = Message, "all", &Detail{Everyone: Member}, Moderator
	case 5:
		c.Kind, c.Content, c.Detail = Message, "for a while", &Detail{TTL: uint64(1 + n)}
	case 6:
		c.Kind, c.Content, c.Detail, c.Rank = Message, "long ago", &Detail{Sent: uint64(n), Mentions: []string{user()}}, Owner
	case 7:
		c.Kind, c.Content, c.Detail, c.Rank = Expire, "", &Detail{Target: k.cut + 1, Upto: k.cut + 1 + uint64(r.IntN(9))}, Owner
	case 8:
		c.Kind, c.Content, c.Detail, c.Rank = Set, []string{"", "yes"}[r.IntN(2)], &Detail{Key: SettingHold}, Owner
	}
	return c
}

// randomInboxCommand schedules, recalls or erases something in a random inbox.
func randomInboxCommand(r *rand.Rand, n int) Command {
	user := fmt.Sprint("user", r.IntN(6))
	c := Command{ID: ID{"acme", InboxID(user)}, User: user, ClientMsgID: fmt.Sprint("aside", n), Kind: Recall, Detail: &Detail{Target: uint64(1 + r.IntN(n+1))}}
	switch r.IntN(3) {
	case 0:
		c.Kind, c.Content, c.Detail = Later, "later", &Detail{Until: uint64(n + r.IntN(99)), Conversation: &Conversation{Room: "room0"}}
	case 1:
		c.Detail.Upto, c.Detail.Subject = c.Detail.Target+99, fmt.Sprint("user", r.IntN(6))
	}
	return c
}

// Unread counts match the model under random activity, restarts and repeated updates, and a replay
// rebuilds every room.
func TestUnreadAgainstEvents(t *testing.T) {
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 7))
		u := newUnread(t, r, "room0", "room1", "room2")
		for step := range 2000 {
			k := u.rooms[r.IntN(len(u.rooms))]
			u.advance(k, k.randomCommand(r, step))
			if r.IntN(10) == 0 {
				u.machine.Apply(u.store, u.now, [][]byte{randomInboxCommand(r, step).Append(nil)})
				u.machine.Take()
			}
			if r.IntN(40) == 0 {
				u.check(seed, step)
			}
		}
		for _, i := range List(u.store, "acme", "", 100) {
			checkReplay(t, u.store, i.ID)
		}
		if u.unread < 1000 || u.mentions < 100 {
			t.Errorf("seed %d: only %d messages and %d mentions were counted", seed, u.unread, u.mentions)
		}
	}
}

// unread is a group with rooms, their inboxes and their models.
type unread struct {
	*fixture
	t                *testing.T
	r                *rand.Rand
	rooms            []*unreadModel
	step             int64
	unread, mentions int
}

func newUnread(t *testing.T, r *rand.Rand, rooms ...string) *unread {
	u := &unread{fixture: newFixture(), t: t, r: r}
	for _, name := range rooms {
		u.add(name)
	}
	return u
}

func (u *unread) add(name string) *unreadModel {
	k := newUnreadModel(name)
	u.rooms = append(u.rooms, k)
	u.advance(k, Command{ID: k.id, User: "user0", ClientMsgID: "create", Kind: Create, Access: Members})
	return k
}

// advance applies c, and sometimes also marks messages as read, repeats updates or restarts.
func (u *unread) advance(k *unreadModel, c Command) {
	u.step++
	u.now = u.step
	u.submit(k, c)
	switch u.r.IntN(20 + len(k.events)/20) {
	case 0:
		u.repeatUpdates(u.t, u.r, k)
	case 1:
		for _, user := range slices.Sorted(maps.Keys(k.readers)) {
			if seq := uint64(len(k.events) - u.r.IntN(min(len(k.events), OwnKept))); u.r.IntN(3) == 0 {
				k.readers[user].read = max(k.readers[user].read, seq)
				u.machine.Apply(u.store, u.now, [][]byte{u.markCommand([]string{user, k.id.Room, MarkRead, fmt.Sprint(seq)}).Append(nil)})
				u.machine.Take()
			}
		}
	case 2:
		u.machine.Reset()
	}
}

// submit applies a command and returns its event, which is zero if the command was refused.
func (u *unread) submit(k *unreadModel, c Command) (e Event) {
	u.machine.Apply(u.store, u.now, [][]byte{c.Append(nil)})
	for _, p := range u.machine.Take() {
		e = decodeJSON(u.t, p.Data)
		k.observe(e)
	}
	return e
}

// check compares all inboxes with the models.
func (u *unread) check(seed uint64, step int) {
	u.t.Helper()
	u.updateInboxes(u.t)
	for _, k := range u.rooms {
		u.compare(u.store, parseJSON, k, fmt.Sprintf("seed %d step %d", seed, step))
	}
}

// compare checks each member's inbox entry against the model. Like a node, it first refreshes the
// entries that may be stale.
func (u *unread) compare(s Reader, decode func([]byte) (Event, error), k *unreadModel, at string) {
	u.t.Helper()
	inboxes, asking := map[string]Conversation{}, map[string]Conversation{}
	for user := range k.readers {
		c, _ := ConversationOf(s, decode, ID{"acme", InboxID(user)}, k.id.Room)
		if inboxes[user] = c; !c.Kept || c.OwnMore > 0 {
			asking[user] = c
		}
	}
	u.look(s, decode, k, asking)
	maps.Copy(inboxes, asking)
	for user, c := range inboxes {
		messages, called, were := k.unread(user)
		if int(c.Unreads()) != messages || !hasNewestMentions(c.Mentions, called, were) {
			u.t.Fatalf("%s: %s has %d unread in %s and the mentions %v, want %d and %v", at, user, c.Unreads(), k.id.Room, c.Mentions, messages, called)
		}
		if last := k.preview(); c.Kept && c.Last.Seq != last {
			u.t.Fatalf("%s: %s sees message %d as the last one in %s, and should see %d", at, user, c.Last.Seq, k.id.Room, last)
		}
		u.unread += messages
		u.mentions += len(called)
	}
	for user := range k.left {
		if c, seq := ConversationOf(s, decode, ID{"acme", InboxID(user)}, k.id.Room); !c.Over() && seq > 0 {
			u.t.Fatalf("%s: %s has left %s, and is %v there", at, user, k.id.Room, c.Role)
		}
	}
}

// look is like Look for many users, but reads the room once. It checks a sample against Look.
func (u *unread) look(s Reader, decode func([]byte) (Event, error), k *unreadModel, inboxes map[string]Conversation) {
	u.t.Helper()
	t, _ := newFanout(s, decode, k.id)
	t.head = t.state.Head
	t.since = t.head - min(t.head, fanoutEvents)
	for user := range inboxes {
		t.to[user] = nil
	}
	t.deleted = t.deletedBetween(t.state.Cut, t.head)
	t.buildUpdates()
	n := 0
	for user, c := range inboxes {
		if c.OwnMore > 0 { // Look reads another range for each of these
			inboxes[user] = Look(s, decode, k.id, user, c)
			continue
		}
		inboxes[user] = c.merge(&t.to[user].Conversation)
		if n++; n%100 == 1 && !reflect.DeepEqual(inboxes[user], Look(s, decode, k.id, user, c)) {
			u.t.Fatalf("%s looks at %s and sees %+v, not %+v", user, k.id.Room, Look(s, decode, k.id, user, c), inboxes[user])
		}
	}
}

// repeatUpdates delivers earlier updates again, as a new leader does.
func (s *fixture) repeatUpdates(t *testing.T, r *rand.Rand, k *unreadModel) {
	t.Helper()
	told := uint64(len(k.events))
	if o, ok := OwedOf(s.store, Inboxes, k.id); ok {
		told = o.After
	}
	news, _ := allUpdates(s.store, k.id, told-uint64(r.IntN(min(int(told), 1000)+1)))
	for _, c := range news {
		if r := s.machine.Apply(s.store, s.now, [][]byte{c.Append(nil)})[0].(Result); r.Refusal != nil {
			t.Fatal(r.Refusal)
		}
	}
	s.machine.Take()
}
