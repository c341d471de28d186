package mesh

import (
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/internal/testkit/simnet"
)

// A link moves to the best relay whichever direction breaks and whichever end is sending, and returns
// after the repair. Placement keeps seeing the direct distance.
func TestDetourAroundBrokenPath(t *testing.T) {
	a, b := []string{hostOf('a')}, []string{hostOf('b')}
	for name, breakPath := range map[string]func(*square){
		"both ways":                   func(s *square) { s.a.chatter("b"); s.cut("ab") },
		"both ways, acceptor sends":   func(s *square) { s.b.chatter("a"); s.cut("ab") },
		"from the dialer":             func(s *square) { s.a.chatter("b"); s.net.CutOneWay(a, b) },
		"to the dialer":               func(s *square) { s.a.chatter("b"); s.net.CutOneWay(b, a) },
		"from the dialer, it listens": func(s *square) { s.b.chatter("a"); s.net.CutOneWay(a, b) },
		"to the dialer, it listens":   func(s *square) { s.b.chatter("a"); s.net.CutOneWay(b, a) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSquare(t, nil)
				began := time.Now()
				breakPath(s)
				s.expectPath("through c", 4*time.Second)
				t.Logf("moved after %v", time.Since(began))
				time.Sleep(time.Minute)
				s.b.checkEcho("a", 260*time.Millisecond)
				if m, _ := s.a.View().Member("b"); m.State != Alive || m.RTT < 240*time.Millisecond || m.Distance != 200*time.Millisecond {
					t.Errorf("b is %v, with a round trip of %v and a distance of %v", m.State, m.RTT, m.Distance)
				}
				if s.c.Stats().ForwardedBytes == 0 {
					t.Error("the relay has counted nothing")
				}
				s.net.Heal()
				s.expectPath(PathUDP, minReturnDelay+3*time.Second)
				if n := s.a.detoursTo("b"); n != 1 {
					t.Errorf("%d detours", n)
				}
			})
		})
	}
}

// A link returns to a repaired path even if its detour is faster.
func TestReturnFromFasterDetour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSquare(t, nil)
		s.mu.Lock()
		s.extra["ac"], s.extra["bc"] = -30*time.Millisecond, -30*time.Millisecond
		s.mu.Unlock()
		s.a.chatter("b")
		s.cut("ab")
		s.expectPath("through c", 4*time.Second)
		s.net.Heal()
		s.expectPath(PathUDP, minReturnDelay+3*time.Second)
	})
}

func TestLastingDetourCountsAsDistance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSquare(t, nil)
		s.cut("ab")
		time.Sleep(lastingDetour + time.Minute)
		if m, _ := s.a.View().Member("b"); m.Path != "through c" || m.Distance < 240*time.Millisecond {
			t.Errorf("the path is %q, and the distance %v", m.Path, m.Distance)
		}
	})
}

// A node that restarts while the path is broken is linked through a relay.
func TestDetourWithoutLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSquare(t, nil)
		s.b.kill()
		s.cut("ab")
		s.b = start(t, s.config("b", addrB, addrC), echoes)
		s.expectPath("through c", 20*time.Second)
		s.b.checkEcho("a", time.Second)
	})
}

// The link survives the loss of its relay, however that goes.
func TestDetourChangesItsRelay(t *testing.T) {
	for name, lose := range map[string]func(*square){
		"dies":           func(s *square) { s.c.kill() },
		"loses a path":   func(s *square) { s.cut("bc") },
		"drains":         func(s *square) { s.c.SetDraining(true) },
		"becomes lossy":  func(s *square) { s.setLoss("bc", 0.3); s.setLoss("cd", 0.3); time.Sleep(2 * time.Minute) },
		"is not trusted": func(s *square) { s.a.Admit(Admission{Revoked: map[string]bool{"c": true}}) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSquare(t, nil)
				s.a.chatter("b")
				s.cut("ab")
				s.expectPath("through c", 4*time.Second)
				time.Sleep(10 * time.Second)
				link := s.a.table.to("b")
				lose(s)
				s.expectPath("through d", 5*time.Second)
				s.a.checkEcho("b", 3*time.Second)
				if s.a.table.to("b") != link {
					t.Error("the link was replaced")
				}
			})
		})
	}
}

