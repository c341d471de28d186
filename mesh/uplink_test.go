package mesh

import (
	"bytes"
	"context"
	"errors"
	"io"
	"maps"
	"os"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestLeafReachesAllNodesAndFailsOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, 1)
		box := w.online(0)
		hub, other := w.hubOf(box)
		for range 20 { // more than a listener grants
			for id := range w.cloud {
				box.open(id, StreamRelay)
			}
		}
		box.checkEcho(other.cfg.Node, time.Second)
		other.checkEcho("s0", time.Second)
		if m, _ := other.View().Member("s0"); other.Site("s0") != "site0" || m.MinRTT < 40*time.Millisecond || m.Path != PathUDP {
			t.Errorf("beyond the hub, the node is %+v of site %q", m, other.Site("s0"))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, _, err := box.AskClock(ctx, other.cfg.Node, time.Now()); err != nil {
			t.Error(err)
		}
		other.SetDraining(true)
		box.wait(3*time.Second, "the drain", is(other.cfg.Node, Draining))
		other.SetDraining(false)
		s := other.open("s0", StreamRelay)
		hub.kill()
		box.open(other.cfg.Node, StreamRelay)
		box.wait(6*time.Second, "the failure", is(hub.cfg.Node, Failed))
		box.checkEcho(other.cfg.Node, time.Second)
		if _, err := io.ReadAll(s); err == nil {
			t.Error("a broken stream ended like a complete one")
		}
		time.Sleep(time.Second)
		box.shutdown()
		other.wait(time.Second, "the shutdown", is("s0", Left))
	})
}

func TestLeafLeavesDrainingOrIsolatedHub(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, 1)
		box := w.online(0)
		draining, _ := w.hubOf(box)
		draining.SetDraining(true)
		time.Sleep(2 * time.Second)
		hub, other := w.hubOf(box)
		if hub == draining {
			t.Error("the leaf stays at a draining hub")
		}
		w.net.Cut([]string{hub.host()}, cloudHosts)
		time.Sleep(30 * time.Second)
		box.checkEcho(other.cfg.Node, time.Second)
	})
}

func TestLeafLeavesStoppedHubAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, 1)
		box := w.online(0)
		hub, other := w.hubOf(box)
		hub.stop()
		time.Sleep(500 * time.Millisecond)
		box.wait(0, "another hub", linked(other.cfg.Node))
	})
}

func TestIdleUplink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, 2)
		box := w.online(0)
		_, other := w.hubOf(box)
		perHour := func() int64 {
			before := w.bytes.Load()
			time.Sleep(5 * time.Minute)
			return 12 * (w.bytes.Load() - before)
		}
		idle := perHour()
		w.net.Cut([]string{box.host()}, cloudHosts)
		other.open("s0", StreamRelay)
		other.wait(10*time.Second, "the cut", is("s0", Failed))
		perHour()
		cut := perHour()
		if t.Logf("bytes per hour: %d idle, %d into a cut line", idle, cut); idle > 25_000 || cut > 100_000 {
			t.Fail()
		}
		w.net.Heal()
		box.wait(11*time.Second, "the uplink", linked("a", "b", "c"))
	})
}

func TestUplinkOverTCP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, tcp := newFleet(t, 1), &overTCP{nodes: map[string]*node{}}
		for _, n := range w.cloud {
			tcp.add(n.cfg.Advertise, n)
		}
		w.net.Cut([]string{"10.1.0.1"}, cloudHosts)
		box := w.online(0, func(c *Config) { *c = tcp.config(*c) })
		hub, other := w.hubOf(box)
		first := box.table.to(hub.cfg.Node)
		time.Sleep(2 * time.Minute)
		if m, _ := other.View().Member("s0"); m.Path != PathTCP || first.conn.Context().Err() != nil {
			t.Errorf("path %q; the idle uplink ended with %v", m.Path, context.Cause(first.conn.Context()))
		}
		w.net.Heal()
		other.wait(2*time.Minute, "UDP", func(v *View) bool { m, _ := v.Member("s0"); return m.Path == PathUDP })
	})
}

