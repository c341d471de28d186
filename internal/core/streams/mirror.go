package streams

import (
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A mirror is a node's copy of a source on another node, shared by all its readers. It does not
// retry: after a failure its readers ask again by offset, which starts a new mirror.
type mirror struct {
	id      room.StreamID
	from    destination
	link    *peer.Link
	frameID uint64 // of the ReadStream; guarded by Service.mu
	feed    feed   // without an interval, since the source has gathered the text already
}

// readMirror attaches a reader to the mirror of a message, and starts the mirror if needed.
func (s *Service) readMirror(
	id room.StreamID, to destination, from *wire.ReadStream, reader relay.StreamReader, count FanOutCounter,
) (stop func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	m := s.mirrors[id]
	if m == nil {
		link := s.cfg.Peers.Link(to.node)
		if link == nil {
			return nil, errRetry("the leader %q cannot be reached now", to.node)
		}
		if len(s.mirrors) >= maxOpen {
			return nil, errRetry("this node already relays %d streamed messages", maxOpen)
		}
		m = &mirror{id: id, from: to, link: link}
		s.mirrors[id] = m
		request := &wire.ReadStream{App: id.App, Room: id.Room, Seq: id.Seq}
		m.frameID = link.Call(&wire.Frame{Body: &wire.Frame_ReadStream{ReadStream: request}}, func(f *wire.Frame, err error) { s.receive(m, f.GetDelta(), err) })
		if count != nil {
			s.cfg.Tasks.Go(func() { s.findAuthor(m) })
		}
	}
	return m.feed.attachCounted(from, reader, count), nil
}

// receive handles one response of the source.
func (s *Service) receive(m *mirror, d *wire.Delta, err error) {
	if err == nil && d != nil && !d.Last {
		m.feed.add(d.Attempt, d.Text, d.Reasoning)
		return
	}
	s.mu.Lock()
	if s.mirrors[m.id] == m {
		delete(s.mirrors, m.id)
	}
	s.mu.Unlock()
	if err != nil {
		s.noteFailure(m.id.ID, m.from, err)
	}
	m.feed.close(err)
}

// sweepMirrors stops the mirrors that have no readers, or whose source no longer leads.
func (s *Service) sweepMirrors() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, m := range s.mirrors {
		if leader, _ := s.cfg.Replicas.Leader(m.from.group); leader == m.from.node && !m.feed.unused() {
			continue
		}
		s.stopMirror(m, errRetry("the leader of room %q has changed", id.Room))
	}
}

// stopMirror ends a mirror and its readers. s.mu is held.
func (s *Service) stopMirror(m *mirror, cause error) {
	delete(s.mirrors, m.id)
	m.feed.close(cause)
	m.link.Call(&wire.Frame{Body: &wire.Frame_Unfollow{Unfollow: &wire.Unfollow{Follow: m.frameID}}}, nil)
}
