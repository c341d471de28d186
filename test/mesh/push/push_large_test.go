package push_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/push/announce"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

// group creates a room with alice and other members, and waits until their inboxes list it.
func group(w *simcluster.PushWorld, name string, members ...string) {
	w.T.Helper()
	simcluster.CreateGroup(w.T, w.Server, w.Server, name, append([]string{"alice"}, members...)...)
	time.Sleep(15 * time.Second)
}

// largeGroup is like group, with too many members for previews in inboxes.
func largeGroup(w *simcluster.PushWorld, name string, members ...string) {
	w.T.Helper()
	for i := range room.KeptMembers {
		members = append(members, fmt.Sprint("member", i))
	}
	group(w, name, members...)
}

// post sends a message as alice.
func post(w *simcluster.PushWorld, name, text string, mentions ...string) uint64 {
	w.T.Helper()
	return w.As("alice", client.Message{Room: name, Content: text, Detail: &client.Detail{Mentions: mentions}})
}

func recall(w *simcluster.PushWorld, name string, seq uint64) {
	w.T.Helper()
	w.As("alice", client.Message{Room: name, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
}

func setRoom(w *simcluster.PushWorld, name, key, value string) {
	w.T.Helper()
	w.As("", client.Message{Room: name, Kind: client.KindSet, Content: value, Detail: &client.Detail{Key: key}})
}

func TestPushLevelsInALargeRoom(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		undecided, byDefault, byRoom, quiet := w.Device("bob", push.FCM), w.Device("carol", push.FCM), w.Device("dave", push.FCM), w.Device("erin", push.FCM)
		largeGroup(w, "hall", "bob", "carol", "dave", "erin")
		setRoom(w, "hall", "title", "Hall")
		prefer(w, "carol", admin.PushPreferences{Level: client.NotifyAll})
		prefer(w, "dave", admin.PushPreferences{Level: client.NotifyNone})
		setNotify(w, "dave", "hall", client.NotifyAll)
		prefer(w, "erin", admin.PushPreferences{Level: client.NotifyMentions})
		post(w, "hall", "one")
		w.Expect("the user's default is mentions", simcluster.PushSettles, quiet)
		for _, d := range []push.Device{undecided, byDefault, byRoom} {
			w.Expect("a group that has grown", 0, d, "alice · Hall: one (1)")
		}
		setRoom(w, "hall", room.SettingNotify, client.NotifyMentions)
		post(w, "hall", "two")
		w.Expect("the room's default", simcluster.PushSettles, undecided)
		w.Expect("the user's default", 0, byDefault, "alice · Hall: two (2)")
		w.Expect("the conversation's level", 0, byRoom, "alice · Hall: two (2)")
		post(w, "hall", "three", "bob", "carol", "erin")
		for _, d := range []push.Device{undecided, byDefault, byRoom, quiet} {
			w.Expect("a mention", simcluster.PushSettles, d, "alice · Hall: three (3)")
		}
	})
}

func TestPushAfterDeletionsInALargeRoom(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Device("bob", push.FCM)
		largeGroup(w, "hall", "bob")
		first := post(w, "hall", "one")
		time.Sleep(simcluster.PushSettles)
		second := post(w, "hall", "oops")
		w.Expect("two messages", 3*time.Minute, phone, "alice: one (1)", "alice: oops (2)")
		recall(w, "hall", second)
		w.Expect("one is deleted", simcluster.PushSettles, phone, "quiet alice: one (1)")
		recall(w, "hall", first)
		w.Expect("both are deleted", simcluster.PushSettles, phone, "clear (0)")
		for _, p := range w.Providers.Received(phone)[2:] {
			if p.Seq < second {
				t.Errorf("devices would ignore %+v", p.Notification)
			}
		}
	})
}

func TestPushKeepsMentionsInARoomThatWasLarge(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, func(w *simcluster.PushWorld) { w.MaxFeatureLevel = 3 }, func(t *testing.T, w *simcluster.PushWorld) {
		undecided, eager := w.Device("bob", push.FCM), w.Device("carol", push.FCM)
		largeGroup(w, "hall", "bob", "carol")
		setNotify(w, "carol", "hall", client.NotifyAll)
		w.MaxFeatureLevel = 0
		w.Stop("iad-1")
		w.Start("iad-1")
		time.Sleep(2 * time.Minute)
		post(w, "hall", "one")
		w.Expect("no choice", simcluster.PushSettles, undecided)
		w.Expect("the level all", 0, eager, "alice: one (1)")
		post(w, "hall", "two", "bob")
		w.Expect("a mention", simcluster.PushSettles, undecided, "alice: two (2)")
	})
}

// The devices outnumber the workers of large rooms.
func TestPushReachesAllOfAChannel(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		var members []string
		var devices []push.Device
		for i := range announce.BulkMembers {
			if members = append(members, fmt.Sprint("user", i)); i%3 == 0 {
				devices = append(devices, w.Device(members[i], push.FCM))
			}
		}
		group(w, "news", members...)
		post(w, "news", "hello")
		time.Sleep(time.Minute)
		for _, d := range devices {
			w.Expect("a member", 0, d, "alice: hello (1)")
		}
	})
}

