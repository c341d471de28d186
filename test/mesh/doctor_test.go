package mesh_test

import (
	"context"
	"encoding/json"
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
	"github.com/starling-im/starling/internal/testkit/simdisk"
	"github.com/starling-im/starling/internal/testkit/simnet"
	"github.com/starling-im/starling/seal"
)

// inDoctorWorld runs a test on three nodes in one region, which it must start.
func inDoctorWorld(t *testing.T, test func(w *world)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newRegion(t, 3)
		w.replaceAfter = 0
		defer w.healAndStop()
		test(w)
	})
}

func (w *world) healAndStop() {
	for _, disk := range w.disks {
		disk.Heal()
	}
	w.stopAll()
}

// diagnose runs the doctor on a node.
func (w *world) diagnose(at string) (d admin.Diagnosis) {
	w.t.Helper()
	answer, err := w.nodes[at].node.Operate(w.t.Context(), admin.Doctor.Name)
	ok(w.t, err)
	ok(w.t, json.Unmarshal(answer, &d))
	return d
}

// headlines returns "SEVERITY CODE: SUBJECT" for each finding.
func headlines(d admin.Diagnosis) (lines []string) {
	for _, f := range d.Findings {
		lines = append(lines, f.Severity+" "+f.Code+": "+f.Subject)
	}
	return lines
}

// awaitFindings waits until the headlines are exactly those wanted. Meanwhile, no other kind of
// finding may appear, unless the wait is for none.
func (w *world) awaitFindings(at string, limit time.Duration, want ...string) []admin.Finding {
	w.t.Helper()
	for deadline := time.Now().Add(limit); ; time.Sleep(5 * time.Second) {
		d := w.diagnose(at)
		if slices.Equal(headlines(d), want) {
			w.t.Logf("%+v", d.Findings)
			return d.Findings
		}
		unexpected := len(want) > 0 && slices.ContainsFunc(d.Findings, func(f admin.Finding) bool {
			return !strings.Contains(strings.Join(want, "\n"), " "+f.Code+": ")
		})
		if unexpected || time.Now().After(deadline) {
			w.t.Fatalf("%s finds %+v, want %q", at, d.Findings, want)
		}
	}
}

// expectText checks that a finding mentions each of parts.
func (w *world) expectText(f admin.Finding, parts ...string) {
	w.t.Helper()
	text := strings.Join(append([]string{f.Summary, f.Cause, f.Command}, f.Evidence...), "\n")
	for _, part := range parts {
		if !strings.Contains(text, part) {
			w.t.Errorf("%s does not mention %q:\n%s", f.Code, part, text)
		}
	}
}

// trickle sends a message each second through fra-1. It fails the test if one takes two seconds.
func (w *world) trickle() (stop func()) {
	c, quit, done := w.dial("talker", 0), make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
			_, err := c.Publish(ctx, client.Message{Room: "lobby", Content: "hello"})
			if cancel(); err != nil && w.t.Context().Err() == nil {
				w.t.Errorf("a send failed: %v", err)
			}
			select {
			case <-quit:
				return
			case <-w.t.Context().Done():
				return
			case <-time.After(time.Second):
			}
		}
	}()
	w.t.Cleanup(func() { <-done; _ = c.Close() })
	return func() { close(quit); <-done }
}

// slowDisk sets the time that a node's disk takes to sync. The store must not open or close
// meanwhile: it then syncs under a mutex, which stops virtual time.
func (w *world) slowDisk(id string, sync time.Duration) {
	w.disks[id].Heal()
	ok(w.t, w.disks[id].Inflict(simdisk.Slow{Sync: sync}))
}

// Neither distance, nor too few nodes, nor short-lived certificates, nor a restart is a finding.
func TestDoctorFindsNothingWhenHealthy(t *testing.T) {
	for name, regions := range map[string][]string{"one node": {"fra"}, "three regions": {"fra", "iad", "sin"}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, regions...)
				defer w.healAndStop()
				w.certify(time.Hour)
				for _, p := range w.peers {
					w.start(p.ID)
				}
				time.Sleep(8 * time.Second)
				for _, p := range w.peers {
					w.slowDisk(p.ID, 30*time.Millisecond) // as on one busy machine
				}
				stop := w.trickle()
				for i := range 14 {
					at := w.peers[i%len(w.peers)].ID
					if d := w.diagnose(at); len(d.Findings) > 0 || d.Responding != len(regions) || d.Nodes != len(regions) {
						t.Errorf("%s, round %d: %+v", at, i, d)
					}
					time.Sleep(5 * time.Second)
				}
				stop()
				last := w.peers[len(w.peers)-1].ID
				for _, disk := range w.disks {
					disk.Heal()
				}
				w.stop(last)
				w.start(last)
				time.Sleep(5 * time.Second)
				w.awaitFindings("fra-1", 0)
			})
		})
	}
}

