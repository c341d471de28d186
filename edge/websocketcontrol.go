package edge

import (
	"io"
	"time"
	"unicode/utf8"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

// pingAfter is the silence after which the node pings a client. A browser runs the timers
// of a hidden tab only once a minute, but it answers a ping at once.
const pingAfter = wire.IdleTimeout / 2

func (s *webSocket) startPings() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ping = time.AfterFunc(pingAfter, func() {
		_ = s.write(messageOf(ws.OpPing, nil), true) // without a pong, the read times out
	})
}

// closeFrame stops the pings and returns the body of the close frame. A status that the
// reader has set replaces code.
func (s *webSocket) closeFrame(code uint64, reason string) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ping != nil {
		s.ping.Stop()
		s.ping = nil
	}
	switch s.status {
	case 0:
		return ws.NewCloseFrameBody(ws.StatusCode(code), reason)
	case ws.StatusNoStatusRcvd:
		return nil
	}
	return ws.NewCloseFrameBody(s.status, reason)
}

// closeWith sets the status of the close frame, and returns err to end the session.
func (s *webSocket) closeWith(status ws.StatusCode, err error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status = status
	return err
}

// closedByPeer checks a close frame, whose status the node echoes (RFC 6455, section 5.5.1).
func (s *webSocket) closedByPeer(payload []byte) error {
	status, reason := ws.ParseCloseFrameData(payload)
	switch {
	case len(payload) == 0:
		return s.closeWith(ws.StatusNoStatusRcvd, io.EOF)
	case !validCloseStatus(status):
		return s.closeWith(ws.StatusProtocolError, wire.Errorf(wire.CodeProtocol, "invalid WebSocket close code %d", status))
	case !utf8.ValidString(reason):
		return s.invalidUTF8()
	}
	return s.closeWith(status, io.EOF)
}

// validCloseStatus reports whether a close frame may carry a status (RFC 6455, section 7.4).
func validCloseStatus(s ws.StatusCode) bool {
	return s >= 1000 && s <= 1003 || s >= 1007 && s <= 1014 || s >= 3000 && s <= 4999
}

// invalidUTF8 fails the connection (RFC 6455, section 8.1).
func (s *webSocket) invalidUTF8() error {
	return s.closeWith(ws.StatusInvalidFramePayloadData, wire.Errorf(wire.CodeProtocol, "WebSocket text must be valid UTF-8"))
}