func TestSitesLinkOnDemand(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, 3)
		w.net.Cut([]string{"10.1.0.1"}, cloudHosts[1:])
		w.net.Cut([]string{"10.1.0.2"}, cloudHosts[:1])
		x, y := w.online(0), w.online(1)
		x.wait(0, "no record of the other site", is("s1", Unknown))
		if !x.Reach("s1") || !x.Reach("s2") || x.Reach("a") {
			t.Error("Reach must expect exactly the links to other sites")
		}
		time.Sleep(50 * time.Millisecond)
		if x.Reach("s2") {
			t.Error("an offline site is still expected after a round trip")
		}
		x.checkEcho("s1", time.Second)
		y.checkEcho("s0", time.Second)
		if _, err := io.ReadAll(x.open("s1", StreamRaft)); !errors.Is(err, ErrNoWay) || y.Site("s0") != "site0" {
			t.Errorf("Raft from site %q: %v", y.Site("s0"), err)
		}
		y.wait(visitLease+time.Second, "the end of the lease", is("s0", Failed))
		x.Reach("s1")
		s := x.open("s1", StreamRelay)
		w.cloud["a"].Admit(Admission{Nodes: w.admission.Nodes, Revoked: map[string]bool{"s0": true}})
		y.wait(time.Second, "the revocation", is("s0", Failed))
		if _, err := io.ReadAll(s); err == nil {
			t.Error("a revoked node's stream ended normally")
		}
	})
}

func TestNodeBeyondHubChecksLeaf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, 1)
		box := w.online(0)
		hub, other := w.hubOf(box)
		conn, err := box.dialProxy(t.Context(), box.table.to(hub.cfg.Node))
		if time.Sleep(time.Second); err == nil && !closedWith(conn, closeNotDialler) {
			t.Error("a site's node may act as a hub")
		}
		cfg := box.cfg
		cfg.Conn, cfg.LastRun = w.net.Conn("10.1.9.9:7400"), box.RunRecord()
		w.net.Cut([]string{"10.1.9.9"}, []string{hub.host()})
		clone, _ := New(cfg)
		w.prepare(clone)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := clone.Run(ctx); !errors.Is(err, ErrSameNode) {
			t.Errorf("a clone at another hub ended with %v", err)
		}
		other.checkEcho("s0", time.Second)
		other.Admit(Admission{Nodes: w.admission.Nodes, Revoked: map[string]bool{"s0": true}})
		time.Sleep(10 * time.Second)
		box.wait(0, "the refusal", is(other.cfg.Node, Failed))
	})
}

func TestFullMeshSiteBecomesLeaf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, 3)
		w.admission.FullMesh = true
		x, y := w.online(0), w.online(1)
		x.wait(10*time.Second, "a standing link", linked("s1"))
		w.admission.FullMesh = false
		y.Admit(w.admission)
		picky := w.startLeaf(2, func(c *Config) { c.UplinkRegions = []string{"us"} })
		time.Sleep(15 * time.Second)
		_, other := w.hubOf(y)
		other.checkEcho("s0", time.Second)
		other.checkEcho("s1", time.Second)
		if hub, _ := picky.Uplink(); hub != "" {
			t.Errorf("the hub %s is outside the allowed regions", hub)
		}
	})
}

func TestHubObeysResidency(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, 3)
		x, y := w.online(0), w.online(1)
		configured := w.online(2, func(c *Config) { c.UplinkRegions = []string{"eu"} })
		limited := Admission{Nodes: w.admission.Nodes, NoHubIn: []string{"eu"}}
		for _, n := range []*node{x, y, configured} {
			n.Admit(limited)
		}
		time.Sleep(15 * time.Second)
		w.hubOf(configured)
		x.wait(0, "direct links", linked("a", "b", "c", "s1"))
		if hub, _ := x.Uplink(); hub != "" {
			t.Errorf("the hub is %s, although no region qualifies", hub)
		}
		x.Admit(w.admission)
		time.Sleep(5 * time.Second)
		w.hubOf(x)
		limited.Nodes = maps.Clone(limited.Nodes)
		limited.Nodes["d"] = Admitted{Region: "us", Addr: "10.0.0.4:7400"}
		x.Admit(limited)
		time.Sleep(15 * time.Second)
		if hub, _ := x.Uplink(); hub != "" {
			t.Errorf("the hub is %s while the allowed region is down", hub)
		}
	})
}

func TestSiteOfThreeBehindProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, tcp := newFleet(t, 3), &overTCP{nodes: map[string]*node{}}
		w.admission.Nodes = maps.Clone(w.admission.Nodes)
		for _, id := range []string{"s1", "s2"} {
			w.admission.Nodes[id] = Admitted{Region: "site0", Site: true, Addr: w.admission.Nodes[id].Addr}
		}
		for _, n := range w.cloud {
			n.Admit(w.admission)
			tcp.add(n.cfg.Advertise, n)
		}
		var box *node
		for i := range 3 {
			box = w.online(i, func(c *Config) { *c = tcp.config(*c); c.TCPOnly = true })
			tcp.add(box.cfg.Advertise, box)
		}
		box.wait(30*time.Second, "its site", linked("s0", "s1"))
		hub, other := w.hubOf(box)
		hub.kill()
		time.Sleep(time.Minute)
		for _, id := range []string{"s0", "s1", "s2"} {
			other.checkEcho(id, time.Second)
		}
		box.checkEcho("s0", time.Second)
	})
}

