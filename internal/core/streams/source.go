package streams

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A source is an open message on the leader of its room's group.
type source struct {
	id     room.StreamID
	group  uint32
	author string
	owners []owner // whose limits it counts against
	policy func(app string) (Preview, bool)
	feed   feed

	mu              sync.Mutex
	state           room.StreamedMessage // as last read from the store; Data may be encrypted
	text, reasoning growingText
	active          time.Time // the last sign of life of an outside writer
	writer          *Writer   // nil unless the writer is in this node
	expiring        bool      // an end for a timeout is being committed
	cause           error     // why the source was dropped
}

// source returns the source of an open message, or nil and the final state of one that has ended.
// The source has reached minAttempt if the room has. It fails unless this node leads the group.
// backend says that the writer is known to be a backend or a bot.
func (s *Service) source(ctx context.Context, id room.StreamID, minAttempt uint32, backend bool) (*source, room.StreamedMessage, error) {
	s.mu.Lock()
	src := s.sources[id.ID][id.Seq]
	s.mu.Unlock()
	if src != nil {
		if state := src.current(); state.IsOpen() && state.Attempt >= minAttempt {
			return src, state, nil
		}
	}
	group, state, err := s.load(ctx, id, minAttempt)
	if err != nil || !state.IsOpen() {
		return nil, state, err
	}
	if src, err = s.register(id, group, state, backend); err != nil {
		return nil, state, err
	}
	s.refresh(src) // an edit may have been committed before the source was registered
	return src, src.current(), nil
}

// load reads a message's state on the leader. It confirms a miss, since a new leader may not have
// applied the message yet, and the room may have moved.
func (s *Service) load(ctx context.Context, id room.StreamID, minAttempt uint32) (group uint32, state room.StreamedMessage, err error) {
	head := uint64(0)
	for confirmed := false; ; confirmed = true {
		loc, err := s.cfg.Router.Find(ctx, id.ID)
		if err != nil {
			return 0, state, err
		}
		if !s.leads(loc.Group) {
			return 0, state, s.cfg.Replicas.NotLeader(loc.Group)
		}
		state, found, here, err := s.read(loc.Group, id)
		switch {
		case err != nil, found && (confirmed || !state.IsOpen() || state.Attempt >= minAttempt):
			return loc.Group, state, err
		case confirmed && !here && head > 0:
			return 0, state, errRetry("room %q is moving to another group", id.Room)
		case confirmed:
			return 0, state, errNotFound(id)
		}
		if head, err = s.head(ctx, id.ID); err != nil {
			return 0, state, err
		}
	}
}

// read reads a message's state from the local replica. here reports whether the room is in the group.
func (s *Service) read(group uint32, id room.StreamID) (state room.StreamedMessage, found, here bool, err error) {
	err = s.cfg.Replicas.Read(group, func(store consensus.Reader) {
		if state, found = room.LoadStream(store, replica.DecodeEvent, id); !found {
			_, here = room.Load(store, id.ID)
		}
	})
	return state, found, here || found, err
}

func (s *Service) leads(group uint32) bool {
	return s.cfg.Replicas.Host().Leader(group) == s.cfg.Cluster.Node
}

// register returns the source of a message, which it creates if the limits allow.
func (s *Service) register(id room.StreamID, group uint32, state room.StreamedMessage, backend bool) (*source, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if src := s.sources[id.ID][id.Seq]; src != nil {
		return src, nil
	}
	owners, err := s.admit(id.App, state, backend)
	if err != nil {
		return nil, err
	}
	src := s.newSource(id, group, state)
	src.owners = owners
	if s.sources[id.ID] == nil {
		s.sources[id.ID] = map[uint64]*source{}
	}
	s.sources[id.ID][id.Seq] = src
	s.count(src, 1)
	return src, nil
}

func (s *Service) newSource(id room.StreamID, group uint32, state room.StreamedMessage) *source {
	src := &source{id: id, group: group, author: state.User, policy: s.cfg.Policy, state: state, active: time.Now()}
	src.feed.interval, src.feed.attempt = wire.DeltaInterval, state.Attempt
	src.feed.setAuthor(state.User, state.Subject)
	return src
}

// count adjusts the counters for a source. s is locked.
func (s *Service) count(src *source, n int) {
	s.sourced.Add(int64(n))
	for _, o := range src.owners {
		if s.counts[o] += n; s.counts[o] == 0 {
			delete(s.counts, o)
		}
	}
}

