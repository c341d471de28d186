package simnet

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/qlog"
	"github.com/quic-go/quic-go/qlogwriter"
)

func TestAdvanceClockKeepsQUICFromSpinning(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		AdvanceClock(t)
		if spinsAfterLostPathProbe(t) {
			t.Error("the server's loss timer fires without end")
		}
	})
}

// The control: the same packets do stop a bubble whose clock is in the year 2000.
func TestQUICSpinsWithoutAdvanceClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		if !spinsAfterLostPathProbe(t) {
			t.Error("quic-go no longer spins with negative timestamps: AdvanceClock can be removed")
		}
	})
}

// spinsAfterLostPathProbe makes a server probe an address that is gone, has its next packet
// acknowledged and loses the one after, so that a probe timeout expires while the path probe is
// outstanding. It reports whether the server's loss timer then spins.
func spinsAfterLostPathProbe(t *testing.T) bool {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	n := New(t, Options{})
	public, private, err := ed25519.GenerateKey(nil)
	check(err)
	template := &x509.Certificate{DNSNames: []string{"server"}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, private)
	check(err)
	cert, err := x509.ParseCertificate(der)
	check(err)
	roots := x509.NewCertPool()
	roots.AddCert(cert)

	detector := &spinDetector{spins: make(chan struct{})}
	listener, err := quic.Listen(n.Conn("10.0.0.1:7400"),
		&tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: private}}, NextProtos: []string{"test"}},
		&quic.Config{EnableDatagrams: true, Tracer: func(context.Context, bool, quic.ConnectionID) qlogwriter.Trace { return detector }})
	check(err)
	defer listener.Close()
	socket := &strayConn{Conn: n.Conn("10.0.0.2:9000"), other: n.Conn("10.0.0.3:9000")}
	transport := &quic.Transport{Conn: socket}
	defer transport.Close()
	client, err := transport.Dial(t.Context(), listener.Addr(),
		&tls.Config{RootCAs: roots, ServerName: "server", NextProtos: []string{"test"}}, &quic.Config{EnableDatagrams: true})
	check(err)
	server, err := listener.Accept(t.Context())
	check(err)
	defer server.CloseWithError(0, "")
	time.Sleep(time.Second) // all of the handshake is acknowledged

	socket.stray.Store(true)
	check(client.SendDatagram([]byte("from the other address")))
	_, err = server.ReceiveDatagram(t.Context())
	check(err)
	check(server.SendDatagram([]byte("acknowledged")))
	time.Sleep(100 * time.Millisecond)
	n.Cut([]string{"10.0.0.1"}, []string{"10.0.0.2"})
	check(server.SendDatagram([]byte("lost")))
	select {
	case <-detector.spins:
		return true
	case <-time.After(2 * time.Second):
		return false
	}
}

// strayConn sends one packet from another address when stray is set, as when a packet from a
// client's former address arrives late. Nothing reads what is sent to that address.
type strayConn struct {
	*Conn
	other *Conn
	stray atomic.Bool
}

func (c *strayConn) WriteTo(p []byte, to net.Addr) (int, error) {
	if c.stray.Swap(false) {
		return c.other.WriteTo(p, to)
	}
	return c.Conn.WriteTo(p, to)
}

// spinDetector is a qlog trace that closes spins when the loss timer has expired spinThreshold times.
type spinDetector struct {
	expired atomic.Int64
	spins   chan struct{}
}

const spinThreshold = 1000

func (d *spinDetector) AddProducer() qlogwriter.Recorder { return d }
func (d *spinDetector) SupportsSchemas(string) bool      { return true }
func (d *spinDetector) Close() error                     { return nil }

func (d *spinDetector) RecordEvent(e qlogwriter.Event) {
	if e, ok := e.(qlog.LossTimerUpdated); ok && e.Type == qlog.LossTimerUpdateTypeExpired && d.expired.Add(1) == spinThreshold {
		close(d.spins)
	}
}
