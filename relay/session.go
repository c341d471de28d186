package relay

import (
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/origin"
	"github.com/starling-im/starling/internal/sendq"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A Backend executes the requests of sessions. The node implements it. Its errors are *wire.Error.
type Backend interface {
	// Moment returns the current failure generation, to be passed to Publish or Accept. A session
	// reads it before it admits a send. The backend can then detect that an earlier send failed in
	// between, and keep this one from overtaking it.
	Moment() uint64
	// Publish routes a command to its room's leader, without blocking. done is called once, from
	// any goroutine, and must not block.
	Publish(c room.Command, generation uint64, done func(*wire.Ack, error))
	// Accept is like Publish, but the node may queue the send on disk until the room is reachable.
	// In that case it calls done with an ack of level accepted, and eventually calls later with the
	// final result. later reports whether the session was still open.
	Accept(c room.Command, generation uint64, done func(*wire.Ack, error), later func(*wire.Ack, error) bool)
	// Spread calls done(true) once everything committed in the room is replicated to a second
	// region, or done(false) if that is not confirmed within a few seconds. Neither Spread nor done
	// may block.
	Spread(id room.ID, done func(spread bool))
	// Watch calls notify with the room's sends that this node has accepted but not yet committed,
	// and with each change to them. One more call may follow stop. notify must not block or modify
	// its argument.
	Watch(id room.ID, notify func(*wire.Pending)) (stop func())
	// Propose submits a command from another node to a Raft group that this node must lead.
	Propose(group uint32, command []byte, done func(*wire.Ack, error))
	// History returns a page of a room's events. It has at most max bytes, except that the first
	// event is always included. History may query other nodes.
	History(ctx context.Context, p Peer, id room.ID, h *wire.History, max int) (*wire.Page, error)
	// Readable returns an error if the peer must not read the room.
	Readable(p Peer, id room.ID) error
	// Admit looks up the peer's access to a room. It may query other nodes.
	Admit(ctx context.Context, p Peer, id room.ID) (Entry, error)
	// Query runs a named operation and returns its result as JSON. It must authorize the peer.
	Query(ctx context.Context, p Peer, q *wire.Query) ([]byte, error)
	// Copy exports rooms from a snapshot of a group, and Adopt imports rooms into the cluster.
	Copy(ctx context.Context, p Peer, c *wire.Copy) (*wire.Parts, error)
	Adopt(ctx context.Context, p *wire.Parts) (*wire.Parts, error)
}

// An Entry describes a peer's access to a room, as returned by Backend.Admit.
type Entry struct {
	Barred   bool   // the peer may not read the room
	Upto     uint64 // seq of the last event that this result reflects
	First    uint64 // messages before this seq are hidden from the peer; 0 hides none
	Receipts bool   // the room shares read receipts
	Silenced bool   // the peer is blocked in this direct room, so it neither sends nor receives signals
	Muted    bool   // the peer may send no signals except read receipts
}

// A Stream is the writing side of a connection to a peer.
type Stream interface {
	io.Writer
	SetWriteDeadline(time.Time) error
}

// A Duplex is the bidirectional stream that carries a peer's requests and the session's replies.
type Duplex interface {
	Stream
	SetReadDeadline(time.Time) error
}

// SessionConfig sets a session's peer, connection, dependencies and limits.
type SessionConfig struct {
	Peer    Peer
	Packer  *wire.Packer // compresses frames if the peer is a node
	Frames  *wire.Reader // the peer's frames, after any Hello
	Replies Duplex       // carries the replies; Frames reads from the same stream
	// Events opens a separate stream for events. If it is nil, events are written to Replies.
	Events func(context.Context) (Stream, error)
	// Datagram sends a frame unreliably. It may block under backpressure until the connection
	// closes, even after the session has ended. It is nil if the peer does not support datagrams.
	Datagram func([]byte) error
	// Until is when the peer's token expires; zero = never.
	Until time.Time
	// Refresh verifies a replacement token. It returns the new identity, which may differ from Peer
	// only in Lacks, Rooms and its key, the new expiry, and a resume token. It is nil if the session
	// has no token.
	Refresh func(token string) (peer Peer, until time.Time, resume string, err error)
	Hub     *Hub
	Backend Backend
	Limits  Limits
	// Signals handles typing, presence and ephemeral messages; nil disables them.
	Signals *Signals
	// Streams serves the text of streamed messages; nil = unsupported.
	Streams Streams
	// Admission applies the node-wide send limits. It is required only if the peer may publish.
	Admission *Admission
	// Account meters the peer's app and enforces its quota; nil disables both.
	Account *Account
	// Reserved reports whether only the app's backend may create and delete a room; may be nil.
	Reserved func(room.ID) bool
	// Refused, if not nil, is called when a request fails authorization.
	Refused func(Peer, grant.Action, error)
	// Sent, if not nil, is called before each write of events, with their number and the bytes
	// queued for the peer, including this write.
	Sent func(events, unsent int)
	// Stamp completes each Aggregate for another node, and CheckStamp may refuse any frame from it.
	// Both may be nil.
	Stamp      func(*wire.Frame)
	CheckStamp func(*wire.Frame) error
	// Limited reports whether the peer, a node, may subscribe only as Backend.Admit allows. It may be nil.
	Limited func() bool
	// RelaysEarly reports whether the peer, a node, may subscribe to early copies. It may be nil.
	RelaysEarly func() bool
	// LongPolls names the queries that limit their own duration.
	LongPolls []string
	// Defers reports whether a send gets the ack level "accepted" although it asked for a commit. It
	// must not block, and may be nil.
	Defers func(room.ID, room.Kind) bool
	// CheckLive returns an error if a room allows no ephemeral messages. It may be nil.
	CheckLive func(room.ID) error
	// Contacts returns those of some users whom an external user may watch. It may block briefly. If it is nil,
	// an external user watches nobody.
	Contacts func(ctx context.Context, app, user string, among []string) []string
	// CutOff reports whether a room is out of reach. It must not block, and may be nil.
	CutOff func(room.ID) bool
	// WatchList, if not nil, is called before a client subscribes to an inbox. It reports whether
	// Follow.List applies. If start is not nil, the session calls it after its response, and stop when
	// the subscription ends. send does not block, and returns false if the client is too far behind.
	WatchList func(context.Context, room.ID, *wire.Follow) (live bool, start func(send func(*wire.ListUpdate) bool) (stop func(), err error))
}

// A Session serves the requests and subscriptions of one connected client or node, until that peer
// disconnects or a fatal error occurs.
type Session struct {
	cfg     SessionConfig
	peer    atomic.Pointer[Peer] // from the newest token; cfg.Peer has the fields that cannot change
	replies *sendq.Queue
	ctx     context.Context
	cancel  context.CancelCauseFunc // only for end
	work    sync.WaitGroup
	sends   sends
	creates unconfirmedCreates
	absent  *absentRoom
	caller  *origin.Caller // of the last command
	// signalLimiter is created at the first signal. Only the reading goroutine uses it.
	signalLimiter  *rate.Limiter
	requestLimiter *rate.Limiter // bounds the requests other than sends; nil = none
	presence       presence
	datagrams      atomic.Bool // a datagram is being sent
	interrupted    atomic.Bool // end has been called
	// proposals keeps the order of a node's proposals after a failure.
	proposals fences[uint32]
	proposing sync.Mutex // held while a proposal is being submitted

	late       *lateAcks
	refreshing sync.Mutex // held during a token refresh

	sender Sender      // changed only during a write
	onSent func(error) // s.sent, allocated once
	traced [][]byte    // traced events of the write in progress

	mu        sync.Mutex
	subs      map[uint64]*cursor // nil: the session has ended
	ready     []*cursor          // ready[next:] have events to send
	next      int
	behind    []*cursor // waiting for a history read
	fetching  *cursor   // its history is being read or sent
	fetched   *block    // that history; nil while it is read
	evicted   bool      // that history was read and then evicted
	writing   writeState
	writeDone chan struct{} // closed when the write ends; nil if close is not waiting
	flushed   time.Time     // when the last write began
	more      bool          // the last write left events, so the next skips the batching delay
	room      *topic        // whose pump turn the session uses; constant while queued
	requests  int           // requests in progress
	expiry    *time.Timer   // warns of the token's expiry, and then ends the session
	events    Stream
	streams   *sessionStreams // nil until the peer reads or writes a streamed message
	// The last successful access check for a signal: its room, its time and its result.
	admittedRoom room.ID
	admittedAt   time.Time
	admitted     Entry

	firstSubscribed time.Time // zero until a client subscribes; see storm
}

// NewSession returns a session; Run or Start serves it.
func NewSession(cfg SessionConfig) *Session {
	cfg.Limits.setDefaults()
	s := &Session{cfg: cfg, subs: make(map[uint64]*cursor), late: new(lateAcks)}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.late.session.Store(s)
	s.peer.Store(&s.cfg.Peer)
	s.sends.init(cfg.Limits)
	if r := cfg.Limits.AsksPerSecond; r > 0 && cfg.Peer.Node == "" {
		s.requestLimiter = rate.NewLimiter(rate.Limit(r), cfg.Limits.AsksBurst)
	}
	s.replies = sendq.New(cfg.Replies, sendq.Config{
		Max:   cfg.Limits.UnsentBytes,
		Stall: cfg.Limits.WriteStall,
		Failed: func(err error) {
			s.end(stalled(err))
		},
	})
	s.sender, s.onSent = s.newSender(), s.sent
	return s
}

// Goaway asks the peer to reconnect to another node. The session continues until the peer does.
func (s *Session) Goaway(g *wire.Goaway) {
	s.reply(&wire.Frame{Body: &wire.Frame_Goaway{Goaway: g}})
}

// end ends the session, unless an earlier cause has. It does not block.
func (s *Session) end(cause error) {
	s.cancel(cause)
	if !s.interrupted.Swap(true) {
		go s.interrupt() // the caller may hold s.mu
	}
}

// interrupt ends the reads and writes that may be in progress.
func (s *Session) interrupt() {
	past := time.Unix(1, 0)
	_ = s.cfg.Replies.SetReadDeadline(past)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.events != nil:
		_ = s.events.SetWriteDeadline(past)
	case s.writing == writeSending:
		_ = s.cfg.Replies.SetWriteDeadline(past)
	}
}

