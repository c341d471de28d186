package push_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// firstPushLimit is how long after its ack a conversation's first push may arrive in one region.
const firstPushLimit = 300 * time.Millisecond

func TestOnlyRepeatsInAConversationWait(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone, alices := w.Device("bob", provider.FCM), w.Device("alice", provider.FCM)
		w.Tell("alice", "bob", "one")
		w.Expect("the first", 10*time.Millisecond, phone, "alice: one (1)")
		w.Tell("bob", "alice", "an answer")
		w.Expect("the answer", firstPushLimit, alices, "bob: an answer (1)")
		w.Tell("alice", "bob", "two")
		w.Tell("alice", "bob", "three")
		w.Expect("repeats", firstPushLimit, phone)

		simcluster.CreateGroup(t, w.Server, w.Server, "team", "alice", "carol", "bob")
		root := post(w, "team", "welcome")
		w.Expect("a new group", firstPushLimit, phone, "alice: welcome (4)")
		reply := &client.Detail{Thread: root, Mentions: []string{"bob"}}
		w.As("carol", client.Message{Room: "team", Content: "@bob", Detail: reply})
		w.Expect("a thread", firstPushLimit, phone, "carol: @bob (4)")
		w.Expect("before the end of the rest", 1600*time.Millisecond, phone)
		w.Expect("after it", firstPushLimit, phone, "alice: three (4)")

		w.Read("bob", client.DirectRoom("alice", "bob"))
		w.Expect("a read", 3*time.Second, phone, "clear (1)")
		w.Tell("alice", "bob", "four")
		w.Expect("the first after a clear", firstPushLimit, phone, "alice: four (2)")
	})
}

func TestDeviceLimitHoldsAllButRings(t *testing.T) {
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		const senders, instant = 60, 50 * time.Millisecond
		from, to := callPair(w, "alice", "bob")
		phone := w.Device("bob", provider.WebPush)
		ok(t, to.session.Close())
		time.Sleep(simcluster.PushSettles)
		start := time.Now()
		for i := range senders {
			w.Tell(fmt.Sprint("user", i), "bob", "hello")
			time.Sleep(time.Millisecond)
		}
		const burst, interval = 20, 300 * time.Millisecond
		allowed := burst + int(time.Since(start)/interval)
		if got := len(w.Providers.Received(phone)); got < burst || got > allowed {
			t.Errorf("a flood brought %d notifications, want %d to %d", got, burst, allowed)
		}
		expectCall := func(state string) {
			t.Helper()
			time.Sleep(instant)
			if !slices.ContainsFunc(w.Providers.Received(phone), func(p pushtest.Push) bool { return p.Call == state }) {
				t.Errorf("no notification of a %s call came within %v", state, instant)
			}
		}
		w.Tell("alice", "bob", "can I call?")
		time.Sleep(time.Millisecond) // its room now pauses
		seq := from.do("start", 0, "ringing caller").Call.Seq
		expectCall("ringing")
		from.do("end", seq, "missed caller")
		expectCall("missed")
		time.Sleep(20 * time.Second)
		if got := len(w.Providers.Received(phone)); got != senders+2 {
			t.Errorf("the device got %d notifications in the end, want %d", got, senders+2)
		}
	})
}

// A device that misses the end of a ring stops only with the next notification.
func TestNothingWaitsAfterTheEndOfARing(t *testing.T) {
	inCallWorld(t, simcluster.OnePushNode, func(t *testing.T, w *simcluster.PushWorld) {
		from, to := callPair(w, "alice", "bob")
		phone := w.Device("bob", provider.WebPush)
		ok(t, to.session.Close())
		time.Sleep(simcluster.PushSettles)
		seq := from.do("start", 0, "ringing caller").Call.Seq
		time.Sleep(firstPushLimit)
		from.do("end", seq, "missed caller")
		time.Sleep(firstPushLimit)
		w.Tell("alice", "bob", "call me back")
		time.Sleep(firstPushLimit)
		if got := w.Providers.Received(phone); len(got) != 3 || got[2].Body != "call me back" {
			t.Errorf("the device got %+v", got)
		}
	})
}

// Forty offline users write 50 messages a second, in direct rooms that mostly do not exist yet, and in groups.
func TestFirstPushesUnderLoad(t *testing.T) {
	simcluster.InPushWorld(t, []string{"iad", "iad", "iad"}, nil, func(t *testing.T, w *simcluster.PushWorld) {
		const users, groupSize, messages, interval = 40, 5, 300, 20 * time.Millisecond
		type conversation struct{ user, room string }
		var names []string
		phones := map[string]provider.Device{}
		for i := range users {
			names = append(names, fmt.Sprint("user", i))
			phones[names[i]] = w.Device(names[i], provider.FCM)
		}
		for members := range slices.Chunk(names, groupSize) {
			group(w, "with-"+members[0], members...)
		}
		time.Sleep(simcluster.PushSettles)

		first, random := map[conversation]time.Time{}, rand.New(rand.NewPCG(1, 2))
		var sends sync.WaitGroup
		for range messages {
			i := random.IntN(users)
			members := names[i-i%groupSize:][:groupSize]
			name := "with-" + members[0]
			if random.IntN(2) == 0 {
				members = []string{names[i], names[(i+1+random.IntN(4))%users]}
				name = client.DirectRoom(members[0], members[1])
			}
			for _, user := range members {
				if c := (conversation{user, name}); user != names[i] && first[c].IsZero() {
					first[c] = time.Now()
				}
			}
			sends.Go(func() { w.As(names[i], client.Message{Room: name, Content: "hello"}) })
			time.Sleep(interval)
		}
		sends.Wait()
		time.Sleep(simcluster.PushSettles)

		var delays []time.Duration
		for user, phone := range phones {
			for _, p := range w.Providers.Received(phone) {
				if sent, waits := first[conversation{user, p.Room}]; waits {
					delays = append(delays, p.At.Sub(sent))
					delete(first, conversation{user, p.Room})
				}
			}
		}
		slices.Sort(delays)
		p99 := delays[len(delays)*99/100]
		t.Logf("%d first pushes: p99 %v, longest %v", len(delays), p99, slices.Max(delays))
		if len(first) > 0 || p99 > firstPushLimit {
			t.Errorf("%d first pushes are missing, and the p99 of the others is %v", len(first), p99)
		}
	})
}
