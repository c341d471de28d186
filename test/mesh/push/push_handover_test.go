package push_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// restart makes a node lose its memory, after the checkpoints of what it has finished.
func restart(w *simcluster.PushWorld, node string) {
	time.Sleep(25 * time.Second)
	w.Stop(node)
	w.Start(node)
	time.Sleep(15 * time.Second)
}

func inboxHead(w *simcluster.PushWorld, user string) uint64 {
	return simcluster.StoredInboxHead(w.T, w.Server, user)
}

func expectInboxHead(w *simcluster.PushWorld, user string, want uint64) {
	w.T.Helper()
	if got := inboxHead(w, user); got != want {
		w.T.Errorf("the inbox of %s has %d events, want %d", user, got, want)
	}
}

func TestPushWritesNothingToInboxes(t *testing.T) {
	simcluster.InPushWorld(t, threePushRegions, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone, online := w.Device("bob", push.FCM), w.Device("carol", push.FCM)
		w.Connect("carol")
		group(w, "team", "bob", "carol", "dave")
		heads := map[string]uint64{"bob": inboxHead(w, "bob"), "carol": inboxHead(w, "carol"), "dave": inboxHead(w, "dave")}
		for i := range 3 {
			post(w, "team", fmt.Sprint(i))
			w.Expect("without a session", simcluster.PushSettles, phone, fmt.Sprintf("alice: %d (%d)", i, i+1))
		}
		w.Expect("with a session", time.Minute, online, "alice: 2 (3)")
		for user, head := range heads {
			expectInboxHead(w, user, head)
		}
		late := w.Device("dave", push.FCM)
		post(w, "team", "3")
		w.Expect("a member's first device", simcluster.PushSettles, late, "alice: 3 (4)")
	})
}

// The user has a session, so the alert is only in memory when the fault happens.
func TestPushHandoverOutlivesFaults(t *testing.T) {
	const name = "~iad/team"
	for fault, cause := range map[string]func(w *simcluster.PushWorld, user string){
		"room leader":  func(w *simcluster.PushWorld, _ string) { w.Stop("iad-1") },
		"inbox leader": func(w *simcluster.PushWorld, user string) { w.Stop(inboxLeader(w, user)) },
		"both": func(w *simcluster.PushWorld, _ string) {
			w.Kill("iad-1", 100)
			w.Kill("sin-1", 100)
			w.Start("iad-1")
			w.Start("sin-1")
		},
		"room moves":  func(w *simcluster.PushWorld, _ string) { w.MoveDemoRoom(name, "fra") },
		"inbox moves": func(w *simcluster.PushWorld, user string) { w.MoveInboxAway(user) },
	} {
		t.Run(fault, func(t *testing.T) {
			simcluster.InPushWorld(t, threePushRegions, func(w *simcluster.PushWorld) { w.Sync = true }, func(t *testing.T, w *simcluster.PushWorld) {
				user := w.KeptIn("sin")
				phone := w.Device(user, push.FCM)
				w.Clients = append(w.Clients, w.Dial(user, 0))
				group(w, name, user)
				post(w, name, "hello")
				w.Expect("past a checkpoint", 13*time.Second, phone)
				cause(w, user)
				w.Expect("after the fault", 50*time.Second, phone, "alice: hello (1)")
				w.Read(user, name)
				w.Expect("read", simcluster.PushSettles, phone, "clear (0)")
			})
		})
	}
}

func TestPushClearsAfterLostMemory(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Device("bob", push.FCM)
		group(w, "team", "bob")
		largeGroup(w, "hall", "bob")
		var seqs []uint64
		for i, name := range []string{"team", "hall", "hall"} {
			seqs = append(seqs, post(w, name, "text"))
			w.Expect(name, simcluster.PushSettles, phone, fmt.Sprintf("alice: text (%d)", i+1))
		}
		restart(w, "iad-1")
		recall(w, "hall", seqs[1])
		w.Expect("an earlier message is deleted", simcluster.PushSettles, phone, "badge (2)")
		recall(w, "hall", seqs[2])
		w.Expect("the last is deleted", simcluster.PushSettles, phone, "clear (1)")
		w.Read("bob", "team")
		w.Expect("read", simcluster.PushSettles, phone, "clear (0)")
		if got := w.Providers.Received(phone); len(got) == 6 && (got[4].Seq < seqs[2] || got[5].Seq < seqs[0]) {
			t.Errorf("devices would ignore one of %+v", got[4:])
		}
	})
}

func TestPushStoresTheAlertOfAFailingDevice(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		failing, healthy := w.Device("bob", push.FCM), w.Device("carol", push.APNs)
		group(w, "team", "bob", "carol")
		w.Providers.Fail(failing, pushtest.Failure{Status: http.StatusServiceUnavailable, RetryAfter: "300", Times: 1})
		post(w, "team", "hello")
		time.Sleep(simcluster.PushSettles)
		setRoom(w, "team", "title", "Team") // the entry's head passes the message
		w.Expect("another member", simcluster.PushSettles, healthy, "alice: hello (1)")
		head := inboxHead(w, "bob")
		time.Sleep(time.Minute)
		expectInboxHead(w, "bob", head+1)
		restart(w, "iad-1")
		w.Expect("the stored alert", simcluster.PushSettles, failing, "alice · Team: hello (1)")
		w.Expect("the room has moved on", 0, healthy)
	})
}

