package operations_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// With shift_leaders, the directory's leader gives up its own leaderships when its disk degrades.
// They stay away while the disk is only a little better, and return once it has recovered.
func TestLeadershipLeavesADegradingNode(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		log := new(simcluster.Words)
		w.Log = slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})
		w.Before = func(n *simcluster.NodeSetup) { n.Config.ShiftLeaders, n.QuickShiftRelease = true, true }
		w.StartAll()
		for _, p := range w.Peers {
			slowDisk(w, p.ID, 2*time.Millisecond)
		}
		before, _ := w.LeadersAndTerms()
		sick := before[0]
		_, err := w.Operate("groups.move-leader", sick)
		ok(w.T, err)
		leadsAll := func(want bool) bool {
			leaders, _ := w.LeadersAndTerms()
			return (leaders[0] == sick) == want && (leaders[1] == sick) == want
		}
		stop := trickle(w)

		slowDisk(w, sick, 40*time.Millisecond)
		if time.Sleep(time.Minute); !leadsAll(true) {
			w.T.Error("leadership moved within a minute")
		}
		if time.Sleep(time.Minute); !leadsAll(false) {
			w.T.Fatalf("%s still leads; the log has %s", sick, log)
		}
		w.AwaitFindings("fra-1", 0, "warning disk_drifting: node "+sick, "info leadership_shifted: node "+sick)
		if simcluster.Value(w.T, simcluster.Scrape(w.Nodes[sick].Node), "starling_leadership_avoided") != 1 {
			w.T.Error("the metric does not show the shift")
		}

		_, terms := w.LeadersAndTerms()
		slowDisk(w, sick, 14*time.Millisecond)
		time.Sleep(time.Minute)
		slowDisk(w, sick, 2*time.Millisecond)
		time.Sleep(30 * time.Second)
		stop()
		time.Sleep(time.Minute)
		if _, now := w.LeadersAndTerms(); now != terms {
			w.T.Errorf("there were %d elections before the disk had been healthy for long enough", now-terms)
		}
		if time.Sleep(90 * time.Second); !leadsAll(true) {
			w.T.Errorf("leadership did not return to %s", sick)
		}
		for _, action := range []string{"audit: leaders.avoid", "audit: leaders.release"} {
			if n := strings.Count(log.String(), action); n != 1 {
				w.T.Errorf("the log has %q %d times: %s", action, n, log)
			}
		}
	})
}
