package client

import (
	"errors"
	"net"
	"os"
	"testing"
	"time"

	"github.com/gobwas/ws"
)

// deadlineConn is a connection that only enforces its write deadline.
type deadlineConn struct {
	net.Conn
	until time.Time
	wrote int
}

func (b *deadlineConn) SetWriteDeadline(t time.Time) error { b.until = t; return nil }

func (b *deadlineConn) Write(p []byte) (int, error) {
	if b.until.Before(time.Now()) {
		return 0, os.ErrDeadlineExceeded
	}
	b.wrote += len(p)
	return len(p), nil
}

// A pong must not inherit the expired deadline of the session's last write, because a TLS
// connection is unusable after a write has timed out.
func TestPongSetsItsOwnDeadline(t *testing.T) {
	conn := &deadlineConn{}
	s := &webSocket{Conn: conn, idleTimeout: idleTimeout(0)}
	_ = s.SetWriteDeadline(time.Now().Add(-time.Second))
	if _, err := s.Write([]byte("late")); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("a session's own write after its deadline: %v", err)
	}
	if err := s.frame(ws.OpPong, nil); err != nil || conn.wrote == 0 {
		t.Errorf("a pong: %v", err)
	}
}
