package edge

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

// WebSocket returns the handler that upgrades HTTP/1.1 requests to client connections,
// which are served until they or ctx end. Without TLS, the listener must be an EagerListener.
func (d *Door) WebSocket(ctx context.Context) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !offersSubprotocol(r) {
			http.Error(w, "the WebSocket subprotocol must be "+wire.WebSocketProtocol+" or "+wire.WebSocketJSON, http.StatusBadRequest)
			return
		}
		up := ws.HTTPUpgrader{Protocol: supportedSubprotocol}
		conn, rw, agreed, err := up.Upgrade(r, w)
		_, secure := conn.(*tls.Conn)
		_, plain := conn.(*bufferedConn)
		if err != nil || !secure && !plain { // the connection is hijacked, so net/http will not close it
			if conn != nil {
				_ = conn.Close()
			}
			return
		}
		// Return from the handler, to free the HTTP server's stack and buffers.
		early, _ := rw.Reader.Peek(rw.Reader.Buffered())
		s := newWebSocket(conn, bytes.Clone(early), agreed.Protocol == wire.WebSocketJSON)
		if !s.text && r.URL.Query().Get("split") == "true" {
			s.enableSplit()
		}
		if released, ok := innermost(conn).(interface{ Released() }); ok {
			released.Released()
		}
		remote, origin := remoteOf(r), strings.Clone(r.Header.Get("Origin"))
		if !d.spawn(func() { d.serveWebSocket(ctx, s, remote, origin) }) {
			_ = conn.Close()
		}
	})
}

// offersSubprotocol reports whether the request offers a supported subprotocol.
func offersSubprotocol(r *http.Request) bool {
	for _, line := range r.Header.Values("Sec-WebSocket-Protocol") {
		for p := range strings.SplitSeq(line, ",") {
			if supportedSubprotocol(strings.TrimSpace(p)) {
				return true
			}
		}
	}
	return false
}

// supportedSubprotocol reports whether p is the binary or the JSON subprotocol.
func supportedSubprotocol(p string) bool {
	return p == wire.WebSocketProtocol || p == wire.WebSocketJSON
}

// spawn runs f on a goroutine that Wait waits for. It returns false once Wait has been called.
func (d *Door) spawn(f func()) bool {
	d.conns.mu.Lock()
	defer d.conns.mu.Unlock()
	if d.conns.closed {
		return false
	}
	d.serving.Go(f)
	return true
}

// Wait stops accepting sessions over WebSocket and server-sent events, and blocks until the
// existing ones have ended. First cancel the contexts passed to WebSocket and ServerSentEvents.
func (d *Door) Wait() {
	d.conns.shutDown()
	d.serving.Wait()
}

func (d *Door) serveWebSocket(ctx context.Context, s *webSocket, remote net.Addr, origin string) {
	var interrupt sync.Once
	stop := context.AfterFunc(ctx, func() { interrupt.Do(s.interrupt) })
	s.startPings()
	var commands Commands = s
	if s.text {
		commands = &jsonSocket{webSocket: s, door: d}
	}
	d.serve(ctx, clientConn{
		transport: overWebSocket, remote: remote, origin: origin,
		commands: func(context.Context) (Commands, error) { return commands, nil },
	}, &d.serving, func(err error) {
		stop()
		interrupt.Do(func() {}) // waits for or prevents it, because it would abort the close frame
		d.closeWebSocket(ctx, s, remote, err)
	})
}

func (d *Door) closeWebSocket(ctx context.Context, s *webSocket, remote net.Addr, err error) {
	e := wire.AsError(err)
	code := wire.CloseCode(e)
	var broken net.Error
	switch {
	case errors.Is(err, io.EOF):
		code, e = wire.CloseNormal, nil
	case ctx.Err() != nil:
		code, e = wire.CloseShuttingDown, wire.Errorf(wire.CodeShuttingDown, "the node is shutting down")
	case errors.As(err, &broken) && broken.Timeout():
		code, e = wire.CloseIdle, nil
	case errors.As(err, &broken):
		code, e = wire.CloseNormal, nil
	default:
		d.cfg.Log.Debug("session ended", "remote", remote.String(), "code", e.Code, "reason", e.Message)
	}
	s.closeConn(code, e)
}

// innermost is the connection below all wrappers.
func innermost(inner net.Conn) net.Conn {
	for {
		n, ok := inner.(interface{ NetConn() net.Conn })
		if !ok {
			return inner
		}
		inner = n.NetConn()
	}
}

// A webSocket is a client's only stream over WebSocket (RFC 6455). One goroutine reads. Write
// blocks on a slow peer, and Send does not.
type webSocket struct {
	conn  net.Conn      // a *tls.Conn, or tcp itself
	tcp   *bufferedConn // below conn; if nil, Send writes on a new goroutine
	text  bool          // messages are text, not binary
	split bool          // see maxPieceBytes

	// Used only by the reading goroutine.
	early    []byte // read ahead, with the upgrade request or by arrived
	first    [ws.MinHeaderSize]byte
	open     bool // a message has more fragments
	awaited  bool // Await has returned, so the socket has data or has ended
	header   ws.Header
	at       int64     // offset in the frame's payload
	arriving time.Time // when the frame began to arrive, or of the last sign of life since

	mu            sync.Mutex
	readDeadline  time.Time // zero means none
	writeDeadline time.Time // applies to Write
	aborted       bool      // the write deadline was set in the past, so no write may block
	busy          bool      // a write is in progress or still buffered
	stallOnly     bool      // that write has wire.WriteStall and ignores writeDeadline
	idle          chan struct{}
	ping          *time.Timer   // runs while the peer is silent; nil once the connection closes
	status        ws.StatusCode // the close code that RFC 6455 requires; 0 = the session decides
}

