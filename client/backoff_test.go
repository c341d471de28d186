package client

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/wire"
)

// The slower a refusal is, the rarer a client's attempts are. A timeout does not have that effect,
// because it says nothing about load.
func TestSlowRefusalsSpreadAttempts(t *testing.T) {
	refused := &quic.TransportError{Remote: true, ErrorCode: quic.ConnectionRefused}
	for name, test := range map[string]struct {
		err        error
		took, mean time.Duration // of an attempt, and of the delay after it
	}{
		"dead node":            {syscall.ECONNREFUSED, time.Millisecond, reconnectMax * 3 / 4},
		"busy node":            {refused, time.Millisecond, busyMax / 2},
		"busy node, over TCP":  {errHandshakeClosed, time.Millisecond, busyMax / 2},
		"overloaded machine":   {syscall.ECONNREFUSED, 2 * time.Second, 2300 * time.Millisecond},
		"overrun timeout":      {context.DeadlineExceeded, maxDialTimeout + time.Second, busyMax / 2},
		"network without path": {context.DeadlineExceeded, 2 * time.Second, reconnectMax * 3 / 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			const attempts = 2000
			ctx, cancel := context.WithCancel(t.Context())
			began, n := time.Now(), 0
			_, _ = dial(ctx, Config{Addrs: []string{"a:1"}, Token: token}, func(context.Context, string) (*conn, error) {
				time.Sleep(test.took)
				if n++; n == attempts {
					cancel()
				}
				return nil, test.err
			})
			if mean := time.Since(began)/attempts - test.took; (mean - test.mean).Abs() > test.mean/8 {
				t.Errorf("%s: the mean delay is %v, want about %v", name, mean, test.mean)
			}
		})
	}
}

// The failures during an outage do not lengthen the wait for a node that is back but busy.
func TestBusyBackoffStartsAnew(t *testing.T) {
	for range 20 {
		b := backoff{tries: 100}
		if wait := b.next(errHandshakeClosed); wait > busyMin {
			t.Fatalf("the first wait is %v", wait)
		}
	}
}

func TestTimeoutsAfterARefusalKeepTheBusyBackoff(t *testing.T) {
	var b backoff
	b.next(&quic.TransportError{Remote: true, ErrorCode: quic.ConnectionRefused})
	if b.next(context.DeadlineExceeded); b.busyTries != 2 {
		t.Errorf("a refusal and a timeout count as %d busy rounds", b.busyTries)
	}
	if wait := b.next(syscall.ECONNREFUSED); wait > reconnectMax {
		t.Errorf("the wait for a node that is down is %v", wait)
	}
}

func TestFirstAttemptsThroughAProxyAreQuick(t *testing.T) {
	for range 20 {
		var b backoff
		var total time.Duration
		for range proxyTries {
			total += b.next(errHandshakeClosed)
		}
		if total > 7*reconnectMin {
			t.Fatalf("the first waits take %v", total)
		}
	}
}

// QUIC clients that fell silent together ping at different times, and then no more often than others.
func TestIdlePingsOverQUICAreSpreadOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const clients = 100
		w := newFakeCluster(t)
		overQUIC := func(ctx context.Context, addr string) (*conn, error) {
			c, err := w.connect(ctx, addr)
			c.path = func() pathStats { return pathStats{} }
			return c, err
		}
		for range clients {
			c, err := dial(t.Context(), Config{Addrs: []string{"a:1"}, Token: token}, overQUIC)
			if err != nil {
				t.Fatal(err)
			}
			defer c.Close()
		}
		pingsAfter := func(d time.Duration) int {
			time.Sleep(d)
			synctest.Wait()
			return len(receivedFrames(w, (*wire.Frame).GetPing))
		}
		none, some := pingsAfter(heartbeat), pingsAfter((keepAlive-heartbeat)/2)
		all, later := pingsAfter((keepAlive-heartbeat)/2), pingsAfter(5*keepAlive)
		if got, want := [3]int{none, all, later}, [3]int{0, clients, 6 * clients}; got != want {
			t.Errorf("pings after 2 s, 10 s and a minute: %v, want %v", got, want)
		}
		if some < clients/5 || some > clients*4/5 {
			t.Errorf("%d of %d clients have pinged after 6 s", some, clients)
		}
	})
}

// A refusingServer has no WebSocket, and on request closes connections after their ClientHello.
type refusingServer struct {
	cfg              Config
	addr             string
	closing, resumed atomic.Bool
	status           atomic.Int64
}

func newRefusingServer(t *testing.T) *refusingServer {
	s := new(refusingServer)
	s.status.Store(http.StatusNotFound)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.resumed.Store(r.TLS.DidResume)
		w.WriteHeader(int(s.status.Load()))
	}))
	cert, roots := certificate(t)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{cert}}
	server.TLS.GetConfigForClient = func(h *tls.ClientHelloInfo) (*tls.Config, error) {
		if s.closing.Load() {
			return nil, errors.Join(io.EOF, h.Conn.Close())
		}
		return nil, nil
	}
	server.StartTLS()
	t.Cleanup(server.Close)
	s.addr, s.cfg = server.Listener.Addr().String(), Config{RootCAs: roots, Transport: WebSocket}
	s.cfg.setDefaults()
	return s
}

func TestWebSocketRefusalsMeanBusy(t *testing.T) {
	s := newRefusingServer(t)
	for status, want := range map[int]bool{
		http.StatusTooManyRequests: true, http.StatusServiceUnavailable: true, http.StatusBadGateway: false,
	} {
		s.status.Store(int64(status))
		if _, err := s.cfg.connect(t.Context(), s.addr); busy(err) != want {
			t.Errorf("status %d: busy(%v) = %v", status, err, !want)
		}
	}
	s.closing.Store(true)
	if _, err := s.cfg.connect(t.Context(), s.addr); !busy(err) {
		t.Errorf("a closed connection does not count as busy: %v", err)
	}
}

func TestTicketOutlastsRefusedHandshakes(t *testing.T) {
	s := newRefusingServer(t)
	resumesAfter := func(refusals int) bool {
		for left := refusals; left >= 0; left-- {
			s.closing.Store(left > 0)
			_, _ = s.cfg.connect(t.Context(), s.addr) // there is no WebSocket
		}
		return s.resumed.Load()
	}
	if resumesAfter(0) {
		t.Error("the first connection was resumed")
	}
	for range 2 {
		if !resumesAfter(maxTicketFailures - 1) {
			t.Error("refusals made the client drop its ticket")
		}
	}
	if resumesAfter(maxTicketFailures) {
		t.Error("the client keeps a ticket with which all handshakes fail")
	}
}
