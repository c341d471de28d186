package mesh_test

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
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		old, phone, other := w.device("bob", push.APNs), w.providers.NewDevice(push.FCM), w.device("carol", push.FCM)
		registration := pushtest.Registration(phone)
		registration.ThreadBadge = true
		_, err := pushCall(w, relay.Peer{App: "demo", User: "bob"}, admin.RegisterPush, admin.RegisterPushArgs{Device: "new", Registration: registration})
		ok(t, err)
		members := []string{"alice", "bob", "carol", "mallory"}
		for i := range room.KeptMembers {
			members = append(members, fmt.Sprint("user", i))
		}
		createGroup(t, w.server, w.server, "hall", members...)
		root := w.as("bob", client.Message{Room: "hall", Content: "who has the key?"})
		w.expect("the root", 10*time.Second, other, "bob: who has the key? (1)")
		w.as("alice", threadReply("hall", root, "I do"))
		w.expect("a reply in a large room", pushSettles, phone, "alice: I do (1)")
		w.expect("a device that cannot read threads", 0, old, "alice: I do (0)")
		w.expect("a member who does not follow", 0, other)
		oops := w.as("alice", threadReply("hall", root, "oops", "bob"))
		w.expect("a mention alerts once", pushSettles, phone, "alice: oops (2)")
		w.as("alice", client.Message{Room: "hall", Kind: client.KindRecall, Detail: &client.Detail{Target: oops}})
		w.expect("its deletion", pushSettles, phone, "quiet alice: I do (1)")
		if got := w.providers.Received(phone); len(got) == 0 || got[0].Thread != root || got[len(got)-1].Seq < oops {
			t.Errorf("the notifications are %+v", got)
		}
		w.read("bob", "hall")
		w.expect("reading the room", pushSettles, phone)
		_, err = w.server.MarkThreadRead(t.Context(), "bob", "hall", root, 0)
		ok(t, err)
		w.expect("reading the thread", pushSettles, phone, "clear (0)")

		ok(t, w.server.Block(t.Context(), "bob", "mallory"))
		w.as("mallory", threadReply("hall", root, "blocked"))
		w.as("alice", client.Message{Room: "hall", Content: "silent", Detail: &client.Detail{Thread: root, Silent: true}})
		answer := startStream(t, w.connect("alice"), threadReply("hall", root, ""), "streamed")
		w.expect("blocked, silent and unfinished replies", pushSettles, phone)
		ok(t, answer.Close())
		w.expect("the end of a stream", pushSettles, phone, "alice: streamed (3)")
		w.as("bob", client.Marking("bob", room.MarkNotify, client.Conversation{Room: "hall", Notify: room.NotifyMentions}))
		w.as("alice", threadReply("hall", root, "for you", "bob"))
		w.as("alice", threadReply("hall", root, "for all"))
		time.Sleep(pushSettles)
		want := "alice: for you (4)"
		if got := w.providers.Received(phone); got[len(got)-1].Badge == 5 { // the second reply came before the push left
			want = "alice: for you (5)"
		}
		w.expect("the level mentions", 0, phone, want)
		w.mute("bob", "hall")
		w.as("alice", threadReply("hall", root, "muted", "bob"))
		w.expect("a muted room", pushSettles, phone, "badge (0)")

		shared := threadReply(client.DirectRoom("alice", "bob"), w.tell("bob", "alice", "lunch?"), "yes")
		shared.Detail.AlsoInRoom = true
		w.as("alice", shared)
		w.expect("a reply in the room too alerts and counts once", 2*pushSettles, phone, "alice: yes (1)")
	})
}

func TestThreadRepliesReachTheOfflineWebhook(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		heard := &pushes{}
		w, server := newRulesWorld(t, func(n *nodeSetup) { n.Env.Transport = heard })
		w.alert()
		alice := w.connect("alice", 0)
		createGroup(t, server, alice, "team", "bob")
		root := say(t, server, client.Message{Room: "team", Content: "question", ActAs: "bob"})
		time.Sleep(5 * time.Second)
		say(t, alice, threadReply("team", root, "one"))
		time.Sleep(1200 * time.Millisecond)
		say(t, alice, threadReply("team", root, "two", "bob"))
		// This replaces the inbox event of "two" before the webhook is due again.
		say(t, alice, client.Message{Room: "team", Content: "psst", Detail: &client.Detail{Thread: root, Silent: true}})
		time.Sleep(10 * time.Second)
		say(t, alice, threadReply("team", root, "three"))
		time.Sleep(1200 * time.Millisecond)
		say(t, alice, threadReply("team", root, "muted while it waits"))
		time.Sleep(1200 * time.Millisecond)
		mute := client.Marking("bob", room.MarkMuted, client.Conversation{Room: "team", MutedUntil: time.Now().Add(time.Hour)})
		mute.ActAs = "bob"
		say(t, server, mute)
		time.Sleep(10 * time.Second)
		got := slices.DeleteFunc(heard.took(), func(s string) bool { return !strings.HasPrefix(s, "/push") })
		if want := []string{"/push im.starling.offline in team: one, to bob, 0", "/push im.starling.offline in team: two, to bob, 0", "/push im.starling.offline in team: three, to bob, 0"}; !slices.Equal(got, want) {
			t.Errorf("the webhook received %q, want %q", got, want)
		}
	})
}

