package mesh_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

// conversations returns the entries of a user's inbox, newest first.
func conversations(t *testing.T, c *client.Client, user string) string {
	t.Helper()
	page, err := c.Messages(t.Context(), client.InboxRoom(user), client.Range{Newest: true}, client.Linearizable())
	ok(t, err)
	var all []string
	for i := range page.Events {
		is := page.Events[len(page.Events)-1-i].Detail.Conversation
		last := ""
		if is.Last != nil {
			last = is.Last.Text
		}
		all = append(all, fmt.Sprintf("%s: %q, %d unread, %d for them", is.Room, last, is.Unread, len(is.Mentions)))
	}
	return strings.Join(all, "; ")
}

// A user's inbox receives updates from their rooms, wherever those are placed, and large rooms are
// queried on demand. Leaders may die meanwhile.
func TestInboxes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t)
		alice, bob := w.dial("alice", 0), w.dial("bob", 3)
		direct := client.DirectRoom("alice", "bob")
		hears := w.observe(t.Context(), bob, client.InboxRoom("bob"))
		refused(t, alice, client.InboxRoom("bob"))
		say(t, alice, client.Message{Room: direct, Content: "hello"})
		_, err := alice.Create(t.Context(), "~fra/ours", client.AccessGroup)
		ok(t, err)
		say(t, alice, client.Message{Room: "~fra/ours", Kind: client.KindInvite, Detail: &client.Detail{Subject: "bob"}})
		say(t, bob, client.Message{Room: "~fra/ours", Kind: client.KindJoin})
		say(t, alice, client.Message{Room: "~fra/ours", Content: "hello bob", Detail: &client.Detail{Mentions: []string{"bob"}}})
		time.Sleep(5 * time.Second)
		if is, want := conversations(t, bob, "bob"), `~fra/ours: "hello bob", 1 unread, 1 for them; `+direct+`: "hello", 1 unread, 0 for them`; is != want {
			t.Errorf("bob has %s\nand should have %s", is, want)
		}
		heard := len(hears.events(t))
		if heard == 0 {
			t.Error("bob hears nothing of his inbox")
		}
		page, err := bob.History(t.Context(), direct, 0, 0)
		ok(t, err)
		read := make(chan uint64, 1)
		_, err = alice.Follow(t.Context(), direct, 1, client.WithLive(func(l client.Live) { read <- l.Reads["bob"] }))
		ok(t, err)
		time.Sleep(time.Second)
		_, err = bob.Read(t.Context(), "bob", page.Events[len(page.Events)-1])
		ok(t, err)
		if seq := <-read; seq != 1 {
			t.Errorf("alice hears that bob has read %d", seq)
		}
		readers, err := alice.Readers(t.Context(), direct)
		if want := []client.Reader{{User: "alice"}, {User: "bob", Read: 1, Delivered: 1}}; err != nil || !slices.Equal(readers, want) {
			t.Errorf("%v have read, %v", readers, err)
		}
		eve := w.dial("eve", 1)
		if readers, err := eve.Readers(t.Context(), "~fra/ours"); !errors.Is(err, &wire.Error{Code: wire.CodeNotFound}) {
			t.Errorf("eve, who is not there, is told %v, %v", readers, err)
		}
		ok(t, eve.Close())
		say(t, alice, client.Message{Room: "~fra/ours", Kind: client.KindSet, Content: "off", Detail: &client.Detail{Key: "receipts"}})
		if readers, err := alice.Readers(t.Context(), "~fra/ours"); !errors.Is(err, &wire.Error{Code: wire.CodeForbidden}) {
			t.Errorf("who has read what is told all the same: %v, %v", readers, err)
		}
		// Messages in an open room are not pushed to inboxes, but a query shows them.
		say(t, alice, client.Message{Room: "~fra/town", Content: "anyone?"})
		say(t, bob, client.Marking("bob", client.MarkPinned, client.Conversation{Room: "~fra/town", Pinned: true}))
		say(t, alice, client.Message{Room: "~fra/town", Content: "nobody?", Detail: &client.Detail{Mentions: []string{"bob"}}})
		if is, want := conversations(t, bob, "bob"), `~fra/town: "nobody?", 2 unread, 1 for them; `+direct+`: "hello", 0 unread, 0 for them; ~fra/ours: "hello bob", 1 unread, 1 for them`; is != want {
			t.Errorf("bob has read, and has %s\nand should have %s", is, want)
		}
		for _, c := range []*client.Client{alice, bob} {
			_ = c.Close()
		}
		w.stopAll()
	})
}

