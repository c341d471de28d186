package messaging_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

func threadReply(name string, root uint64, text string, mentions ...string) client.Message {
	return client.Message{Room: name, Content: text, Detail: &client.Detail{Thread: root, Mentions: mentions}}
}

// expectThreads waits for inbox updates, and checks the first page of a user's threads.
func expectThreads(t *testing.T, c *client.Client, user string, want ...string) {
	t.Helper()
	time.Sleep(3 * time.Second)
	page, err := c.Threads(t.Context(), user, client.ThreadQuery{})
	ok(t, err)
	text := func(g *client.Glimpse) string {
		if g == nil {
			return "-"
		}
		return g.Preview
	}
	var got []string
	for _, thread := range page.Threads {
		got = append(got, fmt.Sprintf("%s > %s, %d of %d", text(thread.Root), text(thread.LastReply), thread.Unread, thread.Replies))
	}
	if !slices.Equal(got, want) {
		t.Errorf("%s has the threads %q, want %q", user, got, want)
	}
}

func TestThreadRepliesArePushed(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		old, phone, other := w.Device("bob", push.APNs), w.Providers.NewDevice(push.FCM), w.Device("carol", push.FCM)
		registration := pushtest.Registration(phone)
		registration.ThreadBadge = true
		_, err := simcluster.PushCall(w, relay.Peer{App: "demo", User: "bob"}, admin.RegisterPush, admin.RegisterPushArgs{Device: "new", Registration: registration})
		ok(t, err)
		members := []string{"alice", "bob", "carol", "mallory"}
		for i := range room.KeptMembers {
			members = append(members, fmt.Sprint("user", i))
		}
		simcluster.CreateGroup(t, w.Server, w.Server, "hall", members...)
		root := w.As("bob", client.Message{Room: "hall", Content: "who has the key?"})
		w.Expect("the root", 10*time.Second, other, "bob: who has the key? (1)")
		w.As("alice", threadReply("hall", root, "I do"))
		w.Expect("a reply in a large room", simcluster.PushSettles, phone, "alice: I do (1)")
		w.Expect("a device that cannot read threads", 0, old, "alice: I do (0)")
		w.Expect("a member who does not follow", 0, other)
		oops := w.As("alice", threadReply("hall", root, "oops", "bob"))
		w.Expect("a mention alerts once", simcluster.PushSettles, phone, "alice: oops (2)")
		w.As("alice", client.Message{Room: "hall", Kind: client.KindRecall, Detail: &client.Detail{Target: oops}})
		w.Expect("its deletion", simcluster.PushSettles, phone, "quiet alice: I do (1)")
		if got := w.Providers.Received(phone); len(got) == 0 || got[0].Thread != root || got[len(got)-1].Seq < oops {
			t.Errorf("the notifications are %+v", got)
		}
		w.Read("bob", "hall")
		w.Expect("reading the room", simcluster.PushSettles, phone)
		_, err = w.Server.MarkThreadRead(t.Context(), "bob", "hall", root, 0)
		ok(t, err)
		w.Expect("reading the thread", simcluster.PushSettles, phone, "clear (0)")

		ok(t, w.Server.Block(t.Context(), "bob", "mallory"))
		w.As("mallory", threadReply("hall", root, "blocked"))
		time.Sleep(simcluster.PushSettles)
		if page, err := w.Server.Threads(t.Context(), "bob", client.ThreadQuery{}); err != nil || page.Threads[0].Unread != 0 || page.Threads[0].LastReply != nil {
			t.Errorf("after a blocked user's reply: %+v, %v", page, err)
		}
		w.As("alice", client.Message{Room: "hall", Content: "silent", Detail: &client.Detail{Thread: root, Silent: true}})
		answer := simcluster.StartStream(t, w.Connect("alice"), threadReply("hall", root, ""), "streamed")
		w.Expect("blocked, silent and unfinished replies", simcluster.PushSettles, phone)
		ok(t, answer.Close())
		w.Expect("the end of a stream", simcluster.PushSettles, phone, "alice: streamed (2)")
		w.As("bob", client.Marking("bob", room.MarkNotify, client.Conversation{Room: "hall", Notify: room.NotifyMentions}))
		w.As("alice", threadReply("hall", root, "for you", "bob"))
		w.As("alice", threadReply("hall", root, "for all"))
		time.Sleep(simcluster.PushSettles)
		want := "alice: for you (3)"
		if got := w.Providers.Received(phone); got[len(got)-1].Badge == 4 { // the second reply came before the push left
			want = "alice: for you (4)"
		}
		w.Expect("the level mentions", 0, phone, want)
		w.Mute("bob", "hall")
		w.As("alice", threadReply("hall", root, "muted", "bob"))
		w.Expect("a muted room", simcluster.PushSettles, phone, "badge (0)")

		shared := threadReply(client.DirectRoom("alice", "bob"), w.Tell("bob", "alice", "lunch?"), "yes")
		shared.Detail.AlsoInRoom = true
		w.As("alice", shared)
		w.Expect("a reply in the room too alerts and counts once", 2*simcluster.PushSettles, phone, "alice: yes (1)")
	})
}

