package edge

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

// Write writes whole frames, and blocks until the kernel has accepted them.
func (s *webSocket) Write(p []byte) (int, error) {
	var messages []byte
	if s.split {
		pooled := splitMessages(p)
		defer releasePooled(pooled)
		messages = *pooled
	} else {
		messages = messageOf(ws.OpBinary, p)
	}
	if err := s.write(messages, false); err != nil {
		return 0, err
	}
	return len(p), nil
}

// write writes whole messages, and blocks until the kernel has accepted them.
func (s *webSocket) write(messages []byte, stallOnly bool) error {
	began := time.Now()
	for !s.take(stallOnly) {
	}
	defer s.release()
	for part := range slices.Chunk(messages, maxWriteChunk) {
		s.prolong(time.Since(began))
		began = time.Now()
		if err := s.put(part); err != nil {
			return err
		}
		if err := s.drain(); err != nil {
			return err
		}
	}
	return nil
}

// maxWriteChunk limits the bytes of one put, so that they always fit in the bufferedConn.
const maxWriteChunk = maxBufferedBytes / 4

// Send implements the Sender of package relay. It writes the whole frames in buf[wire.Headroom:],
// and is serialized with Write.
func (s *webSocket) Send(buf []byte, sent func(error)) (done bool, err error) {
	if frames := buf[wire.Headroom:]; s.split && len(frames) > maxPiecePayload {
		pooled := splitMessages(frames)
		defer releasePooled(pooled)
		return s.send(*pooled, sent)
	}
	return s.send(message(ws.OpBinary, buf), sent)
}

// send is Send for whole messages.
func (s *webSocket) send(messages []byte, sent func(error)) (done bool, err error) {
	if s.tcp == nil || len(messages) > maxWriteChunk || !s.tryTake() {
		p := bytes.Clone(messages)
		go func() { sent(s.write(p, true)) }()
		return false, nil
	}
	return s.sendTaken(messages, sent)
}

// sendTaken is send after a successful tryTake.
func (s *webSocket) sendTaken(messages []byte, sent func(error)) (done bool, err error) {
	if err := s.put(messages); err != nil || s.tcp.empty() {
		s.release()
		return true, err
	}
	go func() {
		err := s.drain()
		s.release()
		sent(err)
	}()
	return false, nil
}

// messageOf returns a message with a payload.
func messageOf(op ws.OpCode, payload []byte) []byte {
	return message(op, append(make([]byte, wire.Headroom, wire.Headroom+len(payload)), payload...))
}

// message puts the header of a message right before its payload, buf[wire.Headroom:], and
// returns both.
func message(op ws.OpCode, buf []byte) []byte {
	n := len(buf) - wire.Headroom
	at := wire.Headroom
	switch {
	case n < 126:
		at -= 2
		buf[at+1] = byte(n)
	case n < 1<<16:
		at -= 4
		buf[at+1], buf[at+2], buf[at+3] = 126, byte(n>>8), byte(n)
	default:
		at -= 10
		buf[at+1] = 127
		for i := range 8 {
			buf[at+2+i] = byte(uint64(n) >> (56 - 8*i))
		}
	}
	buf[at] = 0x80 | byte(op)
	return buf[at:]
}

// put writes messages, or parts of them. It blocks only without a bufferedConn.
func (s *webSocket) put(messages []byte) error {
	if s.tcp == nil {
		s.mu.Lock()
		err := s.conn.SetWriteDeadline(s.deadline())
		s.mu.Unlock()
		if err != nil {
			return err
		}
	}
	if s.split && len(messages) > maxPieceBytes {
		return s.putPieces(messages)
	}
	_, err := s.conn.Write(messages)
	return err
}

// drain blocks until the kernel has accepted all buffered data.
func (s *webSocket) drain() error {
	if s.tcp == nil {
		return nil
	}
	return s.tcp.drain(func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.tcp.SetWriteDeadline(s.deadline())
	})
}

// deadline returns the deadline for the next blocking write. s.mu must be held.
func (s *webSocket) deadline() time.Time {
	stall := time.Now().Add(wire.WriteStall)
	switch {
	case s.aborted:
		return past
	case s.stallOnly || s.writeDeadline.IsZero() || stall.Before(s.writeDeadline):
		return stall
	}
	return s.writeDeadline
}

// tryTake takes the write lock if it is free.
func (s *webSocket) tryTake() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.busy {
		return false
	}
	s.busy, s.stallOnly = true, true
	return true
}

// take takes the write lock if it is free. Otherwise it waits for a release and returns false.
func (s *webSocket) take(stallOnly bool) bool {
	s.mu.Lock()
	if !s.busy {
		s.busy, s.stallOnly = true, stallOnly
		s.mu.Unlock()
		return true
	}
	if s.idle == nil {
		s.idle = make(chan struct{})
	}
	idle := s.idle
	s.mu.Unlock()
	<-idle
	return false
}

func (s *webSocket) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.busy = false
	if s.idle != nil {
		close(s.idle)
		s.idle = nil
	}
}

// SetWriteDeadline sets the deadline for Write, including a call in progress. A deadline in the
// past also aborts Send.
func (s *webSocket) SetWriteDeadline(t time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writeDeadline, s.aborted = t, !t.IsZero() && !t.After(time.Now())
	if !s.busy || s.stallOnly && !s.aborted {
		return nil
	}
	return s.transport().SetWriteDeadline(s.deadline())
}

// prolong extends the deadline of a Write by a wait during which the peer was reading.
func (s *webSocket) prolong(waited time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.stallOnly && !s.aborted && !s.writeDeadline.IsZero() {
		s.writeDeadline = s.writeDeadline.Add(waited)
	}
}

// interrupt ends reads and writes.
func (s *webSocket) interrupt() {
	_ = s.SetReadDeadline(past)
	_ = s.SetWriteDeadline(past)
}

var past = time.Unix(1, 0)

// Close does nothing, so that closeConn can still send the close frame.
func (s *webSocket) Close() error { return nil }

// closeConn sends a close frame, with e as the reason unless it is nil, and closes the connection.
func (s *webSocket) closeConn(code uint64, e *wire.Error) {
	tcp := s.transport()
	defer tcp.Close()
	if s.split && s.tcp != nil {
		s.tcp.onRead = nil // nothing may follow the close frame
	}
	why := ""
	if e != nil {
		why = e.Error()
	}
	if limit := ws.MaxControlFramePayloadSize - 2; len(why) > limit {
		why = strings.ToValidUTF8(why[:limit], "")
	}
	_ = s.SetWriteDeadline(time.Now().Add(closeTimeout))
	if err := s.write(messageOf(ws.OpClose, s.closeFrame(code, why)), false); err != nil {
		return
	}
	if half, ok := s.conn.(closeWriter); ok && s.tcp != nil { // could block without a bufferedConn
		_ = half.CloseWrite()
	}
	// Unread input would make the kernel reset the connection, and the peer could miss the close
	// frame.
	_ = tcp.SetReadDeadline(time.Now().Add(closeTimeout))
	_, _ = io.Copy(io.Discard, tcp)
}
