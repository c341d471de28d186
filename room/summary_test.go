package room

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// derivedRoom is a room under the rules of feature level 4, with one Summary for all members.
type derivedRoom struct {
	*unread
	model   *unreadModel
	summary Summary
}

func (d *derivedRoom) applyAll(commands ...Command) {
	for _, c := range commands {
		if r := d.machine.Apply(d.store, d.now, [][]byte{c.Append(nil)})[0].(Result); r.Refusal != nil {
			d.t.Fatal(r.Refusal)
		}
	}
	d.machine.Take()
}

func (d *derivedRoom) send(c Command) Event {
	d.now++
	c.ID, c.ClientMsgID, c.Options = d.model.id, fmt.Sprint("id", d.now), c.Options|Derived
	return d.submit(d.model, c)
}

// fanOut delivers the backlog, and returns the number of updates.
func (d *derivedRoom) fanOut() (n int) {
	for {
		backlog, ok := OwedOf(d.store, Inboxes, d.model.id)
		if !ok {
			return n
		}
		var updates []Command
		updates, backlog.After, _ = Tell(d.store, parseJSON, backlog.ID, Telling{After: backlog.After, Extended: true, Derived: true})
		d.applyAll(append(updates, backlog.Command())...)
		n += len(updates)
	}
}

func (d *derivedRoom) stored(user string) *Conversation {
	c, _ := ConversationOf(d.store, parseJSON, ID{"acme", InboxID(user)}, d.model.id.Room)
	return &c
}

func (d *derivedRoom) derive(user string) Conversation {
	state, _ := Load(d.store, d.model.id)
	c, _ := d.summary.Derive(d.store, parseJSON, Info{d.model.id, state}, 1, user, *d.stored(user))
	return c
}

func (d *derivedRoom) expect(what, user string, c Conversation) {
	d.t.Helper()
	messages, mentions, withdrawn := d.model.unread(user)
	mentions = slices.DeleteFunc(mentions, func(seq uint64) bool { // the root of its thread is deleted
		root := d.model.events[seq-1].Detail
		return root != nil && root.Thread != 0 && (d.model.deleted[root.Thread] || root.Thread <= d.model.cut) && !slices.Contains(c.Mentions, seq)
	})
	if int(c.Unreads()) != messages || !hasNewestMentions(c.Mentions, mentions, withdrawn) || c.Last.Seq != d.model.preview() {
		d.t.Fatalf("%s of %s at %d: %d unread, mentions %v, last %d; want %d, %v, %d",
			what, user, len(d.model.events), c.Unreads(), c.Mentions, c.Last.Seq, messages, mentions, d.model.preview())
	}
}

func newDerivedRoom(t *testing.T, seed uint64, members int) *derivedRoom {
	d := &derivedRoom{unread: newUnread(t, rand.New(rand.NewPCG(seed, 7)), "room0")}
	d.model = d.rooms[0]
	for i := 1; i < members; i++ {
		d.send(Command{Kind: Join, User: fmt.Sprint("user", i)})
	}
	d.fanOut()
	return d
}

// A shared Summary, a new one and a caught-up inbox all agree with a recount of the events.
func TestSummaryAgainstEvents(t *testing.T) {
	for seed := range uint64(2) {
		d := newDerivedRoom(t, seed, 6)
		for step := range 1500 {
			user := fmt.Sprint("user", d.r.IntN(6))
			if c := d.model.randomCommand(d.r, step); d.r.IntN(3) == 0 && (c.Detail == nil || c.Detail.TTL == 0) { // no scheduler deletes those
				d.send(c)
			} else {
				d.send(Command{Kind: Message, User: user, Content: "hello"})
			}
			member := d.model.readers[user]
			if member == nil || d.r.IntN(3) > 0 {
				continue
			}
			d.fanOut()
			c := d.derive(user)
			if d.expect("the derived entry", user, c); !reflect.DeepEqual(c, Look(d.store, parseJSON, d.model.id, user, *d.stored(user))) {
				t.Fatalf("a new summary does not give %+v", c)
			}
			switch d.r.IntN(8) {
			case 0:
				d.applyAll(CatchUp(d.store, parseJSON, d.model.id, user, d.stored(user), 0)...)
				d.expect("the stored entry", user, *d.stored(user))
			case 1:
				member.read = max(member.read, uint64(len(d.model.events)-d.r.IntN(5)))
				d.applyAll(d.markCommand([]string{user, c.Room, MarkRead, fmt.Sprint(member.read)}))
			}
		}
		for _, i := range List(d.store, "acme", "", 100) {
			checkReplay(t, d.store, i.ID)
		}
	}
}