func TestThreadRepliesReachTheOfflineWebhook(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		heard := &simcluster.Pushes{}
		w, server := newRulesWorld(t, func(n *simcluster.NodeSetup) { n.Env.Transport = heard })
		w.Alert()
		alice := connect(w, "alice", 0)
		simcluster.CreateGroup(t, server, alice, "team", "bob")
		root := simcluster.Say(t, server, client.Message{Room: "team", Content: "question", ActAs: "bob"})
		time.Sleep(5 * time.Second)
		simcluster.Say(t, alice, threadReply("team", root, "one"))
		time.Sleep(1200 * time.Millisecond)
		simcluster.Say(t, alice, threadReply("team", root, "two", "bob"))
		// This replaces the inbox event of "two" before the webhook is due again.
		simcluster.Say(t, alice, client.Message{Room: "team", Content: "psst", Detail: &client.Detail{Thread: root, Silent: true}})
		time.Sleep(10 * time.Second)
		simcluster.Say(t, alice, threadReply("team", root, "three"))
		time.Sleep(1200 * time.Millisecond)
		simcluster.Say(t, alice, threadReply("team", root, "muted while it waits"))
		time.Sleep(1200 * time.Millisecond)
		mute := client.Marking("bob", room.MarkMuted, client.Conversation{Room: "team", MutedUntil: time.Now().Add(time.Hour)})
		mute.ActAs = "bob"
		simcluster.Say(t, server, mute)
		time.Sleep(10 * time.Second)
		got := slices.DeleteFunc(heard.Took(), func(s string) bool { return !strings.HasPrefix(s, "/push") })
		if want := []string{"/push im.starling.offline in team: one, to bob, 0", "/push im.starling.offline in team: two, to bob, 0", "/push im.starling.offline in team: three, to bob, 0"}; !slices.Equal(got, want) {
			t.Errorf("the webhook received %q, want %q", got, want)
		}
	})
}