func newWebSocket(c net.Conn, early []byte, text bool) *webSocket {
	s := &webSocket{conn: c, early: early, text: text}
	if s.tcp, _ = s.transport().(*bufferedConn); s.tcp != nil {
		s.tcp.setNonblocking()
	}
	return s
}

// transport returns the connection below TLS.
func (s *webSocket) transport() net.Conn {
	if c, ok := s.conn.(*tls.Conn); ok {
		return c.NetConn()
	}
	return s.conn
}

// Read reads message payloads as one byte stream, ignoring message boundaries.
func (s *webSocket) Read(p []byte) (int, error) {
	if err := s.awaitPayload(); err != nil {
		return 0, err
	}
	n, err := s.raw(p[:min(int64(len(p)), s.header.Length-s.at)])
	ws.Cipher(p[:n], s.header.Mask, int(s.at%4))
	s.at += int64(n)
	return n, err
}

// raw reads from s.early, then from the connection.
func (s *webSocket) raw(p []byte) (int, error) {
	if len(s.early) > 0 {
		n := copy(p, s.early)
		if s.early = s.early[n:]; len(s.early) == 0 {
			s.early = nil
		}
		return n, nil
	}
	return s.conn.Read(p)
}

// rawReader makes raw an io.Reader.
type rawReader struct{ *webSocket }

func (r rawReader) Read(p []byte) (int, error) { return r.raw(p) }

// Poll handles the control frames that have arrived, and reports whether a message's payload follows.
func (s *webSocket) Poll() (bool, error) {
	for s.at == s.header.Length {
		if arrived, err := s.arrived(); err != nil || !arrived {
			return false, err
		}
		if err := s.next(); err != nil {
			return false, err
		}
	}
	return true, nil
}

// Await waits for data until the read deadline, after Poll has found none. It blocks outside TLS,
// whose call stack is deep.
func (s *webSocket) Await() error {
	s.awaited = true
	return s.tcp.waitReadable()
}

// awaitPayload waits for the next message payload, and handles control frames meanwhile.
func (s *webSocket) awaitPayload() error {
	for {
		if arrived, err := s.Poll(); err != nil || arrived {
			return err
		}
		if err := s.Await(); err != nil {
			return err
		}
	}
}

// arrived reports whether the next frame has begun to arrive. Without a socket that can tell, it
// waits for that, or leaves the wait to the next read.
func (s *webSocket) arrived() (bool, error) {
	if s.awaited {
		s.awaited = false
		return true, nil
	}
	s.arriving = time.Time{}
	if err := s.renewReadDeadline(); err != nil || s.tcp == nil || len(s.early) > 0 {
		return true, err
	}
	n, err := s.tcp.readBuffered(s.conn, s.first[:])
	switch {
	case n > 0:
		s.early = s.first[:n]
		return true, nil
	case err == errWouldBlock:
		return false, nil
	}
	return true, err
}

// next reads a frame header, and handles the frame if it is a control frame.
func (s *webSocket) next() error {
	h, err := ws.ReadHeader(rawReader{s})
	switch {
	case errors.Is(err, ws.ErrHeaderLengthMSB), errors.Is(err, ws.ErrHeaderLengthUnexpected):
		return wire.Errorf(wire.CodeProtocol, "invalid WebSocket frame length")
	case err != nil:
		return err
	}
	s.header, s.at = ws.Header{}, 0
	kind, name, protocol := ws.OpBinary, "binary", wire.WebSocketProtocol
	if s.text {
		kind, name, protocol = ws.OpText, "text", wire.WebSocketJSON
	}
	switch {
	case !h.Masked || h.Rsv != 0:
		return wire.Errorf(wire.CodeProtocol, "invalid WebSocket frame: a client must use masking and no extensions")
	case h.OpCode.IsControl():
		return s.control(h)
	case h.OpCode == kind && !s.open, h.OpCode == ws.OpContinuation && s.open:
		s.header, s.open = h, !h.Fin
		return nil
	}
	return wire.Errorf(wire.CodeProtocol, "messages of subprotocol %s must be %s and must not be interleaved", protocol, name)
}

// renewReadDeadline restarts the idle timeout and the ping timer.
func (s *webSocket) renewReadDeadline() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ping != nil {
		s.ping.Reset(pingAfter)
	}
	until := time.Now().Add(wire.IdleTimeout)
	if !s.readDeadline.IsZero() && s.readDeadline.Before(until) {
		until = s.readDeadline
	}
	return s.conn.SetReadDeadline(until)
}

func (s *webSocket) control(h ws.Header) error {
	if !h.Fin || h.Length > ws.MaxControlFramePayloadSize {
		return wire.Errorf(wire.CodeProtocol, "invalid WebSocket control frame: must be short and not fragmented")
	}
	payload := make([]byte, h.Length)
	if _, err := io.ReadFull(rawReader{s}, payload); err != nil {
		return err
	}
	ws.Cipher(payload, h.Mask, 0)
	switch h.OpCode {
	case ws.OpClose:
		return s.closedByPeer(payload)
	case ws.OpPing:
		return s.write(messageOf(ws.OpPong, payload), true)
	case ws.OpPong:
		return nil
	}
	return wire.Errorf(wire.CodeProtocol, "unexpected WebSocket opcode %d", h.OpCode)
}

// SetReadDeadline sets the deadline for reads, including one in progress.
func (s *webSocket) SetReadDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readDeadline = t
	if t.IsZero() {
		t = time.Now().Add(wire.IdleTimeout)
	}
	return s.conn.SetReadDeadline(t)
}
