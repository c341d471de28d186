package mesh_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
)

// restart makes a node lose its memory, after the checkpoints of what it has finished.
func (w *pushWorld) restart(node string) {
	time.Sleep(25 * time.Second)
	w.stop(node)
	w.start(node)
	time.Sleep(15 * time.Second)
}

func (w *pushWorld) inboxHead(user string) uint64 { return storedInboxHead(w.t, w.server, user) }

func (w *pushWorld) expectInboxHead(user string, want uint64) {
	w.t.Helper()
	if got := w.inboxHead(user); got != want {
		w.t.Errorf("the inbox of %s has %d events, want %d", user, got, want)
	}
}

func TestPushWritesNothingToInboxes(t *testing.T) {
	inPushWorld(t, threePushRegions, nil, func(t *testing.T, w *pushWorld) {
		phone, online := w.device("bob", push.FCM), w.device("carol", push.FCM)
		w.connect("carol")
		w.group("team", "bob", "carol", "dave")
		heads := map[string]uint64{"bob": w.inboxHead("bob"), "carol": w.inboxHead("carol"), "dave": w.inboxHead("dave")}
		for i := range 3 {
			w.post("team", fmt.Sprint(i))
			w.expect("without a session", pushSettles, phone, fmt.Sprintf("alice: %d (%d)", i, i+1))
		}
		w.expect("with a session", time.Minute, online, "alice: 2 (3)")
		for user, head := range heads {
			w.expectInboxHead(user, head)
		}
		late := w.device("dave", push.FCM)
		w.post("team", "3")
		w.expect("a member's first device", pushSettles, late, "alice: 3 (4)")
	})
}

// The user has a session, so the alert is only in memory when the fault happens.
func TestPushHandoverOutlivesFaults(t *testing.T) {
	const name = "~iad/team"
	for fault, cause := range map[string]func(w *pushWorld, user string){
		"room leader":  func(w *pushWorld, _ string) { w.stop("iad-1") },
		"inbox leader": func(w *pushWorld, user string) { w.stop(w.inboxLeader(user)) },
		"both": func(w *pushWorld, _ string) {
			w.kill("iad-1", 100)
			w.kill("sin-1", 100)
			w.start("iad-1")
			w.start("sin-1")
		},
		"room moves":  func(w *pushWorld, _ string) { w.moveDemoRoom(name, "fra") },
		"inbox moves": func(w *pushWorld, user string) { w.moveInboxAway(user) },
	} {
		t.Run(fault, func(t *testing.T) {
			inPushWorld(t, threePushRegions, func(w *pushWorld) { w.sync = true }, func(t *testing.T, w *pushWorld) {
				user := w.keptIn("sin")
				phone := w.device(user, push.FCM)
				w.clients = append(w.clients, w.dial(user, 0))
				w.group(name, user)
				w.post(name, "hello")
				w.expect("past a checkpoint", 13*time.Second, phone)
				cause(w, user)
				w.expect("after the fault", 50*time.Second, phone, "alice: hello (1)")
				w.read(user, name)
				w.expect("read", pushSettles, phone, "clear (0)")
			})
		})
	}
}

func TestPushClearsAfterLostMemory(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone := w.device("bob", push.FCM)
		w.group("team", "bob")
		w.largeGroup("hall", "bob")
		var seqs []uint64
		for i, name := range []string{"team", "hall", "hall"} {
			seqs = append(seqs, w.post(name, "text"))
			w.expect(name, pushSettles, phone, fmt.Sprintf("alice: text (%d)", i+1))
		}
		w.restart("iad-1")
		w.recall("hall", seqs[1])
		w.expect("an earlier message is deleted", pushSettles, phone, "badge (2)")
		w.recall("hall", seqs[2])
		w.expect("the last is deleted", pushSettles, phone, "clear (1)")
		w.read("bob", "team")
		w.expect("read", pushSettles, phone, "clear (0)")
		if got := w.providers.Received(phone); len(got) == 6 && (got[4].Seq < seqs[2] || got[5].Seq < seqs[0]) {
			t.Errorf("devices would ignore one of %+v", got[4:])
		}
	})
}

