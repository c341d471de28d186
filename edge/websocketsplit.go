package edge

import (
	"slices"
	"time"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

// A WebSocket API delivers only whole messages, and TLS only whole records. On a slow link, a large
// one looks like the silence of a dead node. A client that connects with split=true therefore gets small
// messages, which split frames anywhere, and signs of life while a message of its own is arriving.
const (
	// maxPieceBytes limits such a message with its header, and so its TLS record. It takes a second at
	// 32 kbit/s.
	maxPieceBytes   = 4 << 10
	maxPiecePayload = maxPieceBytes - 4
	// lifeSignInterval is the shortest time between two signs of life.
	lifeSignInterval = time.Second
)

// lifeSign is a Pong that responds to no request.
var lifeSign = messageOf(ws.OpBinary, wire.AppendMessage(nil, &wire.Frame{Body: &wire.Frame_Pong{Pong: &wire.Pong{}}}))

// enableSplit must be called before the first read or write.
func (s *webSocket) enableSplit() {
	s.split = true
	if s.tcp != nil {
		s.tcp.onRead = s.signalLife
	}
}

// splitMessages returns frames as messages of maxPieceBytes and a rest, for releasePooled.
func splitMessages(frames []byte) *[]byte {
	all := newPooled(withOverhead(len(frames)))
	for piece := range slices.Chunk(frames, maxPiecePayload) {
		at := len(*all)
		buf := append(append(*all, make([]byte, wire.Headroom)...), piece...)
		*all = append(buf[:at], message(ws.OpBinary, buf[at:])...)
	}
	return all
}

// withOverhead adds room for the framing of each piece, by WebSocket or by TLS.
func withOverhead(size int) int { return size + 32*(size/maxPiecePayload+1) }

// putPieces gives each message of splitMessages its own TLS record.
func (s *webSocket) putPieces(messages []byte) error {
	write := func() error {
		for piece := range slices.Chunk(messages, maxPieceBytes) {
			if _, err := s.conn.Write(piece); err != nil {
				return err
			}
		}
		return nil
	}
	if s.tcp == nil {
		return write()
	}
	return s.tcp.batch(withOverhead(len(messages)), write)
}

// signalLife runs when bytes arrive. If their message is slow, the client's Ping is stuck behind it.
func (s *webSocket) signalLife() {
	switch now := time.Now(); {
	case s.arriving.IsZero():
		s.arriving = now
	case now.Sub(s.arriving) >= lifeSignInterval && s.tryTake(): // another write would do as well
		s.arriving = now
		_, _ = s.sendTaken(lifeSign, func(error) {}) // the session's next write fails too
	}
}
