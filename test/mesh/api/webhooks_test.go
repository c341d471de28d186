package api_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// tell subscribes a backend to all events.
func tell(b *simcluster.OwnBackend) simcluster.Act {
	return func(s *simcluster.Story) {
		s.PutHook("crm", directory.Hook{Name: "crm", Kind: directory.Webhook, URL: "https://crm.example.com/", Secrets: [][]byte{b.Secret}, Since: time.Now().UnixMilli()})
	}
}

// allTold waits until a backend has received all messages.
func allTold(b *simcluster.OwnBackend) simcluster.Act {
	return func(s *simcluster.Story) {
		simcluster.Heal()(s)
		simcluster.Restart(s)
		if !s.Quiet() {
			s.T.Fatalf("seed %d: it does not get quiet", s.Seed)
		}
		if b.Away.Load() { // the backlog is known even without new events
			simcluster.Chat(10 * time.Second)(s)
			if s.Seed%2 == 0 {
				simcluster.Kill(simcluster.All, 50)(s)
				simcluster.Restart(s)
			} else {
				simcluster.Move("lobby", simcluster.Nodes("iad-1"))(s)
				simcluster.Chat(10 * time.Second)(s)
			}
			b.Away.Store(false)
		}
		heads := map[string]uint64{}
		for _, room := range s.Rooms {
			heads[room] = s.Export(s.Clients[0], "reader", room)
		}
		behind := func(room string) bool { return b.Has(room) < heads[room] }
		for deadline := time.Now().Add(5 * time.Minute); slices.ContainsFunc(s.Rooms, behind); time.Sleep(100 * time.Millisecond) {
			if time.Now().After(deadline) {
				s.T.Fatalf("seed %d: the backend has %d and %d, of %v", s.Seed, b.Has("lobby"), b.Has("kitchen"), heads)
			}
		}
		b.Mu.Lock()
		defer b.Mu.Unlock()
		if b.Bad != nil {
			s.T.Errorf("seed %d: %v", s.Seed, b.Bad)
		}
		s.T.Logf("seed %d: the backend has %d to %d of the lobby, %d came twice", s.Seed, b.First["lobby"], heads["lobby"], b.Twice)
	}
}

// A backend that fails intermittently receives every message despite node faults, once and in order
// if it skips duplicates.
func TestWebhooksHearAll(t *testing.T) {
	t.Parallel()
	for seed := range simcluster.Rounds(2, 50) {
		b := simcluster.NewOwnBackend(0.3, seed)
		simcluster.Holds(t, simcluster.Scenario{Seed: seed, Told: b, Acts: []simcluster.Act{
			simcluster.UntilAcked, tell(b), simcluster.Chat(5 * time.Second),
			simcluster.Kill(simcluster.Leader, 50), simcluster.Chat(5 * time.Second), simcluster.Restart,
			simcluster.Move("lobby", simcluster.Nodes("sin-1")), simcluster.Chat(5 * time.Second),
			simcluster.Kill(simcluster.All, 50), simcluster.Chat(time.Second), simcluster.Restart, simcluster.Chat(10 * time.Second),
			simcluster.Cut(simcluster.Leader), simcluster.Chat(10 * time.Second), simcluster.Heal(),
			func(*simcluster.Story) { b.Away.Store(true) },
			simcluster.Chat(5 * time.Second), simcluster.Move("lobby", simcluster.Nodes("fra-1")), simcluster.Chat(time.Second),
			allTold(b),
		}})
	}
}

// Messages sent during a pre-send hook call keep their order, even if the call fails and the hook
// is fail-closed.
func TestBeforeSendKeepsOrder(t *testing.T) {
	t.Parallel()
	for seed := range simcluster.Rounds(2, 50) {
		b := simcluster.NewOwnBackend(0.05, seed)
		simcluster.Holds(t, simcluster.Scenario{Seed: seed, Told: b, Acts: []simcluster.Act{
			simcluster.UntilAcked,
			func(s *simcluster.Story) {
				canFailOpen := func(d *directory.State) bool { return d.Level() >= directory.LevelRelease08 }
				s.AwaitDirectory("the new cluster reaches feature level 8", canFailOpen)
				s.PutHook("judge", directory.Hook{Name: "judge", Kind: directory.BeforeSend, URL: "https://crm.example.com/ask", Secrets: [][]byte{b.Secret}, WithinMs: int(500 - 200*(seed%2)), FailOpen: seed%2 == 1})
			},
			simcluster.BusyChat(5 * time.Second), simcluster.Kill(simcluster.Leader, 50), simcluster.Chat(10 * time.Second), simcluster.Restart, simcluster.Chat(10 * time.Second),
		}})
	}
}
