package faults_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// believed checks whether another node currently considers the given nodes alive.
func believed(w simcluster.Who, alive bool) simcluster.Act {
	return func(s *simcluster.Story) {
		ids := w(s)
		at := simcluster.Others(simcluster.Nodes(ids...))(s)[0]
		var all []starling.MemberInfo
		ok(s.T, s.World.Ask(at, "members", &all))
		for _, id := range ids {
			i := slices.IndexFunc(all, func(m starling.MemberInfo) bool { return m.ID == id })
			if is := i >= 0 && all[i].State == "alive"; is != alive {
				s.T.Errorf("seed %d: %s thinks that %s is alive: %v; the test needs %v", s.Seed, at, id, is, alive)
			}
		}
	}
}

// A leader is dead but considered alive, or is back but considered dead. This adds latency and has
// no other effect.
func TestFault15StaleViews(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		before []simcluster.Act
		alive  bool
	}{
		"dead":  {[]simcluster.Act{simcluster.Kill(simcluster.Marked("node"), 0)}, true},
		"alive": {[]simcluster.Act{simcluster.Cut(simcluster.Marked("node")), simcluster.Chat(time.Minute), mend}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range simcluster.Rounds(1, 20) {
				var stale time.Time
				acts := append([]simcluster.Act{simcluster.UntilAcked, simcluster.Chat(time.Second), simcluster.Mark("node", simcluster.Leader)}, x.before...)
				acts = append(acts, now(&stale), believed(simcluster.Marked("node"), x.alive), simcluster.Chat(9*time.Second), simcluster.Restart, simcluster.Chat(time.Second))
				within(t, simcluster.Holds(t, simcluster.Scenario{Seed: seed, Acts: acts}), stale, heals)
			}
		})
	}
}
