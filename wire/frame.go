package wire

import (
	"encoding/binary"
	"errors"
	"io"
)

// Version is the format version of a frame header. It changes only when the
// header's layout does; the schema grows by adding fields.
const Version = 1

// headerLen is the size of a frame header: one byte of version, one of flags,
// and the payload's length as a big-endian uint32.
const headerLen = 6

// flagZstd marks a payload that is one zstd frame.
const flagZstd = 1

// WebSocketProtocol is the WebSocket subprotocol for binary frames. Concatenated, a connection's
// binary messages have the format of a QUIC client's command stream. Each message from a node holds
// only whole frames, and events use the same connection.
const WebSocketProtocol = "im.1.pb"

// WebSocketJSON is the WebSocket subprotocol in which each frame is one JSON text message.
const WebSocketJSON = "im.1.json"

// Headroom is the number of bytes reserved in a buffer before outgoing frames, so that a transport
// can add its own header in place. It fits a server's WebSocket header (RFC 6455, section 5.2).
const Headroom = 10

// message is what vtprotobuf generates for the hot path.
type message interface {
	SizeVT() int
	MarshalToSizedBufferVT([]byte) (int, error)
}

// AppendMessage appends m as one uncompressed frame to dst.
func AppendMessage(dst []byte, m message) []byte {
	n := m.SizeVT()
	dst = appendHeader(dst, 0, n)
	start := len(dst)
	dst = append(dst, make([]byte, n)...)
	if _, err := m.MarshalToSizedBufferVT(dst[start:]); err != nil {
		// Only a message that was changed while being encoded fails here.
		panic("wire: " + err.Error())
	}
	return dst
}

func appendHeader(dst []byte, flags byte, n int) []byte {
	dst = append(dst, Version, flags)
	return binary.BigEndian.AppendUint32(dst, uint32(n))
}

// Reader reads frames from one stream. It is not safe for concurrent use.
type Reader struct {
	r      io.Reader
	max    int
	header [headerLen]byte
	buf    []byte
	pos    int
}

// NewReader returns a Reader that accepts payloads of at most max bytes. Only nodes may compress,
// so it rejects compressed frames unless max exceeds ClientFrame. A frame may decompress to at most
// NodeFrame bytes.
func NewReader(r io.Reader, max int) *Reader {
	buffer := nodeBuffer
	if max <= ClientFrame {
		buffer = clientBuffer
	}
	return &Reader{r: r, max: max, buf: make([]byte, 0, buffer)}
}

// Allow changes the payload size limit to max bytes, typically after the peer has authenticated.
func (r *Reader) Allow(max int) { r.max = max }

// Payload returns the next frame's decompressed payload, which the caller may retain. The error is
// io.EOF if the stream ends between frames, io.ErrUnexpectedEOF if it ends within one, and an
// *Error for an invalid or oversized frame.
func (r *Reader) Payload() ([]byte, error) {
	if err := r.read(r.header[:]); err != nil {
		return nil, err
	}
	if v := r.header[0]; v != Version {
		return nil, Errorf(CodeProtocol, "unsupported frame version %d: must be %d", v, Version)
	}
	flags := r.header[1]
	if flags&^flagZstd != 0 {
		return nil, Errorf(CodeProtocol, "frame with unknown flags %#x", flags)
	}
	if flags&flagZstd != 0 && r.max <= ClientFrame {
		return nil, Errorf(CodeProtocol, "compressed frames are allowed only between nodes")
	}
	n := int64(binary.BigEndian.Uint32(r.header[2:]))
	if n > int64(r.max) {
		return nil, TooLarge("frame", uint64(n), uint64(r.max))
	}
	payload, err := r.take(int(n))
	if err != nil {
		return nil, noEOF(err)
	}
	if flags&flagZstd != 0 {
		return decompress(payload)
	}
	return payload, nil
}

// take reads n bytes into a buffer that grows as they arrive. Beyond initialPayloadBytes, it is at
// most four times the size of the data received.
func (r *Reader) take(n int) ([]byte, error) {
	p, received := make([]byte, min(n, initialPayloadBytes)), 0
	for {
		if err := r.read(p[received:]); err != nil {
			return nil, err
		}
		if received = len(p); received == n {
			return p, nil
		}
		more := make([]byte, min(n, 4*received))
		copy(more, p)
		p = more
	}
}

// A poller is a stream whose Read needs a deep stack, and which can wait for data without one.
type poller interface {
	Poll() (bool, error)
	Await() error
}

// Poll reports whether the next frame is known to have begun to arrive. It usually returns at once.
func (r *Reader) Poll() (bool, error) {
	if s, ok := r.r.(poller); ok && r.pos == len(r.buf) {
		return s.Poll()
	}
	return r.pos < len(r.buf), nil
}

// Await waits until Poll is worth calling again, after it has returned false. It needs little stack.
func (r *Reader) Await() error {
	if s, ok := r.r.(poller); ok {
		return s.Await()
	}
	return r.fill()
}

// Frame reads the next frame of a command or event stream.
func (r *Reader) Frame() (*Frame, error) {
	payload, err := r.Payload()
	if err != nil {
		return nil, err
	}
	f := new(Frame)
	if err := f.UnmarshalVT(payload); err != nil {
		return nil, Errorf(CodeProtocol, "frame cannot be decoded: %v", err)
	}
	return f, nil
}

// Raft reads the next message of a Raft stream.
func (r *Reader) Raft() (*RaftMessage, error) {
	payload, err := r.Payload()
	if err != nil {
		return nil, err
	}
	m := new(RaftMessage)
	if err := m.UnmarshalVT(payload); err != nil {
		return nil, Errorf(CodeProtocol, "raft message cannot be decoded: %v", err)
	}
	return m, nil
}

// Rest returns the bytes after the last frame: those that are buffered, then
// those of the stream. The Reader must not be used afterwards.
func (r *Reader) Rest() io.Reader {
	return io.MultiReader(&buffered{r.buf[r.pos:]}, r.r)
}

// buffered is a minimal bytes.Reader.
type buffered struct{ b []byte }

func (b *buffered) Read(p []byte) (int, error) {
	if len(b.b) == 0 {
		return 0, io.EOF
	}
	n := copy(p, b.b)
	b.b = b.b[n:]
	return n, nil
}

// read fills p. It returns io.EOF only if not one byte came.
func (r *Reader) read(p []byte) error {
	got := 0
	for got < len(p) {
		if rest := len(p) - got; r.pos == len(r.buf) && rest >= cap(r.buf) {
			n, err := io.ReadFull(r.r, p[got:])
			if got += n; err != nil && got > 0 {
				return noEOF(err)
			}
			return err
		}
		if r.pos == len(r.buf) {
			if err := r.fill(); err != nil {
				if got > 0 {
					return noEOF(err)
				}
				return err
			}
		}
		n := copy(p[got:], r.buf[r.pos:])
		r.pos += n
		got += n
	}
	return nil
}

// fill replaces the used-up buffer by what one read of the stream gives.
func (r *Reader) fill() error {
	for range maxEmptyReads {
		n, err := r.r.Read(r.buf[:cap(r.buf)])
		r.buf, r.pos = r.buf[:n], 0
		if n > 0 {
			return nil
		}
		if err != nil {
			return err
		}
	}
	return io.ErrNoProgress
}

const maxEmptyReads = 100

// noEOF converts an io.EOF within a frame to io.ErrUnexpectedEOF.
func noEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