// close ends all subscriptions and waits for the session's goroutines and current write.
func (s *Session) close() {
	s.mu.Lock()
	s.endAt(time.Time{})
	all := s.subs
	s.subs = nil
	var quiet chan struct{}
	if s.writing == writeRunning || s.writing == writeSending {
		quiet = make(chan struct{})
		s.writeDone = quiet
	}
	s.mu.Unlock()
	for _, c := range all {
		s.drop(c)
	}
	s.endReads(func(uint64, *streamRead) bool { return true }, nil)
	if quiet != nil {
		<-quiet
	}
	s.late.session.Store(nil)
	s.clearPresence()
	s.work.Wait()
}

// reply queues a frame. A peer that does not read its replies has at most
// UnsentBytes of them waiting; then the session ends.
func (s *Session) reply(f *wire.Frame) {
	if err := s.replies.Push(s.encode(f)); errors.Is(err, sendq.ErrFull) {
		s.end(stalled(err))
	}
}

func (s *Session) encode(f *wire.Frame) []byte {
	if s.cfg.Peer.Node == "" {
		b := wire.AppendMessage(nil, f)
		s.cfg.Account.delivered(s.cfg.Peer.Reader(), 0, len(b))
		return b
	}
	return s.cfg.Packer.Append(nil, f)
}

func (s *Session) replyError(id uint64, err error) { s.reply(errorFrame(id, err)) }

func errorFrame(id uint64, err error) *wire.Frame {
	return &wire.Frame{Id: id, Body: &wire.Frame_Error{Error: wire.AsError(err)}}
}

// stalled returns the error that ends a session whose peer has stopped reading.
func stalled(err error) error {
	return wire.Errorf(wire.CodeSlowReader, "the peer is reading too slowly: %v", err)
}
