package relay

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

func sessionWatching(x *Signals, user string, users ...string) (s *Session, complete bool) {
	s = NewSession(SessionConfig{Peer: Peer{App: "demo", User: user}, Signals: x, Replies: new(recordingStream)})
	return s, s.replaceWatches(users)
}

func userNames(prefix string, n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint(prefix, i))
	}
	return names
}

func (x *Signals) counts() (active, dormant int) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return len(x.all), len(x.dormant.by)
}

func TestOfflineContactsAreRenewedTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var parent atomic.Value
		parent.Store("iad")
		var single, batches, ended atomic.Int32
		x := NewSignals(SignalsConfig{
			Self: "fra", Parent: func(Subject) string { return parent.Load().(string) }, BatchRenewals: func() bool { return true },
			Send: func(_ string, f *wire.Frame, _ int) bool {
				counter := &single
				if a := f.GetAggregate(); a.Over {
					counter = &ended
				} else if len(a.Watched) == 200 {
					counter = &batches
				}
				counter.Add(1)
				return true
			},
		})
		go x.Run(t.Context())
		expect := func(when string, wait time.Duration, want string) {
			t.Helper()
			time.Sleep(wait)
			synctest.Wait()
			active, dormant := x.counts()
			got := fmt.Sprintf("%d active, %d dormant; frames: %d single, %d batches, %d ends; %d signals; %v",
				active, dormant, single.Swap(0), batches.Swap(0), ended.Swap(0), x.Stats().Signals, x.Check())
			if got != want {
				t.Errorf("%s:\n got %s\nwant %s", when, got, want)
			}
		}
		s, _ := sessionWatching(x, "ana", userNames("u", 200)...)
		expect("at first", 5*time.Second, "0 active, 200 dormant; frames: 200 single, 0 batches, 0 ends; 200 signals; <nil>")
		expect("idle", time.Minute, "0 active, 200 dormant; frames: 0 single, 4 batches, 0 ends; 200 signals; <nil>")
		second, _ := sessionWatching(x, "bo", "u1")
		expect("a second watcher", 0, "0 active, 200 dormant; frames: 0 single, 0 batches, 0 ends; 201 signals; <nil>")
		second.clearPresence()
		parent.Store("sin")
		expect("a new parent", 15*time.Second, "0 active, 200 dormant; frames: 200 single, 0 batches, 200 ends; 201 signals; <nil>")
		x.HearParent("sin", &wire.Aggregate{App: "demo", User: "u7", Shares: []*wire.Share{{Node: "sin", Stamp: 1, Sessions: 1}}})
		expect("one is online", time.Second, "1 active, 199 dormant; frames: 1 single, 0 batches, 0 ends; 202 signals; <nil>")
		s.clearPresence()
		expect("at the end", time.Second, "0 active, 0 dormant; frames: 0 single, 0 batches, 200 ends; 202 signals; <nil>")
	})
}

// One user's many sessions get no more than a part of the budget, and rooms are not affected.
func TestWatchesAreSharedFairly(t *testing.T) {
	x := NewSignals(SignalsConfig{Self: "fra", Parent: func(Subject) string { return "" }})
	x.users = newSignalBudget(4000*userSignalBytes, userSignalBytes, watchBytes)
	lists := 0
	for complete := true; complete; lists++ {
		_, complete = sessionWatching(x, "greedy", userNames(fmt.Sprint(lists, "-"), 200)...)
	}
	s, complete := sessionWatching(x, "ana", userNames("colleague", wire.Watches)...)
	if lists > 10 || !complete || !x.listen(Subject{App: "demo", Room: "r"}, listenerKey{s, 1}) {
		t.Errorf("after %d lists of one user, another's is complete: %v", lists, complete)
	}
}

func TestLargeAudienceGetsFewerUpdates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		x, hall := startSignals(t), Subject{App: "demo", Room: "hall"}
		const listeners = 2000
		for _, user := range userNames("u", listeners) {
			s, _ := sessionWatching(x, user)
			x.listen(hall, listenerKey{s, 1})
		}
		visitor, _ := sessionWatching(x, "odo")
		for name, c := range map[string]struct {
			change func()
			want   uint64
		}{
			"counts": {func() { x.listen(hall, listenerKey{visitor, rand.Uint64()}) }, 6},
			"typing": {func() { x.typing(hall, fmt.Sprint(rand.Uint64()), true) }, 41},
		} {
			time.Sleep(time.Minute)
			before := x.Stats().Signals
			for range 160 {
				c.change()
				time.Sleep(wire.AggregateEvery)
			}
			if got := (x.Stats().Signals - before) / listeners; got < c.want/3 || got > c.want*11/10 {
				t.Errorf("%s: each listener got %d updates in 40 s, want at most %d", name, got, c.want)
			}
		}
	})
}

// BenchmarkContacts reports the heap for 5,000 users who each watch 200 of 200,000 offline users, and
// connect within half a minute.
func BenchmarkContacts(b *testing.B) {
	heap := func() float64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return float64(m.HeapInuse) / (1 << 20)
	}
	for b.Loop() {
		x := NewSignals(SignalsConfig{Self: "fra", Parent: func(Subject) string { return "" }})
		var sessions []*Session
		for _, user := range userNames("user-", 5000) {
			sessions = append(sessions, NewSession(SessionConfig{Peer: Peer{App: "demo", User: user}, Signals: x, Replies: discardingStream{new(recordingStream)}}))
		}
		before := heap()
		go x.Run(b.Context())
		arrivals := time.Tick(6 * time.Millisecond)
		for _, s := range sessions {
			<-arrivals
			contacts := make([]string, 200)
			for i := range contacts {
				contacts[i] = fmt.Sprint("user-", rand.IntN(200_000))
			}
			if !s.replaceWatches(contacts) {
				b.Fatal("a watch list was refused")
			}
		}
		for active := 1; active > 0; active, _ = x.counts() {
			time.Sleep(time.Second)
		}
		b.ReportMetric(heap()-before, "MiB")
		runtime.KeepAlive(sessions)
	}
}

type discardingStream struct{ *recordingStream }

func (discardingStream) Write(p []byte) (int, error) { return len(p), nil }