// A message that a user deletes for themselves is hidden on all their devices, and for nobody else.
func TestHiddenFromOneUser(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t)
		alice, bob, phone := w.dial("alice", 0), w.dial("bob", 3), w.dial("bob", 1)
		direct := client.DirectRoom("alice", "bob")
		for _, text := range []string{"1", "2", "3", "4"} {
			say(t, alice, client.Message{Room: direct, Content: text})
		}
		time.Sleep(5 * time.Second)
		last, err := bob.Said(t.Context(), direct, 4)
		ok(t, err)
		for _, step := range []struct {
			from        uint64
			left, inbox string
		}{{3, "1 2", `"2", 0 unread, 0 for them`}, {1, "", `"", 0 unread, 0 for them`}} {
			say(t, bob, client.Hiding("bob", step.from, last))
			for who, c := range map[string]*client.Client{"alice": alice, "bob": bob, "bob's phone": phone} {
				want := "1 2 3 4"
				if c != alice {
					want = step.left
				}
				if is := texts(t, c, direct); is != want {
					t.Errorf("after %d is hidden %s sees %q, not %q", step.from, who, is, want)
				}
			}
			if is := conversations(t, phone, "bob"); is != direct+": "+step.inbox {
				t.Errorf("after %d is hidden the inbox has %s", step.from, is)
			}
		}
		for _, c := range []*client.Client{alice, bob, phone} {
			_ = c.Close()
		}
		w.stopAll()
	})
}

// texts returns a room's messages as a client sees them, reading two at a time.
func texts(t *testing.T, c *client.Client, room string) string {
	t.Helper()
	var all []string
	for in, more := (client.Range{Newest: true, Limit: 2}), true; more; {
		page, err := c.Messages(t.Context(), room, in, client.Linearizable())
		ok(t, err)
		for i := range page.Events {
			all = append(all, page.Events[len(page.Events)-1-i].Content)
		}
		more = page.First > 1 && page.First != in.Before // otherwise nothing earlier exists or is visible
		in.Before = page.First
	}
	slices.Reverse(all)
	return strings.Join(all, " ")
}

// A member whose inbox is unreachable delays no other member, even one whose delivery fails once,
// however many messages are sent. The inbox receives all updates afterwards.
func TestInboxOutOfReach(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "fra", "fra", "sin", "iad")
		w.survive = geo.SurviveNode // the groups of sin and iad have no replicas elsewhere
		for _, p := range w.peers {
			w.start(p.ID)
		}
		time.Sleep(5 * time.Second)
		const ours = "~fra/ours"
		alice := w.dial("alice", 0)
		_, err := alice.Create(t.Context(), ours, client.AccessMembers)
		ok(t, err)
		members := map[string]*client.Client{}
		for _, region := range []string{"fra", "sin", "iad"} {
			user := w.keptIn(region)
			members[region] = w.dial(user, 0)
			say(t, members[region], client.Message{Room: ours, Kind: client.KindJoin})
		}
		time.Sleep(2 * time.Second)
		first, err := alice.Said(t.Context(), ours, 1)
		ok(t, err)
		say(t, members["sin"], client.Hiding(w.keptIn("sin"), 1, first))
		w.stop("sin-1")
		if page, err := members["sin"].Messages(t.Context(), ours, client.Range{}, client.Linearizable()); err != nil || len(page.Events) != 4 {
			t.Errorf("whose inbox is away sees %+v, %v", page.Events, err)
		}
		const said = 1100
		more := client.Message{Room: ours, Content: "one more"}
		sayMany(t, alice, said-1, func(int) client.Message { return more })
		time.Sleep(5 * time.Second)
		w.stop("iad-1")
		say(t, alice, more)
		want := fmt.Sprintf(`%s: "one more", %d unread, 0 for them`, ours, said)
		time.Sleep(10 * time.Second)
		if is := conversations(t, members["fra"], w.keptIn("fra")); is != want {
			t.Errorf("who can be reached has %s, and should have %s", is, want)
		}
		w.start("iad-1")
		time.Sleep(90 * time.Second)
		if is := conversations(t, members["iad"], w.keptIn("iad")); is != want {
			t.Errorf("who was missed once has %s, and should have %s", is, want)
		}
		w.start("sin-1")
		time.Sleep(90 * time.Second)
		if is := conversations(t, members["sin"], w.keptIn("sin")); is != want {
			t.Errorf("who can be reached again has %s, and should have %s", is, want)
		}
		for _, c := range members {
			_ = c.Close()
		}
		_ = alice.Close()
		w.stopAll()
	})
}

