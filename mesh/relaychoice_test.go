package mesh

import (
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"
)

// load makes a send 12 kB/s to b, which echoes them, until stop is called.
func (s *square) load() (stop func()) {
	ctx, stop := context.WithCancel(s.t.Context())
	stream, err := s.a.Open(ctx, "b", StreamRelay)
	if err != nil {
		s.t.Fatal(err)
	}
	go func() { _, _ = io.Copy(io.Discard, stream) }()
	go func() {
		defer stream.Close()
		for ; err == nil && ctx.Err() == nil; sleep(ctx, time.Second) {
			_, err = stream.Write(make([]byte, 12_000))
		}
	}()
	return stop
}

// expectToStay fails if the link from a to b uses another path at any time within d.
func (s *square) expectToStay(path string, d time.Duration) {
	s.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(time.Second) {
		if m, _ := s.a.View().Member("b"); m.Path != path {
			s.t.Fatalf("the path is %q, want %q", m.Path, path)
		}
	}
}

// limitedSquare has a link from a to b through c, and relays with these limits.
func limitedSquare(t *testing.T, limits map[string]int) *square {
	s := newSquare(t, func(cfg *Config) { cfg.ForwardRate = limits[cfg.Node] })
	s.a.chatter("b")
	s.cut("ab")
	s.expectPath("through c", 4*time.Second)
	return s
}

// The link stays away from the nearer relay for as long as it would fill it again.
func TestDetourLeavesFullRelay(t *testing.T) {
	const comparisons = (betterRelayRounds + 2) * qualityInterval
	synctest.Test(t, func(t *testing.T) {
		s := limitedSquare(t, map[string]int{"c": 20_000})
		s.expectToStay("through c", comparisons)
		stop := s.load()
		s.expectPath("through d", comparisons)
		s.expectToStay("through d", 2*comparisons)
		stop()
		s.expectPath("through c", 2*comparisons)
	})
}

func TestDetourPrefersFullRelayToSmallerOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := limitedSquare(t, map[string]int{"c": 20_000, "d": 10_000})
		defer s.load()()
		s.expectToStay("through c", 2*time.Minute)
		if s.c.Stats().ForwardRefused == 0 {
			t.Error("the relay was never full")
		}
	})
}

// A relay of release 0.7.0 reports no spare rate, which must not count as none.
func TestRelayWithoutSpareRateIsNotFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSquare(t, nil)
		echoes := make(chan echoed, 1)
		echo := pathMessage{kind: pathEcho, id: s.a.pendingProbes.add("b", echoes)}
		s.a.tunnels.receivePathMessage("b", "c", echo.encode())
		if offer := s.a.offer("b", <-echoes); offer.cost != 0 {
			t.Errorf("got %+v", offer)
		}
	})
}

// A link whose relay fails does not wait for the end of its return delay.
func TestDetourReturnsWhenRelayFails(t *testing.T) {
	distrust := func(s *square) { s.a.Admit(Admission{Revoked: map[string]bool{"c": true}}) }
	for name, c := range map[string]struct {
		onlyRelay, slow bool // c is the only relay; the direct path is repaired, but slow
		lose            func(*square)
		want            string
	}{
		"only relay dies":            {onlyRelay: true, lose: func(s *square) { s.c.kill() }, want: PathUDP},
		"only relay drains":          {onlyRelay: true, lose: func(s *square) { s.c.SetDraining(true) }, want: PathUDP},
		"good path or another relay": {lose: distrust, want: PathUDP},
		"slow path or another relay": {slow: true, lose: distrust, want: "through d"},
		"slow path or nothing":       {onlyRelay: true, slow: true, lose: distrust, want: PathUDP},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSquare(t, func(cfg *Config) { cfg.NoForwarding = c.onlyRelay && cfg.Node == "d" })
				s.a.chatter("b")
				s.cut("ab")
				s.expectPath("through c", 4*time.Second)
				time.Sleep(2 * qualityInterval)
				if c.slow {
					s.mu.Lock()
					s.extra["ab"] = 150 * time.Millisecond
					s.mu.Unlock()
				}
				s.net.Heal()
				time.Sleep(3 * time.Second)
				began := time.Now()
				c.lose(s)
				s.expectPath(c.want, stallTimeout-time.Since(began))
				t.Logf("moved after %v", time.Since(began))
				s.expectToStay(c.want, 5*time.Second)
			})
		})
	}
}
