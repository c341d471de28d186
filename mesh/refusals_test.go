package mesh

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/testkit/simnet"
)

// satelliteDelay is long enough that a client retransmits before any answer arrives.
const satelliteDelay = 300 * time.Millisecond

func behindNAT(port int) net.Addr { return &net.UDPAddr{IP: net.IPv4(10, 0, 0, 3), Port: port} }

func notExempt(netip.AddrPort) bool { return false }

// farClient starts a node that counts others handshakes from one NAT, and returns the dial function
// of one more client there.
func farClient(t *testing.T, others int) (*handshakes, func(context.Context) error) {
	w := newSimCluster(t, simnet.Options{Latency: func(_, _ netip.Addr) time.Duration { return satelliteDelay }})
	cfg := w.config("m", addrA)
	cfg.Clients = greet("m")
	n := start(t, cfg)
	synctest.Wait()
	for range others {
		n.handshakes.begin(behindNAT(1), true, notExempt)
	}
	conf := &tls.Config{NextProtos: []string{ALPNClient}, ServerName: identity.ServerName(cluster), RootCAs: credentials(t, w.ca, "x").Roots}
	tr := &quic.Transport{Conn: w.net.Conn(behindNAT(2).String())}
	t.Cleanup(func() { tr.Close() })
	return &n.handshakes, func(ctx context.Context) error {
		_, err := tr.Dial(ctx, net.UDPAddrFromAddrPort(netip.MustParseAddrPort(addrA)), conf, dialConfig())
		return err
	}
}

func TestRefusedClientStartsNoHandshake(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, dial := farClient(t, handshakesShared)
		// After a Retry, the client is refused on its third trip. Its later packets find a free place.
		time.AfterFunc(3*satelliteDelay+time.Millisecond, func() { h.end(behindNAT(1)) })
		var refused *quic.TransportError
		if err := dial(t.Context()); !errors.As(err, &refused) || refused.ErrorCode != quic.ConnectionRefused {
			t.Fatalf("dial at the limit: %v", err)
		}
		time.Sleep(satelliteDelay)
		if got := h.count(); got != handshakesShared-1 {
			t.Errorf("%d handshakes in progress, want %d", got, handshakesShared-1)
		}
		time.Sleep(handshakeIdle)
		if err := dial(t.Context()); err != nil {
			t.Errorf("later dial from the same socket: %v", err)
		}
	})
}

func TestAbandonedHandshakeEndsSoonerAtBusyAddress(t *testing.T) {
	for others, want := range map[int]int{0: 1, handshakesFromRetry / 2: 0} {
		synctest.Test(t, func(t *testing.T) {
			h, dial := farClient(t, others)
			ctx, cancel := context.WithTimeout(t.Context(), satelliteDelay)
			defer cancel()
			if err := dial(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatal(err)
			}
			time.Sleep(handshakeIdle + time.Second)
			if got := h.count() - others; got != want {
				t.Errorf("beside %d others, %d abandoned handshakes remain, want %d", others, got, want)
			}
		})
	}
}

func TestRememberedRefusals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h handshakes
		for _, shared := range []net.Addr{behindNAT(1), nodeAddr("x")} {
			for h.begin(shared, true, notExempt) {
			}
			if h.end(shared); !h.begin(shared, true, notExempt) {
				t.Errorf("%v, which has many connections, is still refused", shared)
			}
		}
		exempt := func(netip.AddrPort) bool { return true }
		if h.begin(behindNAT(2), true, notExempt) || !h.begin(behindNAT(2), true, exempt) {
			t.Error("a socket must be refused until it is known as a member's")
		}
		for port := range 2 * maxRefusals {
			h.begin(behindNAT(port), true, notExempt)
		}
		if len(h.refused) > maxRefusals {
			t.Errorf("%d refusals are remembered", len(h.refused))
		}
	})
}

// Only a verified address borrows handshakes, and the others keep their shares.
func TestAddressBorrowsSpareHandshakes(t *testing.T) {
	var h handshakes
	admitted := func(host byte, verified bool) (n int) {
		for h.begin(&net.UDPAddr{IP: net.IPv4(10, 0, 0, host), Port: 1}, verified, notExempt) {
			n++
		}
		return n
	}
	if n := admitted(1, false); n != handshakesFrom {
		t.Errorf("an address that may be spoofed has %d handshakes, want %d", n, handshakesFrom)
	}
	if n, want := admitted(2, true), handshakesShared-handshakesFrom; n != want {
		t.Errorf("a verified address has %d handshakes, want %d", n, want)
	}
	if n := admitted(3, true); n != handshakesFrom {
		t.Errorf("the next address has %d handshakes, want %d", n, handshakesFrom)
	}
}
