package mesh_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/wire"
)

const (
	uuidAda = "0b8f6c1e-52d7-4c3a-9e41-7a1d2f6b8c90"
	uuidBo  = "7c2e9a44-1f0b-4d68-b3a5-c94e0d71f256"
	uuidCem = "e5d13b70-8a9c-47f2-a6d4-3b0c5e8f1a27"
)

func (w *homesWorld) sayAccepted(c *client.Client, room, text string) {
	w.t.Helper()
	if ack := w.acked(c.Room(room).SendMessage(w.soon(), client.Message{Content: text, Level: client.LevelAccepted})); ack.Level != client.LevelAccepted {
		w.t.Fatalf("the ack of %q is %+v", text, ack)
	}
}

// followPending subscribes from the start, and returns a function for the texts of the pending messages.
func (w *homesWorld) followPending(c *client.Client, room string) (*client.Follow, func() string) {
	w.t.Helper()
	var texts atomic.Value
	texts.Store("")
	f, err := c.Follow(w.soon(), room, 0, client.WithPending(func(events []client.Event) {
		var all []string
		for _, e := range events {
			if e.Kind == client.KindMessage {
				all = append(all, e.Content)
			}
		}
		texts.Store(strings.Join(all, " "))
	}))
	ok(w.t, err)
	return f, func() string { return texts.Load().(string) }
}

func describeEntries(list []client.Conversation) string {
	var entries []string
	for _, c := range list {
		if c.Role >= client.RoleMember {
			entries = append(entries, fmt.Sprintf("%s=%d", c.Last.Preview, c.Unread))
		}
	}
	slices.Sort(entries)
	return strings.Join(entries, " ")
}

// expectPreviews checks the last messages and unread counts of a conversation list.
func (w *homesWorld) expectPreviews(c *client.Client, want string) {
	w.t.Helper()
	w.expect(want, func() string {
		list, _, err := c.Conversations(w.soon(), 0)
		if err != nil {
			return err.Error()
		}
		return describeEntries(list)
	})
}

func TestFirstDirectMessagesDuringCut(t *testing.T) {
	withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
		dm := client.DirectRoom(uuidAda, uuidBo)
		w.say(w.signIn(viaCloud, edge.Claims{User: uuidAda}), dm, "older")
		w.awaitHome(uuidAda, "")
		w.cutSite("plant")
		ada, bo := w.signIn(viaBox, edge.Claims{User: uuidAda, Home: "plant"}), w.signIn(viaBox, edge.Claims{User: uuidBo, Home: "plant"})
		w.sayAccepted(ada, dm, "one")
		w.expectPreviews(bo, "one=1")
		early, earlyPending := w.followPending(bo, dm)
		w.sayAccepted(ada, dm, "two")
		w.expect("one two", earlyPending)

		ok(t, ada.Close()) // so that only the node has her messages
		w.powerCycle(viaBox)
		ada, cem := w.signIn(viaBox, edge.Claims{User: uuidAda}), w.signIn(viaBox, edge.Claims{User: uuidCem})
		w.expectPreviews(bo, "two=2")
		w.expectPreviews(ada, "two=0")
		late, latePending := w.followPending(ada, dm)
		w.sayAccepted(bo, dm, "three")
		w.expect("one two three", earlyPending)
		w.expect("one two three", latePending)
		w.expectPreviews(ada, "three=1")
		w.expectPreviews(bo, "three=0")
		w.expectPreviews(cem, "")
		if _, err := cem.Follow(w.soon(), dm, 0, client.WithPending(func(e []client.Event) { t.Errorf("a third user sees %+v", e) })); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("a third user subscribes: %v", err)
		}
		if page, err := bo.Messages(w.soon(), dm, client.Range{Newest: true}); err == nil {
			t.Errorf("the history of an unreachable room is %+v", page)
		}
		if _, err := bo.FollowFromHead(w.soon(), dm, client.WithPending(func([]client.Event) {})); err == nil {
			t.Error("a subscription starts at the unknown head")
		}

		w.net.Heal()
		w.expect("", earlyPending)
		w.expect("", latePending)
		w.say(ada, dm, "after")
		for _, f := range []*client.Follow{early, late} {
			for i, want := range []string{"older", "one", "two", "three", "after"} {
				if e, err := f.Next(w.soon()); err != nil || e.Content != want || e.Seq != uint64(i+1) {
					t.Fatalf("got %+v, %v; want %q", e, err, want)
				}
			}
		}
		w.expectPreviews(bo, "after=4")
	})
}

