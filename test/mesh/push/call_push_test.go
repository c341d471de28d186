package push_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func TestCallRingsByPush(t *testing.T) {
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		alice, bob := callPair(w, "alice", "bob")
		phone := w.Device("bob", "webpush")
		for round := 1; round <= 2; round++ { // in a new room, and in a listed one
			alice = alice.another()
			alice.follow(alice.do("start", 0, "ringing caller").Call.Seq)
			w.Expect("a ring", time.Second, phone, fmt.Sprintf("alice: Voice call (%d)", round))
			w.Expect("while it rings", 43*time.Second, phone)
			w.Expect("no answer", 6*time.Second, phone, fmt.Sprintf("alice: Missed voice call (%d)", round))
			bob.do("answer", alice.seq, "missed")
		}
		for i, p := range w.Providers.Received(phone) {
			if got := p.Call + " " + p.Header.Get("TTL"); !strings.HasPrefix(got, []string{"ringing 4", "missed 86400"}[i%2]) {
				t.Errorf("notification %d: %s", i, got)
			}
		}
		w.Mute("bob", alice.room)
		alice.another().do("start", 0, "ringing caller")
		w.Expect("muted", time.Minute, phone)
	})
}

func TestCallPushEndsWithResponse(t *testing.T) {
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		for action, state := range map[string]string{"answer": "active callee", "end": "declined"} {
			from, to := callPair(w, "alice", action)
			phone, browser := w.Device(action, "apns"), w.Device(action, "webpush")
			seq := from.do("start", 0, "ringing caller").Call.Seq
			w.Expect("a ring", 10*time.Second, phone, "alice: Voice call (1)")
			to.do(action, seq, state)
			w.Expect(action, 2*time.Second, phone, "clear (0)")
			w.Expect("afterwards", 3*time.Minute, phone)
			w.Expect(action, 0, browser, "alice: Voice call (1)", "quiet Call: No longer ringing (0)")
		}
	})
}

func TestCallLeavesOtherMessagesUnread(t *testing.T) {
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		from, to := callPair(w, "alice", "bob")
		phone := w.Device("bob", "apns")
		w.Tell("alice", "bob", "the key")
		w.Expect("a message", time.Minute, phone, "alice: the key (1)")
		seq := from.do("start", 0, "ringing caller").Call.Seq
		w.Expect("a ring", 10*time.Second, phone, "alice: Voice call (2)")
		to.do("end", seq, "declined")
		w.Expect("the decline", 10*time.Second, phone, "quiet alice: the key (1)")
		if got, want := simcluster.Conversations(t, to.session, "bob"), from.room+`: "Declined voice call", 1 unread, 0 for them`; got != want {
			t.Errorf("bob's inbox has %s, want %s", got, want)
		}
	})
}

func TestCallPushOutlastsText(t *testing.T) {
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		for _, user := range []string{"answers", "misses"} {
			from, to := callPair(w, "alice", user)
			phone := w.Device(user, "webpush")
			expect := func(want string) {
				t.Helper()
				time.Sleep(10 * time.Second)
				got := w.Providers.Received(phone)
				if len(got) == 0 || got[len(got)-1].Call+"/"+got[len(got)-1].Body != want {
					t.Errorf("%s: got %+v, want %s last", user, got, want)
				}
			}
			simcluster.Say(t, from.session, client.Message{Room: from.room, Content: "hello"}) // the next two then share a notice
			seq := from.do("start", 0, "ringing caller").Call.Seq
			for range 2 {
				simcluster.Say(t, from.session, client.Message{Room: from.room, Content: "pick up"})
				expect("ringing/Voice call")
			}
			if user == "answers" {
				to.do("answer", seq, "active callee")
			} else {
				from.do("end", seq, "missed caller")
			}
			expect("/pick up")
		}
	})
}

func TestCallPushInQuietHours(t *testing.T) {
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		alice, _ := callPair(w, "alice", "bob")
		phone, now := w.Device("bob", "apns"), time.Now().UTC()
		prefer(w, "bob", admin.PushPreferences{QuietHours: &admin.QuietHours{Start: now.Format("15:04"), End: now.Add(2 * time.Minute).Format("15:04"), TimeZone: "UTC"}})
		alice.do("start", 0, "ringing caller")
		w.Expect("a ring and a missed call", 2*time.Minute, phone)
		alice.another().do("start", 0, "ringing caller")
		w.Expect("afterwards", time.Second, phone, "alice: Voice call (2)")
	})
}
