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

// reader is somebody in a room as one sees them who has the events, and counts.
type reader struct{ joined, read uint64 }

// crowd is a room with its events, and who reads them.
type crowd struct {
	id      ID
	said    []Event
	count   []int               // how many messages there are to be read up to each event
	own     map[string][]uint64 // which of them each user has said
	calls   map[uint64]*Detail  // whom each message is for now, that was not taken back
	called  map[string][]uint64 // which were for each user at some time; "" is everyone
	deleted map[uint64]bool     // the events that a Recall has covered
	readers map[string]*reader  // who is in it
	left    map[string]bool     // who was, and is not
	cut     uint64              // what was said up to this seq is not kept any more
}

func newCrowd(room string) *crowd {
	return &crowd{
		id: ID{"acme", room}, count: []int{0}, own: map[string][]uint64{}, calls: map[uint64]*Detail{}, called: map[string][]uint64{},
		readers: map[string]*reader{}, left: map[string]bool{}, deleted: map[uint64]bool{},
	}
}

// hear takes the next event.
func (k *crowd) hear(e Event) {
	k.said, k.count = append(k.said, e), append(k.count, k.count[len(k.said)])
	switch e.Kind {
	case Message, Action:
		if e.Detail == nil || e.Detail.Thread == 0 && e.Detail.Sent == 0 {
			k.count[e.Seq]++
			k.own[e.User] = append(k.own[e.User], e.Seq)
		}
		if !e.Detail.Imported() {
			k.call(e.Seq, e.Detail)
		}
	case Expire:
		k.cut = min(e.Detail.Upto, e.Seq-1)
	case Edit:
		k.call(e.Detail.Target, e.Detail)
	case Recall:
		for seq := e.Detail.Target; seq <= max(e.Detail.Target, e.Detail.Upto); seq++ {
			if e.Detail.Subject == "" || seq <= e.Seq && k.said[seq-1].User == e.Detail.Subject {
				delete(k.calls, seq)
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

func (k *crowd) leave(user string) {
	k.left[user] = k.readers[user] != nil || k.left[user]
	delete(k.readers, user)
}

// call notes whom a message is for.
func (k *crowd) call(seq uint64, d *Detail) {
	k.calls[seq] = d
	if d == nil {
		return
	}
	for _, user := range d.Mentions {
		k.called[user] = append(k.called[user], seq)
	}
	if d.Everyone == Member {
		k.called[""] = append(k.called[""], seq)
	}
}

// unread counts what a user has yet to read, and what of it is for them, and how much was and is not any more.
func (k *crowd) unread(user string) (messages int, mentions []uint64, were int) {
	is := k.readers[user]
	from := max(is.joined, is.read, k.cut)
	messages = k.count[len(k.said)] - k.count[from] - len(after(k.own[user], from))
	for seq := range k.deleted {
		if seq > from && k.count[seq] > k.count[seq-1] && k.said[seq-1].User != user {
			messages--
		}
	}
	called := slices.Concat(k.called[user], k.called[""])
	slices.Sort(called)
	for _, seq := range after(slices.Compact(called), from) {
		switch d := k.calls[seq]; {
		case k.said[seq-1].User == user:
		case d != nil && (slices.Contains(d.Mentions, user) || d.Everyone == Member):
			mentions = append(mentions, seq)
		default:
			were++
		}
	}
	return messages, mentions, were
}

// preview returns the last message outside threads that is neither deleted nor past its TTL.
func (k *crowd) preview() uint64 {
	now := k.said[len(k.said)-1].TS
	for seq := uint64(len(k.said)); seq > k.cut; seq-- {
		e := k.said[seq-1]
		d := cmp.Or(e.Detail, &Detail{})
		if e.Kind.isMessage() && d.Thread == 0 && !k.deleted[seq] && (d.TTL == 0 || e.TS+int64(d.TTL)*1000 > now) {
			return seq
		}
	}
	return 0
}

// keeps reports whether an inbox has the last of all mentions: it forgets what is before as many as it
// keeps, and does not find it again if some of these are none any more.
func keeps(has, all []uint64, were int) bool {
	least := min(len(all), MentionsKept-were)
	return len(has) >= least && len(has) <= min(len(all), MentionsKept) && slices.Equal(has, all[len(all)-len(has):])
}

// gossip is a random command to a room with a few people.
func (k *crowd) gossip(r *rand.Rand, n int) Command {
	user := func() string { return fmt.Sprint("user", r.IntN(6)) }
	c := lively(r, k.id, n, len(k.said))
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

// aside is what a user does in their inbox, or what is taken from there.
func aside(r *rand.Rand, n int) Command {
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

// Whatever happens in rooms and whenever their people read it, each inbox says how much there
// is to be read as somebody counts it who has all events; also after restarts, and if it was
// told things twice. All of these rooms are the same made anew of their events, whatever went.
func TestUnreadAgainstEvents(t *testing.T) {
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 7))
		u := newUnread(t, r, "room0", "room1", "room2")
		for step := range 2000 {
			k := u.rooms[r.IntN(len(u.rooms))]
			u.live(k, k.gossip(r, step))
			if r.IntN(10) == 0 {
				u.machine.Apply(u.store, u.now, [][]byte{aside(r, step).Append(nil)})
				u.machine.Take()
			}
			if r.IntN(40) == 0 {
				u.check(seed, step)
			}
		}
		for _, i := range List(u.store, "acme", "", 100) {
			sameAnew(t, u.store, i.ID)
		}
		if u.unread < 1000 || u.mentions < 100 {
			t.Errorf("seed %d: only %d messages and %d mentions were counted", seed, u.unread, u.mentions)
		}
	}
}

// unread is a group of rooms with their inboxes, beside those who count for themselves.
type unread struct {
	*scene
	t                *testing.T
	r                *rand.Rand
	rooms            []*crowd
	step             int64
	unread, mentions int
}

func newUnread(t *testing.T, r *rand.Rand, rooms ...string) *unread {
	u := &unread{scene: newScene(), t: t, r: r}
	for _, name := range rooms {
		u.add(name)
	}
	return u
}

func (u *unread) add(name string) *crowd {
	k := newCrowd(name)
	u.rooms = append(u.rooms, k)
	u.live(k, Command{ID: k.id, User: "user0", ClientMsgID: "create", Kind: Create, Access: Members})
	return k
}

// live has one more thing happen in a room, and now and then people read, leaders tell what they
// may have told, and nodes start again.
func (u *unread) live(k *crowd, c Command) {
	u.step++
	u.now = u.step
	u.does(k, c)
	switch u.r.IntN(20 + len(k.said)/20) {
	case 0:
		u.tellAgain(u.t, u.r, k)
	case 1:
		for _, user := range slices.Sorted(maps.Keys(k.readers)) {
			if seq := uint64(len(k.said) - u.r.IntN(min(len(k.said), OwnKept))); u.r.IntN(3) == 0 {
				k.readers[user].read = max(k.readers[user].read, seq)
				u.machine.Apply(u.store, u.now, [][]byte{u.marking([]string{user, k.id.Room, MarkRead, fmt.Sprint(seq)}).Append(nil)})
				u.machine.Take()
			}
		}
	case 2:
		u.machine.Reset()
	}
}

// does has a room apply a command, and returns the event that came of it; none if it was refused.
func (u *unread) does(k *crowd, c Command) (e Event) {
	u.machine.Apply(u.store, u.now, [][]byte{c.Append(nil)})
	for _, p := range u.machine.Take() {
		e = decodeJSON(u.t, p.Data)
		k.hear(e)
	}
	return e
}

// check compares all inboxes with who counts.
func (u *unread) check(seed uint64, step int) {
	u.t.Helper()
	u.tell(u.t)
	for _, k := range u.rooms {
		u.compare(u.store, parseJSON, k, fmt.Sprintf("seed %d step %d", seed, step))
	}
}

// compare compares what a room is to all of its people with who counts. Where inboxes do not hear of
// all they ask the room, as a node does for them.
func (u *unread) compare(s Reader, decode func([]byte) (Event, error), k *crowd, at string) {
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
		if int(c.Unreads()) != messages || !keeps(c.Mentions, called, were) {
			u.t.Fatalf("%s: %s has %d to read in %s and %v for them, and should have %d and %v", at, user, c.Unreads(), k.id.Room, c.Mentions, messages, called)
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

// look is Look for many users, for whom the room is read once. For some it is Look itself.
func (u *unread) look(s Reader, decode func([]byte) (Event, error), k *crowd, inboxes map[string]Conversation) {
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

// tellAgain tells inboxes what they may have heard, as a new leader does.
func (s *scene) tellAgain(t *testing.T, r *rand.Rand, k *crowd) {
	t.Helper()
	told := uint64(len(k.said))
	if o, ok := OwedOf(s.store, Inboxes, k.id); ok {
		told = o.After
	}
	news, _ := tellAll(s.store, k.id, told-uint64(r.IntN(min(int(told), 1000)+1)))
	for _, c := range news {
		if r := s.machine.Apply(s.store, s.now, [][]byte{c.Append(nil)})[0].(Result); r.Refusal != nil {
			t.Fatal(r.Refusal)
		}
	}
	s.machine.Take()
}
