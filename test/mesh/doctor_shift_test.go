package mesh_test

import (
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
)

// leadersAndTerms returns the leader of each group, and the sum of their terms.
func (w *world) leadersAndTerms() (leaders []string, terms uint64) {
	var groups []admin.GroupInfo
	ok(w.t, w.ask("fra-1", "groups", &groups))
	for _, g := range groups {
		leaders, terms = append(leaders, g.Leader), terms+g.Term
	}
	return leaders, terms
}

// With shift_leaders, the directory's leader gives up its own leaderships when its disk degrades.
// They stay away while the disk is only a little better, and return once it has recovered.
func TestLeadershipLeavesADegradingNode(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		log := new(words)
		w.log = slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})
		w.before = func(n *nodeSetup) { n.Config.ShiftLeaders, n.QuickShiftRelease = true, true }
		w.startAll()
		for _, p := range w.peers {
			w.slowDisk(p.ID, 2*time.Millisecond)
		}
		before, _ := w.leadersAndTerms()
		sick := before[0]
		_, err := w.operate("groups.move-leader", sick)
		ok(w.t, err)
		leadsAll := func(want bool) bool {
			leaders, _ := w.leadersAndTerms()
			return (leaders[0] == sick) == want && (leaders[1] == sick) == want
		}
		stop := w.trickle()

		w.slowDisk(sick, 40*time.Millisecond)
		if time.Sleep(time.Minute); !leadsAll(true) {
			w.t.Error("leadership moved within a minute")
		}
		if time.Sleep(time.Minute); !leadsAll(false) {
			w.t.Fatalf("%s still leads; the log has %s", sick, log)
		}
		w.awaitFindings("fra-1", 0, "warning disk_drifting: node "+sick, "info leadership_shifted: node "+sick)
		if value(w.t, scrape(w.nodes[sick].node), "starling_leadership_avoided") != 1 {
			w.t.Error("the metric does not show the shift")
		}

		_, terms := w.leadersAndTerms()
		w.slowDisk(sick, 14*time.Millisecond)
		time.Sleep(time.Minute)
		w.slowDisk(sick, 2*time.Millisecond)
		time.Sleep(30 * time.Second)
		stop()
		time.Sleep(time.Minute)
		if _, now := w.leadersAndTerms(); now != terms {
			w.t.Errorf("there were %d elections before the disk had been healthy for long enough", now-terms)
		}
		if time.Sleep(90 * time.Second); !leadsAll(true) {
			w.t.Errorf("leadership did not return to %s", sick)
		}
		for _, action := range []string{"audit: leaders.avoid", "audit: leaders.release"} {
			if n := strings.Count(log.String(), action); n != 1 {
				w.t.Errorf("the log has %q %d times: %s", action, n, log)
			}
		}
	})
}
