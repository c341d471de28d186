package relay

import (
	"context"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Streams holds the text of open streamed messages; the node supplies it. Its errors are
// *wire.Error. If forwarded is set, the request comes from another node and must not be passed on.
type Streams interface {
	// Append adds text to one of the user's open streamed messages. a.Rank is the role that the
	// user's token gives in all rooms, which for a backend is at least Outsider.
	Append(ctx context.Context, id room.ID, user string, a *wire.Append, forwarded bool) (*wire.Appended, error)
	// CancelStream ends a message. rank is the role that the user's token gives in all rooms.
	CancelStream(ctx context.Context, id room.StreamID, user string, rank room.Role, forwarded bool) (room.StreamState, error)
	// Read passes the text after a position to a reader, until it calls reader.End or stop is called.
	Read(ctx context.Context, id room.ID, from *wire.ReadStream, reader StreamReader, forwarded bool) (stop func(), err error)
}

// A StreamReader receives the text of a streamed message. Its methods must not block.
type StreamReader interface {
	// Offer sends a delta, which is shared and must not be changed. It returns false if the peer
	// is behind; a longer delta is offered later, so no queue grows.
	Offer(*wire.Delta) bool
	// End is the last call. err is nil if the message has ended.
	End(err error)
}

const (
	// appendsPerSecond limits the Append frames of a user's session. Backends have no such limit.
	appendsPerSecond = 1000
	// deltaBacklog is the share of Limits.UnsentBytes above which a peer gets no deltas.
	deltaBacklog = 4
)

// sessionStreams is a session's use of streamed messages. The session's lock guards it.
type sessionStreams struct {
	reads     map[uint64]*streamRead // by the ID of the ReadStream frame
	appending int
	appends   *rate.Limiter
}

// useStreams returns s.streams, or why the peer cannot use them. s.mu must be held.
func (s *Session) useStreams() (*sessionStreams, error) {
	switch {
	case s.cfg.Streams == nil:
		return nil, errNoStreams()
	case s.subs == nil:
		return nil, context.Cause(s.ctx)
	case s.streams == nil:
		s.streams = &sessionStreams{reads: map[uint64]*streamRead{}, appends: rate.NewLimiter(appendsPerSecond, appendsPerSecond)}
	}
	return s.streams, nil
}

func errNoStreams() error {
	return wire.Errorf(wire.CodeUnsupported, "this node does not support streamed messages")
}

// streamTarget returns the room and the user of an Append or a CancelStream.
func (s *Session) streamTarget(app, name, actAs string) (id room.ID, user string, err error) {
	if id, err = s.roomID(app, name); err != nil || s.cfg.Peer.Node != "" {
		return id, actAs, err
	}
	user, err = s.actingUser(actAs)
	return id, user, err
}

// append serves an Append. Offsets make the order of concurrent appends irrelevant.
func (s *Session) append(frameID uint64, a *wire.Append) {
	if err := s.admitAppend(a); err != nil {
		s.replyError(frameID, err)
		return
	}
	s.work.Go(func() {
		ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
		defer cancel()
		var held *wire.Appended
		id, user, err := s.streamTarget(a.App, a.Room, a.ActAs)
		if s.cfg.Peer.Node == "" {
			a.Rank = wire.Role(s.rank(wire.Kind_KIND_EDIT, a.Room, a.ActAs))
			if s.cfg.Peer.Reader() == "" {
				a.Rank = max(a.Rank, wire.Role(room.Outsider))
			}
		}
		if err == nil {
			held, err = s.cfg.Streams.Append(ctx, id, user, a, s.cfg.Peer.Node != "")
		}
		s.mu.Lock()
		s.streams.appending--
		s.mu.Unlock()
		if err != nil {
			s.replyError(frameID, err)
			return
		}
		s.reply(&wire.Frame{Id: frameID, Body: &wire.Frame_Appended{Appended: held}})
	})
}

func (s *Session) admitAppend(a *wire.Append) error {
	hasText := a.Text != "" || a.Reasoning != "" // an append without text only keeps the message open
	if _, overEgress := s.cfg.Account.limitsOf(s.cfg.Peer.Reader()); overEgress != nil && hasText {
		return overEgress
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	streams, err := s.useStreams()
	if err != nil {
		return err
	}
	if streams.appending >= s.cfg.Limits.InFlight {
		return wire.Errorf(wire.CodeOverloaded, "too many appends in progress: %d", streams.appending).After(overloadRetryDelay)
	}
	if s.cfg.Peer.Reader() != "" {
		if wait := takeToken(streams.appends, time.Now()); wait > 0 {
			return wire.Errorf(wire.CodeRateLimited, "rate limit exceeded: at most %d appends per second", appendsPerSecond).After(wait)
		}
	}
	streams.appending++
	return nil
}

func (s *Session) cancelStream(ctx context.Context, c *wire.CancelStream) (*wire.Frame, error) {
	if s.cfg.Streams == nil {
		return nil, errNoStreams()
	}
	id, user, err := s.streamTarget(c.App, c.Room, c.ActAs)
	if err != nil {
		return nil, err
	}
	p, rank := s.peer.Load(), room.Role(c.Rank)
	if p.Node == "" {
		rank = s.rank(wire.Kind_KIND_EDIT, c.Room, c.ActAs)
	}
	state, err := s.cfg.Streams.CancelStream(ctx, room.StreamID{ID: id, Seq: c.Seq}, user, rank, p.Node != "")
	return &wire.Frame{Body: &wire.Frame_Appended{Appended: &wire.Appended{State: wire.StreamState(state)}}}, err
}

// streamRead is one ReadStream of a session. It implements StreamReader.
type streamRead struct {
	session *Session
	frameID uint64
	cursor  *cursor // the subscription that gives the right to read; nil on a node link
	stop    func()  // guarded by the session's lock; nil while the read starts
}

func (r *streamRead) Offer(d *wire.Delta) bool {
	s := r.session
	return s.replies.Len() <= s.cfg.Limits.UnsentBytes/deltaBacklog &&
		s.replies.Push(s.encode(&wire.Frame{Id: r.frameID, Body: &wire.Frame_Delta{Delta: d}})) == nil
}

func (r *streamRead) End(err error) {
	s := r.session
	s.mu.Lock()
	current := s.streams.reads[r.frameID] == r
	if current {
		delete(s.streams.reads, r.frameID)
	}
	s.mu.Unlock()
	if current {
		r.sendEnd(err)
	}
}

func (r *streamRead) sendEnd(err error) {
	switch s := r.session; {
	case s.ctx.Err() != nil:
	case err != nil:
		s.replyError(r.frameID, err)
	default:
		s.reply(&wire.Frame{Id: r.frameID, Body: &wire.Frame_Delta{Delta: &wire.Delta{Last: true}}})
	}
}

// readStream registers a read at once, so that an Unfollow right behind it finds it.
func (s *Session) readStream(frameID uint64, from *wire.ReadStream) {
	r, id, err := s.reserveRead(frameID, from)
	if err != nil {
		s.replyError(frameID, err)
		return
	}
	s.work.Go(func() {
		ctx, cancel := context.WithTimeout(s.ctx, requestTimeout)
		defer cancel()
		stop, err := s.cfg.Streams.Read(ctx, id, from, r, s.cfg.Peer.Node != "")
		if err != nil {
			r.End(err)
			return
		}
		s.mu.Lock()
		current := s.streams.reads[frameID] == r
		r.stop = stop
		s.mu.Unlock()
		if !current {
			stop()
		}
	})
}

func (s *Session) reserveRead(frameID uint64, from *wire.ReadStream) (*streamRead, room.ID, error) {
	id := room.ID{App: from.App, Room: from.Room}
	if err := s.checkRequestRate(); err != nil {
		return nil, id, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	streams, err := s.useStreams()
	if err != nil {
		return nil, id, err
	}
	r := &streamRead{session: s, frameID: frameID}
	switch c := s.subs[from.Follow]; {
	case frameID == 0 || streams.reads[frameID] != nil || s.subs[frameID] != nil:
		return nil, id, wire.Errorf(wire.CodeBadRequest, "invalid frame ID %d for reading a stream: must be unused and not 0", frameID)
	case len(streams.reads) >= s.cfg.Limits.Follows:
		return nil, id, wire.Errorf(wire.CodeTooMany, "a session can read at most %d streamed messages at once", s.cfg.Limits.Follows)
	case s.cfg.Peer.Node != "":
	case c == nil || !c.admitted:
		return nil, id, errNoSubscription(from.Follow)
	case from.Seq < c.first:
		return nil, id, wire.Errorf(wire.CodeNotFound, "message %d not found in %s", from.Seq, c.topic.id.Room)
	default:
		r.cursor, id = c, c.topic.id
	}
	streams.reads[frameID] = r
	return r, id, nil
}

// errNoSubscription is retryable because a subscription restarts when access to its room changes.
func errNoSubscription(follow uint64) error {
	return wire.Errorf(wire.CodeUnavailable, "subscription %d is not active: subscribe to the room, then read the stream", follow).After(readRetryDelay)
}

// endReadsOf ends the reads that depend on a subscription.
func (s *Session) endReadsOf(c *cursor) {
	s.mu.Lock()
	none := s.streams == nil || len(s.streams.reads) == 0 || s.cfg.Peer.Node != ""
	s.mu.Unlock()
	if !none {
		s.endReads(func(_ uint64, r *streamRead) bool { return r.cursor == c }, errNoSubscription(c.follow))
	}
}

// endReads stops the reads that match, and sends each its last frame.
func (s *Session) endReads(match func(frameID uint64, r *streamRead) bool, err error) {
	var ended []streamRead
	s.mu.Lock()
	if s.streams != nil {
		for frameID, r := range s.streams.reads {
			if match(frameID, r) {
				delete(s.streams.reads, frameID)
				ended = append(ended, *r)
			}
		}
	}
	s.mu.Unlock()
	for _, r := range ended {
		if r.stop != nil {
			r.stop()
		}
		r.sendEnd(err)
	}
}
