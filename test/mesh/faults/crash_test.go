package faults_test

import (
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/oracle"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// powerLoss is a chat scenario in which all nodes lose power at once.
func powerLoss(seed uint64, noSync bool) simcluster.Scenario {
	keep := int(seed % 2 * (seed * 37 % 100)) // for odd seeds, some unsynced data survives
	if noSync {
		keep = 0
	}
	return simcluster.Scenario{Seed: seed, NoSync: noSync, Rooms: []string{"lobby"}, Acts: []simcluster.Act{
		simcluster.UntilAcked, simcluster.Sometime(2 * time.Second), simcluster.Kill(simcluster.All, keep), simcluster.Restart,
	}}
}

func TestAckedSurvivesPowerLossOfAllNodes(t *testing.T) {
	t.Parallel()
	for seed := range simcluster.Rounds(10, 50) {
		simcluster.Holds(t, powerLoss(seed, false))
	}
}

// The negative control: with sync off the same scenario must lose messages.
func TestWithoutSyncAckedIsLost(t *testing.T) {
	t.Parallel()
	for seed := range uint64(5) {
		found, _ := simcluster.Play(t, powerLoss(seed, true))
		if slices.ContainsFunc(found, func(f oracle.Finding) bool { return f.Rule == oracle.Stored && !f.Undecided }) {
			t.Logf("seed %d, as it should: %v", seed, found[0])
			return
		}
	}
	t.Error("nothing is lost although the disks forget: the test proves nothing")
}