func TestThreadListsShowOnlyWhatTheUserMayRead(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, server := newRulesWorld(t, nil)
		alice, bob := w.connect("alice", 0), w.connect("bob", 0)
		createGroup(t, server, alice, "team")
		say(t, alice, client.Message{Room: "team", Kind: client.KindSet, Content: "joined", Detail: &client.Detail{Key: room.SettingHistory}})
		root := say(t, alice, client.Message{Room: "team", Content: "secret"})
		say(t, server, client.Message{Room: "team", Kind: client.KindJoin, ActAs: "bob"})
		b := w.backend(w.key, edge.Claims{User: "bob"}, 0)
		api, ctx := apiv1.NewThreadServiceClient(b.http, b.url), t.Context()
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

		say(t, alice, threadReply("team", root, "see this", "bob"))
		expectThreads(t, alice, "alice", "secret > see this, 0 of 1")
		expectThreads(t, server, "bob", "- > see this, 1 of 0")
		_, err := api.MarkThreadRead(ctx, &apiv1.MarkThreadReadRequest{User: "bob", Room: "team", Thread: root})
		ok(t, err)
		expectThreads(t, bob, "bob", "- > see this, 0 of 0")
		_, err = api.UnfollowThread(ctx, &apiv1.UnfollowThreadRequest{User: "bob", Room: "team", Thread: root})
		ok(t, err)
		expectThreads(t, bob, "bob")

		root = say(t, bob, client.Message{Room: "lobby", Content: "open"})
		say(t, alice, threadReply("lobby", root, "indeed"))
		expectThreads(t, bob, "bob", "open > indeed, 1 of 1")
		time.Sleep(15 * time.Second) // the room's backlog ends
		say(t, server, client.Message{Room: "lobby", Kind: client.KindDelete})
		expectThreads(t, bob, "bob")
	})
}

func TestRepliesFromBeforeTheUpgradeStayRead(t *testing.T) {
	inPushWorld(t, onePushNode, func(w *pushWorld) { w.maxFeatureLevel = 2 }, func(t *testing.T, w *pushWorld) {
		createGroup(t, w.server, w.server, "team", "alice", "bob", "carol")
		root := w.as("alice", client.Message{Room: "team", Content: "root"})
		w.as("bob", threadReply("team", root, "old"))
		w.as("carol", threadReply("team", root, "old too"))
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if _, err := w.server.FollowThread(ctx, "alice", "team", root); err == nil || !strings.Contains(err.Error(), "level 3") {
			t.Errorf("following at level 2: got %v", err)
		}
		w.stopAll()
		w.maxFeatureLevel = 0
		w.startAll()
		time.Sleep(10 * time.Second)
		expectThreads(t, w.server, "alice")
		w.as("carol", threadReply("team", root, "new"))
		expectThreads(t, w.server, "alice", "root > new, 1 of 3")
		expectThreads(t, w.server, "bob", "root > new, 1 of 3")
	})
}

func TestThreadsAtASiteDuringACut(t *testing.T) {
	withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
		pia, kai := w.signIn(viaBox, edge.Claims{User: "pia", Home: "plant"}), w.signIn(viaCloud, edge.Claims{User: "kai"})
		w.awaitHome("pia", "plant")
		far := w.say(pia, "office", "far")
		say(t, kai, threadReply("office", far, "before"))
		expectThreads(t, pia, "pia", "far > before, 1 of 1")

		w.cutSite("plant")
		say(t, w.signIn(viaBox, edge.Claims{User: "eva"}), threadReply("plant/line", w.say(pia, "plant/line", "near"), "here"))
		w.acked(pia.MarkThreadRead(w.soon(), "pia", "office", far, 0))
		expectThreads(t, pia, "pia", "near > here, 1 of 1", "- > -, 0 of 0")
		say(t, kai, threadReply("office", far, "during"))
		time.Sleep(10 * time.Second)

		w.net.Heal()
		time.Sleep(time.Minute)
		expectThreads(t, pia, "pia", "far > during, 1 of 2", "near > here, 1 of 1")
		expectThreads(t, w.signIn(viaCloud, edge.Claims{User: "eva"}), "eva", "near > here, 0 of 1")
	})
}