func TestPushKeepsADeletionForAFailingDevice(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		failing, healthy := w.Device("bob", push.FCM), w.Device("carol", push.FCM)
		group(w, "team", "bob", "carol")
		postAndDelete := func() uint64 {
			seq := post(w, "team", "secret")
			w.Expect("posted", simcluster.PushSettles, failing, "alice: secret (1)")
			refuseOnce(w, failing)
			recall(w, "team", seq)
			w.Expect("another member", 2*time.Minute, healthy, "alice: secret (1)", "clear (0)")
			return seq
		}
		seq := postAndDelete()
		restart(w, "iad-1")
		w.Expect("after the restart", simcluster.PushSettles, failing, "clear (0)")
		w.Expect("a repeat is silent", 0, healthy, "clear (0)")
		if got := w.Providers.Received(failing); got[len(got)-1].Seq < seq {
			t.Errorf("the device would ignore %+v", got[len(got)-1])
		}

		postAndDelete()
		post(w, "team", "next")
		w.Expect("the next message", time.Minute, healthy, "alice: next (1)")
		restart(w, "iad-1")
		w.Expect("it replaces the deleted text", simcluster.PushSettles, failing, "alice: next (1)")
		w.Expect("the room has moved on", 0, healthy)
	})
}

// Reading an inbox by seq writes the room's messages to it, the recent ones with their alerts.
func TestPushBesideCatchUps(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone, unread := w.Device("bob", push.FCM), 0
		group(w, "team", "bob")
		for range 2 {
			for _, delay := range []time.Duration{0, 1500 * time.Millisecond, 3500 * time.Millisecond, 12 * time.Second} {
				w.As("bob", client.Message{Room: "team", Content: "the room pauses after this"})
				time.Sleep(100 * time.Millisecond)
				head := inboxHead(w, "bob")
				post(w, "team", "hello")
				time.Sleep(delay)
				inboxEvents(w, "bob")
				unread++
				w.Expect(fmt.Sprint("a catch-up after ", delay), time.Minute, phone, fmt.Sprintf("alice: hello (%d)", unread))
				expectInboxHead(w, "bob", head+1)
			}
			w.Connect("bob")
		}
	})
}

func TestPushCrossesACutUplink(t *testing.T) {
	simcluster.InPushWorld(t, []string{"fra"}, nil, func(t *testing.T, w *simcluster.PushWorld) {
		box, phone := w.AddSite("plant", 1, "demo")[0], w.Device("bob", push.FCM)
		group(w, "plant/line", "bob", "pia")
		w.SendThrough(box, "plant/line", "before")
		w.Expect("from a site", simcluster.PushSettles, phone, "pia: before (1)")
		w.CutSite("plant")
		w.SendThrough(box, "plant/line", "during")
		w.Tell("alice", "bob", "direct")
		w.Expect("the badge does not wait for the site", 3*time.Second, phone, "alice: direct (2)")
		w.Expect("during the cut", 2*time.Minute, phone)
		w.Net.Heal()
		w.Expect("after it", 2*time.Minute, phone, "pia: during (3)")
	})
}

func TestPushHandoverEndsWithItsData(t *testing.T) {
	for what, user := range map[string]string{"recipient": "bob", "author": "alice", "app": ""} {
		t.Run(what, func(t *testing.T) {
			simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
				browser := w.Device("bob", push.WebPush)
				group(w, "team", "bob")
				w.Providers.Fail(browser, pushtest.Failure{Status: http.StatusServiceUnavailable, RetryAfter: "100", Times: 1})
				post(w, "team", "hello")
				time.Sleep(time.Second)
				var err error
				if user == "" {
					_, err = w.DeleteDemo()
				} else {
					_, err = erase.User(t.Context(), simcluster.Operating{World: w.World}, "demo", user)
				}
				ok(t, err)
				if w.Expect("afterwards", 3*time.Minute, browser); w.Providers.Requests(browser) != 1 {
					t.Errorf("the device got %d requests, want 1", w.Providers.Requests(browser))
				}
				if user != "" {
					expectInboxHead(w, user, 0)
				}
			})
		})
	}
}

// A room remembers which members have no device.
func TestPushFindsNewDevicesAndMembers(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(_ *testing.T, w *simcluster.PushWorld) {
		newcomer := w.Device("carol", push.FCM)
		group(w, "team", "bob")
		post(w, "team", "one")
		time.Sleep(simcluster.PushSettles)
		phone := w.Device("bob", push.FCM)
		post(w, "team", "two")
		w.Expect("the room's first device", simcluster.PushSettles, phone, "alice: two (2)")
		w.As("carol", client.Message{Room: "team", Kind: client.KindJoin})
		time.Sleep(simcluster.PushSettles)
		post(w, "team", "three")
		w.Expect("a new member", simcluster.PushSettles, newcomer, "alice: three (1)")
	})
}

func TestPushCheckpointsShareLogEntries(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		const rooms = 16
		for i := range rooms {
			w.Tell("alice", fmt.Sprint(i), "first")
		}
		id, err := w.First().GroupOf("demo", client.InboxRoom("alice"))
		ok(t, err)
		time.Sleep(time.Minute)
		before := w.First().Entries(id)
		for i := range rooms {
			w.Tell("alice", fmt.Sprint(i), "second")
			w.Read(fmt.Sprint(i), client.DirectRoom("alice", fmt.Sprint(i)))
			time.Sleep(600 * time.Millisecond)
		}
		time.Sleep(time.Minute)
		if got := w.First().Entries(id) - before; got < 2*rooms || got >= 3*rooms {
			t.Errorf("%d messages and as many read marks took %d log entries", rooms, got)
		}
	})
}
