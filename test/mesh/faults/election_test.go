package faults_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// No election happens while all nodes are up, despite 1% packet loss. Three voters carry a light
// chat (for 24 hours in the long form), in one region and in three.
//
// Loss is injected below QUIC, as in production: the simulated network drops packets, real quic-go
// detects the loss and retransmits, and later data in the stream waits. Package consensus runs the
// same test against a model of this (lossy in failover_test.go) but cannot validate the model. This
// test can, and 24 hours still take only minutes.
func TestNobodyIsElectedOverLossyPaths(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		regions []string
		survive geo.Survive
	}{
		"in a region": {[]string{"fra", "fra", "fra"}, geo.SurviveNode},   // silence is detected after 500 ms
		"far apart":   {[]string{"fra", "iad", "sin"}, geo.SurviveRegion}, // after 1.5 s
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel() // each case runs almost sequentially
			synctest.Test(t, func(t *testing.T) {
				w := simcluster.NewWorld(t, c.regions...)
				w.Survive = c.survive
				for _, p := range w.Peers {
					w.Start(p.ID)
				}
				alice := w.Dial("alice", 0)
				say := func(n int) {
					_, err := alice.Publish(t.Context(), client.Message{Room: fmt.Sprint("room-", n%7), Content: "hello"})
					ok(t, err)
				}
				for n := range 10 { // until leaders are in their home regions
					say(n)
					time.Sleep(time.Second)
				}
				w.Net.Make(simnet.Noise{Loss: 0.01})
				before, lost := terms(w), w.Net.Lost()
				began, sent := time.Now(), 0
				watch := time.Duration(simcluster.Rounds(1, 24*60)) * time.Minute
				for part := range 4 { // so that a long run logs its progress
					for ; time.Since(began) < watch*time.Duration(part+1)/4; sent++ {
						say(sent)
						time.Sleep(15 * time.Second)
					}
					elections := uint64(0)
					after := terms(w)
					for group, term := range after {
						elections += term - before[group]
					}
					t.Logf("%v: %d groups, %d messages, %d packets lost, %d elections", time.Since(began).Round(time.Second), len(after), sent, w.Net.Lost()-lost, elections)
					if elections > 0 || len(after) < 2 {
						t.Errorf("%d elections, and nobody had died: terms were %v, are %v", elections, before, after)
						break
					}
				}
				w.Net.Make(simnet.Noise{})
				ok(t, alice.Close())
				w.StopAll()
			})
		})
	}
}

// terms returns the terms of all groups, each of which has a leader.
func terms(w *simcluster.World) map[uint32]uint64 {
	w.T.Helper()
	answer, err := w.Nodes[w.Peers[0].ID].Node.Operate(w.T.Context(), "groups")
	ok(w.T, err)
	var groups []starling.GroupInfo
	ok(w.T, json.Unmarshal(answer, &groups))
	terms := make(map[uint32]uint64)
	for _, g := range groups {
		if g.Leader == "" || len(g.Replicas) != len(w.Peers) {
			w.T.Errorf("group %d is led by %q and has %d replicas", g.ID, g.Leader, len(g.Replicas))
		}
		terms[g.ID] = g.Term
	}
	return terms
}
