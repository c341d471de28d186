package mesh

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

const addrClone = "10.0.0.9:7400"

// startClone runs a second process of n. refused waits for it to stop as a duplicate.
func (w *simCluster) startClone(n *node, lastRun string) (refused func(within time.Duration)) {
	end := w.startSecond(n, lastRun)
	return func(within time.Duration) {
		w.t.Helper()
		if err := end(within); !errors.Is(err, ErrSameNode) {
			w.t.Errorf("the clone ended with %v", err)
		}
	}
}

// earlierRun returns the record of a process at addr that has ended.
func earlierRun(addr string) string { return "1 " + strings.Repeat("A", processIDBytes) + " " + addr }

// startSecond runs a second process of n. end stops it after a time, and returns the result of Run.
func (w *simCluster) startSecond(n *node, lastRun string) (end func(after time.Duration) error) {
	cfg := n.cfg
	cfg.Advertise, cfg.Conn, cfg.Seeds, cfg.Refused = addrClone, w.net.Conn(addrClone), []string{addrA, addrB, addrC}, nil
	cfg.LastRun = lastRun
	m, err := New(cfg)
	if err != nil {
		w.t.Fatal(err)
	}
	m.Admit(*n.admitted.Load())
	ctx, stop := context.WithCancel(w.t.Context())
	done := make(chan error, 1)
	go func() { done <- m.Run(ctx) }()
	return func(after time.Duration) error {
		defer time.AfterFunc(after, stop).Stop()
		return <-done
	}
}

func linkedAt(id, addr string) func(*View) bool {
	return func(v *View) bool { m, _ := v.Member(id); return m.Addr == addr && linked(id)(v) }
}

// A clone stops, whether it was copied from the running node or earlier, and the original keeps its link.
func TestFault15TwoProcessesWithOneID(t *testing.T) {
	fresh := func(t *testing.T) *simCluster { return newSimCluster(t, simnet.Options{Latency: wan}) }
	for name, setup := range map[string]func(*testing.T) (w *simCluster, witness, original *node){
		"dialer":   func(t *testing.T) (*simCluster, *node, *node) { w := fresh(t); a, b, _ := w.three(); return w, b, a },
		"listener": func(t *testing.T) (*simCluster, *node, *node) { w := fresh(t); a, _, c := w.three(); return w, a, c },
		"behind NAT": func(t *testing.T) (*simCluster, *node, *node) {
			w := fresh(t)
			open, box := w.startBehindNAT()
			return w, open[0], box[0]
		},
		"over TCP": func(t *testing.T) (*simCluster, *node, *node) {
			w := fresh(t)
			w.net.Cut([]string{"10.0.0.1"}, []string{"10.0.0.2", "10.0.0.9"})
			a, b, _ := w.pairOverTCP()
			return w, a, b
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, witness, original := setup(t)
				time.Sleep(20 * time.Second)
				id := original.cfg.Node
				before := witness.table.to(id)
				w.startClone(original, original.RunRecord())(3 * time.Second)
				w.startClone(original, earlierRun(original.cfg.Advertise))(3 * time.Second)
				time.Sleep(20 * time.Second)
				if witness.table.to(id) != before || !linkedAt(id, original.cfg.Advertise)(witness.View()) {
					t.Errorf("the original was disturbed: %+v", witness.View().Members)
				}
			})
		})
	}
}

// A clone that starts while the original is cut off looks like a move, until the original returns.
func TestOriginalReturnsAfterItsClone(t *testing.T) {
	for i, id := range []string{"a", "b", "c"} {
		t.Run(id, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSimCluster(t, simnet.Options{Latency: wan})
				a, b, c := w.three()
				all, hosts := []*node{a, b, c, a, b}, []string{"10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.1", "10.0.0.2"}
				original, others := all[i], all[i+1:i+3]
				time.Sleep(20 * time.Second)
				w.net.Cut(hosts[i:i+1], hosts[i+1:i+3])
				refused := w.startClone(original, original.RunRecord())
				for _, n := range others {
					n.wait(20*time.Second, "the clone", linkedAt(id, addrClone))
				}
				time.Sleep(time.Minute)
				w.net.Heal()
				refused(30 * time.Second)
				for _, n := range others {
					n.wait(30*time.Second, "the original", linkedAt(id, original.cfg.Advertise))
				}
			})
		})
	}
}

