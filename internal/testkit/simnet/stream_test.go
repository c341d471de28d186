package simnet

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/nettest"
)

// connected returns both ends of a stream between the hosts of addrA and addrB.
func connected(t *testing.T, n *Net) (a, b net.Conn) {
	t.Helper()
	l := n.Listen(addrB)
	a, err := n.Dial(t.Context(), "10.0.0.1", addrB)
	if err != nil {
		t.Fatal(err)
	}
	b, err = l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	return a, b
}

// TestStreamIsAConnection asks of a stream what each net.Conn must do, in real time.
func TestStreamIsAConnection(t *testing.T) {
	nettest.TestConn(t, func() (a, b net.Conn, stop func(), err error) {
		a, b = connected(t, makeNet(t, Options{}))
		return a, b, func() { _ = a.Close(); _ = b.Close() }, nil
	})
}

// TestStreamsMeetWhatPacketsDo sends a text over networks that lose much of it, or all for a
// while: it comes whole and in order, and later.
func TestStreamsMeetWhatPacketsDo(t *testing.T) {
	const trip = 100 * time.Millisecond // one way
	text := bytes.Repeat([]byte("0123456789"), 100_000)
	for _, x := range []struct {
		name         string
		noise        Noise
		cut          time.Duration
		least, limit time.Duration
	}{
		{"quiet", Noise{}, 0, trip, 4 * trip},
		{"lossy", Noise{Loss: 0.05, Corrupt: 0.05, Jitter: trip}, 0, 10 * trip, 10 * time.Minute},
		{"cut", Noise{}, time.Minute, time.Minute, 2*time.Minute + trip},
	} {
		t.Run(x.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := New(t, Options{Seed: 1, Latency: func(netip.Addr, netip.Addr) time.Duration { return trip }})
				a, b := connected(t, n)
				n.Make(x.noise)
				if x.cut > 0 {
					n.Cut([]string{"10.0.0.1"}, []string{"10.0.0.2"})
					time.AfterFunc(x.cut, n.Heal)
				}
				began := time.Now()
				go func() {
					_, _ = a.Write(text)
					_ = a.Close()
				}()
				got, err := io.ReadAll(b)
				if err != nil || !bytes.Equal(got, text) {
					t.Errorf("%d bytes came of %d, and %v", len(got), len(text), err)
				}
				if took := time.Since(began); took < x.least || took > x.limit {
					t.Errorf("they took %v, not %v to %v", took, x.least, x.limit)
				}
				_ = b.Close()
			})
		})
	}
}

// TestStreamsBreak has nothing get through for ever, a host lose its power, and one come
// back that knows nothing of its streams.
func TestStreamsBreak(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(t, Options{})
		fails := func(c net.Conn, want error) {
			t.Helper()
			_, _ = c.Write([]byte("x"))
			if _, err := c.Read(make([]byte, 1)); !errors.Is(err, want) {
				t.Errorf("the error is %v, not %v", err, want)
			}
			_ = c.Close()
		}
		a, b := connected(t, n)
		n.Cut([]string{"10.0.0.1"}, []string{"10.0.0.2"})
		began := time.Now()
		fails(a, syscall.ETIMEDOUT)
		if took := time.Since(began); took < givesUp || took > givesUp+2*mostRTO {
			t.Errorf("it took %v", took)
		}
		n.Heal()
		fails(b, syscall.ECONNRESET)

		a, b = connected(t, n)
		n.PowerOff("10.0.0.2")
		fails(b, net.ErrClosed)
		_, _ = a.Write([]byte("x"))
		_ = a.SetReadDeadline(time.Now().Add(time.Minute))
		if _, err := a.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("a host without power says %v", err)
		}
		soon, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := n.Dial(soon, "10.0.0.1", addrB); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("and who connects is told %v", err)
		}
		l := n.Listen(addrB)
		_ = a.SetReadDeadline(time.Time{})
		fails(a, syscall.ECONNRESET)
		_ = l.Close()
		if _, err := n.Dial(t.Context(), "10.0.0.1", addrB); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("where nobody listens, who connects is told %v", err)
		}
	})
}

// TestStreamsAreBounded writes to somebody who does not read.
func TestStreamsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := connected(t, New(t, Options{}))
		_ = a.SetWriteDeadline(time.Now().Add(time.Second))
		written, err := a.Write(make([]byte, 2*window))
		if written != window || !errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("%d bytes were written, and %v", written, err)
		}
		_, _ = a.Close(), b.Close()
	})
}
