//go:build e2e

package main

import (
	"cmp"
	"context"
	"os"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/internal/testkit/testseed"
)

// holdLevel keeps the feature level where the earlier release can still read all that is written.
// A release without feature levels ignores the variable.
var holdLevel = "export STARLING_MAX_FEATURE_LEVEL=" + cmp.Or(os.Getenv("HELD_LEVEL"), "1")

// Under load one node after the other is drained and starts again as the next release, and
// then all as the one before: no send fails, and no session ends but by being asked to
// move. The earlier release is the binary that STARLING_PREVIOUS names; without one it is this
// one too, and what is tested is a drain (fault 19).
func TestFault18RollingUpgrade(t *testing.T) {
	t.Parallel()
	this, previous := thisBinary(t), os.Getenv("STARLING_PREVIOUS")
	releases := []string{this, previous}
	if previous == "" {
		previous, releases = this, []string{this}
	}
	data := t.TempDir()
	j := judgeMesh(t, machines{nodes: 3, binary: previous}.run(t, data), data, testseed.Get(t))
	j.enter("lobby", "kitchen")
	j.talk()
	j.flows(time.Now())
	for _, release := range releases {
		nodes := j.names()
		if previous == this && os.Getenv("STARLING_LONG") == "" {
			nodes = nodes[:1]
		}
		for _, node := range nodes {
			install(t, programOf(data, node), holdLevel, release)
			began := time.Now()
			j.replaceProcess(node)
			t.Logf("%s runs %s after %v", node, release, time.Since(began).Round(time.Millisecond))
			j.flows(time.Now())
		}
	}
	h := j.judge()
	for i, c := range j.clients {
		if ends := c.Ends(); ends.Lost > 0 {
			t.Errorf("sessions of the user of %s ended: %+v", j.Nodes[i].ID, ends)
		}
	}
	t.Logf("%d sends, none failed", len(h.Sends))
}

// replaceProcess drains a node, as soon as the others can do without it, and waits until it
// serves again.
func (j *judged) replaceProcess(node string) {
	j.t.Helper()
	pid := j.pid(node)
	j.faulty(node)
	waitFor(j.t, "drain of "+node, func() bool {
		ctx, cancel := context.WithTimeout(j.t.Context(), 10*time.Second)
		defer cancel()
		_, err := nodecmd.RequestDeparture(ctx, j.admin, admin.Drain.Query(admin.DrainArgs{Node: node, Window: "1s"}))
		return err == nil || j.pid(node) != pid
	})
	waitFor(j.t, "next process of "+node, func() bool { return j.pid(node) != pid && j.pid(node) != 0 })
	waitFor(j.t, node+" in service", func() bool {
		ctx, cancel := context.WithTimeout(j.t.Context(), 10*time.Second)
		defer cancel()
		now, err := nodecmd.RequestDeparture(ctx, j.admin, admin.DrainProgress.Query(admin.NodeArgs{Node: node}))
		return err == nil && now.Stage == starling.StageServing
	})
}
