package mesh_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling"
)

// believed checks whether another node currently considers the given nodes alive.
func believed(w who, alive bool) act {
	return func(s *story) {
		ids := w(s)
		at := others(nodes(ids...))(s)[0]
		var all []starling.MemberInfo
		ok(s.t, s.world.ask(at, "members", &all))
		for _, id := range ids {
			i := slices.IndexFunc(all, func(m starling.MemberInfo) bool { return m.ID == id })
			if is := i >= 0 && all[i].State == "alive"; is != alive {
				s.t.Errorf("seed %d: %s thinks that %s is alive: %v; the test needs %v", s.seed, at, id, is, alive)
			}
		}
	}
}

// A leader is dead but considered alive, or is back but considered dead. This adds latency and has
// no other effect.
func TestFault15StaleViews(t *testing.T) {
	t.Parallel()
	for name, x := range map[string]struct {
		before []act
		alive  bool
	}{
		"dead":  {[]act{kill(marked("node"), 0)}, true},
		"alive": {[]act{cut(marked("node")), chat(time.Minute), mend}, false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := range rounds(1, 20) {
				var stale time.Time
				acts := append([]act{untilAcked, chat(time.Second), mark("node", leader)}, x.before...)
				acts = append(acts, now(&stale), believed(marked("node"), x.alive), chat(9*time.Second), restart, chat(time.Second))
				within(t, holds(t, scenario{seed: seed, acts: acts}), stale, heals)
			}
		})
	}
}
