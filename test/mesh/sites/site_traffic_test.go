package sites_test

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"flag"
	"fmt"
	"net/netip"
	"os"
	"runtime"
	"runtime/pprof"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

var (
	fleetSites   = flag.Int("sites", 3, "the number of sites in TestFleet")
	fleetProfile = flag.String("idleprofile", "", "a file for the CPU profile of TestFleet's idle time, with the tag side=cloud")
)

// addShops adds sites besides plant, and returns their nodes.
func addShops(w *simcluster.World, n int) (boxes []string) {
	for i := range n {
		boxes = append(boxes, w.AddSite(fmt.Sprint("shop", i), 1, "demo")...)
	}
	return boxes
}

// expectIdleUplink checks the budget of an idle uplink. With STARLING_LONG it counts a whole hour.
func expectIdleUplink(w *simcluster.World, meter *atomic.Int64) {
	const maxBytesPerHour = 150e3
	period := 5 * time.Minute
	if os.Getenv("STARLING_LONG") != "" {
		period = time.Hour
	}
	meter.Store(0)
	time.Sleep(period)
	perHour := float64(meter.Load()) / period.Hours()
	if w.T.Logf("an idle uplink carries %.3f MB per hour", perHour/1e6); perHour == 0 || perHour > maxBytesPerHour {
		w.T.Errorf("the uplink is not within its budget: %+v", w.Nodes[simcluster.PlantBox].Node.Traffic())
	}
}

// An idle site stays within its budget, also with half of the sites offline, and still gets changes at once.
func TestIdleUplinkBytes(t *testing.T) {
	t.Parallel()
	for _, sites := range []int{1, 10} {
		for _, path := range []string{"udp", "tcp"} {
			t.Run(fmt.Sprint(path, sites), func(t *testing.T) {
				simcluster.WithCopies(t, "fra fra fra", func(t *testing.T, w *simcluster.World) {
					meter := meterUplink(w, "plant", path == "tcp")
					box := w.StartPlant(1)[0]
					for _, other := range addShops(w, sites-1)[:sites/2] {
						w.Kill(other, 100)
					}
					w.SendThrough(box, "plant/line", "local")
					w.SendThrough(box, "office", "remote")
					time.Sleep(90 * time.Second)
					if expectIdleUplink(w, meter); sites == 1 && path == "udp" {
						w.AwaitFindings("fra-2", 0)
					}
					meter.Store(0)
					w.AddKey("demo", "new")
					if expectKeyAt(w, box, "new", true); meter.Load() > 3000 {
						t.Errorf("a new key took %d bytes", meter.Load())
					}
				})
			})
		}
	}
}

func randomUUID() string {
	b := make([]byte, 16)
	_, _ = rand.Read(b)
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}

// Local chat reaches the copy in batches, unless somebody in the cloud subscribes to it.
func TestUplinkBytesPerMessage(t *testing.T) {
	var meter *atomic.Int64
	simcluster.WithHomesWorld(t, func(w *simcluster.World) { meter = meterUplink(w, "plant", false) }, func(t *testing.T, w *simcluster.HomesWorld) {
		users, name := make([]string, 20), "plant/"+randomUUID()
		for i := range users {
			users[i] = randomUUID()
		}
		w.SetHome("plant", users...)
		w.AwaitHome(users[0], "plant")
		var members []*client.Client
		for _, user := range users {
			members = append(members, w.SignIn(simcluster.ViaBox, edge.Claims{User: user}))
		}
		w.Group(name, members[0], members[1:]...)
		for _, c := range members {
			w.Observe(t.Context(), c, name)
		}
		time.Sleep(90 * time.Second)
		const messages = 120
		meter.Store(0)
		for i := range messages {
			w.Say(members[i%len(members)], name, (rand.Text() + rand.Text())[:50])
			time.Sleep(time.Second)
		}
		if t.Logf("%d bytes per message", meter.Load()/messages); meter.Load()/messages > 700 {
			t.Errorf("the uplink is not within its budget: %+v", w.Nodes[simcluster.PlantBox].Node.Traffic())
		}
		time.Sleep(1100 * time.Millisecond)
		if got, want := w.First().NearestHead(t, name), w.Nodes[simcluster.PlantBox].Node.NearestHead(t, name); got != want || got < messages {
			t.Errorf("the copy has %d of %d events", got, want)
		}

		seen := w.Observe(t.Context(), w.SignIn(simcluster.ViaCloud, edge.Claims{User: users[0]}), name)
		for i := range 60 {
			seq := w.Say(members[1], name, "live")
			if time.Sleep(100 * time.Millisecond); i > 20 && len(seen.Events(t)) != int(seq) {
				t.Fatalf("the subscriber in the cloud lacks message %d", i)
			}
		}
	})
}