// keptIn returns a user whose inbox is in the group of a region.
func (w *world) keptIn(region string) string {
	dir := w.first().Directory()
	home, err := dir.Locate("demo", "~"+region+"/any")
	ok(w.t, err)
	for n := 0; ; n++ {
		user := fmt.Sprint("user", n)
		if at, _ := dir.Locate("demo", client.InboxRoom(user)); at == home {
			return user
		}
	}
}

// Leaders die one after another while messages are sent, and inbox counts stay correct, even if the
// remaining nodes restart and have never heard from the node that is down.
func TestInboxesOutliveLeaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "iad", "sin")
		w.sync = true
		for _, p := range w.peers {
			w.start(p.ID)
		}
		alice, bob := w.dial("alice", 0, 1, 2), w.dial("bob", 2, 1, 0)
		_, err := alice.Create(t.Context(), "~fra/ours", client.AccessMembers)
		ok(t, err)
		say(t, bob, client.Message{Room: "~fra/ours", Kind: client.KindJoin})
		said := 0
		for _, p := range w.peers {
			for range 7 {
				say(t, alice, client.Message{Room: "~fra/ours", Content: "one more", Detail: &client.Detail{Mentions: []string{"bob"}}})
				said++
				time.Sleep(300 * time.Millisecond)
			}
			w.kill(p.ID, 50)
			say(t, alice, client.Message{Room: "~fra/ours", Content: "are you there?"})
			said++
			w.start(p.ID)
		}
		w.stopAll()
		for _, p := range w.peers[:2] {
			w.start(p.ID)
		}
		say(t, alice, client.Message{Room: "~fra/ours", Content: "are you there?"})
		said++
		time.Sleep(20 * time.Second)
		if is, want := conversations(t, bob, "bob"), fmt.Sprintf(`~fra/ours: "are you there?", %d unread, %d for them`, said, said-4); is != want {
			t.Errorf("bob has %s, and should have %s", is, want)
		}
		if is, want := conversations(t, alice, "alice"), `~fra/ours: "are you there?", 0 unread, 0 for them`; is != want {
			t.Errorf("alice has %s, and should have %s", is, want)
		}
		for _, c := range []*client.Client{alice, bob} {
			_ = c.Close()
		}
		w.stopAll()
	})
}

// When a server sets a user's read position in an open room, the room stays in the user's list.
func TestServerReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t)
		bob := w.dial("bob", 0)
		w.actAs = "*"
		shop := w.dial("shop", 3)
		say(t, shop, client.Message{Room: "~fra/town", Content: "anyone?"})
		last, err := shop.Said(t.Context(), "~fra/town", 0)
		ok(t, err)
		_, err = shop.Read(t.Context(), "bob", last)
		ok(t, err)
		say(t, shop, client.Message{Room: "~fra/town", Content: "nobody?"})
		if is, want := conversations(t, bob, "bob"), `~fra/town: "nobody?", 1 unread, 0 for them`; is != want {
			t.Errorf("bob has %s\nand should have %s", is, want)
		}
		for _, c := range []*client.Client{shop, bob} {
			ok(t, c.Close())
		}
		w.stopAll()
	})
}
