package mesh_test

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
	"github.com/starling-im/starling/room"
)

// group creates a room with alice and other members, and waits until their inboxes list it.
func (w *pushWorld) group(name string, members ...string) {
	w.t.Helper()
	createGroup(w.t, w.server, w.server, name, append([]string{"alice"}, members...)...)
	time.Sleep(15 * time.Second)
}

// largeGroup is like group, with too many members for previews in inboxes.
func (w *pushWorld) largeGroup(name string, members ...string) {
	w.t.Helper()
	for i := range room.KeptMembers {
		members = append(members, fmt.Sprint("member", i))
	}
	w.group(name, members...)
}

// post sends a message as alice.
func (w *pushWorld) post(name, text string, mentions ...string) uint64 {
	w.t.Helper()
	return w.as("alice", client.Message{Room: name, Content: text, Detail: &client.Detail{Mentions: mentions}})
}

func (w *pushWorld) recall(name string, seq uint64) {
	w.t.Helper()
	w.as("alice", client.Message{Room: name, Kind: client.KindRecall, Detail: &client.Detail{Target: seq}})
}

func (w *pushWorld) setRoom(name, key, value string) {
	w.t.Helper()
	w.as("", client.Message{Room: name, Kind: client.KindSet, Content: value, Detail: &client.Detail{Key: key}})
}

func TestPushLevelsInALargeRoom(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		undecided, byDefault, byRoom, quiet := w.device("bob", push.FCM), w.device("carol", push.FCM), w.device("dave", push.FCM), w.device("erin", push.FCM)
		w.largeGroup("hall", "bob", "carol", "dave", "erin")
		w.setRoom("hall", "title", "Hall")
		w.prefer("carol", admin.PushPreferences{Level: client.NotifyAll})
		w.prefer("dave", admin.PushPreferences{Level: client.NotifyNone})
		w.setNotify("dave", "hall", client.NotifyAll)
		w.prefer("erin", admin.PushPreferences{Level: client.NotifyMentions})
		w.post("hall", "one")
		w.expect("the user's default is mentions", pushSettles, quiet)
		for _, d := range []push.Device{undecided, byDefault, byRoom} {
			w.expect("a group that has grown", 0, d, "alice · Hall: one (1)")
		}
		w.setRoom("hall", room.SettingNotify, client.NotifyMentions)
		w.post("hall", "two")
		w.expect("the room's default", pushSettles, undecided)
		w.expect("the user's default", 0, byDefault, "alice · Hall: two (2)")
		w.expect("the conversation's level", 0, byRoom, "alice · Hall: two (2)")
		w.post("hall", "three", "bob", "carol", "erin")
		for _, d := range []push.Device{undecided, byDefault, byRoom, quiet} {
			w.expect("a mention", pushSettles, d, "alice · Hall: three (3)")
		}
	})
}

func TestPushAfterDeletionsInALargeRoom(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone := w.device("bob", push.FCM)
		w.largeGroup("hall", "bob")
		first := w.post("hall", "one")
		time.Sleep(pushSettles)
		second := w.post("hall", "oops")
		w.expect("two messages", 3*time.Minute, phone, "alice: one (1)", "alice: oops (2)")
		w.recall("hall", second)
		w.expect("one is deleted", pushSettles, phone, "quiet alice: one (1)")
		w.recall("hall", first)
		w.expect("both are deleted", pushSettles, phone, "clear (0)")
		for _, p := range w.providers.Received(phone)[2:] {
			if p.Seq < second {
				t.Errorf("devices would ignore %+v", p.Notification)
			}
		}
	})
}

func TestPushKeepsMentionsInARoomThatWasLarge(t *testing.T) {
	inPushWorld(t, onePushNode, func(w *pushWorld) { w.maxFeatureLevel = 3 }, func(t *testing.T, w *pushWorld) {
		undecided, eager := w.device("bob", push.FCM), w.device("carol", push.FCM)
		w.largeGroup("hall", "bob", "carol")
		w.setNotify("carol", "hall", client.NotifyAll)
		w.maxFeatureLevel = 0
		w.stop("iad-1")
		w.start("iad-1")
		time.Sleep(2 * time.Minute)
		w.post("hall", "one")
		w.expect("no choice", pushSettles, undecided)
		w.expect("the level all", 0, eager, "alice: one (1)")
		w.post("hall", "two", "bob")
		w.expect("a mention", pushSettles, undecided, "alice: two (2)")
	})
}

// The devices outnumber the workers of large rooms.
func TestPushReachesAllOfAChannel(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		var members []string
		var devices []push.Device
		for i := range announce.BulkMembers {
			if members = append(members, fmt.Sprint("user", i)); i%3 == 0 {
				devices = append(devices, w.device(members[i], push.FCM))
			}
		}
		w.group("news", members...)
		w.post("news", "hello")
		time.Sleep(time.Minute)
		for _, d := range devices {
			w.expect("a member", 0, d, "alice: hello (1)")
		}
	})
}

