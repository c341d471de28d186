package edge

import (
	"bytes"
	"io"
	"net"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A write goes behind the buffered data even if the socket has space again. TLS can make such a
// write before drain runs.
func TestBufferedConnKeepsOrder(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	near, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer near.Close()
	far, err := EagerListener(l).Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer far.Close()
	e := far.(*bufferedConn)
	_ = e.Conn.(*net.TCPConn).SetWriteBuffer(64 << 10)
	e.setNonblocking()
	wrote, piece := 0, bytes.Repeat([]byte{'a'}, 64<<10)
	for e.empty() {
		if _, err := e.Write(piece); err != nil {
			t.Fatal(err)
		}
		wrote += len(piece)
	}
	got := make([]byte, wrote+1)
	read := wrote - len(piece)
	if _, err := io.ReadFull(near, got[:read]); err != nil { // frees space in the socket
		t.Fatal(err)
	}
	if _, err := e.Write([]byte{'z'}); err != nil {
		t.Fatal(err)
	}
	drained := make(chan error, 1)
	go func() { drained <- e.drain(func() error { return nil }) }()
	if _, err := io.ReadFull(near, got[read:]); err != nil {
		t.Fatal(err)
	}
	if err := <-drained; err != nil {
		t.Fatal(err)
	}
	if i := bytes.IndexByte(got, 'z'); i != wrote {
		t.Errorf("the last byte came as number %d of %d", i, len(got))
	}
}

// A handshake slot is freed by the first write or by Close, and the wait for one times out.
func TestHandshakeLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := pipes{make(chan net.Conn, 1), nil}
		l := EagerListener(from)
		limit, callers := int64(max(1, runtime.GOMAXPROCS(0)/2)), int64(4*runtime.GOMAXPROCS(0))
		var begun, late atomic.Int64
		var all []net.Conn
		call := func() {
			near, far := net.Pipe()
			go func() { _, _ = near.Read(make([]byte, 1)) }()
			from.conns <- far
			c, err := l.Accept()
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, c)
			go func() {
				if _, err := Handshake(c); err == nil {
					begun.Add(1)
				} else {
					late.Add(1)
				}
			}()
			synctest.Wait()
		}
		for range callers {
			call()
		}
		if n := begun.Load(); n != limit {
			t.Errorf("%d handshakes at once, not %d", n, limit)
		}
		if _, err := all[0].Write([]byte{1}); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		if n := begun.Load(); n != limit+1 {
			t.Errorf("%d handshakes have begun after one was answered, not %d", n, limit+1)
		}
		time.Sleep(handshakeWait)
		synctest.Wait()
		if n, m := begun.Load(), late.Load(); n != limit+1 || m != callers-limit-1 {
			t.Errorf("%d of %d handshakes have begun, and %d were late", n, callers, m)
		}
		closed := int64(0)
		for _, c := range all {
			if c.SetDeadline(time.Time{}) != nil {
				closed++
			}
		}
		if closed != late.Load() {
			t.Errorf("%d connections were closed, and %d were late", closed, late.Load())
		}
		for _, c := range all {
			_ = c.Close()
		}
		call()
		if begun.Load() != limit+2 {
			t.Error("closed connections keep their slots")
		}
		_ = all[callers].Close()
	})
}

// Handshakes above normalHandshakeRate are reported as a storm.
func TestReconnectStormIsDetected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := pipes{make(chan net.Conn, 1), nil}
		l := EagerListener(from)
		come := func(n int) (inStorm int) {
			for range n {
				_, far := net.Pipe()
				from.conns <- far
				c, err := l.Accept()
				if err != nil {
					t.Fatal(err)
				}
				storm, err := Handshake(c)
				if err != nil {
					t.Fatal(err)
				}
				if storm {
					inStorm++
				}
				_ = c.Close()
			}
			return inStorm
		}
		if n := come(normalHandshakeRate); n != 0 {
			t.Errorf("%d handshakes at the normal rate count as a storm", n)
		}
		if n := come(100); n != 100 {
			t.Errorf("%d of 100 more count as a storm", n)
		}
		time.Sleep(time.Second)
		if n := come(normalHandshakeRate); n != 0 {
			t.Errorf("%d count as a storm a second later", n)
		}
	})
}
