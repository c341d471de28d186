package growth

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/peerop"
)

func TestWanted(t *testing.T) {
	idle := sample{GroupLoad: peerop.GroupLoad{Cores: 2}}
	busy, large := idle, idle
	busy.busy, large.Bytes = busyIntervals, maxGroupBytes
	for _, c := range []struct {
		name    string
		survive geo.Survive
		nodes   int
		groups  []sample
		want    int
	}{
		{"three nodes", geo.SurviveNode, 3, []sample{idle}, 1},
		{"a spare node", geo.SurviveNode, 4, []sample{idle}, 1},
		{"nine nodes", geo.SurviveNode, 9, []sample{idle}, 9},
		{"one voter in the region", geo.SurviveRegion, 3, []sample{idle}, 3},
		{"fewer nodes than groups", geo.SurviveNode, 3, slices.Repeat([]sample{idle}, 9), 9},
		{"busy", geo.SurviveNode, 3, []sample{busy, idle}, 4},
		{"busy, up to the cores", geo.SurviveNode, 3, []sample{busy, idle, idle, idle}, 6},
		{"a hot room", geo.SurviveNode, 3, []sample{busy, idle, idle, idle, idle, idle}, 6},
		{"large", geo.SurviveNode, 3, []sample{large}, 2},
		{"one large room", geo.SurviveNode, 3, []sample{large, idle}, 2},
		{"the limit", geo.SurviveNode, 3, slices.Repeat([]sample{large}, maxGroups), maxGroups},
	} {
		if got, _ := wanted(c.survive, c.nodes, c.groups); got != c.want {
			t.Errorf("%s: %d groups, want %d", c.name, got, c.want)
		}
	}
}

func TestBusyIntervals(t *testing.T) {
	var s sample
	at := time.Now()
	for i, c := range []struct {
		node    string
		applyMs int64
		want    int
	}{
		{"a", 90_000, 0}, {"a", 105_000, 1}, {"a", 125_000, 2}, {"a", 126_000, 0},
		{"b", 900_000, 0}, // another leader
		{"b", 920_000, 1},
		{"b", 20_000, 0}, // a restart
	} {
		at = at.Add(30 * time.Second)
		if s = s.next(peerop.GroupLoad{Node: c.node, ApplyMs: c.applyMs}, at); s.busy != c.want {
			t.Errorf("sample %d: %d busy intervals, want %d", i, s.busy, c.want)
		}
	}
}
