package relay

import (
	"context"
	"fmt"
	"time"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// handle acts on one frame. An error ends the session; what is wrong with one
// request is its answer.
func (s *Session) handle(f *wire.Frame) error {
	if err := s.authorize(f); err != nil {
		if err = refused(err); f.GetPublish() != nil || f.GetCreate() != nil {
			s.cfg.Admission.refuse(err)
		}
		s.replyError(f.Id, err)
		return nil
	}
	switch b := f.Body.(type) {
	case *wire.Frame_Publish:
		s.publish(f.Id, b.Publish)
	case *wire.Frame_Create:
		s.create(f.Id, b.Create)
	case *wire.Frame_Propose:
		s.propose(f.Id, b.Propose)
	case *wire.Frame_Follow:
		s.follow(f.Id, b.Follow)
	case *wire.Frame_Unfollow:
		s.unfollow(b.Unfollow.GetFollow())
	case *wire.Frame_History:
		s.ask(f.Id, func(ctx context.Context) (*wire.Frame, error) { return s.history(ctx, b.History) })
	case *wire.Frame_Query:
		s.ask(f.Id, func(ctx context.Context) (*wire.Frame, error) { return s.query(ctx, b.Query) })
	case *wire.Frame_Copy:
		s.parts(f.Id, func(ctx context.Context) (*wire.Parts, error) { return s.cfg.Backend.Copy(ctx, s.cfg.Peer, b.Copy) })
	case *wire.Frame_Parts:
		s.parts(f.Id, func(ctx context.Context) (*wire.Parts, error) { return s.cfg.Backend.Adopt(ctx, b.Parts) })
	case *wire.Frame_Append:
		s.append(f.Id, b.Append)
	case *wire.Frame_ReadStream:
		s.readStream(f.Id, b.ReadStream)
	case *wire.Frame_CancelStream:
		s.ask(f.Id, func(ctx context.Context) (*wire.Frame, error) { return s.cancelStream(ctx, b.CancelStream) })
	case *wire.Frame_Ping:
		s.pong(f.Id)
	case *wire.Frame_Refresh:
		s.ask(f.Id, func(context.Context) (*wire.Frame, error) { return s.refresh(b.Refresh) })
	case *wire.Frame_Signal:
		s.signal(f.Id, b.Signal)
	case *wire.Frame_Presence:
		s.present(f.Id, b.Presence)
	case *wire.Frame_Aggregate:
		return s.aggregate(b.Aggregate)
	case *wire.Frame_Compression:
		s.agree(f.Id, b.Compression)
	case *wire.Frame_Hello:
		return wire.Errorf(wire.CodeProtocol, "duplicate Hello frame")
	case nil:
		// A kind of frame from the future: say so, and let the peer go on.
		s.replyError(f.Id, wire.Errorf(wire.CodeUnsupported, "this node does not support the frame type"))
	default:
		return wire.Errorf(wire.CodeProtocol, "frame %T cannot be sent to a server", b)
	}
	return nil
}

// pong answers a Ping: it waits for nothing, and so needs no goroutine and no place
// among the requests that run.
func (s *Session) pong(id uint64) {
	if err := s.askRate(); err != nil {
		s.replyError(id, err)
		return
	}
	s.reply(&wire.Frame{Id: id, Body: &wire.Frame_Pong{Pong: &wire.Pong{}}})
}

// agree takes which dictionaries a node knows, and says which ones this one does.
func (s *Session) agree(id uint64, c *wire.Compression) {
	s.cfg.Packer.Agree(c.Dictionaries)
	s.reply(&wire.Frame{Id: id, Body: &wire.Frame_Compression{Compression: &wire.Compression{Dictionaries: wire.Dictionaries()}}})
}

// askWithin bounds what a request other than a send may take.
const askWithin = 15 * time.Second

// ask answers a request if it may be asked now, else it says why not.
func (s *Session) ask(id uint64, find func(context.Context) (*wire.Frame, error)) {
	if err := s.mayAsk(); err != nil {
		s.replyError(id, err)
		return
	}
	s.answer(id, find)
}

// answer answers a request from a goroutine of its own, since it may wait for disks or
// other nodes, and then for the peer to read. At most Limits.Asks run at once.
func (s *Session) answer(id uint64, find func(context.Context) (*wire.Frame, error)) {
	s.work.Go(func() {
		defer s.asked()
		ctx, cancel := context.WithTimeout(s.ctx, askWithin)
		defer cancel()
		f, err := find(ctx)
		if err != nil {
			f = errorFrame(id, err)
		}
		if f != nil {
			f.Id = id
			_ = s.replies.PushWait(s.ctx, s.encode(f))
		}
	})
}

// mayAsk takes a place for a request, or says why there is none; asked gives it back.
func (s *Session) mayAsk() error {
	if err := s.askRate(); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.asking >= s.cfg.Limits.Asks {
		return wire.Errorf(wire.CodeOverloaded, "too many requests in progress: %d", s.cfg.Limits.Asks).After(overloadPause)
	}
	s.asking++
	return nil
}

func (s *Session) askRate() error {
	if s.asks != nil {
		if wait := spend(s.asks, time.Now()); wait > 0 {
			return wire.Errorf(wire.CodeRateLimited, "rate limit exceeded: at most %v requests per second", s.asks.Limit()).After(wait)
		}
	}
	return nil
}

func (s *Session) asked() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.asking--
}