// Bo's inbox is at the site. His direct conversations are not, because the other users have another home.
func TestPendingDirectMessagesInLiveList(t *testing.T) {
	withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
		const rude = "f0a4c7d2-63be-4915-8d0f-2e6b9a1c4d73"
		w.setHome("fra", uuidAda, uuidCem, rude)
		w.setHome("plant", uuidBo)
		w.awaitHome(uuidBo, "plant")
		ada, bo := w.signIn(viaBox, edge.Claims{User: uuidAda}), w.signIn(viaBox, edge.Claims{User: uuidBo})
		cem, blocked := w.signIn(viaBox, edge.Claims{User: uuidCem}), w.signIn(viaBox, edge.Claims{User: rude})
		withAda, withCem, withRude := client.DirectRoom(uuidAda, uuidBo), client.DirectRoom(uuidBo, uuidCem), client.DirectRoom(uuidBo, rude)
		ok(t, bo.Block(w.soon(), "", rude))
		ok(t, cem.Block(w.soon(), "", uuidBo)) // the site cannot know this
		w.expectIn("plant", client.InboxRoom(uuidBo))
		var live atomic.Value
		live.Store("")
		byRoom := map[string]client.Conversation{}
		_, err := bo.FollowFromHead(w.soon(), client.InboxRoom(uuidBo), client.WithConversations(nil, func(changed []client.Conversation) {
			for _, c := range changed {
				byRoom[c.Room] = c
			}
			live.Store(describeEntries(slices.Collect(maps.Values(byRoom))))
		}))
		ok(t, err)
		expectLists := func(want string) {
			t.Helper()
			w.expect(want, func() string { return live.Load().(string) })
			w.expectPreviews(bo, want)
		}

		w.cutSite("plant")
		_, fromRude := w.followPending(bo, withRude)
		w.sayAccepted(blocked, withRude, "spam")
		w.sayAccepted(ada, withAda, "one")
		w.sayAccepted(ada, withAda, "two")
		w.sayAccepted(bo, withCem, "unwanted")
		expectLists("two=2 unwanted=0")
		w.acked(bo.Publish(w.soon(), client.Marking(uuidBo, "pinned", client.Conversation{Room: withAda, Pinned: true})))
		time.Sleep(5 * time.Second) // the inbox's own entry must not replace the pending one
		expectLists("two=2 unwanted=0")
		w.powerCycle(viaBox)
		w.sayAccepted(ada, withAda, "three")
		expectLists("three=3 unwanted=0")
		if got := fromRude(); got != "" {
			t.Errorf("the pending messages of a blocked user: %q", got)
		}

		w.net.Heal()
		expectLists("three=3")
		w.say(ada, withAda, "after")
		expectLists("after=4")
	})
}

// A pending invitation would hold back the room's other sends until the cut ends.
func TestUncheckedInvitationDoesNotStallSiteRoom(t *testing.T) {
	withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
		w.awaitHome(uuidAda, "")
		w.cutSite("plant")
		ada := w.signIn(viaBox, edge.Claims{User: uuidAda})
		w.group("plant/line", ada)
		w.expectList(ada, "plant/line=0?") // the node has noticed the cut
		ack, err := ada.Room("plant/line").SendMessage(w.soon(), client.Message{Kind: client.KindInvite, Detail: &client.Detail{Subject: uuidBo}, Level: client.LevelAccepted})
		if err == nil || !strings.Contains(err.Error(), "is offline") {
			t.Errorf("inviting a user whose block list is unreachable: %+v, %v", ack, err)
		}
		if ack := w.acked(ada.Room("plant/line").SendMessage(w.soon(), client.Message{Content: "hello", Level: client.LevelAccepted})); ack.Seq == 0 {
			t.Errorf("the next message is pending: %+v", ack)
		}
	})
}

func TestPendingDirectMessagesAtSiteOfThree(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &homesWorld{world: newWorld(t, "fra")}
		defer w.close()
		w.survive = geo.SurviveNode
		w.start("fra-1")
		w.addSite("plant", 3, "demo")
		w.cutSite("plant")
		dm := client.DirectRoom(uuidAda, uuidBo)
		near, far := w.signIn(viaBox, edge.Claims{User: uuidBo}), w.signIn(viaBox+1, edge.Claims{User: uuidBo})
		_, nearPending := w.followPending(near, dm)
		f, _ := w.followPending(far, dm)
		w.sayAccepted(w.signIn(viaBox, edge.Claims{User: uuidAda}), dm, "one")
		w.expect("one", nearPending)
		w.expectPreviews(near, "one=1")

		w.net.Heal() // the other nodes get the message only now
		w.expectPreviews(far, "one=1")
		if e, err := f.Next(w.soon()); err != nil || e.Content != "one" {
			t.Errorf("got %+v, %v", e, err)
		}
	})
}