// A site's connections count toward a quota between its reports.
func TestQuotaCoversQuietSite(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		_, err := simcluster.OperateOn(w.World, "fra-1", admin.SetApp, admin.SetAppArgs{ID: "q", App: "demo", Settings: []string{"connections=4"}})
		ok(t, err)
		for _, node := range []int{simcluster.ViaBox, simcluster.ViaCloud} {
			for i := range 6 {
				if c := w.Come(fmt.Sprint("u", node, i), node); c != nil {
					w.Clients = append(w.Clients, c)
				}
				time.Sleep(1500 * time.Millisecond)
			}
			if time.Sleep(25 * time.Second); len(w.Clients) != 4 {
				t.Fatalf("%d clients are connected, want 4", len(w.Clients))
			}
		}
	})
}

// A site does not wait for long at a node that is cut off from the directory.
func TestSiteLeavesOutdatedNode(t *testing.T) {
	simcluster.WithCopies(t, "fra fra fra", func(t *testing.T, w *simcluster.World) {
		box := w.StartPlant(1)[0]
		time.Sleep(10 * time.Second) // for the directory to get three voters
		order := geo.Rank(box, []string{"fra-1", "fra-2", "fra-3"})
		for i, alone := range order {
			w.Net.Cut([]string{w.Host(alone)}, []string{w.Host(order[(i+1)%3]), w.Host(order[(i+2)%3])})
			time.Sleep(5 * time.Second)
			(&simcluster.HomesWorld{World: w}).Expect("<nil>", func() string {
				_, err := simcluster.OperateOn(w, order[(i+1)%3], admin.PutAppKey, admin.PutAppKeyArgs{ID: alone, App: "demo", Key: alone})
				return fmt.Sprint(err)
			})
			time.Sleep(12 * time.Second)
			expectKeyAt(w, box, alone, true)
			w.Net.Heal()
			time.Sleep(30 * time.Second)
		}
	})
}

// At 32 kbit/s the copy catches up from the log or a snapshot beside chat, and a large page arrives.
func TestCopyCatchesUpOverThinUplink(t *testing.T) {
	for name, snapshotEvery := range map[string]uint64{"log": 0, "snapshot": 8} {
		t.Run(name, func(t *testing.T) {
			var thin atomic.Bool
			simcluster.WithHomesWorld(t, func(w *simcluster.World) {
				w.UplinkRTT, w.Before = 800*time.Millisecond, func(s *simcluster.NodeSetup) { s.SnapshotEvery = snapshotEvery }
				w.Net = simnet.New(w.T, simnet.Options{Latency: w.Latency, Line: func(from, to netip.Addr) simnet.Line {
					if !thin.Load() || w.Region(from) == w.Region(to) {
						return simnet.Line{}
					}
					return simnet.Line{Rate: 32_000 / 8, Queue: 32 << 10, Loss: 0.02}
				}})
			}, func(t *testing.T, w *simcluster.HomesWorld) {
				pia, kai := w.SignIn(simcluster.ViaBox, edge.Claims{User: "pia"}), w.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"})
				w.Say(pia, "plant/line", "first")
				w.Say(pia, "office", "first")
				w.CutSite("plant")
				const backlog = 20
				for i := range backlog {
					noise := make([]byte, 20_000)
					_, _ = rand.Read(noise)
					if w.Say(pia, "plant/line", base64.StdEncoding.EncodeToString(noise)); i < 5 {
						w.Say(kai, "archive", base64.StdEncoding.EncodeToString(noise))
					}
				}
				time.Sleep(time.Minute)
				thin.Store(true)
				w.Net.Heal()
				time.Sleep(40 * time.Second)
				var sends []time.Duration
				for start := time.Now(); w.First().NearestHead(t, "plant/line") <= backlog; time.Sleep(time.Second) {
					sent := time.Now()
					w.Say(pia, "office", "beside")
					if sends = append(sends, time.Since(sent)); time.Since(start) > 8*time.Minute {
						t.Fatal("the copy does not catch up")
					}
				}
				slices.Sort(sends)
				p95 := sends[len(sends)*95/100]
				if t.Logf("the p95 of %d sends is %v", len(sends), p95); p95 > 5*time.Second {
					t.Error("the copy delays chat")
				}
				seen := w.Observe(t.Context(), pia, "archive")
				time.Sleep(time.Minute)
				w.Expect("5", func() string { return fmt.Sprint(len(seen.Events(t))) })
			})
		})
	}
}