func TestNoForwarding(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSquare(t, func(cfg *Config) { cfg.NoForwarding = cfg.Node == "c" })
		s.a.chatter("b")
		s.cut("ab")
		s.expectPath("through d", 5*time.Second)
		s.a.tunnels.sendPathMessage("b", "c", pathMessage{kind: pathBroken})
		time.Sleep(time.Second)
		if stats := s.c.Stats(); stats.ForwardedBytes != 0 || stats.ForwardRefused != 1 {
			t.Errorf("c has forwarded %d bytes and refused %d packets", stats.ForwardedBytes, stats.ForwardRefused)
		}
	})
}

// A path that keeps failing moves the link only a few times.
func TestDetourDoesNotFlap(t *testing.T) {
	for _, period := range []time.Duration{3 * time.Second, 20 * time.Second, time.Minute} {
		synctest.Test(t, func(t *testing.T) {
			s := newSquare(t, nil)
			s.a.chatter("b")
			s.net.Flap([]string{hostOf('a')}, []string{hostOf('b')}, period)
			time.Sleep(10 * time.Minute)
			if n := s.a.detoursTo("b"); n == 0 || n > 3 {
				t.Errorf("%d detours with a period of %v", n, period)
			}
			s.net.Heal()
			s.expectPath(PathUDP, maxReturnDelay)
		})
	}
}

// A link leaves a path that works only for a clearly better one, and returns after the repair.
func TestDetourAroundPoorPath(t *testing.T) {
	for name, c := range map[string]struct {
		harm func(*square)
		want string
	}{
		"heavy loss": {func(s *square) { s.setLoss("ab", 0.2) }, "through c"},
		"light loss": {func(s *square) { s.setLoss("ab", 0.01) }, PathUDP},
		"delay": {func(s *square) {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.extra["ab"] = 200 * time.Millisecond
		}, "through c"},
		"loss at the peer": {func(s *square) {
			s.setLoss(hostOf('b'), 0.08)
		}, PathUDP},
		"loss on all paths": {func(s *square) { s.net.Make(simnet.Noise{Loss: 0.05}) }, PathUDP},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSquare(t, nil)
				for _, to := range []string{"b", "c", "d"} {
					s.a.chatter(to)
				}
				// QUIC counts a loss only if a later packet reveals it. The relay must therefore send
				// more often than its round trip, or its leg would seem to lose nothing.
				for range 4 {
					s.c.chatter("b")
					time.Sleep(50 * time.Millisecond)
				}
				s.d.chatter("b")
				c.harm(s)
				time.Sleep(10 * time.Minute)
				s.expectPath(c.want, 0)
				if n := s.a.detoursTo("b"); n > 2 {
					t.Errorf("%d detours", n)
				}
				s.net.Make(simnet.Noise{})
				s.mu.Lock()
				clear(s.lines)
				clear(s.extra)
				s.mu.Unlock()
				s.expectPath(PathUDP, 2*maxReturnDelay)
			})
		})
	}
}

// A snapshot through a relay is bounded, and hardly delays the relay's own messages on the same line.
func TestForwardingSparesTheRelay(t *testing.T) {
	for name, limit := range map[string]int{"default": 0, "limited": 100_000} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSquare(t, func(cfg *Config) { cfg.ForwardRate, cfg.NoForwarding = limit, cfg.Node == "d" })
				s.setLine("bc", simnet.Line{Rate: 500_000, Queue: 500_000})
				s.a.chatter("b")
				s.cut("ab")
				s.expectPath("through c", 4*time.Second)
				snapshot, err := s.a.Open(t.Context(), "b", StreamSnapshot)
				if err != nil {
					t.Fatal(err)
				}
				defer snapshot.Close()
				go func() { _, _ = snapshot.Write(make([]byte, 32<<20)) }()
				const seconds = 30
				var slowest time.Duration
				for end := time.Now().Add(seconds * time.Second); time.Now().Before(end); {
					began := time.Now()
					s.c.checkEcho("b", time.Second)
					slowest = max(slowest, time.Since(began))
				}
				perSecond := int(s.c.Stats().ForwardedBytes) / seconds
				t.Logf("%d bytes/s are forwarded, and the relay's slowest round trip takes %v", perSecond, slowest)
				if perSecond < 30_000 || limit > 0 && perSecond > limit*11/10 || slowest > 360*time.Millisecond {
					t.Fail()
				}
			})
		})
	}
}

