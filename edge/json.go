package edge

import (
	"slices"
	"unicode/utf8"

	"github.com/gobwas/ws"

	"github.com/starling-im/starling/wire"
)

// jsonSocket is a webSocket whose messages are frames as JSON, one each. To who reads and writes
// it, it is a stream of frames like any other.
type jsonSocket struct {
	*webSocket
	door *Door
	said []byte // the client's last frame, as far as nobody has read it
}

// Read implements io.Reader.
func (s *jsonSocket) Read(p []byte) (int, error) {
	if err := s.Await(); err != nil {
		return 0, err
	}
	n := copy(p, s.said)
	if s.said = s.said[n:]; len(s.said) == 0 {
		s.said = nil
	}
	return n, nil
}

// Await waits for the next frame. A message that is none is answered, if it has an id for that, and
// else ends the session.
func (s *jsonSocket) Await() error {
	for len(s.said) == 0 {
		text, err := s.message()
		if err != nil {
			return err
		}
		f, err := s.door.decode(text)
		switch {
		case err == nil:
			s.said = wire.AppendMessage(nil, f)
		case f.Id == 0:
			return err
		default:
			refusal := wire.AppendMessage(nil, &wire.Frame{Id: f.Id, Body: &wire.Frame_Error{Error: wire.AsError(err)}})
			if err := s.say(refusal, true); err != nil {
				return err
			}
		}
	}
	return nil
}

// decode makes a frame of a text, of as many clients at a time as there are processors: what a hostile
// one is decoded to may be a hundred times as large.
func (d *Door) decode(text []byte) (*wire.Frame, error) {
	d.decoding <- struct{}{}
	defer func() { <-d.decoding }()
	return wire.DecodeJSON(text)
}

// leastText is the memory that a message is given before anything of it has come, in bytes.
const leastText = 512

// message returns the next one that is not empty.
func (s *jsonSocket) message() (text []byte, err error) {
	if err := s.webSocket.Await(); err != nil {
		return nil, err
	}
	for {
		if size := int64(len(text)) + s.header.Length; size > wire.ClientText {
			return nil, wire.TooLarge("message", uint64(size), wire.ClientText)
		}
		for s.at < s.header.Length {
			text = slices.Grow(text, min(int(s.header.Length-s.at), max(leastText, len(text))))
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
		if err := s.wait(); err != nil {
			return nil, err
		}
		if err := s.next(); err != nil {
			return nil, err
		}
	}
}

// Write writes whole frames, and waits until they are on their way.
func (s *jsonSocket) Write(p []byte) (int, error) {
	if err := s.say(p, false); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (s *jsonSocket) say(frames []byte, own bool) error {
	messages, err := s.messages(frames)
	if err != nil {
		return err
	}
	return s.write(messages, own)
}

// Send is that of webSocket.
func (s *jsonSocket) Send(buf []byte, sent func(error)) (done bool, err error) {
	messages, err := s.messages(buf[wire.Headroom:])
	if err != nil {
		return true, err
	}
	return s.send(messages, sent)
}

// messages returns whole frames as messages.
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
