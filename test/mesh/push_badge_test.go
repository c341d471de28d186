package mesh_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	push "github.com/starling-im/starling/internal/feature/push/provider"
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
