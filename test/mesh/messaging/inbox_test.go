package messaging_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A user's inbox receives updates from their rooms, wherever those are placed, and large rooms are
// queried on demand. Leaders may die meanwhile.
func TestInboxes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewTown(t)
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 3)
		direct := client.DirectRoom("alice", "bob")
		hears := w.Observe(t.Context(), bob, client.InboxRoom("bob"))
		refused(t, alice, client.InboxRoom("bob"))
		simcluster.Say(t, alice, client.Message{Room: direct, Content: "hello"})
		_, err := alice.Create(t.Context(), "~fra/ours", client.AccessGroup)
		ok(t, err)
		simcluster.Say(t, alice, client.Message{Room: "~fra/ours", Kind: client.KindInvite, Detail: &client.Detail{Subject: "bob"}})
		simcluster.Say(t, bob, client.Message{Room: "~fra/ours", Kind: client.KindJoin})
		simcluster.Say(t, alice, client.Message{Room: "~fra/ours", Content: "hello bob", Detail: &client.Detail{Mentions: []string{"bob"}}})
		time.Sleep(5 * time.Second)
		if is, want := simcluster.Conversations(t, bob, "bob"), `~fra/ours: "hello bob", 1 unread, 1 for them; `+direct+`: "hello", 1 unread, 0 for them`; is != want {
			t.Errorf("bob has %s\nand should have %s", is, want)
		}
		heard := len(hears.Events(t))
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
		eve := w.Dial("eve", 1)
		if readers, err := eve.Readers(t.Context(), "~fra/ours"); !errors.Is(err, &wire.Error{Code: wire.CodeNotFound}) {
			t.Errorf("eve, who is not there, is told %v, %v", readers, err)
		}
		ok(t, eve.Close())
		simcluster.Say(t, alice, client.Message{Room: "~fra/ours", Kind: client.KindSet, Content: "off", Detail: &client.Detail{Key: "receipts"}})
		if readers, err := alice.Readers(t.Context(), "~fra/ours"); !errors.Is(err, &wire.Error{Code: wire.CodeForbidden}) {
			t.Errorf("who has read what is told all the same: %v, %v", readers, err)
		}
		// Messages in an open room are not pushed to inboxes, but a query shows them.
		simcluster.Say(t, alice, client.Message{Room: "~fra/town", Content: "anyone?"})
		simcluster.Say(t, bob, client.Marking("bob", client.MarkPinned, client.Conversation{Room: "~fra/town", Pinned: true}))
		simcluster.Say(t, alice, client.Message{Room: "~fra/town", Content: "nobody?", Detail: &client.Detail{Mentions: []string{"bob"}}})
		if is, want := simcluster.Conversations(t, bob, "bob"), `~fra/town: "nobody?", 2 unread, 1 for them; `+direct+`: "hello", 0 unread, 0 for them; ~fra/ours: "hello bob", 1 unread, 1 for them`; is != want {
			t.Errorf("bob has read, and has %s\nand should have %s", is, want)
		}
		for _, c := range []*client.Client{alice, bob} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

