package edge

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"math/big"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/wire"
)

// A stallingSocket stops receiving once now is set.
type stallingSocket struct {
	net.PacketConn
	now    atomic.Bool
	closed chan struct{}
}

func (d *stallingSocket) ReadFrom(p []byte) (int, net.Addr, error) {
	if d.now.Load() {
		<-d.closed
		return 0, nil, net.ErrClosed
	}
	return d.PacketConn.ReadFrom(p)
}

func (d *stallingSocket) SetReadBuffer(int) error  { return nil }
func (d *stallingSocket) SetWriteBuffer(int) error { return nil }

func udp(t *testing.T) net.PacketConn {
	t.Helper()
	c, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// eventsToPeer connects a peer with a window of 1 GiB, and opens a stream of events to it.
func eventsToPeer(t *testing.T) (events *quicEvents, conn, peerConn *quic.Conn, socket *stallingSocket) {
	t.Helper()
	_, secret, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), NotAfter: time.Now().Add(time.Hour), DNSNames: []string{"node"}}
	cert, err := x509.CreateCertificate(rand.Reader, template, template, secret.Public(), secret)
	if err != nil {
		t.Fatal(err)
	}
	node := &quic.Transport{Conn: udp(t)}
	t.Cleanup(func() { _ = node.Close(); _ = node.Conn.Close() })
	l, err := node.Listen(&tls.Config{Certificates: []tls.Certificate{{Certificate: [][]byte{cert}, PrivateKey: secret}}, NextProtos: []string{"im/1"}}, nil)
	if err != nil {
		t.Fatal(err)
	}
	socket = &stallingSocket{PacketConn: udp(t), closed: make(chan struct{})}
	peer := &quic.Transport{Conn: socket}
	t.Cleanup(func() { close(socket.closed); _ = socket.Close(); _ = peer.Close() })
	const window = 1 << 30
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dialled := make(chan error, 1)
	go func() {
		var err error
		peerConn, err = peer.Dial(ctx, node.Conn.LocalAddr(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"im/1"}}, &quic.Config{
			InitialStreamReceiveWindow: window, MaxStreamReceiveWindow: window,
			InitialConnectionReceiveWindow: window, MaxConnectionReceiveWindow: window,
		})
		dialled <- err
	}()
	conn, err = l.Accept(ctx)
	if err != nil {
		t.Fatal(err)
	}
	if err := <-dialled; err != nil {
		t.Fatal(err)
	}
	s, err := newQUICConn(conn).events(ctx)
	if err != nil {
		t.Fatal(err)
	}
	return s.(*quicEvents), conn, peerConn, socket
}

// The data queued without blocking is bounded, even if the peer offers a 1 GiB window and
// acknowledges nothing.
func TestGiantWindowIsNotFilled(t *testing.T) {
	s, conn, _, socket := eventsToPeer(t)
	socket.now.Store(true)
	took, sent := 0, make(chan error, 1)
	for frame := make([]byte, wire.Headroom+1000); ; took += 1000 {
		done, err := s.Send(frame, func(err error) { sent <- err })
		if err != nil {
			t.Fatal(err)
		}
		if !done {
			break
		}
		if took > 4*maxQueuedBytes {
			t.Fatalf("%d bytes were taken without waiting", took)
		}
	}
	if took > maxQueuedBytes {
		t.Errorf("%d bytes were taken without waiting", took)
	}
	_ = conn.CloseWithError(0, "")
	<-sent
}

// Writes above the size of a pooled frame must not go through TryWriteAll, and the caller may
// overwrite its buffer at once.
func TestLargeWritesBypassTheQueueInOrder(t *testing.T) {
	s, _, peer, _ := eventsToPeer(t)
	sizes := []int{1, maxQueuedWrite, maxQueuedWrite + 1, 100, 4096, 4097, 64 << 10, 7}
	var want []byte
	for i, size := range sizes {
		want = append(want, bytes.Repeat([]byte{byte(i + 1)}, size)...)
	}
	got, read := make([]byte, len(want)), make(chan error, 1)
	go func() {
		stream, err := peer.AcceptUniStream(t.Context())
		if err == nil {
			_, err = io.ReadFull(stream, got)
		}
		read <- err
	}()
	sent := make(chan error, 1)
	for i, size := range sizes {
		buf := bytes.Repeat([]byte{byte(i + 1)}, wire.Headroom+size)
		done, err := s.Send(buf, func(err error) { sent <- err })
		clear(buf)
		if done != (size <= maxQueuedWrite) {
			t.Errorf("a write of %d bytes: done is %v", size, done)
		}
		if !done {
			err = <-sent
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	if err := <-read; err != nil || !bytes.Equal(got, want) {
		t.Errorf("the peer read other bytes than were sent: %v", err)
	}
}

func TestPooledCopiesWasteLessThanHalf(t *testing.T) {
	for _, size := range []int{64 << 10, 1, 2, 3, 2048, 2049, 2048} {
		b := copyToPooled(make([]byte, size))
		if len(*b) != size || cap(*b) >= 2*size {
			t.Errorf("%d bytes: length %d, capacity %d", size, len(*b), cap(*b))
		}
		releasePooled(b)
	}
}
