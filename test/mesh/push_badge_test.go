package mesh_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
)

func TestPushCorrectsTheBadge(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone, browser := w.device("bob", push.APNs), w.device("bob", push.WebPush)
		w.group("team", "bob")
		w.group("quiet", "bob")
		w.setNotify("bob", "quiet", client.NotifyNone)
		w.post("quiet", "counted")
		first := w.post("team", "one")
		time.Sleep(pushSettles)
		w.post("team", "two")
		time.Sleep(pushSettles)
		w.tell("carol", "bob", "hi")
		for _, d := range []push.Device{phone, browser} {
			w.expect("alerts", time.Minute, d, "alice: one (2)", "alice: two (3)", "carol: hi (4)")
		}
		e, err := w.server.Said(t.Context(), "team", first)
		ok(t, err)
		w.as("bob", client.ReadUpto("bob", e))
		w.expect("reading in part", pushSettles, phone, "badge (3)")
		w.mute("bob", "quiet")
		w.expect("muting", pushSettles, phone, "badge (2)")
		w.as("bob", client.Marking("bob", client.MarkMuted, client.Conversation{Room: "quiet"}))
		w.expect("unmuting", pushSettles, phone, "badge (3)")
		w.as("bob", client.Message{Room: "team", Kind: client.KindLeave})
		w.expect("leaving", pushSettles, phone, "clear (2)")
		w.restart("iad-1")
		w.mute("bob", client.DirectRoom("bob", "carol"))
		w.expect("muting after a restart", pushSettles, phone, "badge (1)")
		w.expect("a browser gets no silent push", time.Minute, browser)
		if got := w.providers.Received(phone); len(got) != 8 || got[3].Tag == got[0].Tag {
			t.Errorf("the phone received %+v", got)
		}
	})
}

func TestPushLowersTheBadgeForAnEarlierMessage(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone := w.device("bob", push.APNs)
		w.group("team", "bob")
		first := w.post("team", "one")
		time.Sleep(pushSettles)
		w.post("team", "two")
		w.expect("alerts", time.Minute, phone, "alice: one (1)", "alice: two (2)")
		w.recall("team", first)
		w.expect("the first is deleted", time.Minute, phone, "badge (1)")
	})
}

// postTwo notifies a device of two messages, and returns the first.
func (w *pushWorld) postTwo(name string, d push.Device, mentions ...string) uint64 {
	w.t.Helper()
	first := w.post(name, "one")
	time.Sleep(pushSettles)
	w.post(name, "two", mentions...)
	time.Sleep(30 * time.Second)
	got := w.providers.Received(d)
	if w.seen[d.Address] = len(got); len(got) == 0 || got[len(got)-1].Badge != 2 {
		w.t.Fatalf("the device received %+v", got)
	}
	return first
}

// refuseOnce makes the next push to a device wait in its leader's memory for five minutes.
func (w *pushWorld) refuseOnce(d push.Device) {
	w.providers.Fail(d, pushtest.Failure{Status: http.StatusServiceUnavailable, RetryAfter: "300", Times: 1})
}

func TestPushBadgeOutlivesALeader(t *testing.T) {
	for level, mentions := range map[string][]string{client.NotifyAll: nil, client.NotifyMentions: {"bob"}} {
		t.Run(level, func(t *testing.T) {
			inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
				phone := w.device("bob", push.FCM)
				w.largeGroup("hall", "bob")
				w.setRoom("hall", "default_notify", level)
				first := w.postTwo("hall", phone, mentions...)
				w.refuseOnce(phone)
				w.recall("hall", first)
				w.restart("iad-1")
				w.expect("after the restart", pushSettles, phone, "badge (1)")
			})
		})
	}
}

func TestPushBadgeOfAFailingDeviceReleasesTheRoom(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		failing, healthy := w.device("bob", push.FCM), w.device("carol", push.APNs)
		w.group("team", "bob", "carol")
		first := w.postTwo("team", healthy)
		w.refuseOnce(failing)
		w.recall("team", first)
		w.expect("another member", time.Minute, healthy, "badge (1)")
		w.restart("iad-1")
		w.expect("nothing is repeated", pushSettles, healthy)
	})
}

func TestPushInALargeRoomAfterARestore(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone := w.device("bob", push.FCM)
		w.largeGroup("hall", "bob")
		first := w.postTwo("hall", phone)
		manifest, err := archive.Create(t.Context(), operated{w.first()}, backup.CreateOptions{})
		ok(t, err)
		w.replace()
		time.Sleep(15 * time.Second)
		if done, err := archive.Restore(t.Context(), operated{w.first()}, manifest, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		w.expect("nothing is repeated", 30*time.Second, phone)
		w.recall("hall", first)
		w.expect("a deletion", pushSettles, phone, "badge (1)")
		w.post("hall", "three")
		w.expect("a message", pushSettles, phone, "alice: three (2)")
	})
}

// The room and the inbox both move while a badge is undelivered.
func TestPushInALargeRoomThatMoves(t *testing.T) {
	inPushWorld(t, threePushRegions, nil, func(t *testing.T, w *pushWorld) {
		name, user := "~iad/hall", w.keptIn("sin")
		phone := w.device(user, push.FCM)
		w.largeGroup(name, user)
		first := w.postTwo(name, phone)
		w.refuseOnce(phone)
		w.recall(name, first)
		w.expect("past a checkpoint", 20*time.Second, phone)
		w.moveDemoRoom(name, "fra")
		w.moveInboxAway(user)
		w.expect("the deletion", 20*time.Second, phone, "badge (1)")
		w.post(name, "three")
		w.expect("a message", pushSettles, phone, "alice: three (2)")
	})
}

func TestPushInALargeRoomBehindACutUplink(t *testing.T) {
	inPushWorld(t, []string{"fra"}, nil, func(t *testing.T, w *pushWorld) {
		const name = "plant/hall"
		box, phone := w.addSite("plant", 1, "demo")[0], w.device("bob", push.FCM)
		w.largeGroup(name, "bob")
		first, alice := w.postTwo(name, phone), w.dial("alice", w.peerIndex(box))
		defer alice.Close()
		duringCut := func(m client.Message, want string) {
			w.cutSite("plant")
			_, err := alice.Publish(t.Context(), m)
			ok(t, err)
			w.expect("during the cut", 2*time.Minute, phone)
			w.net.Heal()
			w.expect("after it", 2*time.Minute, phone, want)
		}
		duringCut(client.Message{Room: name, Kind: client.KindRecall, Detail: &client.Detail{Target: first}}, "badge (1)")
		duringCut(client.Message{Room: name, Content: "three"}, "alice: three (2)")
	})
}