func TestOnlyAuthorsGetCheckpoints(t *testing.T) {
	d, updates := newDerivedRoom(t, 1, 20), 0
	for i := range 3 * ownMessagesInterval {
		d.send(Command{Kind: Message, User: fmt.Sprint("user", min(i, 1)), Content: "hello"})
		updates += d.fanOut()
	}
	if updates != 4 {
		t.Errorf("%d inbox updates, want one for user0 and three for user1", updates)
	}
	for _, user := range []string{"user0", "user1", "user2"} {
		d.expect("the derived entry", user, d.derive(user))
	}
}

// The room decides about access, also while the inbox has not received the removal.
func TestSummaryHidesRoomFromRemovedMember(t *testing.T) {
	d := newDerivedRoom(t, 1, 3)
	for range 2 { // the summary caches the role
		d.send(Command{Kind: Message, User: "user0", Content: "hello"})
		d.expect("the derived entry", "user1", d.derive("user1"))
	}
	d.send(Command{Kind: Kick, User: "user0", Detail: &Detail{Subject: "user1"}})
	d.send(Command{Kind: Message, User: "user0", Content: "secret"})
	if c := d.derive("user1"); !c.Over() || c.Last != (Glimpse{}) {
		t.Errorf("got %+v", c)
	}
}

func TestGrowingRoomKeepsItsLevel(t *testing.T) {
	for _, c := range []struct {
		options Options
		want    string
	}{{Derived, NotifyAll}, {0, NotifyMentions}} {
		d := newDerivedRoom(t, 1, KeptMembers)
		d.submit(d.model, Command{ID: d.model.id, Kind: Join, User: "next", ClientMsgID: "join", Options: c.options})
		d.send(Command{Kind: Join, User: "later"})
		state, _ := Load(d.store, d.model.id)
		if got := DefaultLevel(d.store, parseJSON, Info{d.model.id, state}); got != c.want {
			t.Errorf("after the 101st join with the options %#x: %s, want %s", c.options, got, c.want)
		}
		checkReplay(t, d.store, d.model.id)
	}
}

// A flood is discounted beyond the first step, beside more own messages than an entry lists.
func TestSummaryLeavesOutBlockedUsers(t *testing.T) {
	d := newDerivedRoom(t, 1, 3)
	var last, spam Event
	for range 2 * OwnKept {
		spam = d.send(Command{Kind: Message, User: "user2", Content: "spam", Detail: &Detail{Mentions: []string{"user1"}}})
		d.send(Command{Kind: Message, User: "user1", Content: "own"})
		last = d.send(Command{Kind: Message, User: "user0", Content: "hello"})
	}
	d.send(Command{Kind: Recall, User: "user2", Detail: &Detail{Target: spam.Seq}})
	for range fanoutEvents {
		d.send(Command{Kind: Message, User: "user2", Content: "spam"})
	}
	d.fanOut()
	state, _ := Load(d.store, d.model.id)
	blocked := BlockedAuthors([]Event{{Detail: &Detail{Subject: "user2"}}, {Detail: &Detail{Subject: "stranger"}}})
	c, _ := d.summary.DeriveWithout(d.store, parseJSON, Info{d.model.id, state}, 1, "user1", *d.stored("user1"), blocked)
	if c.Unreads() != 2*OwnKept || len(c.Mentions) > 0 || c.Last.Seq != last.Seq {
		t.Errorf("%d unread, mentions %v, last %+v", c.Unreads(), c.Mentions, c.Last)
	}
	d.expect("the entry of a member without blocks", "user0", d.derive("user0"))
}
