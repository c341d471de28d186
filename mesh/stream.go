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
	streamControl  byte = 12 // control messages; the first stream of an uplink or a proxy connection
	streamRouted   byte = 13 // the header continues; see openRouted
	streamSpare    byte = 14 // see uplink.open
	streamVisit    byte = 15 // see siteVisit
	streamClock    byte = 16 // as in a probe
	StreamScreen   byte = 17 // shared screens, on a connection of their own; see Mesh.Open
)

// kindNames names the kinds in logs and errors.
var kindNames = map[byte]string{
	StreamGossip: "gossip", StreamRaft: "raft", StreamSnapshot: "snapshot", StreamRelay: "relay", StreamKeys: "keys", StreamTunnel: "tunnel",
	StreamHistory: "history", StreamFiles: "files", streamMembers: "members", streamPing: "ping", streamVisit: "visit", streamClock: "clock",
	StreamScreen: "screen",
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
	pacer   *pacer     // nil unless the class is Bulk
	screens *mediaRate // nil unless this node has opened it as a StreamScreen
	out, in tally
	leaf    bool // it crosses an uplink

	uplink  *uplink // set if the stream uses its sendWindow
	turn    chan struct{}
	capped  bool // the operator's cap applies
	writeBy deadline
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
	} else if s.uplink != nil {
		write = s.writeWindowed
	} else if s.screens != nil {
		write = s.writeScreen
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
func (s *Stream) SetWriteDeadline(t time.Time) error {
	if s.uplink != nil {
		s.writeBy.set(t)
	}
	return s.s.SetWriteDeadline(t)
}

// Context returns a context that is canceled when the stream is no longer writable: after Close, a
// reset by the peer, or the loss of the link.
func (s *Stream) Context() context.Context { return s.s.Context() }

// Handler serves one incoming stream from the authenticated peer node. The stream is closed when
// the handler returns. ctx is canceled when the link closes or the mesh stops.
type Handler func(ctx context.Context, node string, s *Stream)

// openStream opens a stream over a link and writes its header, which tells the
// peer that the stream exists.
func openStream(ctx context.Context, l *link, kind byte) (*Stream, error) {
	if l.shared == nil {
		return openRouted(ctx, l, kind, "")
	}
	s, err := openRouted(ctx, l, kind, l.node)
	if err == nil && kind != StreamFiles { // a transfer may outlast a visit
		stop := context.AfterFunc(l.shared, func() { s.reset(resetNoRoute) })
		context.AfterFunc(s.Context(), func() { stop() })
	}
	return s, err
}

// openRouted is openStream with the name of a third node, unless that is empty: the destination of
// a stream from a leaf, or the source of a stream to one.
func openRouted(ctx context.Context, l *link, kind byte, node string) (*Stream, error) {
	if !l.carries(kind) {
		return nil, fmt.Errorf("%w: site nodes have no %s streams", ErrUnknownKind, kindName(kind))
	}
	open, header := l.conn.OpenStreamSync, []byte{streamVersion, kind}
	if l.uplink != nil {
		open = l.uplink.open
	}
	if node != "" {
		header = append([]byte{streamVersion, streamRouted, kind, byte(len(node))}, node...)
	}
	qs, err := open(ctx)
	if err != nil {
		return nil, fmt.Errorf("mesh: open a %s stream to %s: %w", kindName(kind), l.node, err)
	}
	s := newStream(l, kind, qs)
	if _, err := qs.Write(header); err != nil {
		err = streamError(err)
		s.reset(resetHeader)
		return nil, fmt.Errorf("mesh: open a %s stream to %s: %w", kindName(kind), l.node, err)
	}
	return s, nil
}

// dispatch reads the header of an accepted stream and hands it to its handler.
func (m *Mesh) dispatch(ctx context.Context, l *link, handlers map[byte]Handler, qs *quic.Stream) {
	s := &Stream{s: qs}
	version, kind, third, err := readHeader(l, qs)
	if err != nil {
		s.reset(resetHeader)
		return
	}
	handler := handlers[kind]
	if third != "" {
		handler = func(ctx context.Context, _ string, s *Stream) { l.routed(ctx, third, kind, s) }
	}
	switch {
	case version > streamVersion:
		m.log.Warn("reset a stream of a newer version", "peer", l.node, "version", version)
		s.reset(resetNewerVersion)
	case kind == streamSpare && m.site && l.uplink != nil:
		select {
		case l.uplink.spare <- qs:
		case <-time.After(backoffMin): // the opener has given up
			s.reset(resetClosed)
		}
	case version != streamVersion || handler == nil || !l.carries(kind):
		m.log.Warn("reset a stream of an unknown kind", "peer", l.node, "kind", kind)
		s.reset(resetUnknownKind)
	default:
		s = newStream(l, kind, qs)
		handler(ctx, l.node, s)
		_ = s.Close()
	}
}

// readHeader reads what openRouted writes. Only a link that routes streams accepts a third node.
func readHeader(l *link, s *quic.Stream) (version, kind byte, third string, err error) {
	timeout := headerTimeout
	if l.uplink != nil {
		timeout = 2 * slowTimeout
	}
	_ = s.SetReadDeadline(time.Now().Add(timeout))
	defer s.SetReadDeadline(time.Time{})
	var b [2]byte
	if _, err = io.ReadFull(s, b[:]); err != nil || l.routed == nil || b != [2]byte{streamVersion, streamRouted} {
		return b[0], b[1], "", err
	}
	if _, err = io.ReadFull(s, b[:]); err != nil {
		return 0, 0, "", err
	}
	name := make([]byte, b[1])
	_, err = io.ReadFull(s, name)
	return streamVersion, b[0], string(name), err
}
