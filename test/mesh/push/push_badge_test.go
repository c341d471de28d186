package push_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestPushCorrectsTheBadge(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone, browser := w.Device("bob", push.APNs), w.Device("bob", push.WebPush)
		group(w, "team", "bob")
		group(w, "quiet", "bob")
		setNotify(w, "bob", "quiet", client.NotifyNone)
		post(w, "quiet", "counted")
		first := post(w, "team", "one")
		time.Sleep(simcluster.PushSettles)
		post(w, "team", "two")
		time.Sleep(simcluster.PushSettles)
		w.Tell("carol", "bob", "hi")
		for _, d := range []push.Device{phone, browser} {
			w.Expect("alerts", time.Minute, d, "alice: one (2)", "alice: two (3)", "carol: hi (4)")
		}
		e, err := w.Server.Said(t.Context(), "team", first)
		ok(t, err)
		w.As("bob", client.ReadUpto("bob", e))
		w.Expect("reading in part", simcluster.PushSettles, phone, "badge (3)")
		w.Mute("bob", "quiet")
		w.Expect("muting", simcluster.PushSettles, phone, "badge (2)")
		w.As("bob", client.Marking("bob", client.MarkMuted, client.Conversation{Room: "quiet"}))
		w.Expect("unmuting", simcluster.PushSettles, phone, "badge (3)")
		w.As("bob", client.Message{Room: "team", Kind: client.KindLeave})
		w.Expect("leaving", simcluster.PushSettles, phone, "clear (2)")
		restart(w, "iad-1")
		w.Mute("bob", client.DirectRoom("bob", "carol"))
		w.Expect("muting after a restart", simcluster.PushSettles, phone, "badge (1)")
		w.Expect("a browser gets no silent push", time.Minute, browser)
		if got := w.Providers.Received(phone); len(got) != 8 || got[3].Tag == got[0].Tag {
			t.Errorf("the phone received %+v", got)
		}
	})
}

func TestPushLowersTheBadgeForAnEarlierMessage(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Device("bob", push.APNs)
		group(w, "team", "bob")
		first := post(w, "team", "one")
		time.Sleep(simcluster.PushSettles)
		post(w, "team", "two")
		w.Expect("alerts", time.Minute, phone, "alice: one (1)", "alice: two (2)")
		recall(w, "team", first)
		w.Expect("the first is deleted", time.Minute, phone, "badge (1)")
	})
}

// postTwo notifies a device of two messages, and returns the first.
func postTwo(w *simcluster.PushWorld, name string, d push.Device, mentions ...string) uint64 {
	w.T.Helper()
	first := post(w, name, "one")
	time.Sleep(simcluster.PushSettles)
	post(w, name, "two", mentions...)
	time.Sleep(30 * time.Second)
	got := w.Providers.Received(d)
	if w.Seen[d.Address] = len(got); len(got) == 0 || got[len(got)-1].Badge != 2 {
		w.T.Fatalf("the device received %+v", got)
	}
	return first
}

// refuseOnce makes the next push to a device wait in its leader's memory for five minutes.
func refuseOnce(w *simcluster.PushWorld, d push.Device) {
	w.Providers.Fail(d, pushtest.Failure{Status: http.StatusServiceUnavailable, RetryAfter: "300", Times: 1})
}

func TestPushBadgeOutlivesALeader(t *testing.T) {
	for level, mentions := range map[string][]string{client.NotifyAll: nil, client.NotifyMentions: {"bob"}} {
		t.Run(level, func(t *testing.T) {
			simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
				phone := w.Device("bob", push.FCM)
				largeGroup(w, "hall", "bob")
				setRoom(w, "hall", "default_notify", level)
				first := postTwo(w, "hall", phone, mentions...)
				refuseOnce(w, phone)
				recall(w, "hall", first)
				restart(w, "iad-1")
				w.Expect("after the restart", simcluster.PushSettles, phone, "badge (1)")
			})
		})
	}
}

func TestPushBadgeOfAFailingDeviceReleasesTheRoom(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		failing, healthy := w.Device("bob", push.FCM), w.Device("carol", push.APNs)
		group(w, "team", "bob", "carol")
		first := postTwo(w, "team", healthy)
		refuseOnce(w, failing)
		recall(w, "team", first)
		w.Expect("another member", time.Minute, healthy, "badge (1)")
		restart(w, "iad-1")
		w.Expect("nothing is repeated", simcluster.PushSettles, healthy)
	})
}

func TestPushInALargeRoomAfterARestore(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Device("bob", push.FCM)
		largeGroup(w, "hall", "bob")
		first := postTwo(w, "hall", phone)
		manifest, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(15 * time.Second)
		if done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, manifest, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		w.Expect("nothing is repeated", 30*time.Second, phone)
		recall(w, "hall", first)
		w.Expect("a deletion", simcluster.PushSettles, phone, "badge (1)")
		post(w, "hall", "three")
		w.Expect("a message", simcluster.PushSettles, phone, "alice: three (2)")
	})
}

// The room and the inbox both move while a badge is undelivered.
func TestPushInALargeRoomThatMoves(t *testing.T) {
	simcluster.InPushWorld(t, threePushRegions, nil, func(t *testing.T, w *simcluster.PushWorld) {
		name, user := "~iad/hall", w.KeptIn("sin")
		phone := w.Device(user, push.FCM)
		largeGroup(w, name, user)
		first := postTwo(w, name, phone)
		refuseOnce(w, phone)
		recall(w, name, first)
		w.Expect("past a checkpoint", 20*time.Second, phone)
		w.MoveDemoRoom(name, "fra")
		w.MoveInboxAway(user)
		w.Expect("the deletion", 20*time.Second, phone, "badge (1)")
		post(w, name, "three")
		w.Expect("a message", simcluster.PushSettles, phone, "alice: three (2)")
	})
}

func TestPushInALargeRoomBehindACutUplink(t *testing.T) {
	simcluster.InPushWorld(t, []string{"fra"}, nil, func(t *testing.T, w *simcluster.PushWorld) {
		const name = "plant/hall"
		box, phone := w.AddSite("plant", 1, "demo")[0], w.Device("bob", push.FCM)
		largeGroup(w, name, "bob")
		first, alice := postTwo(w, name, phone), w.Dial("alice", w.PeerIndex(box))
		defer alice.Close()
		duringCut := func(m client.Message, want string) {
			w.CutSite("plant")
			_, err := alice.Publish(t.Context(), m)
			ok(t, err)
			w.Expect("during the cut", 2*time.Minute, phone)
			w.Net.Heal()
			w.Expect("after it", 2*time.Minute, phone, want)
		}
		duringCut(client.Message{Room: name, Kind: client.KindRecall, Detail: &client.Detail{Target: first}}, "badge (1)")
		duringCut(client.Message{Room: name, Content: "three"}, "alice: three (2)")
	})
}
