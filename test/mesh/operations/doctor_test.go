package operations_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/seal"
)

// trickle sends a message each second through fra-1. It fails the test if one takes two seconds.
func trickle(w *simcluster.World) (stop func()) {
	c, quit, done := w.Dial("talker", 0), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
			_, err := c.Publish(ctx, client.Message{Room: "lobby", Content: "hello"})
			if cancel(); err != nil && w.T.Context().Err() == nil {
				w.T.Errorf("a send failed: %v", err)
			}
			select {
			case <-quit:
				return
			case <-w.T.Context().Done():
				return
			case <-time.After(time.Second):
			}
		}
	}()
	w.T.Cleanup(func() { <-done; _ = c.Close() })
	return func() { close(quit); <-done }
}

// slowDisk sets the time that a node's disk takes to sync. The store must not open or close
// meanwhile: it then syncs under a mutex, which stops virtual time.
func slowDisk(w *simcluster.World, id string, sync time.Duration) {
	w.Disks[id].Heal()
	ok(w.T, w.Disks[id].Inflict(simdisk.Slow{Sync: sync}))
}

// Neither distance, nor too few nodes, nor short-lived certificates, nor a restart is a finding.
func TestDoctorFindsNothingWhenHealthy(t *testing.T) {
	for name, regions := range map[string][]string{"one node": {"fra"}, "three regions": {"fra", "iad", "sin"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := simcluster.NewWorld(t, regions...)
				defer w.HealAndStop()
				w.Certify(time.Hour)
				for _, p := range w.Peers {
					w.Start(p.ID)
				}
				time.Sleep(8 * time.Second)
				for _, p := range w.Peers {
					slowDisk(w, p.ID, 30*time.Millisecond) // as on one busy machine
				}
				stop := trickle(w)
				for i := range 14 {
					at := w.Peers[i%len(w.Peers)].ID
					if d := w.Diagnose(at); len(d.Findings) > 0 || d.Responding != len(regions) || d.Nodes != len(regions) {
						t.Errorf("%s, round %d: %+v", at, i, d)
					}
					time.Sleep(5 * time.Second)
				}
				stop()
				last := w.Peers[len(w.Peers)-1].ID
				for _, disk := range w.Disks {
					disk.Heal()
				}
				w.Stop(last)
				w.Start(last)
				time.Sleep(5 * time.Second)
				w.AwaitFindings("fra-1", 0)
			})
		})
	}
}

func TestDoctorNamesDeadNodesAndLostQuorum(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		w.StartAll()
		w.Kill("fra-3", 0)
		found := w.AwaitFindings("fra-1", 0, "warning node_down: node fra-3")
		w.ExpectText(found[0], "edge-node nodes show fra-3", "replicas of 2 groups")

		w.Kill("fra-2", 0)
		time.Sleep(20 * time.Second)
		found = w.AwaitFindings("fra-1", 0, "critical node_down: nodes fra-2, fra-3", "critical no_quorum: groups 0, 1")
		w.ExpectText(found[1], "fra-2, fra-3", "1 of 3 voters")

		w.Disks["fra-2"] = simdisk.New(7) // it returns with an empty disk, so it cannot restore the quorum
		w.Start("fra-2")
		time.Sleep(30 * time.Second)
		if got := simcluster.Headlines(w.Diagnose("fra-1")); len(got) != 3 || got[1] != "critical replica_recovering: node fra-2" {
			w.T.Errorf("with an emptied disk: %q", got)
		}
		w.Start("fra-3")
		w.AwaitFindings("fra-1", time.Minute)
	})
}

// A disk gets a third slower every 20 s. It is named long before it is slow enough to fail a send.
func TestDoctorNamesADegradingDisk(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		w.StartAll()
		sync := 8 * time.Millisecond
		for _, p := range w.Peers {
			slowDisk(w, p.ID, 2*time.Millisecond)
		}
		stop := trickle(w)
		for ; len(w.Diagnose("fra-1").Findings) == 0 && sync < time.Second; time.Sleep(20 * time.Second) {
			sync += sync / 3
			slowDisk(w, "fra-2", sync)
		}
		if w.AwaitFindings("fra-1", 0, "warning disk_drifting: node fra-2"); sync > 50*time.Millisecond {
			w.T.Errorf("the disk was named only at %v", sync)
		}
		slowDisk(w, "fra-2", 150*time.Millisecond)
		time.Sleep(30 * time.Second)
		w.AwaitFindings("fra-3", 0, "warning disk_slow: node fra-2")
		stop()

		ok(w.T, w.Disks["fra-2"].Inflict(simdisk.Stall{}))
		c := w.Dial("alice", 0)
		defer c.Close()
		w.Say(c, "lobby", "during the stall", 1)
		time.Sleep(5 * time.Second)
		d := w.Diagnose("fra-1")
		w.Disks["fra-2"].Heal()
		if got := simcluster.Headlines(d); !slices.Equal(got, []string{"critical disk_stalled: node fra-2"}) {
			w.T.Errorf("with a stalled disk: %q", got)
		}
	})
}

