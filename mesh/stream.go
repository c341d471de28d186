package mesh

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// The kinds of streams over a link.
const (
	StreamGossip   byte = 1  // one exchange of full gossip state
	StreamRaft     byte = 2  // Raft messages of all groups, in order
	StreamSnapshot byte = 3  // one Raft snapshot
	StreamRelay    byte = 4  // frames of package wire, as in a client session
	StreamKeys     byte = 5  // the gossip keys, sent to the stream's opener
	StreamTunnel   byte = 6  // tunneled packets, sent by the stream's opener
	StreamHistory  byte = 7  // like StreamRelay, but only for history pages
	streamChosen   byte = 8  // empty; the dialer's first stream, which confirms the link
	StreamFiles    byte = 9  // HTTP requests for attachments
	streamMembers  byte = 10 // members' metadata, sent to the stream's opener; see serveMembers
	streamPing     byte = 11 // empty; see link.ping
)

// kindNames names the kinds in logs and errors.
var kindNames = map[byte]string{
	StreamGossip: "gossip", StreamRaft: "raft", StreamSnapshot: "snapshot", StreamRelay: "relay", StreamKeys: "keys", StreamTunnel: "tunnel",
	StreamHistory: "history", StreamFiles: "files", streamMembers: "members", streamPing: "ping",
}

func kindName(kind byte) string {
	if name, ok := kindNames[kind]; ok {
		return name
	}
	return fmt.Sprintf("kind %d", kind)
}

// streamVersion is the version of the header of a stream: this byte and the kind.
const streamVersion = 1

// Stream is a bidirectional stream to another node. One goroutine may read while another writes. If
// the peer rejects the stream's kind or version, Read and Write return ErrUnknownKind or
// ErrNewerVersion.
type Stream struct {
	s       *quic.Stream
	writing sync.Mutex
	conn    *quic.Conn
	pacer   *pacer // nil unless the class is Bulk
	out, in tally
}

// Read implements io.Reader. It returns io.EOF after the peer has closed the stream.
func (s *Stream) Read(p []byte) (int, error) {
	n, err := s.s.Read(p)
	s.in.count(p[:n])
	if err != nil && err != io.EOF {
		err = streamError(err)
	}
	return n, err
}

// Write implements io.Writer. It blocks on flow control until the peer reads or the write deadline
// passes. Writes of class Bulk are also rate-limited.
func (s *Stream) Write(p []byte) (int, error) {
	s.writing.Lock()
	defer s.writing.Unlock()
	write := s.s.Write
	if s.pacer != nil {
		write = s.writePaced
	}
	n, err := write(p)
	s.out.count(p[:n])
	return n, streamError(err)
}

// Close closes both directions. Data already written is still delivered, unless a Write is in
// progress: then that Write is aborted and the peer sees a stream reset.
func (s *Stream) Close() error {
	s.s.CancelRead(resetClosed)
	if !s.writing.TryLock() {
		s.s.CancelWrite(resetClosed)
		return nil
	}
	defer s.writing.Unlock()
	return s.s.Close()
}

// reset ends both directions with a code.
func (s *Stream) reset(code quic.StreamErrorCode) {
	s.s.CancelRead(code)
	s.s.CancelWrite(code)
}

// SetReadDeadline sets the deadline for current and future reads.
func (s *Stream) SetReadDeadline(t time.Time) error { return s.s.SetReadDeadline(t) }

// SetWriteDeadline sets the deadline for current and future writes.
func (s *Stream) SetWriteDeadline(t time.Time) error { return s.s.SetWriteDeadline(t) }

// Context returns a context that is canceled when the stream is no longer writable: after Close, a
// reset by the peer, or the loss of the link.
func (s *Stream) Context() context.Context { return s.s.Context() }

// Handler serves one incoming stream from the authenticated peer node. The stream is closed when
// the handler returns. ctx is canceled when the link closes or the mesh stops.
type Handler func(ctx context.Context, node string, s *Stream)

// openStream opens a stream over a link and writes its header, which tells the
// peer that the stream exists.
func openStream(ctx context.Context, l *link, kind byte) (*Stream, error) {
	if !l.carries(kind) {
		return nil, fmt.Errorf("%w: site nodes have no %s streams", ErrUnknownKind, kindName(kind))
	}
	qs, err := l.conn.OpenStreamSync(ctx)
	if err != nil {
		return nil, fmt.Errorf("mesh: open a %s stream to %s: %w", kindName(kind), l.node, err)
	}
	s := newStream(l, kind, qs)
	if _, err := qs.Write([]byte{streamVersion, kind}); err != nil {
		err = streamError(err)
		s.reset(resetHeader)
		return nil, fmt.Errorf("mesh: open a %s stream to %s: %w", kindName(kind), l.node, err)
	}
	return s, nil
}

// dispatch reads the header of an accepted stream and hands it to its handler.
func (m *Mesh) dispatch(ctx context.Context, l *link, handlers map[byte]Handler, qs *quic.Stream) {
	s := &Stream{s: qs}
	var header [2]byte
	_ = s.SetReadDeadline(time.Now().Add(headerTimeout))
	if _, err := io.ReadFull(s, header[:]); err != nil {
		s.reset(resetHeader)
		return
	}
	_ = s.SetReadDeadline(time.Time{})
	version, kind := header[0], header[1]
	handler := handlers[kind]
	switch {
	case version > streamVersion:
		m.log.Warn("reset a stream of a newer version", "peer", l.node, "version", version)
		s.reset(resetNewerVersion)
	case version != streamVersion || handler == nil || !l.carries(kind):
		m.log.Warn("reset a stream of an unknown kind", "peer", l.node, "kind", kind)
		s.reset(resetUnknownKind)
	default:
		s = newStream(l, kind, qs)
		handler(ctx, l.node, s)
		_ = s.Close()
	}
}
