package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/internal/sendq"
	"github.com/starling-im/starling/wire"
)

// webSocketPath is where a node's WebSocket is; see package edge.
const webSocketPath = "/ws?split=true"

var errHandshakeClosed = errors.New("the connection was closed during the handshake")

// connectWebSocket is connectQUIC over TCP: commands and events share one stream.
func (c Config) connectWebSocket(ctx context.Context, addr, resolved string) (*conn, error) {
	tc := c.tls(addr, "http/1.1")
	tcp := new(tcpConn)
	d := ws.Dialer{
		Protocols: []string{wire.WebSocketProtocol},
		NetDial:   func(ctx context.Context, _, _ string) (net.Conn, error) { return c.dialTCP(ctx, resolved) },
		TLSClient: func(raw net.Conn, _ string) net.Conn {
			tcp.Conn = raw
			return tls.Client(tcp, tc)
		},
	}
	raw, early, hs, err := d.Dial(ctx, "wss://"+addr+webSocketPath)
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) {
		return nil, fmt.Errorf("%w: %w", errHandshakeClosed, err)
	}
	if err != nil {
		return nil, err
	}
	if hs.Protocol != wire.WebSocketProtocol {
		_ = raw.Close()
		return nil, fmt.Errorf("client: %s does not support the subprotocol %s", addr, wire.WebSocketProtocol)
	}
	s := &webSocket{Conn: raw, in: raw, idleTimeout: idleTimeout(c.Heartbeat)}
	if early != nil {
		b, _ := early.Peek(early.Buffered())
		s.in = io.MultiReader(bytes.NewReader(bytes.Clone(b)), raw)
		ws.PutReader(early)
	}
	return &conn{commands: s, tcp: tcp, close: func() { _ = raw.Close() }}, nil
}

// A tcpConn is the connection below TLS, where progress shows before a record is complete.
type tcpConn struct {
	net.Conn
	bytesRead atomic.Uint64
	stall     sendq.StallTimer
}

func (c *tcpConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.bytesRead.Add(uint64(n))
	return n, err
}

func (c *tcpConn) Write(p []byte) (int, error) { return c.stall.Write(c.Conn, p) }

func (c *tcpConn) SetWriteDeadline(t time.Time) error { return c.stall.SetDeadline(c.Conn, t) }

// webSocket is a connection over WebSocket (RFC 6455) as one stream: the payload of
// its binary messages.
type webSocket struct {
	net.Conn
	in          io.Reader
	idleTimeout time.Duration

	left int64 // unread bytes of the current payload

	mu           sync.Mutex
	readDeadline time.Time // the deadline of the session; zero = none

	writing sync.Mutex
	out     bytes.Buffer
}

// controlTimeout limits the write of a close frame.
const controlTimeout = time.Second

// webSocketClosed is the error for a close frame from the node.
type webSocketClosed struct {
	code   uint64
	reason string
}

func (e *webSocketClosed) Error() string {
	return fmt.Sprintf("the node closed the connection with code %d: %s", e.code, e.reason)
}

func (s *webSocket) Read(p []byte) (int, error) {
	for s.left == 0 {
		if err := s.next(); err != nil {
			return 0, err
		}
	}
	n, err := s.in.Read(p[:min(int64(len(p)), s.left)])
	s.left -= int64(n)
	return n, err
}

// next reads up to the next payload of a binary message.
func (s *webSocket) next() error {
	if err := s.extendReadDeadline(); err != nil {
		return err
	}
	h, err := ws.ReadHeader(s.in)
	switch {
	case err != nil:
		return err
	case h.Masked || h.Rsv != 0:
		return wire.Errorf(wire.CodeProtocol, "invalid WebSocket frame: a node must not use masking or extensions")
	case h.OpCode == ws.OpBinary || h.OpCode == ws.OpContinuation:
		s.left = h.Length
		return nil
	case !h.OpCode.IsControl() || h.Length > ws.MaxControlFramePayloadSize:
		return wire.Errorf(wire.CodeProtocol, "unexpected WebSocket opcode %d", h.OpCode)
	}
	payload := make([]byte, h.Length)
	if _, err := io.ReadFull(s.in, payload); err != nil {
		return err
	}
	switch h.OpCode {
	case ws.OpClose:
		code, reason := ws.ParseCloseFrameData(payload)
		return &webSocketClosed{uint64(code), reason}
	case ws.OpPing:
		return s.frame(ws.OpPong, payload)
	}
	return nil
}

// extendReadDeadline restarts the idle timeout. A live node responds to pings before it expires.
func (s *webSocket) extendReadDeadline() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	until := time.Now().Add(s.idleTimeout)
	if !s.readDeadline.IsZero() && s.readDeadline.Before(until) {
		until = s.readDeadline
	}
	return s.Conn.SetReadDeadline(until)
}

func (s *webSocket) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readDeadline = t
	if t.IsZero() {
		t = time.Now().Add(s.idleTimeout)
	}
	return s.Conn.SetReadDeadline(t)
}

func (s *webSocket) Write(p []byte) (int, error) {
	if err := s.frame(ws.OpBinary, p); err != nil {
		return 0, err
	}
	return len(p), nil
}

// frame writes a whole message.
func (s *webSocket) frame(op ws.OpCode, p []byte) error {
	h := ws.Header{Fin: true, OpCode: op, Masked: true, Length: int64(len(p))}
	_, _ = rand.Read(h.Mask[:])
	s.writing.Lock()
	defer s.writing.Unlock()
	if op.IsControl() { // the session sets a deadline only for its own writes, and that may have passed
		timeout := wire.WriteStall
		if op == ws.OpClose {
			timeout = controlTimeout
		}
		if err := s.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
			return err
		}
	}
	s.out.Reset()
	if err := ws.WriteHeader(&s.out, h); err != nil {
		return err
	}
	at := s.out.Len()
	s.out.Write(p)
	ws.Cipher(s.out.Bytes()[at:], h.Mask, 0)
	_, err := s.Conn.Write(s.out.Bytes())
	if s.out.Cap() > wire.ClientFrame {
		s.out = bytes.Buffer{}
	}
	return err
}

// Close sends a close frame. conn.close closes the TCP connection.
func (s *webSocket) Close() error {
	_ = s.SetWriteDeadline(time.Now().Add(controlTimeout)) // also applies to a write in progress
	return s.frame(ws.OpClose, ws.NewCloseFrameBody(ws.StatusCode(wire.CloseNormal), ""))
}