// Inboxes store no mention of everyone from a room of this size. STARLING_LONG=1 uses 100,000 members.
func TestPushInAHugeRoom(t *testing.T) {
	var webhook offlinePreviews
	simcluster.InPushWorld(t, simcluster.OnePushNode, webhook.attach, func(t *testing.T, w *simcluster.PushWorld) {
		selective, eager, silent := w.Device("bob", push.FCM), w.Device("zoe", push.FCM), w.Device("carol", push.FCM)
		prefer(w, "bob", admin.PushPreferences{Level: client.NotifyMentions})
		size := room.CalledMembers + 1
		if os.Getenv("STARLING_LONG") != "" {
			size = 100_000
		}
		group(w, "town", "bob", "zoe", "carol")
		simcluster.SayMany(t, w.Server, size-5, func(i int) client.Message {
			return client.Message{Room: "town", Kind: client.KindJoin, ActAs: simcluster.UuidOf(i)}
		})
		setRoom(w, "town", room.SettingNotify, client.NotifyMentions)
		setNotify(w, "zoe", "town", client.NotifyAll)
		setNotify(w, "carol", "town", client.NotifyNone)
		post(w, "town", "one")
		w.Expect("the level all", simcluster.PushSettles, eager, "alice: one (1)")
		w.Expect("the level mentions", 0, selective)
		w.As("alice", client.Message{Room: "town", Content: "two", Detail: &client.Detail{Everyone: client.RoleMember}})
		w.Expect("a mention of everyone", simcluster.PushSettles, selective, "alice: two (2)")
		w.Expect("the level all", 0, eager, "alice: two (2)")
		w.Expect("the level none", 0, silent)
		if list := simcluster.Conversations(t, w.Server, "bob"); !strings.Contains(list, `"two", 2 unread, 1 for them`) {
			t.Errorf("bob's list is %s", list)
		}

		root := w.As("zoe", client.Message{Room: "town", Content: "root"})
		reply := func(text string, everyone client.Role) uint64 {
			return w.As("alice", client.Message{Room: "town", Content: text, Detail: &client.Detail{Thread: root, Everyone: everyone}})
		}
		time.Sleep(2 * time.Minute) // the updates for the joins precede those for the thread
		bystander := w.Device(simcluster.UuidOf(0), push.FCM)
		setNotify(w, simcluster.UuidOf(0), "town", client.NotifyAll)
		w.Read("bob", "town")
		w.Expect("read", simcluster.PushSettles, selective, "clear (0)")
		first := reply("all", client.RoleMember)
		w.Expect("a mention in a thread", simcluster.PushSettles, selective, "alice: all (0)")
		w.Expect("a new follower is notified once", simcluster.PushSettles, eager, "alice: all (2)")
		w.Expect("the level none", 0, silent)
		reply("staff", client.RoleModerator)
		w.Expect("only the replies that mention a member", simcluster.PushSettles, bystander, "alice: all (3)")
		recall(w, "town", first)
		w.Expect("the reply is deleted", simcluster.PushSettles, selective, "clear (0)")
		reply("again", client.RoleMember)
		restart(w, "iad-1")
		w.As("zoe", client.Message{Room: "town", Kind: client.KindRecall, Detail: &client.Detail{Target: root}})
		w.Expect("the root is deleted after a restart", simcluster.PushSettles, selective, "alice: again (0)", "clear (0)")

		root = post(w, "town", "another root")
		w.As("", client.Message{Room: "town", Kind: client.KindAppoint, Detail: &client.Detail{Subject: "bob", Role: client.RoleModerator}})
		time.Sleep(time.Minute)
		w.Alert()
		w.As("alice", client.Message{Room: "town", Content: "three", Detail: &client.Detail{Everyone: client.RoleModerator}})
		time.Sleep(10 * time.Minute)
		webhook.expect(t, "three")
		reply("four", client.RoleModerator)
		time.Sleep(2 * time.Minute)
		webhook.expect(t, "three") // only followers get the reply's text
	})
}

func TestOfflineEventsOfLargeRooms(t *testing.T) {
	var webhook offlinePreviews
	simcluster.InPushWorld(t, simcluster.OnePushNode, webhook.attach, func(t *testing.T, w *simcluster.PushWorld) {
		w.Add("iad", "allow=iad")
		ok(t, w.Put("us/*", "iad", "allow=iad"))
		time.Sleep(simcluster.PushSettles)
		largeGroup(w, "hall", "bob")
		largeGroup(w, "us/hall", "bob")
		w.Alert()
		for _, name := range []string{"hall", "us/hall"} {
			post(w, name, "text")
			time.Sleep(simcluster.PushSettles)
		}
		webhook.expect(t, "text", "")
		setRoom(w, "hall", room.SettingNotify, client.NotifyMentions)
		post(w, "hall", "unwanted")
		time.Sleep(simcluster.PushSettles)
		webhook.expect(t)
	})
}
