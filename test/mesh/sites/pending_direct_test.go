package sites_test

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
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

const (
	uuidAda = "0b8f6c1e-52d7-4c3a-9e41-7a1d2f6b8c90"
	uuidBo  = "7c2e9a44-1f0b-4d68-b3a5-c94e0d71f256"
	uuidCem = "e5d13b70-8a9c-47f2-a6d4-3b0c5e8f1a27"
)

func sayAccepted(w *simcluster.HomesWorld, c *client.Client, room, text string) {
	w.T.Helper()
	if ack := w.Acked(c.Room(room).SendMessage(w.Soon(), client.Message{Content: text, Level: client.LevelAccepted})); ack.Level != client.LevelAccepted {
		w.T.Fatalf("the ack of %q is %+v", text, ack)
	}
}

// followPending subscribes from the start, and returns a function for the texts of the pending messages.
func followPending(w *simcluster.HomesWorld, c *client.Client, room string) (*client.Follow, func() string) {
	w.T.Helper()
	var texts atomic.Value
	texts.Store("")
	f, err := c.Follow(w.Soon(), room, 0, client.WithPending(func(events []client.Event) {
		var all []string
		for _, e := range events {
			if e.Kind == client.KindMessage {
				all = append(all, e.Content)
			}
		}
		texts.Store(strings.Join(all, " "))
	}))
	ok(w.T, err)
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
func expectPreviews(w *simcluster.HomesWorld, c *client.Client, want string) {
	w.T.Helper()
	w.Expect(want, func() string {
		list, _, err := c.Conversations(w.Soon(), 0)
		if err != nil {
			return err.Error()
		}
		return describeEntries(list)
	})
}

func TestFirstDirectMessagesDuringCut(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		dm := client.DirectRoom(uuidAda, uuidBo)
		w.Say(w.SignIn(simcluster.ViaCloud, edge.Claims{User: uuidAda}), dm, "older")
		w.AwaitHome(uuidAda, "")
		w.CutSite("plant")
		ada, bo := w.SignIn(simcluster.ViaBox, edge.Claims{User: uuidAda, Home: "plant"}), w.SignIn(simcluster.ViaBox, edge.Claims{User: uuidBo, Home: "plant"})
		sayAccepted(w, ada, dm, "one")
		expectPreviews(w, bo, "one=1")
		early, earlyPending := followPending(w, bo, dm)
		sayAccepted(w, ada, dm, "two")
		w.Expect("one two", earlyPending)

		ok(t, ada.Close()) // so that only the node has her messages
		w.PowerCycle(simcluster.ViaBox)
		ada, cem := w.SignIn(simcluster.ViaBox, edge.Claims{User: uuidAda}), w.SignIn(simcluster.ViaBox, edge.Claims{User: uuidCem})
		expectPreviews(w, bo, "two=2")
		expectPreviews(w, ada, "two=0")
		late, latePending := followPending(w, ada, dm)
		sayAccepted(w, bo, dm, "three")
		w.Expect("one two three", earlyPending)
		w.Expect("one two three", latePending)
		expectPreviews(w, ada, "three=1")
		expectPreviews(w, bo, "three=0")
		expectPreviews(w, cem, "")
		if _, err := cem.Follow(w.Soon(), dm, 0, client.WithPending(func(e []client.Event) { t.Errorf("a third user sees %+v", e) })); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("a third user subscribes: %v", err)
		}
		if page, err := bo.Messages(w.Soon(), dm, client.Range{Newest: true}); err == nil {
			t.Errorf("the history of an unreachable room is %+v", page)
		}
		if _, err := bo.FollowFromHead(w.Soon(), dm, client.WithPending(func([]client.Event) {})); err == nil {
			t.Error("a subscription starts at the unknown head")
		}

		w.Net.Heal()
		w.Expect("", earlyPending)
		w.Expect("", latePending)
		w.Say(ada, dm, "after")
		for _, f := range []*client.Follow{early, late} {
			for i, want := range []string{"older", "one", "two", "three", "after"} {
				if e, err := f.Next(w.Soon()); err != nil || e.Content != want || e.Seq != uint64(i+1) {
					t.Fatalf("got %+v, %v; want %q", e, err, want)
				}
			}
		}
		expectPreviews(w, bo, "after=4")
	})
}

