package push_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

var threePushRegions = []string{"fra", "iad", "sin"}

// inboxLeader returns the node that leads a user's inbox, or "".
func inboxLeader(w *simcluster.PushWorld, user string) string {
	for _, leader := range w.First().Holds("demo", client.InboxRoom(user)) {
		return leader
	}
	return ""
}

// Nodes lose power right after messages have reached the inboxes that they lead. Each message has
// a conversation of its own, so that no later alert can stand in for a lost one.
func TestPushOutlivesLeaders(t *testing.T) {
	simcluster.InPushWorld(t, threePushRegions, nil, func(t *testing.T, w *simcluster.PushWorld) {
		type sent struct {
			user, room string
			mutedAt    time.Time
		}
		random, devices := testseed.Rand(t), map[string]push.Device{}
		var users []string
		for i, region := range threePushRegions {
			away := w.KeptIn(region)
			users = append(users, away, fmt.Sprint("online", i))
			w.Connect(fmt.Sprint("online", i))
		}
		for i, user := range users {
			devices[user] = w.Device(user, []string{push.APNs, push.FCM, push.WebPush}[i%3])
		}
		var all []sent
		for range 5 {
			for range 12 {
				sender, user := fmt.Sprint("sender", len(all)), users[random.IntN(len(users))]
				m, when := sent{user: user, room: client.DirectRoom(sender, user)}, random.IntN(5)
				if when == 0 {
					w.Mute(user, m.room)
					m.mutedAt = time.Now()
				}
				if random.IntN(3) == 0 {
					w.Providers.Fail(devices[user], pushtest.Failure{Status: 429, RetryAfter: "5", Times: 1})
				}
				if w.Tell(sender, user, "hello"); when == 1 {
					time.Sleep(500 * time.Millisecond)
					w.Mute(user, m.room)
					m.mutedAt = time.Now()
				}
				all = append(all, m)
			}
			time.Sleep(time.Duration(random.IntN(600)) * time.Millisecond)
			victim := inboxLeader(w, all[len(all)-1].user)
			if w.Nodes[victim] == nil {
				victim = w.Peers[random.IntN(len(w.Peers))].ID
			}
			w.Kill(victim, random.IntN(100))
			time.Sleep(time.Duration(2+random.IntN(10)) * time.Second)
			w.Start(victim)
			time.Sleep(3 * time.Second)
		}
		time.Sleep(100 * time.Second)
		repeats := 0
		for _, m := range all {
			alerts := slices.DeleteFunc(w.Providers.Received(devices[m.user]), func(p pushtest.Push) bool { return p.Room != m.room || p.Clear })
			repeats += max(0, len(alerts)-1)
			if m.mutedAt.IsZero() && len(alerts) == 0 {
				t.Errorf("the alert for %s is lost", m.room)
			}
			if !m.mutedAt.IsZero() && len(alerts) > 0 && alerts[len(alerts)-1].At.After(m.mutedAt) {
				t.Errorf("%s alerted %v after it was muted", m.room, alerts[len(alerts)-1].At.Sub(m.mutedAt))
			}
		}
		t.Logf("%d messages, %d repeated alerts", len(all), repeats)
	})
}

// An inbox takes its devices and its waiting alerts to another region.
func TestPushFollowsAMovedInbox(t *testing.T) {
	simcluster.InPushWorld(t, threePushRegions, nil, func(t *testing.T, w *simcluster.PushWorld) {
		user := w.KeptIn("fra")
		phone := w.Device(user, push.FCM)
		w.Connect(user)
		w.Tell("alice", user, "before")
		time.Sleep(simcluster.PushSettles)
		if move, err := (&simcluster.Story{World: w.World}).MoveTo(client.InboxRoom(user), "sin"); err != nil || !move.Moved {
			t.Fatalf("the move: %+v, %v", move, err)
		}
		w.Expect("the wait goes on", 10*time.Second, phone)
		w.Expect("after the move", 20*time.Second, phone, "alice: before (1)")
		w.Read(user, client.DirectRoom("alice", user))
		w.Expect("read", simcluster.PushSettles, phone, "clear (0)")
		if leader := inboxLeader(w, user); leader != "sin-1" {
			t.Errorf("%s leads the inbox", leader)
		}
	})
}