func TestThinUplinkConnects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, 1)
		w.line.Store(&thinLine)
		q := Question{Addr: addrA, Cluster: cluster, Pin: w.root.Pin(), Request: make([]byte, 1000), Conn: w.net.Conn("10.1.0.1:1")}
		if answer, err := Enroll(t.Context(), q); err != nil || !bytes.Equal(answer, enrollment) {
			t.Errorf("enrollment: %d bytes, %v", len(answer), err)
		}
		var took []time.Duration
		for range 10 {
			began, box := time.Now(), w.startLeaf(0)
			// The handshake queues on this line, so QUIC resends a lost packet of it after 11 s, and
			// doubles that after each further loss. Only the median is independent of such luck.
			box.wait(2*time.Minute, "its links", linked("a", "b", "c"))
			took = append(took, time.Since(began).Round(time.Second/10))
			box.kill()
			time.Sleep(5 * time.Second)
		}
		t.Logf("connected after %v, for %d bytes each", took, w.bytes.Load()/10)
		if slices.Sort(took); took[len(took)/2] > 12*time.Second {
			t.Errorf("the median is %v", took[len(took)/2])
		}
	})
}

func TestChatBesideTransfer(t *testing.T) {
	for name, c := range map[string]struct {
		first, then  *siteLine
		down         bool
		bulkRate     int
		least, limit time.Duration
	}{
		"thin up":       {first: &thinLine, limit: 20 * time.Minute},
		"thin down":     {first: &thinLine, down: true, limit: 20 * time.Minute},
		"suddenly thin": {first: &fastLine, then: &thinLine, limit: 20 * time.Minute},
		"fast":          {first: &fastLine, limit: 4 * time.Second},
		"capped up":     {first: &fastLine, bulkRate: 100_000, least: 29 * time.Second, limit: 35 * time.Second},
		"capped down":   {first: &fastLine, down: true, bulkRate: 100_000, least: 29 * time.Second, limit: 35 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const size = 3_000_000
				w := newFleet(t, 1)
				w.line.Store(c.first)
				box := w.online(0, func(cfg *Config) { cfg.UplinkBulkRate = c.bulkRate })
				_, other := w.hubOf(box)
				chat, file := box.open(other.cfg.Node, StreamRelay), box.open(other.cfg.Node, StreamFiles)
				if c.down {
					file = other.open("s0", StreamFiles)
				}
				if c.then != nil {
					time.AfterFunc(time.Second, func() { w.line.Store(c.then) })
				}
				began, before := time.Now(), w.bytes.Load()
				go func() { _, _ = file.Write(make([]byte, size)) }()
				var sends []time.Duration
				for message := make([]byte, 100); w.stored.Load() < size && time.Since(began) <= c.limit; time.Sleep(c.limit / 600) {
					sent := time.Now()
					_, _ = chat.Write(message)
					if _, err := io.ReadFull(chat, message); err != nil {
						t.Fatal(err)
					}
					if c.then == nil || sent.Sub(began) > time.Minute { // the old window must drain first
						sends = append(sends, time.Since(sent))
					}
				}
				slices.Sort(sends)
				took, p95, cost := time.Since(began), sends[len(sends)*95/100], float64(w.bytes.Load()-before)/size
				t.Logf("%d bytes in %v for %.3f times the size; sends: p95 %v, slowest %v", w.stored.Load(), took, cost, p95, slices.Max(sends))
				if _, traffic := box.Uplink(); took < c.least || took > c.limit || p95 > 5*time.Second || traffic[3].Sent+traffic[3].Received != size {
					t.Errorf("want %v to %v, a p95 of 5 s, and the file in %v", c.least, c.limit, traffic)
				}
			})
		})
	}
}

func TestFleetReturnsAfterCloudRestart(t *testing.T) {
	sites := 100
	if os.Getenv("STARLING_LONG") != "" {
		sites = 1000
	}
	synctest.Test(t, func(t *testing.T) {
		w := newFleet(t, sites)
		var ids []string
		for i := range sites {
			ids = append(ids, w.startLeaf(i).cfg.Node)
		}
		await := func() {
			began := time.Now()
			for _, n := range w.cloud {
				n.wait(time.Minute, "all sites", linked(ids...))
			}
			t.Logf("%d sites linked after %v", sites, time.Since(began))
		}
		await()
		time.Sleep(5 * time.Second)
		before := w.bytes.Load()
		time.Sleep(uplinkKeepAlive)
		var mem runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&mem)
		t.Logf("per site, both ends: %d bytes per keep-alive, %d goroutines, %d KiB", int(w.bytes.Load()-before)/sites, runtime.NumGoroutine()/sites, int(mem.HeapAlloc+mem.StackInuse)>>10/sites)
		for _, n := range w.cloud {
			n.kill()
		}
		w.startCloud()
		await()
	})
}
