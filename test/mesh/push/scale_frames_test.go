package push_test

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/mesh"
)

// cost is what the nodes send each other, besides Raft and gossip.
type cost struct{ frames, bytes float64 }

func (c cost) String() string { return fmt.Sprintf("%5.1f frames %5.0f bytes", c.frames, c.bytes) }

// costWindow covers the repeats and confirmations that follow an action, and one timeout of each idle feed.
const costWindow = 14 * time.Second

// costDuring returns the traffic of a window that an action opens.
func costDuring(w *simcluster.PushWorld, window time.Duration, action func()) (total cost) {
	add := func(sign float64) {
		for _, r := range w.Nodes {
			for _, t := range r.Node.Traffic() {
				if t.Class == mesh.Events || t.Class == mesh.Bulk {
					total.frames, total.bytes = total.frames+sign*float64(t.Sent.Messages), total.bytes+sign*float64(t.Sent.Bytes)
				}
			}
		}
	}
	add(-1)
	end := time.Now().Add(window)
	action()
	time.Sleep(time.Until(end))
	add(1)
	return total
}

// least leaves out periodic work that has fallen into one of two measurements.
func least(measure func() cost) cost {
	a, b := measure(), measure()
	return cost{min(a.frames, b.frames), min(a.bytes, b.bytes)}
}

// actionCosts returns the cost of each everyday action beyond that of an idle cluster.
func actionCosts(w *simcluster.PushWorld) map[string]cost {
	const count, rounds = 27, 3
	people, costs := newPeople(w, count), map[string]cost{}
	time.Sleep(costWindow)
	idle := least(func() cost { return costDuring(w, costWindow, func() {}) })
	for _, action := range everydayActions {
		// Writes are spaced so that they share no frames, and find no device paused.
		window, pause, baseline := costWindow, 115*time.Millisecond, idle
		if action.writes == nil {
			window, pause, baseline = 0, 0, cost{}
		}
		c := least(func() cost {
			return costDuring(w, window, func() {
				for _, p := range slices.Repeat(people, rounds) {
					action.do(p)
					time.Sleep(pause)
				}
			})
		})
		costs[action.name] = cost{(c.frames - baseline.frames) / count / rounds, (c.bytes - baseline.bytes) / count / rounds}
	}
	return costs
}

// maxGrowth is the factor by which an action's cost may grow from 9 to 27 nodes. The share of rooms
// without a local replica grows from 2/3 to 8/9.
const maxGrowth = 4.0 / 3

// costLimits has the frames that each action may take on 3 and 9 nodes, and any other growth with its reason.
var costLimits = map[string]struct {
	three, nine, growth float64
	because             string
}{
	"direct message with a push":    {3, 11, 1.3, "most of its calls go to leaders"},
	"group message without devices": {3, 7, 2.5, "once per checkpoint, each leader confirms the versions of its members' groups"},
	"read mark":                     {3, 5, maxGrowth, ""},
	"first page of the list":        {1, 6, maxGrowth, ""},
	"history":                       {1, 3, maxGrowth, ""},
	"search of a room":              {1, 6, maxGrowth, ""},
	"profile":                       {1, 3, maxGrowth, ""},
	"channel browser":               {3, 18, 3.3, "it asks each group"},
}

func TestActionsCostTheSameOnMoreNodes(t *testing.T) {
	var costs sync.Map // by the number of nodes
	t.Run("nodes", func(t *testing.T) {
		for _, nodes := range []int{3, 9, 27} {
			t.Run(fmt.Sprint(nodes), func(t *testing.T) {
				inRegion(t, nodes, func(_ *testing.T, w *simcluster.PushWorld) { costs.Store(nodes, actionCosts(w)) })
			})
		}
	})
	if t.Failed() {
		return
	}
	on := func(nodes int, action string) cost {
		all, _ := costs.Load(nodes)
		byAction, _ := all.(map[string]cost) // -run may have left it out
		return byAction[action]
	}
	// The placement of the few rooms, and periodic work, add this much.
	noise := cost{frames: 0.5, bytes: 300}
	for _, action := range everydayActions {
		few, some, many, limit := on(3, action.name), on(9, action.name), on(27, action.name), costLimits[action.name]
		t.Logf("%-30s 3: %v   9: %v   27: %v", action.name, few, some, many)
		if few.frames > limit.three || some.frames > limit.nine {
			t.Errorf("%s: more than %v frames on 3 nodes, or %v on 9", action.name, limit.three, limit.nine)
		}
		if many.frames > limit.growth*some.frames+noise.frames || many.bytes > limit.growth*some.bytes+noise.bytes {
			t.Errorf("%s: the cost grows by more than a factor of %.2f from 9 to 27 nodes (%s)", action.name, limit.growth, limit.because)
		}
	}
}
