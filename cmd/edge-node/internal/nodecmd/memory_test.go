package nodecmd

import (
	"log/slog"
	"math"
	"runtime/debug"
	"testing"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

func TestLimitMemory(t *testing.T) {
	const gb, none = 1_000_000_000, math.MaxInt64
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for name, c := range map[string]struct {
		env             string
		before, after   int64 // the runtime's limit
		cgroup, machine uint64
		want            uint64
	}{
		"a machine":             {"", none, 18 * gb, 0, 20 * gb, 18 * gb},
		"a container":           {"", none, 9 * gb, 10 * gb, 20 * gb, 9 * gb},
		"a too large container": {"", none, 18 * gb, 40 * gb, 20 * gb, 18 * gb},
		"nothing known":         {"", none, none, 0, 0, 0},
		"GOMEMLIMIT":            {"12000000000", 12 * gb, 12 * gb, 10 * gb, 20 * gb, 12 * gb},
		"GOMEMLIMIT=off":        {"off", none, none, 0, 20 * gb, 18 * gb},
	} {
		t.Setenv("GOMEMLIMIT", c.env)
		debug.SetMemoryLimit(c.before)
		got := limitMemory(slog.New(slog.DiscardHandler), memlimit.Limit(c.cgroup), memlimit.Limit(c.machine))
		if limit := debug.SetMemoryLimit(-1); got != c.want || limit != c.after {
			t.Errorf("%s: the node gets %d and the runtime %d, want %d and %d", name, got, limit, c.want, c.after)
		}
	}
}
