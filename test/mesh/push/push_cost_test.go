package push_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// Most of a user's rooms are not on the node of their inbox.
func TestBadgeReadsOnlyChangedRooms(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.SixPushNodes, simcluster.WithOneReplica, func(t *testing.T, w *simcluster.PushWorld) {
		const senders = 24
		phone := w.Device("bo", provider.FCM)
		for i := range senders {
			w.Tell(fmt.Sprint("user", i), "bo", "hello")
		}
		time.Sleep(time.Minute)
		unread := senders
		notify := func(what string) {
			t.Helper()
			w.Tell("user0", "bo", what)
			time.Sleep(simcluster.PushSettles)
			unread++
			received := w.Providers.Received(phone)
			if last := received[len(received)-1]; last.Body != what || int(last.Badge) != unread {
				t.Errorf("got %+v, want %q with the badge %d", last, what, unread)
			}
		}
		notify("first")
		time.Sleep(5 * time.Minute)
		if calls := w.PeerCalls(func() { notify("after a pause") }); calls[peerop.DeriveEntries.Name] > 2 {
			t.Errorf("a push made the calls %v", calls)
		}

		for i := 1; i < senders; i++ { // these change the badge without a notice to the inbox
			user := fmt.Sprint("user", i)
			w.As(user, client.Message{Room: client.DirectRoom(user, "bo"), Content: "psst", Detail: &client.Detail{Silent: true}})
		}
		time.Sleep(time.Second)
		unread += senders - 1
		notify("after other changes")
	})
}

// The text that comes with a notice must not outlast an edit or a deletion, at the leader or at a follower.
func TestHandedTextFollowsItsRoom(t *testing.T) {
	simcluster.InPushWorld(t, []string{"iad", "iad", "iad"}, nil, func(t *testing.T, w *simcluster.PushWorld) {
		var users []string
		var phones []provider.Device
		for i := range 9 {
			users = append(users, fmt.Sprint("user", i))
			phones = append(phones, w.Device(users[i], provider.FCM))
		}
		group(w, "team", users...)
		expect := func(what string, wait time.Duration, want ...string) {
			t.Helper()
			time.Sleep(wait)
			for _, phone := range phones {
				w.Expect(what, 0, phone, want...)
			}
		}
		post(w, "team", "first")
		expect("a message", time.Second, "alice: first (1)")
		seq := post(w, "team", "secnod")
		expect("during the rest", time.Second)
		edit := &client.Detail{Target: seq}
		w.As("alice", client.Message{Room: "team", Kind: client.KindEdit, Content: "second", Detail: edit})
		expect("an edit", 2*time.Second, "alice: second (2)")
		seq = post(w, "team", "oops")
		expect("during the next rest", time.Second)
		recall(w, "team", seq)
		time.Sleep(simcluster.PushSettles)
		for _, phone := range phones {
			if slices.ContainsFunc(w.Providers.Received(phone), func(p pushtest.Push) bool { return p.Body == "oops" }) {
				t.Error("a deleted text was pushed")
			}
		}
	})
}

func TestMembersWithoutDevicesAreNotAskedAgain(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.SixPushNodes, simcluster.WithOneReplica, func(t *testing.T, w *simcluster.PushWorld) {
		var users []string
		for i := range 20 {
			users = append(users, fmt.Sprint("user", i))
		}
		group(w, "team", users...)
		post(w, "team", "first")
		time.Sleep(30 * time.Second)
		calls := w.PeerCalls(func() {
			for range 7 {
				post(w, "team", "more")
				time.Sleep(1200 * time.Millisecond)
			}
		})
		if calls[peerop.HandOverAlerts.Name] > len(w.Peers) { // one confirmation by each group
			t.Errorf("seven messages made the calls %v", calls)
		}

		leader := leaderOf(w, "team")
		users = slices.DeleteFunc(users, func(user string) bool {
			return slices.Contains([]string{leader, w.First().ID()}, leaderOf(w, client.InboxRoom(user)))
		})
		late := w.Device(users[0], provider.FCM)
		w.Expect("a device that is newer than the message", 30*time.Second, late)
		post(w, "team", "later")
		w.Expect("an announced device", time.Second, late, "alice: later (9)")

		// The room's leader misses the announcement, and so finds the device only before its checkpoint.
		time.Sleep(30 * time.Second)
		inboxLeader := leaderOf(w, client.InboxRoom(users[1]))
		w.Net.Cut([]string{w.Host(leader)}, []string{w.Host(inboxLeader)})
		time.Sleep(time.Minute)
		missed := w.Providers.NewDevice(provider.FCM)
		_, err := admin.RegisterPush.Call(t.Context(), connectAt(w, users[1], w.PeerIndex(inboxLeader)), admin.RegisterPushArgs{Device: "phone", Registration: pushtest.Registration(missed)})
		ok(t, err)
		ok(t, w.Clients[len(w.Clients)-1].Close())
		time.Sleep(5 * time.Second)
		w.Net.Heal()
		time.Sleep(30 * time.Second)
		post(w, "team", "last")
		w.Expect("a device without an announcement", 15*time.Second, missed, "alice: last (10)")
	})
}