func TestPushStoresTheAlertOfAFailingDevice(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		failing, healthy := w.device("bob", push.FCM), w.device("carol", push.APNs)
		w.group("team", "bob", "carol")
		w.providers.Fail(failing, pushtest.Failure{Status: http.StatusServiceUnavailable, RetryAfter: "300", Times: 1})
		w.post("team", "hello")
		time.Sleep(pushSettles)
		w.setRoom("team", "title", "Team") // the entry's head passes the message
		w.expect("another member", pushSettles, healthy, "alice: hello (1)")
		head := w.inboxHead("bob")
		time.Sleep(time.Minute)
		w.expectInboxHead("bob", head+1)
		w.restart("iad-1")
		w.expect("the stored alert", pushSettles, failing, "alice · Team: hello (1)")
		w.expect("the room has moved on", 0, healthy)
	})
}

func TestPushKeepsADeletionForAFailingDevice(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		failing, healthy := w.device("bob", push.FCM), w.device("carol", push.FCM)
		w.group("team", "bob", "carol")
		postAndDelete := func() uint64 {
			seq := w.post("team", "secret")
			w.expect("posted", pushSettles, failing, "alice: secret (1)")
			w.refuseOnce(failing)
			w.recall("team", seq)
			w.expect("another member", 2*time.Minute, healthy, "alice: secret (1)", "clear (0)")
			return seq
		}
		seq := postAndDelete()
		w.restart("iad-1")
		w.expect("after the restart", pushSettles, failing, "clear (0)")
		w.expect("a repeat is silent", 0, healthy, "clear (0)")
		if got := w.providers.Received(failing); got[len(got)-1].Seq < seq {
			t.Errorf("the device would ignore %+v", got[len(got)-1])
		}

		postAndDelete()
		w.post("team", "next")
		w.expect("the next message", time.Minute, healthy, "alice: next (1)")
		w.restart("iad-1")
		w.expect("it replaces the deleted text", pushSettles, failing, "alice: next (1)")
		w.expect("the room has moved on", 0, healthy)
	})
}

// Reading an inbox by seq writes the room's messages to it, the recent ones with their alerts.
func TestPushBesideCatchUps(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone, unread := w.device("bob", push.FCM), 0
		w.group("team", "bob")
		for range 2 {
			for _, delay := range []time.Duration{0, 1500 * time.Millisecond, 3500 * time.Millisecond, 12 * time.Second} {
				w.as("bob", client.Message{Room: "team", Content: "the room pauses after this"})
				time.Sleep(100 * time.Millisecond)
				head := w.inboxHead("bob")
				w.post("team", "hello")
				time.Sleep(delay)
				w.inboxEvents("bob")
				unread++
				w.expect(fmt.Sprint("a catch-up after ", delay), time.Minute, phone, fmt.Sprintf("alice: hello (%d)", unread))
				w.expectInboxHead("bob", head+1)
			}
			w.connect("bob")
		}
	})
}

func TestPushCrossesACutUplink(t *testing.T) {
	inPushWorld(t, []string{"fra"}, nil, func(t *testing.T, w *pushWorld) {
		box, phone := w.addSite("plant", 1, "demo")[0], w.device("bob", push.FCM)
		w.group("plant/line", "bob", "pia")
		w.sendThrough(box, "plant/line", "before")
		w.expect("from a site", pushSettles, phone, "pia: before (1)")
		w.cutSite("plant")
		w.sendThrough(box, "plant/line", "during")
		w.tell("alice", "bob", "direct")
		w.expect("the badge does not wait for the site", 3*time.Second, phone, "alice: direct (2)")
		w.expect("during the cut", 2*time.Minute, phone)
		w.net.Heal()
		w.expect("after it", 2*time.Minute, phone, "pia: during (3)")
	})
}

func TestPushHandoverEndsWithItsData(t *testing.T) {
	for what, user := range map[string]string{"recipient": "bob", "author": "alice", "app": ""} {
		t.Run(what, func(t *testing.T) {
			inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
				browser := w.device("bob", push.WebPush)
				w.group("team", "bob")
				w.providers.Fail(browser, pushtest.Failure{Status: http.StatusServiceUnavailable, RetryAfter: "100", Times: 1})
				w.post("team", "hello")
				time.Sleep(time.Second)
				var err error
				if user == "" {
					_, err = w.deleteDemo()
				} else {
					_, err = erase.User(t.Context(), operating{w.world}, "demo", user)
				}
				ok(t, err)
				if w.expect("afterwards", 3*time.Minute, browser); w.providers.Requests(browser) != 1 {
					t.Errorf("the device got %d requests, want 1", w.providers.Requests(browser))
				}
				if user != "" {
					w.expectInboxHead(user, 0)
				}
			})
		})
	}
}