func TestDoctorNamesAFillingDiskAndASkewedClock(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		w.Clocks["fra-2"] = &simcluster.WallClock{}
		w.StartAll()
		ok(w.T, w.Disks["fra-2"].Inflict(simdisk.Filling{Size: 20 << 30, Free: 10 << 30, PerSecond: 20 << 20}))
		found := w.AwaitFindings("fra-1", 70*time.Second, "critical disk_filling: node fra-2")
		w.ExpectText(found[0], "full in about 8 minutes")
		if in := simcluster.Value(w.T, simcluster.Scrape(w.Nodes["fra-2"].Node), "starling_disk_full_in_seconds"); in < 420 || in > 490 {
			w.T.Errorf("the metric says that the disk is full in %v s", in)
		}
		w.Disks["fra-2"].Heal()
		ok(w.T, w.Disks["fra-3"].Inflict(simdisk.Filling{Size: 20 << 30, Free: 3 << 29}))
		time.Sleep(6 * time.Second)
		w.AwaitFindings("fra-1", 0, "warning disk_full: node fra-3")
		w.Disks["fra-3"].Heal()
		w.AwaitFindings("fra-1", 10*time.Second)

		clock := w.Clocks["fra-2"]
		clock.Mu.Lock()
		clock.Ahead = -45 * time.Second
		clock.Mu.Unlock()
		for _, at := range []string{"fra-1", "fra-2"} { // the node with the wrong clock blames itself too
			w.ExpectText(w.AwaitFindings(at, 0, "critical clock_skew: node fra-2")[0], "45 s behind")
		}
	})
}

func TestDoctorNamesBadLinks(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		var detour atomic.Int64
		slow := netip.MustParseAddr(w.Host("fra-2"))
		w.Net = simnet.New(w.T, simnet.Options{Latency: func(from, to netip.Addr) time.Duration {
			if from == slow || to == slow {
				return time.Millisecond + time.Duration(detour.Load())
			}
			return time.Millisecond
		}})
		w.StartAll()
		detour.Store(int64(40 * time.Millisecond))
		w.ExpectText(w.AwaitFindings("fra-1", 90*time.Second, "warning link_drifting: node fra-2")[0], "usually 2.")
		detour.Store(0)
		w.AwaitFindings("fra-1", 30*time.Second)

		// QUIC counts almost no loss on a link that carries only gossip. With a leader at its
		// other end, each link of fra-3 carries Raft heartbeats too.
		other := "fra-1"
		if leaders, _ := w.LeadersAndTerms(); leaders[0] == other {
			other = "fra-2"
		}
		_, err := w.Operate("groups.move-leader", other)
		ok(w.T, err)
		w.Net.SetAccess(w.Host("fra-3"), simnet.Access{Loss: 0.15})
		w.AwaitFindings("fra-1", 5*time.Minute, "warning link_lossy: node fra-3")
	})
}

// firewalled is a socket behind a firewall that drops all UDP.
type firewalled struct{ *simnet.Conn }

func (firewalled) WriteTo(p []byte, _ net.Addr) (int, error) { return len(p), nil }

func (f firewalled) ReadFrom(p []byte) (int, net.Addr, error) {
	for {
		if _, _, err := f.Conn.ReadFrom(p); err != nil {
			return 0, nil, err
		}
	}
}

func TestDoctorNamesBlockedUDP(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.DialTCP = func(ctx context.Context, addr string) (net.Conn, error) { return w.Net.Dial(ctx, w.Host(n.ID()), addr) }
			if n.ID() == "fra-3" {
				n.Env.Conn = firewalled{n.Env.Conn.(*simnet.Conn)}
			}
		}
		w.StartAll()
		w.ExpectText(w.AwaitFindings("fra-1", time.Minute, "warning udp_blocked: node fra-3")[0], `"tcp"`, "edge-node netcheck")
	})
}