// A message that a user deletes for themselves is hidden on all their devices, and for nobody else.
func TestHiddenFromOneUser(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewTown(t)
		alice, bob, phone := w.Dial("alice", 0), w.Dial("bob", 3), w.Dial("bob", 1)
		direct := client.DirectRoom("alice", "bob")
		for _, text := range []string{"1", "2", "3", "4"} {
			simcluster.Say(t, alice, client.Message{Room: direct, Content: text})
		}
		time.Sleep(5 * time.Second)
		last, err := bob.Said(t.Context(), direct, 4)
		ok(t, err)
		for _, step := range []struct {
			from        uint64
			left, inbox string
		}{{3, "1 2", `"2", 0 unread, 0 for them`}, {1, "", `"", 0 unread, 0 for them`}} {
			simcluster.Say(t, bob, client.Hiding("bob", step.from, last))
			for who, c := range map[string]*client.Client{"alice": alice, "bob": bob, "bob's phone": phone} {
				want := "1 2 3 4"
				if c != alice {
					want = step.left
				}
				if is := simcluster.Texts(t, c, direct); is != want {
					t.Errorf("after %d is hidden %s sees %q, not %q", step.from, who, is, want)
				}
			}
			if is := simcluster.Conversations(t, phone, "bob"); is != direct+": "+step.inbox {
				t.Errorf("after %d is hidden the inbox has %s", step.from, is)
			}
		}
		for _, c := range []*client.Client{alice, bob, phone} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

// A member whose inbox is unreachable delays no other member, even one whose delivery fails once,
// however many messages are sent. The inbox receives all updates afterwards.
func TestInboxOutOfReach(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra", "sin", "iad")
		w.Survive = geo.SurviveNode // the groups of sin and iad have no replicas elsewhere
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(5 * time.Second)
		const ours = "~fra/ours"
		alice := w.Dial("alice", 0)
		_, err := alice.Create(t.Context(), ours, client.AccessMembers)
		ok(t, err)
		members := map[string]*client.Client{}
		for _, region := range []string{"fra", "sin", "iad"} {
			user := w.KeptIn(region)
			members[region] = w.Dial(user, 0)
			simcluster.Say(t, members[region], client.Message{Room: ours, Kind: client.KindJoin})
		}
		time.Sleep(2 * time.Second)
		first, err := alice.Said(t.Context(), ours, 1)
		ok(t, err)
		simcluster.Say(t, members["sin"], client.Hiding(w.KeptIn("sin"), 1, first))
		w.Stop("sin-1")
		if page, err := members["sin"].Messages(t.Context(), ours, client.Range{}, client.Linearizable()); err != nil || len(page.Events) != 4 {
			t.Errorf("whose inbox is away sees %+v, %v", page.Events, err)
		}
		const said = 1100
		more := client.Message{Room: ours, Content: "one more"}
		simcluster.SayMany(t, alice, said-1, func(int) client.Message { return more })
		time.Sleep(5 * time.Second)
		w.Stop("iad-1")
		simcluster.Say(t, alice, more)
		want := fmt.Sprintf(`%s: "one more", %d unread, 0 for them`, ours, said)
		time.Sleep(10 * time.Second)
		if is := simcluster.Conversations(t, members["fra"], w.KeptIn("fra")); is != want {
			t.Errorf("who can be reached has %s, and should have %s", is, want)
		}
		w.Start("iad-1")
		time.Sleep(90 * time.Second)
		if is := simcluster.Conversations(t, members["iad"], w.KeptIn("iad")); is != want {
			t.Errorf("who was missed once has %s, and should have %s", is, want)
		}
		w.Start("sin-1")
		time.Sleep(90 * time.Second)
		if is := simcluster.Conversations(t, members["sin"], w.KeptIn("sin")); is != want {
			t.Errorf("who can be reached again has %s, and should have %s", is, want)
		}
		for _, c := range members {
			_ = c.Close()
		}
		_ = alice.Close()
		w.StopAll()
	})
}

// Leaders die one after another while messages are sent, and inbox counts stay correct, even if the
// remaining nodes restart and have never heard from the node that is down.
func TestInboxesOutliveLeaders(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.Sync = true
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		alice, bob := w.Dial("alice", 0, 1, 2), w.Dial("bob", 2, 1, 0)
		_, err := alice.Create(t.Context(), "~fra/ours", client.AccessMembers)
		ok(t, err)
		simcluster.Say(t, bob, client.Message{Room: "~fra/ours", Kind: client.KindJoin})
		said := 0
		for _, p := range w.Peers {
			for range 7 {
				simcluster.Say(t, alice, client.Message{Room: "~fra/ours", Content: "one more", Detail: &client.Detail{Mentions: []string{"bob"}}})
				said++
				time.Sleep(300 * time.Millisecond)
			}
			w.Kill(p.ID, 50)
			simcluster.Say(t, alice, client.Message{Room: "~fra/ours", Content: "are you there?"})
			said++
			w.Start(p.ID)
		}
		w.StopAll()
		for _, p := range w.Peers[:2] {
			w.Start(p.ID)
		}
		simcluster.Say(t, alice, client.Message{Room: "~fra/ours", Content: "are you there?"})
		said++
		time.Sleep(20 * time.Second)
		if is, want := simcluster.Conversations(t, bob, "bob"), fmt.Sprintf(`~fra/ours: "are you there?", %d unread, %d for them`, said, said-4); is != want {
			t.Errorf("bob has %s, and should have %s", is, want)
		}
		if is, want := simcluster.Conversations(t, alice, "alice"), `~fra/ours: "are you there?", 0 unread, 0 for them`; is != want {
			t.Errorf("alice has %s, and should have %s", is, want)
		}
		for _, c := range []*client.Client{alice, bob} {
			_ = c.Close()
		}
		w.StopAll()
	})
}

// When a server sets a user's read position in an open room, the room stays in the user's list.
func TestServerReads(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewTown(t)
		bob := w.Dial("bob", 0)
		w.ActAs = "*"
		shop := w.Dial("shop", 3)
		simcluster.Say(t, shop, client.Message{Room: "~fra/town", Content: "anyone?"})
		last, err := shop.Said(t.Context(), "~fra/town", 0)
		ok(t, err)
		_, err = shop.Read(t.Context(), "bob", last)
		ok(t, err)
		simcluster.Say(t, shop, client.Message{Room: "~fra/town", Content: "nobody?"})
		if is, want := simcluster.Conversations(t, bob, "bob"), `~fra/town: "nobody?", 1 unread, 0 for them`; is != want {
			t.Errorf("bob has %s\nand should have %s", is, want)
		}
		for _, c := range []*client.Client{shop, bob} {
			ok(t, c.Close())
		}
		w.StopAll()
	})
}
