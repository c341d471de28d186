package edge

import (
	"slices"
	"unicode/utf8"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

// A jsonSocket adapts a WebSocket with one JSON frame per message to a stream of binary frames.
type jsonSocket struct {
	*webSocket
	door   *Door
	unread []byte // the unread part of the client's last frame
}

// Read implements io.Reader.
func (s *jsonSocket) Read(p []byte) (int, error) {
	if err := s.awaitFrame(); err != nil {
		return 0, err
	}
	n := copy(p, s.unread)
	if s.unread = s.unread[n:]; len(s.unread) == 0 {
		s.unread = nil
	}
	return n, nil
}

// Poll is webSocket.Poll, for the frames that Read returns.
func (s *jsonSocket) Poll() (bool, error) {
	if len(s.unread) > 0 {
		return true, nil
	}
	return s.webSocket.Poll()
}

// awaitFrame waits for the next frame. An invalid message gets an error response if it has an ID, and
// otherwise ends the session.
func (s *jsonSocket) awaitFrame() error {
	for len(s.unread) == 0 {
		text, err := s.message()
		if err != nil {
			return err
		}
		f, err := s.door.decode(text)
		switch {
		case err == nil:
			s.unread = wire.AppendMessage(nil, f)
		case f.Id == 0:
			return err
		default:
			refusal := wire.AppendMessage(nil, &wire.Frame{Id: f.Id, Body: &wire.Frame_Error{Error: wire.AsError(err)}})
			if err := s.writeFrames(refusal, true); err != nil {
				return err
			}
		}
	}
	return nil
}

// decode parses a JSON frame. At most one call per CPU runs at once, because a hostile frame can
// decode to a hundred times its size.
func (d *Door) decode(text []byte) (*wire.Frame, error) {
	d.decoding <- struct{}{}
	defer func() { <-d.decoding }()
	return wire.DecodeJSON(text)
}

// minTextBuffer is the most bytes allocated for a message before any of its payload has arrived.
const minTextBuffer = 512

// message returns the next non-empty WebSocket message.
func (s *jsonSocket) message() (text []byte, err error) {
	if err := s.awaitPayload(); err != nil {
		return nil, err
	}
	for {
		if size := int64(len(text)) + s.header.Length; size > wire.ClientText {
			return nil, wire.TooLarge("message", uint64(size), wire.ClientText)
		}
		for s.at < s.header.Length {
			text = slices.Grow(text, min(int(s.header.Length-s.at), max(minTextBuffer, len(text))))
			n, err := s.webSocket.Read(text[len(text):cap(text)])
			if err != nil {
				return nil, err
			}
			text = text[:len(text)+n]
		}
		if !s.open {
			if !utf8.Valid(text) {
				return nil, s.invalidUTF8()
			}
			return text, nil
		}
		if _, err := s.arrived(); err != nil { // next waits if nothing has
			return nil, err
		}
		if err := s.next(); err != nil {
			return nil, err
		}
	}
}

// Write writes whole frames, and blocks until the kernel has accepted them.
func (s *jsonSocket) Write(p []byte) (int, error) {
	if err := s.writeFrames(p, false); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (s *jsonSocket) writeFrames(frames []byte, stallOnly bool) error {
	messages, err := s.messages(frames)
	if err != nil {
		return err
	}
	return s.write(messages, stallOnly)
}

// Send is like webSocket.Send, but converts the frames to JSON.
func (s *jsonSocket) Send(buf []byte, sent func(error)) (done bool, err error) {
	messages, err := s.messages(buf[wire.Headroom:])
	if err != nil {
		return true, err
	}
	return s.send(messages, sent)
}

// messages converts whole frames to WebSocket text messages.
func (s *jsonSocket) messages(frames []byte) (all []byte, err error) {
	for len(frames) > 0 {
		at := len(all)
		all = append(all, make([]byte, wire.Headroom)...)
		if all, frames, err = s.door.texts.Next(all, frames); err != nil {
			return nil, err
		}
		all = append(all[:at], message(ws.OpText, all[at:])...)
	}
	return all, nil
}