func TestDoctorNamesDeadNodesAndLostQuorum(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		w.startAll()
		w.kill("fra-3", 0)
		found := w.awaitFindings("fra-1", 0, "warning node_down: node fra-3")
		w.expectText(found[0], "edge-node nodes show fra-3", "replicas of 2 groups")

		w.kill("fra-2", 0)
		time.Sleep(20 * time.Second)
		found = w.awaitFindings("fra-1", 0, "critical node_down: nodes fra-2, fra-3", "critical no_quorum: groups 0, 1")
		w.expectText(found[1], "fra-2, fra-3", "1 of 3 voters")

		w.disks["fra-2"] = simdisk.New(7) // it returns with an empty disk, so it cannot restore the quorum
		w.start("fra-2")
		time.Sleep(30 * time.Second)
		if got := headlines(w.diagnose("fra-1")); len(got) != 3 || got[1] != "critical replica_recovering: node fra-2" {
			w.t.Errorf("with an emptied disk: %q", got)
		}
		w.start("fra-3")
		w.awaitFindings("fra-1", time.Minute)
	})
}

// A disk gets a third slower every 20 s. It is named long before it is slow enough to fail a send.
func TestDoctorNamesADegradingDisk(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		w.startAll()
		sync := 8 * time.Millisecond
		for _, p := range w.peers {
			w.slowDisk(p.ID, 2*time.Millisecond)
		}
		stop := w.trickle()
		for ; len(w.diagnose("fra-1").Findings) == 0 && sync < time.Second; time.Sleep(20 * time.Second) {
			sync += sync / 3
			w.slowDisk("fra-2", sync)
		}
		if w.awaitFindings("fra-1", 0, "warning disk_drifting: node fra-2"); sync > 50*time.Millisecond {
			w.t.Errorf("the disk was named only at %v", sync)
		}
		w.slowDisk("fra-2", 150*time.Millisecond)
		time.Sleep(30 * time.Second)
		w.awaitFindings("fra-3", 0, "warning disk_slow: node fra-2")
		stop()

		ok(w.t, w.disks["fra-2"].Inflict(simdisk.Stall{}))
		c := w.dial("alice", 0)
		defer c.Close()
		w.say(c, "lobby", "during the stall", 1)
		time.Sleep(5 * time.Second)
		d := w.diagnose("fra-1")
		w.disks["fra-2"].Heal()
		if got := headlines(d); !slices.Equal(got, []string{"critical disk_stalled: node fra-2"}) {
			w.t.Errorf("with a stalled disk: %q", got)
		}
	})
}

func TestDoctorNamesAFillingDiskAndASkewedClock(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		w.clocks["fra-2"] = &wallClock{}
		w.startAll()
		ok(w.t, w.disks["fra-2"].Inflict(simdisk.Filling{Size: 20 << 30, Free: 10 << 30, PerSecond: 20 << 20}))
		found := w.awaitFindings("fra-1", 70*time.Second, "critical disk_filling: node fra-2")
		w.expectText(found[0], "full in about 8 minutes")
		if in := value(w.t, scrape(w.nodes["fra-2"].node), "starling_disk_full_in_seconds"); in < 420 || in > 490 {
			w.t.Errorf("the metric says that the disk is full in %v s", in)
		}
		w.disks["fra-2"].Heal()
		ok(w.t, w.disks["fra-3"].Inflict(simdisk.Filling{Size: 20 << 30, Free: 3 << 29}))
		time.Sleep(6 * time.Second)
		w.awaitFindings("fra-1", 0, "warning disk_full: node fra-3")
		w.disks["fra-3"].Heal()
		w.awaitFindings("fra-1", 10*time.Second)

		clock := w.clocks["fra-2"]
		clock.mu.Lock()
		clock.ahead = -45 * time.Second
		clock.mu.Unlock()
		for _, at := range []string{"fra-1", "fra-2"} { // the node with the wrong clock blames itself too
			w.expectText(w.awaitFindings(at, 0, "critical clock_skew: node fra-2")[0], "45 s behind")
		}
	})
}