// roomID is the room that a request names, if it may be read here.
func (s *Session) roomID(app, name string) (room.ID, error) {
	id := s.roomOf(app, name)
	if err := id.Validate(); err != nil {
		return room.ID{}, refused(err)
	}
	return id, s.cfg.Backend.Readable(s.cfg.Peer, id)
}

func (s *Session) history(ctx context.Context, h *wire.History) (*wire.Frame, error) {
	id, err := s.roomID(h.App, h.Room)
	if err != nil {
		return nil, err
	}
	if p := s.cfg.Peer; p.Node == "" {
		h.Group, h.Conversation, h.Hidden = nil, nil, nil
		if !p.ActAs {
			h.User = p.Reader()
		}
	}
	page, err := s.cfg.Backend.History(ctx, s.cfg.Peer, id, h, s.pageBytes(int(h.MaxBytes)))
	if err != nil {
		return nil, err
	}
	return &wire.Frame{Body: &wire.Frame_Page{Page: page}}, nil
}

// pageBytes bounds a page: it fits into one frame of the peer's kind, and into
// what the peer asked for (0 = no matter).
func (s *Session) pageBytes(asked int) int {
	max := wire.ClientFrame - frameMargin
	if s.cfg.Peer.Node != "" {
		max = wire.PageBytes
	}
	if asked > 0 {
		max = min(max, asked)
	}
	return max
}

// frameMargin is what a frame may hold beside its events or its document.
const frameMargin = 1 << 10

func (s *Session) query(ctx context.Context, q *wire.Query) (*wire.Frame, error) {
	doc, err := s.cfg.Backend.Query(ctx, *s.peer.Load(), q)
	if err != nil {
		return nil, err
	}
	max := wire.ClientFrame
	if s.cfg.Peer.Node != "" {
		max = wire.NodeFrame
	}
	if max -= frameMargin; len(doc) > max {
		return nil, wire.TooLarge(fmt.Sprintf("the response to %q", q.What), uint64(len(doc)), uint64(max))
	}
	return &wire.Frame{Body: &wire.Frame_Answer{Answer: &wire.Answer{Json: doc}}}, nil
}

// parts answers who copies rooms of any app.
func (s *Session) parts(id uint64, find func(context.Context) (*wire.Parts, error)) {
	s.ask(id, func(ctx context.Context) (*wire.Frame, error) {
		p, err := find(ctx)
		return &wire.Frame{Body: &wire.Frame_Parts{Parts: p}}, err
	})
}

// refused makes a room's refusal the error of the same code.
func refused(err error) error {
	if r, ok := err.(*room.Refusal); ok {
		return wire.Errorf(r.Code, "%s", r.Message)
	}
	return err
}