// sourcesOf returns the sources of a room.
func (s *Service) sourcesOf(id room.ID) []*source {
	if s.sourced.Load() == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Collect(maps.Values(s.sources[id]))
}

// refresh brings a source up to date with the store, and drops it if its message has ended.
func (s *Service) refresh(src *source) {
	state, found, _, err := s.read(src.group, src.id)
	if err != nil || !found {
		s.drop(src, errRetry("room %q is no longer on this node", src.id.Room))
		return
	}
	src.mu.Lock()
	if src.state.IsOpen() && state.IsOpen() && state.Attempt > src.state.Attempt {
		src.text, src.reasoning, src.active = growingText{}, growingText{}, time.Now()
		src.feed.add(state.Attempt, "", "")
		src.detachWriter(errSuperseded(src.id, state.Attempt))
	}
	if src.state.IsOpen() && (!state.IsOpen() || state.Attempt >= src.state.Attempt) { // concurrent refreshes may overtake each other
		src.state = state
	}
	src.mu.Unlock()
	if !state.IsOpen() {
		s.drop(src, ErrEnded)
	}
}

// drop removes a source and stops its writer and readers.
func (s *Service) drop(src *source, cause error) {
	s.mu.Lock()
	if all := s.sources[src.id.ID]; all[src.id.Seq] == src {
		if delete(all, src.id.Seq); len(all) == 0 {
			delete(s.sources, src.id.ID)
		}
		s.count(src, -1)
	}
	s.mu.Unlock()
	src.mu.Lock()
	if src.cause == nil {
		src.cause, src.text, src.reasoning = cause, growingText{}, growingText{}
		src.detachWriter(cause)
	}
	src.mu.Unlock()
	if errors.Is(cause, ErrEnded) {
		cause = nil
	}
	src.feed.close(cause)
}

func errSuperseded(id room.StreamID, attempt uint32) error {
	return wire.Errorf(wire.CodeConflict, "streamed message %d is at attempt %d: another writer has restarted it", id.Seq, attempt)
}

// detachWriter stops the writer in this node, if there is one. src is locked.
func (src *source) detachWriter(cause error) {
	if src.writer != nil {
		src.writer.cancel(cause)
		src.writer, src.active = nil, time.Now()
	}
}

func (src *source) current() room.StreamedMessage {
	src.mu.Lock()
	defer src.mu.Unlock()
	return src.state
}

// append serves an outside writer.
func (src *source) append(a *wire.Append) (*wire.Appended, error) {
	src.mu.Lock()
	defer src.mu.Unlock()
	switch {
	case !src.state.IsOpen():
		return &wire.Appended{State: wire.StreamState(src.state.State)}, nil
	case src.cause != nil:
		return nil, src.cause
	case a.Attempt != src.state.Attempt || src.writer != nil:
		return nil, errSuperseded(src.id, src.state.Attempt)
	}
	src.active = time.Now()
	err := src.write(a.Offset, a.Text, a.ReasoningOffset, a.Reasoning)
	if errors.Is(err, ErrTooLong) {
		err = wire.TooLarge("the streamed message", uint64(a.Offset)+uint64(len(a.Text)), room.ContentBytes)
	}
	if err != nil {
		return nil, err
	}
	held := &wire.Appended{Offset: uint32(len(src.text.raw)), ReasoningOffset: uint32(len(src.reasoning.raw)), State: wire.StreamState_STREAM_STATE_OPEN}
	if a.ReasoningOffset <= held.ReasoningOffset || held.ReasoningOffset > room.StreamExtraBytes-4 {
		// Acknowledge dropped reasoning too, or the writer would send it again and again.
		held.ReasoningOffset = max(held.ReasoningOffset, a.ReasoningOffset+uint32(len(a.Reasoning)))
	}
	return held, nil
}

// write adds text and passes on what readers may see. Reasoning beyond its limit is dropped. src is locked.
func (src *source) write(offset uint32, text string, reasoningOffset uint32, reasoning string) error {
	if _, err := src.reasoning.write(reasoningOffset, reasoning, room.StreamExtraBytes); err != nil {
		return err
	}
	fits, err := src.text.write(offset, text, room.ContentBytes)
	if preview, withhold := src.policy(src.id.App); !withhold {
		src.feed.add(src.state.Attempt, src.text.release(preview), src.reasoning.release(preview))
	}
	if err == nil && !fits {
		err = ErrTooLong
	}
	return err
}