// These faults are in the nodes' files and settings. The ranking puts the one that hurts users first.
func TestDoctorNamesMisconfigurations(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		authority, err := w.Root.ForRegion("fra", time.Now())
		ok(w.T, err)
		key, err := identity.NewKey()
		ok(w.T, err)
		chain, err := authority.Sign(identity.Request{Node: "fra-2", Region: "fra", Key: key.Public(), Life: 72 * time.Hour}, time.Now())
		ok(w.T, err)
		text, err := identity.EncodeKey(key)
		ok(w.T, err)
		w.Write("fra-2.pem", chain)
		w.Write("fra-2.key", text)

		w.Write("content.keys", []byte(seal.NewKey("demo", time.Now())))
		w.ContentKeys = map[string]string{"fra-1": w.Path("content.keys"), "fra-2": w.Path("content.keys")}
		w.Zones, w.Releases = map[string]string{"fra-1": "a", "fra-2": "a", "fra-3": "b"}, map[string]string{"fra-3": "-old"}
		w.Before = func(n *simcluster.NodeSetup) {
			if n.Config.ReplaceAfter = "15m"; n.ID() == "fra-1" {
				n.Config.ReplaceAfter, n.Config.KeySetLife = "900s", "1h" // only the second differs
			}
		}
		w.StartAll()
		found := w.AwaitFindings("fra-1", 0, "critical content_key_missing: app demo", "warning certificate_expiring: node fra-2",
			"warning zone_risk: zone a of fra", "warning settings_differ: setting key_set_life", "info mixed_versions: cluster")
		w.ExpectText(found[0], "missing on fra-3")
		w.ExpectText(found[1], "expires in 3 days")
		w.ExpectText(found[2], "groups 0, 1")
		w.ExpectText(found[3], `"1h0m0s" on fra-1`)
	})
}

func TestDoctorNamesFailingWebhooksAndBots(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		var status atomic.Int64
		status.Store(http.StatusServiceUnavailable)
		model := &llmtest.Server{Key: "another key"}
		w.Before = func(n *simcluster.NodeSetup) {
			n.Env.Transport = simcluster.Tripper(func(r *http.Request) (*http.Response, error) {
				if r.URL.Host != "crm.example.com" {
					return model.RoundTrip(r)
				}
				return &http.Response{StatusCode: int(status.Load()), Body: io.NopCloser(strings.NewReader(""))}, nil
			})
		}
		w.StartAll()
		w.PutHook("1", directory.Hook{Name: "crm", Kind: directory.Webhook, URL: "https://crm.example.com/", Secrets: [][]byte{w.Key.Secret}})
		time.Sleep(time.Second)
		c := w.Dial("alice", 0)
		defer c.Close()
		w.Say(c, "lobby", "hello", 1)
		found := w.AwaitFindings("fra-2", 10*time.Second, "warning webhook_failing: app demo")
		w.ExpectText(found[0], "webhook crm", "status 503", "edge-node webhooks list demo")
		status.Store(http.StatusOK)
		w.AwaitFindings("fra-2", time.Minute)

		(&simcluster.BotWorld{World: w}).PutBot(admin.Bot{Name: "helper"})
		time.Sleep(time.Second)
		w.Say(c, client.DirectRoom("alice", "helper"), "are you there?", 3)
		w.ExpectText(w.AwaitFindings("fra-2", 20*time.Second, "warning bot_failing: app demo")[0], "HTTP 401", "edge-node bots show demo helper")
	})
}

func TestDoctorNamesAFailingFunction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFunctionWorld(t, "fra")
		defer w.Close()
		w.Deploy("boom", `export function onMessage(m) { throw new Error(m.content) }`)
		w.Say(w.User("alice", 0), "lobby", "canary", 3)
		f := w.AwaitFindings("fra-1", time.Minute, "warning function_failing: app demo")[0]
		if w.ExpectText(f, "onMessage threw", "edge-node functions logs demo boom"); strings.Contains(strings.Join(f.Evidence, " "), "canary") {
			t.Errorf("the evidence has the text of a message: %q", f.Evidence)
		}
	})
}