func TestRestartIsNoDuplicate(t *testing.T) {
	for _, c := range []struct{ id, addr string }{{"a", addrA}, {"a", addrClone}, {"c", addrC}, {"c", addrClone}} {
		t.Run(c.id+" at "+c.addr, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSimCluster(t, simnet.Options{})
				first, b, last := w.three()
				time.Sleep(20 * time.Second)
				_ = map[string]*node{"a": first, "c": last}[c.id].cfg.Conn.Close()
				began := time.Now()
				s, err := b.Open(t.Context(), c.id, StreamRaft)
				if err != nil {
					t.Fatal(err)
				}
				restarted := start(t, w.config(c.id, c.addr, addrB))
				_, _ = s.Write(make([]byte, 100)) // as Raft would; a keep-alive is too small for a stateless reset
				restarted.wait(linkIdle, "its link", linked("b"))
				took := time.Since(began)
				if t.Log(took); took > time.Second || len(b.Duplicates()) > 0 {
					t.Errorf("rejoined after %v; duplicates: %v", took, b.Duplicates())
				}
			})
		})
	}
}

func TestSiteCannotStopOtherNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cloud, box := startSite(t)
		_ = box.table.to("a").conn.CloseWithError(closeDuplicate, "")
		box.yield(identity.Name{Node: "m1", Region: "mine", Site: true}, true)
		time.Sleep(5 * time.Second)
		cloud.wait(time.Second, "a new link", linked("p1"))
	})
}

// Without proof, no process that has had a link or kept its address stops.
func TestDoubtStopsNoProcess(t *testing.T) {
	hostA, hostB, hostC, hostClone := "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.9"
	restart := func(w *simCluster, a *node) {
		_ = a.cfg.Conn.Close()
		time.Sleep(30 * time.Second)
		cfg := w.config("a", addrA, addrB, addrC)
		cfg.LastRun = a.RunRecord()
		start(w.t, cfg)
	}
	for name, c := range map[string]struct {
		cuts     [][]string // the first host from the others, while the clone starts
		lastAddr string
		restart  bool
		atC      string // the process that c ends up with
	}{
		"isolated across a restart": {[][]string{{hostClone, hostA, hostB, hostC}}, addrClone, true, addrA},
		"refused before a restart":  {nil, addrClone, true, addrA},
		"original cut off":          {[][]string{{hostA, hostB, hostC}}, addrA, false, addrA},
		"peers disagree":            {[][]string{{hostC, hostA, hostB}, {hostClone, hostA, hostB}}, addrA, true, addrClone},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSimCluster(t, simnet.Options{Latency: wan})
				a, b, third := w.three()
				time.Sleep(20 * time.Second)
				for _, hosts := range c.cuts {
					w.net.Cut(hosts[:1], hosts[1:])
				}
				end := w.startSecond(a, earlierRun(c.lastAddr))
				if time.Sleep(20 * time.Second); c.restart {
					restart(w, a)
				}
				time.Sleep(20 * time.Second)
				w.net.Heal()
				time.Sleep(time.Minute)
				for n, want := range map[*node]string{b: addrA, third: c.atC} {
					if l := n.table.to("a"); l == nil || l.conn.RemoteAddr().String() != want || len(n.Duplicates()) != 1 {
						t.Errorf("%s must be linked to %s; it has %+v, and reports %v", n.cfg.Node, want, l, n.Duplicates())
					}
				}
				if err := end(0); err != nil {
					t.Errorf("the second process stopped: %v", err)
				}
				b.wait(time.Minute, "the original", linkedAt("a", addrA))
			})
		})
	}
}

func TestProcessAnnouncement(t *testing.T) {
	p, moved := newProcess(Config{Advertise: addrA, LastRun: earlierRun(addrA)})
	if got := parseProcess(p.announce(), time.Time{}); got != p || p.previous == "" || moved {
		t.Errorf("%s is read as %+v; moved = %t", p.announce(), got, moved)
	}
	for _, text := range []string{"", "h3", "process/2/" + p.id + "/", "process/1/xy/1", "1 short " + addrB, "2 " + p.id + " " + addrB} {
		if got := parseProcess(text, time.Time{}); got != (process{}) || got.follows(got) {
			t.Errorf("%q is read as %+v", text, got)
		}
		if got, moved := newProcess(Config{LastRun: text}); got.previous != "" || moved {
			t.Errorf("the record %q is read as %+v", text, got)
		}
	}
}