func liveBytes() float64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc + m.StackInuse)
}

// TestFleet measures a cluster with -sites sites of one app, which must all return after a restart
// of the cloud. Its figures are valid only if it runs alone.
func TestFleet(t *testing.T) {
	profile := make(chan bool) // the profiler must run outside of virtual time
	go profileBetween(t, profile)
	defer close(profile)
	simcluster.WithCopies(t, "fra fra fra", func(t *testing.T, w *simcluster.World) {
		cloud := []string{"fra-1", "fra-2", "fra-3"}
		startCloud := func(context.Context) {
			for _, node := range cloud {
				w.Start(node)
			}
		}
		w.Survive, w.NoLogs = geo.SurviveNode, true
		meter := meterUplink(w, "plant", false)
		pprof.Do(t.Context(), pprof.Labels("side", "cloud"), startCloud)
		boxes := append(w.AddSite("plant", 1, "demo"), addShops(w, *fleetSites-1)...)
		time.Sleep(90 * time.Second)
		profile <- true
		expectIdleUplink(w, meter)
		profile <- false

		before := liveBytes()
		for _, node := range cloud {
			w.Kill(node, 100)
		}
		time.Sleep(time.Minute)
		t.Logf("stopping the cloud freed %.0f of %.0f MB", (before-liveBytes())/1e6, before/1e6)
		startCloud(t.Context())
		start := time.Now()
		time.Sleep(10 * time.Second)
		w.AddKey("demo", "after")
		for _, box := range boxes {
			(&simcluster.HomesWorld{World: w}).Expect(box+" true true", func() string {
				state := w.Nodes[box].Node.Directory()
				_, hasKey := state.KeyOf("demo", "after")
				site, _ := state.SiteOfNode(box)
				g := state.SiteGroups(site.Name)[0]
				leader, _ := simcluster.OperateOn(w, g.Replicas().Learners[0], admin.ExplainGroup, admin.GroupPlanArgs{Group: g.ID})
				return fmt.Sprint(box, " ", hasKey, leader.Leader == box)
			})
		}
		t.Logf("all %d sites were back within %v", len(boxes), time.Since(start).Round(time.Second))
	})
}

// profileBetween writes the CPU profile of the time between two signals to -idleprofile.
func profileBetween(t *testing.T, signals <-chan bool) {
	if <-signals && *fleetProfile != "" {
		f, err := os.Create(*fleetProfile)
		if err == nil {
			defer f.Close()
			defer pprof.StopCPUProfile()
			err = pprof.StartCPUProfile(f)
		}
		if err != nil {
			t.Error(err)
		}
	}
	<-signals
}

func TestSiteFetchesOnlyNewRevocations(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNode
		meter := meterUplink(w, "plant", false)
		w.StartAll()
		w.FillRevocationLog("demo", int(simcluster.Rounds(6_000, 200_000)))
		box := w.PeerIndex(w.AddSite("plant", 1, "demo")[0])
		time.Sleep(2 * time.Minute)
		expectIdleUplink(w, meter)
		meter.Store(0)
		w.SetSuspended(simcluster.TrollID, true)
		time.Sleep(time.Second)
		used := meter.Load()
		t.Logf("a suspension costs the uplink %d bytes", used)
		for _, user := range []string{"absent-0", simcluster.TrollID} {
			if status := w.StatusFor(w.Key, edge.Claims{User: user}, box, "GetProfiles", "{}"); status != 403 || used > 4000 {
				t.Errorf("%s gets status %d after %d bytes", user, status, used)
			}
		}
	})
}
