package operations_test

import (
	"fmt"
	"math"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// seedSessions imports the sessions of the last days into a node's region.
func seedSessions(w *simcluster.World, node string, days int, load func(time.Time) int) (result admin.ImportedLoad) {
	w.T.Helper()
	now := time.Now().Truncate(admin.LoadStep)
	first := now.AddDate(0, 0, -days).Add(admin.LoadStep)
	args := admin.ImportLoadArgs{Series: admin.SeriesSessions, Samples: admin.LoadRange{Start: first.Unix()}}
	for at := first; !at.After(now); at = at.Add(admin.LoadStep) {
		args.Samples.Values = append(args.Samples.Values, float32(load(at)))
	}
	ok(w.T, w.Ask(node, admin.ImportLoad.Name, &result, admin.ImportLoad.Query(args).Args...))
	return result
}

// Every day, five more users come at 00:15. Real clients then play today's part.
func TestWantedNodesRiseBeforeTheClientsCome(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		daily := func(at time.Time) int {
			if since := at.Sub(at.Truncate(24 * time.Hour)); since >= 15*time.Minute && since < 8*time.Hour {
				return 6
			}
			return 1
		}
		w := simcluster.NewWorld(t, "fra")
		w.Survive = geo.SurviveNone
		w.Before = func(s *simcluster.NodeSetup) { s.Config.ScalingSessionsPerNode, s.Config.ScalingLead = 4, "10m" }
		w.Start("fra-1")
		defer w.StopAll()
		start := time.Now()
		expect := func(at time.Duration, active, needed, wanted float64) {
			t.Helper()
			time.Sleep(at - time.Since(start))
			page := simcluster.Scrape(w.Nodes["fra-1"].Node)
			for name, want := range map[string]float64{"scaling_active": active, "needed_nodes": needed, "wanted_nodes": wanted} {
				if got := simcluster.Value(t, page, "starling_"+name+`{region="fra"}`); got != want {
					t.Errorf("after %v, %s is %v, want %v", at, name, got, want)
				}
			}
		}
		connect := func(users int) {
			for i := range users {
				c := w.Dial(fmt.Sprint("user", w.Next, i), 0)
				t.Cleanup(func() { _ = c.Close() })
			}
		}
		connect(1)
		expect(time.Minute, 0, 1, 1)
		seedSessions(w, "fra-1", 15, daily)
		expect(2*time.Minute, 1, 1, 1)
		expect(6*time.Minute, 1, 1, 2)
		expect(14*time.Minute, 1, 1, 2)
		connect(5)
		expect(16*time.Minute, 1, 2, 2)
		connect(3) // more than any day before
		expect(16*time.Minute+time.Second, 1, 3, 3)
	})
}

func TestLoadHistoryOutlivesARegionsOnlyNode(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		defer w.StopAll()
		c := w.Dial("alice", 2)
		for range 3 {
			simcluster.Say(t, c, client.Message{Room: "lobby", Content: "hello"})
		}
		// Retries during the first elections count as sends too.
		sends := simcluster.Value(t, simcluster.Scrape(w.Nodes["sin-1"].Node), "starling_sends_admitted_total")
		if sends < 3 {
			t.Fatalf("sin-1 admitted %v sends, want at least 3", sends)
		}
		time.Sleep(admin.LoadStep + 10*time.Second)
		ok(t, c.Close())
		// The largest record: five weeks without a gap.
		seeded := admin.ImportLoadArgs{Series: admin.SeriesCPU, Region: "sin", Samples: admin.LoadRange{
			Start: time.Now().Truncate(admin.LoadStep).Add(admin.LoadStep - admin.LoadRetention).Unix(), Values: make([]float32, admin.LoadRetention/admin.LoadStep),
		}}
		var imported admin.ImportedLoad
		ok(t, w.Ask("fra-1", admin.ImportLoad.Name, &imported, admin.ImportLoad.Query(seeded).Args...))
		if imported.Copies != 3 {
			t.Errorf("imported %+v", imported)
		}
		check := func(node string) {
			t.Helper()
			for series, want := range map[string][2]float64{admin.SeriesSessions: {1, 1}, admin.SeriesMessages: {1, sends / admin.LoadStep.Seconds()}, admin.SeriesCPU: {float64(imported.Samples), 0}} {
				var h admin.LoadRange
				ok(t, w.Ask(node, admin.LoadHistory.Name, &h, series, "sin"))
				if len(h.Values) != int(want[0]) || math.Abs(float64(h.Values[0])-want[1]) > 1e-4 {
					t.Errorf("%s has %d samples of %s, starting with %v; want %v", node, len(h.Values), series, h.Values[:min(1, len(h.Values))], want)
				}
			}
		}
		w.Stop("sin-1")
		time.Sleep(5 * time.Second)
		check("fra-1")

		w.Disks["sin-1"] = simdisk.New(9)
		ok(t, os.RemoveAll(w.Path("sin-1")))
		w.Start("sin-1")
		time.Sleep(45 * time.Second)
		check("sin-1")
	})
}
