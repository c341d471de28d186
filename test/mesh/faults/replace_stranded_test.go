package faults_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A group that was recovered after the loss of its home region has one voter, which can be replaced.
func TestSoleVoterIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "gru", "sin")
		w.Survive = geo.SurviveNode
		w.StartAll()
		group := w.Add("sin", "forbid=gru").ID
		id := fmt.Sprint(group)
		w.PlanAt("fra-1", group, func(p starling.GroupPlan) bool { return len(p.Learners) == 1 })
		time.Sleep(5 * time.Second) // the learner catches up
		w.Kill("sin-1", 0)
		from, to := "fra-1", "iad-1"
		if w.Recovers("fra-1", id).Survivor.Node == to {
			from, to = to, from
		}
		only := func(voter string) {
			t.Helper()
			time.Sleep(20 * time.Second)
			w.PlanAt(voter, group, func(p starling.GroupPlan) bool { return slices.Equal(p.Voters, []string{voter}) && len(p.Replace) == 0 })
		}
		only(from)
		var p starling.GroupPlan
		if err := w.Ask(from, "groups.replace", &p, id, from, "gru-1"); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("a move into a forbidden region: %v", err)
		}
		for range 2 {
			ok(t, w.Ask(from, "groups.replace", &p, id, from, to))
			only(to)
			from, to = to, from
		}
		w.StopAll()
	})
}
