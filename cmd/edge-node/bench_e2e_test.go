//go:build e2e

package main

import (
	"strings"
	"testing"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/benchcmd"
)

// TestBench counts some messages and looks for them in the mesh.
func TestBench(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	m := startMesh(t, home, t.TempDir(), "--regions", "fra")
	r := lines[benchcmd.Result](t, output(t, home, "", "bench", "--name", "one", "--messages", "300", "--rooms", "5", "--window", "8", "--warm-up", "10ms", "--json"))[0]
	if r.Messages < 300 || r.PerSecond <= 0 || r.P50 <= 0 || r.P99 < r.P50 || r.Longest < r.P99 || r.Made <= 0 || r.Rooms != 5 || r.Sessions != 3 || r.Window != 8 {
		t.Errorf("bench says %+v", r)
	}
	if r.CPU != nil && *r.CPU <= 0 {
		t.Errorf("the client took %v s of processor", *r.CPU)
	}
	rooms, probed, events := 0, 0, uint64(0) // dev has probed some, too
	for _, room := range lines[[]starling.RoomInfo](t, output(t, home, "", "rooms", "--json"))[0] {
		if strings.HasPrefix(room.Room, "bench/") {
			rooms++
			events += room.Seq
		} else {
			probed++
		}
	}
	if rooms != 5 || events < uint64(r.Messages) {
		t.Errorf("the mesh has %d messages in %d rooms, the bench counted %d", events, rooms, r.Messages)
	}
	table := output(t, home, "", "bench", "--name", "one", "--rate", "50", "--seconds", "0.2", "--rooms", "1", "--window", "1", "--warm-up", "0s")
	if again := lines[[]starling.RoomInfo](t, output(t, home, "", "rooms", "--json"))[0]; len(again) != rooms+probed {
		t.Errorf("the same name made other rooms: %d, were %d", len(again), rooms+probed)
	}
	if !strings.Contains(table, "PER SECOND") || !strings.Contains(table, ", 1 in flight over 1 session\n") {
		t.Errorf("bench says %q", table)
	}
	output(t, home, "", "bench", "--rooms", "600", "--messages", "1", "--warm-up", "0s")
	page := lines[[]starling.RoomInfo](t, output(t, home, "", "rooms", "--json"))[0]
	all := lines[[]starling.RoomInfo](t, output(t, home, "", "rooms", "--all", "--json"))[0]
	rest := lines[[]starling.RoomInfo](t, output(t, home, "", "rooms", "--after", page[len(page)-1].Room, "--json"))[0]
	if len(page) < 300 || len(all) != 600+rooms+probed || len(page)+len(rest) != len(all) {
		t.Errorf("%d rooms, then %d, and %d in all", len(page), len(rest), len(all))
	}
	if table := output(t, home, "", "rooms", "--all"); strings.Count(table, "\n") != len(all)+1 {
		t.Errorf("%d lines for %d rooms", strings.Count(table, "\n"), len(all))
	}
	m.stop(t)
}