func TestThreadListsShowOnlyWhatTheUserMayRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		alice, bob := connect(w, "alice", 0), connect(w, "bob", 0)
		simcluster.CreateGroup(t, server, alice, "team")
		simcluster.Say(t, alice, client.Message{Room: "team", Kind: client.KindSet, Content: "joined", Detail: &client.Detail{Key: room.SettingHistory}})
		root := simcluster.Say(t, alice, client.Message{Room: "team", Content: "secret"})
		simcluster.Say(t, server, client.Message{Room: "team", Kind: client.KindJoin, ActAs: "bob"})
		b := w.Backend(w.Key, edge.Claims{User: "bob"}, 0)
		api, ctx := apiv1.NewThreadServiceClient(b.HTTP, b.URL), t.Context()
		fails := func(code string) func(any, error) {
			return func(_ any, err error) {
				if t.Helper(); err == nil || !strings.HasPrefix(err.Error(), code) {
					t.Errorf("got %v, want %s", err, code)
				}
			}
		}
		fails("not_found")(api.FollowThread(ctx, &apiv1.FollowThreadRequest{User: "bob", Room: "team", Thread: root}))
		fails("not_found")(api.ListThreads(ctx, &apiv1.ListThreadsRequest{User: "alice"}))
		fails("invalid_argument")(api.ListThreads(ctx, &apiv1.ListThreadsRequest{User: "bob", PageToken: "x"}))
		fails("invalid_argument")(api.GetThread(ctx, &apiv1.GetThreadRequest{User: "bob", Thread: root}))
		fails("not_found")(api.MarkThreadRead(ctx, &apiv1.MarkThreadReadRequest{User: "bob", Room: "team", Thread: root, ReadSeq: 99}))

		simcluster.Say(t, alice, threadReply("team", root, "see this", "bob"))
		expectThreads(t, alice, "alice", "secret > see this, 0 of 1")
		expectThreads(t, server, "bob", "- > see this, 1 of 0")
		_, err := api.MarkThreadRead(ctx, &apiv1.MarkThreadReadRequest{User: "bob", Room: "team", Thread: root})
		ok(t, err)
		expectThreads(t, bob, "bob", "- > see this, 0 of 0")
		_, err = api.UnfollowThread(ctx, &apiv1.UnfollowThreadRequest{User: "bob", Room: "team", Thread: root})
		ok(t, err)
		expectThreads(t, bob, "bob")

		root = simcluster.Say(t, bob, client.Message{Room: "lobby", Content: "open"})
		simcluster.Say(t, alice, threadReply("lobby", root, "indeed"))
		expectThreads(t, bob, "bob", "open > indeed, 1 of 1")
		time.Sleep(15 * time.Second) // the room's backlog ends
		simcluster.Say(t, server, client.Message{Room: "lobby", Kind: client.KindDelete})
		expectThreads(t, bob, "bob")
	})
}

func TestRepliesFromBeforeTheUpgradeStayRead(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, func(w *simcluster.PushWorld) { w.MaxFeatureLevel = 2 }, func(t *testing.T, w *simcluster.PushWorld) {
		simcluster.CreateGroup(t, w.Server, w.Server, "team", "alice", "bob", "carol")
		root := w.As("alice", client.Message{Room: "team", Content: "root"})
		w.As("bob", threadReply("team", root, "old"))
		w.As("carol", threadReply("team", root, "old too"))
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if _, err := w.Server.FollowThread(ctx, "alice", "team", root); err == nil || !strings.Contains(err.Error(), "level 3") {
			t.Errorf("following at level 2: got %v", err)
		}
		w.StopAll()
		w.MaxFeatureLevel = 0
		w.StartAll()
		time.Sleep(10 * time.Second)
		expectThreads(t, w.Server, "alice")
		w.As("carol", threadReply("team", root, "new"))
		expectThreads(t, w.Server, "alice", "root > new, 1 of 3")
		expectThreads(t, w.Server, "bob", "root > new, 1 of 3")
	})
}

func TestThreadsAtASiteDuringACut(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		pia, kai := w.SignIn(simcluster.ViaBox, edge.Claims{User: "pia", Home: "plant"}), w.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"})
		w.AwaitHome("pia", "plant")
		far := w.Say(pia, "office", "far")
		simcluster.Say(t, kai, threadReply("office", far, "before"))
		expectThreads(t, pia, "pia", "far > before, 1 of 1")

		w.CutSite("plant")
		simcluster.Say(t, w.SignIn(simcluster.ViaBox, edge.Claims{User: "eva"}), threadReply("plant/line", w.Say(pia, "plant/line", "near"), "here"))
		w.Acked(pia.MarkThreadRead(w.Soon(), "pia", "office", far, 0))
		expectThreads(t, pia, "pia", "near > here, 1 of 1", "- > -, 0 of 0")
		simcluster.Say(t, kai, threadReply("office", far, "during"))
		time.Sleep(10 * time.Second)

		w.Net.Heal()
		time.Sleep(time.Minute)
		expectThreads(t, pia, "pia", "far > during, 1 of 2", "near > here, 1 of 1")
		expectThreads(t, w.SignIn(simcluster.ViaCloud, edge.Claims{User: "eva"}), "eva", "near > here, 0 of 1")
	})
}