// Inboxes store no mention of everyone from a room of this size. STARLING_LONG=1 uses 100,000 members.
func TestPushInAHugeRoom(t *testing.T) {
	var webhook offlinePreviews
	inPushWorld(t, onePushNode, webhook.attach, func(t *testing.T, w *pushWorld) {
		selective, eager, silent := w.device("bob", push.FCM), w.device("zoe", push.FCM), w.device("carol", push.FCM)
		w.prefer("bob", admin.PushPreferences{Level: client.NotifyMentions})
		size := room.CalledMembers + 1
		if os.Getenv("STARLING_LONG") != "" {
			size = 100_000
		}
		w.group("town", "bob", "zoe", "carol")
		sayMany(t, w.server, size-5, func(i int) client.Message {
			return client.Message{Room: "town", Kind: client.KindJoin, ActAs: uuidOf(i)}
		})
		w.setRoom("town", room.SettingNotify, client.NotifyMentions)
		w.setNotify("zoe", "town", client.NotifyAll)
		w.setNotify("carol", "town", client.NotifyNone)
		w.post("town", "one")
		w.expect("the level all", pushSettles, eager, "alice: one (1)")
		w.expect("the level mentions", 0, selective)
		w.as("alice", client.Message{Room: "town", Content: "two", Detail: &client.Detail{Everyone: client.RoleMember}})
		w.expect("a mention of everyone", pushSettles, selective, "alice: two (2)")
		w.expect("the level all", 0, eager, "alice: two (2)")
		w.expect("the level none", 0, silent)
		if list := conversations(t, w.server, "bob"); !strings.Contains(list, `"two", 2 unread, 1 for them`) {
			t.Errorf("bob's list is %s", list)
		}

		root := w.as("zoe", client.Message{Room: "town", Content: "root"})
		reply := func(text string, everyone client.Role) uint64 {
			return w.as("alice", client.Message{Room: "town", Content: text, Detail: &client.Detail{Thread: root, Everyone: everyone}})
		}
		time.Sleep(2 * time.Minute) // the updates for the joins precede those for the thread
		bystander := w.device(uuidOf(0), push.FCM)
		w.setNotify(uuidOf(0), "town", client.NotifyAll)
		w.read("bob", "town")
		w.expect("read", pushSettles, selective, "clear (0)")
		first := reply("all", client.RoleMember)
		w.expect("a mention in a thread", pushSettles, selective, "alice: all (0)")
		w.expect("a new follower is notified once", pushSettles, eager, "alice: all (2)")
		w.expect("the level none", 0, silent)
		reply("staff", client.RoleModerator)
		w.expect("only the replies that mention a member", pushSettles, bystander, "alice: all (3)")
		w.recall("town", first)
		w.expect("the reply is deleted", pushSettles, selective, "clear (0)")
		reply("again", client.RoleMember)
		w.restart("iad-1")
		w.as("zoe", client.Message{Room: "town", Kind: client.KindRecall, Detail: &client.Detail{Target: root}})
		w.expect("the root is deleted after a restart", pushSettles, selective, "alice: again (0)", "clear (0)")

		root = w.post("town", "another root")
		w.as("", client.Message{Room: "town", Kind: client.KindAppoint, Detail: &client.Detail{Subject: "bob", Role: client.RoleModerator}})
		time.Sleep(time.Minute)
		w.alert()
		w.as("alice", client.Message{Room: "town", Content: "three", Detail: &client.Detail{Everyone: client.RoleModerator}})
		time.Sleep(10 * time.Minute)
		webhook.expect(t, "three")
		reply("four", client.RoleModerator)
		time.Sleep(2 * time.Minute)
		webhook.expect(t, "three") // only followers get the reply's text
	})
}

func TestOfflineEventsOfLargeRooms(t *testing.T) {
	var webhook offlinePreviews
	inPushWorld(t, onePushNode, webhook.attach, func(t *testing.T, w *pushWorld) {
		w.add("iad", "allow=iad")
		ok(t, w.put("us/*", "iad", "allow=iad"))
		time.Sleep(pushSettles)
		w.largeGroup("hall", "bob")
		w.largeGroup("us/hall", "bob")
		w.alert()
		for _, name := range []string{"hall", "us/hall"} {
			w.post(name, "text")
			time.Sleep(pushSettles)
		}
		webhook.expect(t, "text", "")
		w.setRoom("hall", room.SettingNotify, client.NotifyMentions)
		w.post("hall", "unwanted")
		time.Sleep(pushSettles)
		webhook.expect(t)
	})
}