// Bo's inbox is at the site. His direct conversations are not, because the other users have another home.
func TestPendingDirectMessagesInLiveList(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		const rude = "f0a4c7d2-63be-4915-8d0f-2e6b9a1c4d73"
		w.SetHome("fra", uuidAda, uuidCem, rude)
		w.SetHome("plant", uuidBo)
		w.AwaitHome(uuidBo, "plant")
		ada, bo := w.SignIn(simcluster.ViaBox, edge.Claims{User: uuidAda}), w.SignIn(simcluster.ViaBox, edge.Claims{User: uuidBo})
		cem, blocked := w.SignIn(simcluster.ViaBox, edge.Claims{User: uuidCem}), w.SignIn(simcluster.ViaBox, edge.Claims{User: rude})
		withAda, withCem, withRude := client.DirectRoom(uuidAda, uuidBo), client.DirectRoom(uuidBo, uuidCem), client.DirectRoom(uuidBo, rude)
		ok(t, bo.Block(w.Soon(), "", rude))
		ok(t, cem.Block(w.Soon(), "", uuidBo)) // the site cannot know this
		w.ExpectIn("plant", client.InboxRoom(uuidBo))
		var live atomic.Value
		live.Store("")
		byRoom := map[string]client.Conversation{}
		_, err := bo.FollowFromHead(w.Soon(), client.InboxRoom(uuidBo), client.WithConversations(nil, func(changed []client.Conversation) {
			for _, c := range changed {
				byRoom[c.Room] = c
			}
			live.Store(describeEntries(slices.Collect(maps.Values(byRoom))))
		}))
		ok(t, err)
		expectLists := func(want string) {
			t.Helper()
			w.Expect(want, func() string { return live.Load().(string) })
			expectPreviews(w, bo, want)
		}

		w.CutSite("plant")
		_, fromRude := followPending(w, bo, withRude)
		sayAccepted(w, blocked, withRude, "spam")
		sayAccepted(w, ada, withAda, "one")
		sayAccepted(w, ada, withAda, "two")
		sayAccepted(w, bo, withCem, "unwanted")
		expectLists("two=2 unwanted=0")
		w.Acked(bo.Publish(w.Soon(), client.Marking(uuidBo, "pinned", client.Conversation{Room: withAda, Pinned: true})))
		time.Sleep(5 * time.Second) // the inbox's own entry must not replace the pending one
		expectLists("two=2 unwanted=0")
		w.PowerCycle(simcluster.ViaBox)
		sayAccepted(w, ada, withAda, "three")
		expectLists("three=3 unwanted=0")
		if got := fromRude(); got != "" {
			t.Errorf("the pending messages of a blocked user: %q", got)
		}

		w.Net.Heal()
		expectLists("three=3")
		w.Say(ada, withAda, "after")
		expectLists("after=4")
	})
}

// A pending invitation would hold back the room's other sends until the cut ends.
func TestUncheckedInvitationDoesNotStallSiteRoom(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		w.AwaitHome(uuidAda, "")
		w.CutSite("plant")
		ada := w.SignIn(simcluster.ViaBox, edge.Claims{User: uuidAda})
		w.Group("plant/line", ada)
		w.ExpectList(ada, "plant/line=0?") // the node has noticed the cut
		ack, err := ada.Room("plant/line").SendMessage(w.Soon(), client.Message{Kind: client.KindInvite, Detail: &client.Detail{Subject: uuidBo}, Level: client.LevelAccepted})
		if err == nil || !strings.Contains(err.Error(), "is offline") {
			t.Errorf("inviting a user whose block list is unreachable: %+v, %v", ack, err)
		}
		if ack := w.Acked(ada.Room("plant/line").SendMessage(w.Soon(), client.Message{Content: "hello", Level: client.LevelAccepted})); ack.Seq == 0 {
			t.Errorf("the next message is pending: %+v", ack)
		}
	})
}

func TestPendingDirectMessagesAtSiteOfThree(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra")}
		defer w.Close()
		w.Survive = geo.SurviveNode
		w.Start("fra-1")
		w.AddSite("plant", 3, "demo")
		w.CutSite("plant")
		dm := client.DirectRoom(uuidAda, uuidBo)
		near, far := w.SignIn(simcluster.ViaBox, edge.Claims{User: uuidBo}), w.SignIn(simcluster.ViaBox+1, edge.Claims{User: uuidBo})
		_, nearPending := followPending(w, near, dm)
		f, _ := followPending(w, far, dm)
		sayAccepted(w, w.SignIn(simcluster.ViaBox, edge.Claims{User: uuidAda}), dm, "one")
		w.Expect("one", nearPending)
		expectPreviews(w, near, "one=1")

		w.Net.Heal() // the other nodes get the message only now
		expectPreviews(w, far, "one=1")
		if e, err := f.Next(w.Soon()); err != nil || e.Content != "one" {
			t.Errorf("got %+v, %v", e, err)
		}
	})
}