func TestDoctorNamesBadLinks(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		var detour atomic.Int64
		slow := netip.MustParseAddr(w.host("fra-2"))
		w.net = simnet.New(w.t, simnet.Options{Latency: func(from, to netip.Addr) time.Duration {
			if from == slow || to == slow {
				return time.Millisecond + time.Duration(detour.Load())
			}
			return time.Millisecond
		}})
		w.startAll()
		detour.Store(int64(40 * time.Millisecond))
		w.expectText(w.awaitFindings("fra-1", 90*time.Second, "warning link_drifting: node fra-2")[0], "usually 2.")
		detour.Store(0)
		w.awaitFindings("fra-1", 30*time.Second)

		// QUIC counts almost no loss on a link that carries only gossip. With a leader at its
		// other end, each link of fra-3 carries Raft heartbeats too.
		other := "fra-1"
		if leaders, _ := w.leadersAndTerms(); leaders[0] == other {
			other = "fra-2"
		}
		_, err := w.operate("groups.move-leader", other)
		ok(w.t, err)
		w.net.SetAccess(w.host("fra-3"), simnet.Access{Loss: 0.15})
		w.awaitFindings("fra-1", 5*time.Minute, "warning link_lossy: node fra-3")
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
	inDoctorWorld(t, func(w *world) {
		w.before = func(n *nodeSetup) {
			n.Env.DialTCP = func(ctx context.Context, addr string) (net.Conn, error) { return w.net.Dial(ctx, w.host(n.ID()), addr) }
			if n.ID() == "fra-3" {
				n.Env.Conn = firewalled{n.Env.Conn.(*simnet.Conn)}
			}
		}
		w.startAll()
		w.expectText(w.awaitFindings("fra-1", time.Minute, "warning udp_blocked: node fra-3")[0], `"tcp"`, "edge-node netcheck")
	})
}

// These faults are in the nodes' files and settings. The ranking puts the one that hurts users first.
func TestDoctorNamesMisconfigurations(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		authority, err := w.root.ForRegion("fra", time.Now())
		ok(w.t, err)
		key, err := identity.NewKey()
		ok(w.t, err)
		chain, err := authority.Sign(identity.Request{Node: "fra-2", Region: "fra", Key: key.Public(), Life: 72 * time.Hour}, time.Now())
		ok(w.t, err)
		text, err := identity.EncodeKey(key)
		ok(w.t, err)
		w.write("fra-2.pem", chain)
		w.write("fra-2.key", text)

		w.write("content.keys", []byte(seal.NewKey("demo", time.Now())))
		w.contentKeys = map[string]string{"fra-1": w.path("content.keys"), "fra-2": w.path("content.keys")}
		w.zones, w.releases = map[string]string{"fra-1": "a", "fra-2": "a", "fra-3": "b"}, map[string]string{"fra-3": "-old"}
		w.before = func(n *nodeSetup) {
			if n.Config.ReplaceAfter = "15m"; n.ID() == "fra-1" {
				n.Config.ReplaceAfter, n.Config.KeySetLife = "900s", "1h" // only the second differs
			}
		}
		w.startAll()
		found := w.awaitFindings("fra-1", 0, "critical content_key_missing: app demo", "warning certificate_expiring: node fra-2",
			"warning zone_risk: zone a of fra", "warning settings_differ: setting key_set_life", "info mixed_versions: cluster")
		w.expectText(found[0], "missing on fra-3")
		w.expectText(found[1], "expires in 3 days")
		w.expectText(found[2], "groups 0, 1")
		w.expectText(found[3], `"1h0m0s" on fra-1`)
	})
}

func TestDoctorNamesFailingWebhooksAndBots(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		var status atomic.Int64
		status.Store(http.StatusServiceUnavailable)
		model := &llmtest.Server{Key: "another key"}
		w.before = func(n *nodeSetup) {
			n.Env.Transport = tripper(func(r *http.Request) (*http.Response, error) {
				if r.URL.Host != "crm.example.com" {
					return model.RoundTrip(r)
				}
				return &http.Response{StatusCode: int(status.Load()), Body: io.NopCloser(strings.NewReader(""))}, nil
			})
		}
		w.startAll()
		w.putHook("1", directory.Hook{Name: "crm", Kind: directory.Webhook, URL: "https://crm.example.com/", Secrets: [][]byte{w.key.Secret}})
		time.Sleep(time.Second)
		c := w.dial("alice", 0)
		defer c.Close()
		w.say(c, "lobby", "hello", 1)
		found := w.awaitFindings("fra-2", 10*time.Second, "warning webhook_failing: app demo")
		w.expectText(found[0], "webhook crm", "status 503", "edge-node webhooks list demo")
		status.Store(http.StatusOK)
		w.awaitFindings("fra-2", time.Minute)

		(&botWorld{world: w}).putBot(admin.Bot{Name: "helper"})
		time.Sleep(time.Second)
		w.say(c, client.DirectRoom("alice", "helper"), "are you there?", 3)
		w.expectText(w.awaitFindings("fra-2", 20*time.Second, "warning bot_failing: app demo")[0], "HTTP 401", "edge-node bots show demo helper")
	})
}

func TestDoctorNamesAFailingFunction(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newFunctionWorld(t, "fra")
		defer w.close()
		w.deploy("boom", `export function onMessage(m) { throw new Error(m.content) }`)
		w.say(w.user("alice", 0), "lobby", "canary", 3)
		f := w.awaitFindings("fra-1", time.Minute, "warning function_failing: app demo")[0]
		if w.expectText(f, "onMessage threw", "edge-node functions logs demo boom"); strings.Contains(strings.Join(f.Evidence, " "), "canary") {
			t.Errorf("the evidence has the text of a message: %q", f.Evidence)
		}
	})
}