// Where only UDP is blocked between two nodes, TCP replaces the detour.
func TestCarrierReplacesDetour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tcp := &overTCP{nodes: make(map[string]*node)}
		s := newSquare(t, func(cfg *Config) { *cfg = tcp.config(*cfg) })
		tcp.add(addrB, s.b)
		s.a.chatter("b")
		s.cut("ab")
		s.expectPath("through c", 4*time.Second)
		s.expectPath(PathTCP, udpDeadAfter+5*time.Second)
		s.net.Heal()
		s.expectPath(PathUDP, 2*udpRetryInterval)
	})
}

// The link to a node that hears nothing is silent at both ends, although that node still sends.
func TestDeafNodeIsSilent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSquare(t, nil)
		s.b.chatter("a")
		time.Sleep(time.Second)
		s.net.CutOneWay([]string{hostOf('a'), hostOf('c'), hostOf('d')}, []string{hostOf('b')})
		s.a.wait(2500*time.Millisecond, "b is silent", func(v *View) bool { m, _ := v.Member("b"); return m.Silent })
	})
}

// pausedConn is the socket of a process that can be paused. What arrives meanwhile waits for it.
type pausedConn struct {
	net.PacketConn
	until *atomic.Pointer[time.Time]
}

func (c pausedConn) wait() {
	if until := c.until.Load(); until != nil {
		time.Sleep(time.Until(*until))
	}
}

func (c pausedConn) ReadFrom(p []byte) (int, net.Addr, error) {
	defer c.wait()
	return c.PacketConn.ReadFrom(p)
}

func (c pausedConn) WriteTo(p []byte, to net.Addr) (int, error) {
	if until := c.until.Load(); until != nil && time.Now().Before(*until) {
		return len(p), nil
	}
	return c.PacketConn.WriteTo(p, to)
}

// A node that pauses for a moment keeps its direct links.
func TestPauseCausesNoDetour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		until := new(atomic.Pointer[time.Time])
		s := newSquare(t, func(cfg *Config) {
			if cfg.Node == "b" {
				cfg.Conn = pausedConn{cfg.Conn, until}
			}
		})
		s.a.chatter("b")
		for range 10 {
			time.Sleep(10*time.Second + 30*time.Millisecond)
			until.Store(new(time.Now().Add(2200 * time.Millisecond)))
		}
		time.Sleep(10 * time.Second)
		if n := s.a.detoursTo("b"); n > 0 {
			t.Errorf("%d detours", n)
		}
	})
}

// Only the other end of a link can move it, and only once with each message.
func TestForgedPathMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSquare(t, nil)
		stranger := s.net.Conn("10.0.0.9:9")
		to := s.b.table.to("a").conn.RemoteAddr()
		message := append(pathMessage{kind: pathSilent, id: 1 << 40}.encode(), 1, 'b')
		for _, tail := range []string{"", strings.Repeat("x", pathTagBytes)} {
			_, _ = stranger.WriteTo(append(message, tail...), to)
		}
		_, _ = stranger.WriteTo([]byte{pathPacket}, to)
		time.Sleep(5 * time.Second)
		state := &s.a.table.to("b").state
		if _, unheard, _ := state.times(); !unheard.IsZero() || s.a.detoursTo("b") > 0 {
			t.Error("a forged probe was accepted")
		}
		probe := pathMessage{kind: pathSilent, id: 1 << 40}
		if !state.isNewProbe(probe) || state.isNewProbe(probe) {
			t.Error("a probe is not accepted exactly once")
		}
	})
}
