// Package streams holds the text of streamed messages while they are open.
//
// A room stores only the opening and the end of a streamed message. In between, the leader of the
// room's group keeps the text in memory (a source), and every other node with readers keeps one
// copy (a mirror). Readers and writers work by byte offset, so joining late, reading slowly and
// changing node or leader are all the same case. No text of an open message reaches a disk.
//
// The opening is an empty message and the end is an edit, fenced by the attempt in room.Stream. A
// feed offers each reader the text after its offset. [Writer] writes from inside the node, and
// [Service.Run] ends abandoned streams, which it finds with room.OpenStreams
// (docs/adr/0027-streamed-messages.md).
package streams

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// relocateTimeout bounds the search for a room after a request went to the wrong node.
const relocateTimeout = 2 * time.Second

var (
	// ErrEnded means that the message has ended: it was finished, cancelled or deleted.
	ErrEnded = errors.New("the streamed message has ended")
	// ErrTooLong means that the text has reached room.ContentBytes.
	ErrTooLong = errors.New("the streamed message has reached its size limit")
)

// A Preview masks the listed words in a text and keeps its number of characters. blocked is the
// index of the first character that a rejecting filter matches, or -1.
type Preview = func(text string) (masked string, blocked int)

// Config holds the dependencies of a [Service].
type Config struct {
	Cluster  *cluster.Cluster
	Peers    *peer.Peers
	Replicas *replica.Replicas
	Keys     *replica.Keys
	Router   *router.Router
	Tasks    *tasks.Group
	Log      *slog.Logger

	// Policy returns an app's filters, or nil if it has none. If withhold is set, readers get no
	// text before the message has ended.
	Policy func(app string) (preview Preview, withhold bool)
	// Account returns the name under which a user's open messages count, and MaxPerUser their limit.
	Account    func(user string) (name string, guest bool)
	MaxPerUser func(app string) int
	// FanOutCounter returns nil for an app whose deliveries need not be attributed.
	FanOutCounter func(app string) FanOutCounter
}

// Service serves the streamed messages of a node. It implements relay.Streams.
type Service struct {
	cfg     Config
	sourced atomic.Int64 // the number of sources, for the commit path

	mu         sync.Mutex
	sources    map[room.ID]map[uint64]*source
	counts     map[owner]int
	mirrors    map[room.StreamID]*mirror
	relocating map[room.ID]bool
}

// New returns a Service that observes the node's replicas.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, sources: map[room.ID]map[uint64]*source{}, counts: map[owner]int{},
		mirrors: map[room.StreamID]*mirror{}, relocating: map[room.ID]bool{},
	}
	cfg.Cluster.OnAppEnded(s.endApp)
	cfg.Replicas.Observe(replica.Observer{Event: s.committed, Moved: s.moved})
	return s
}

// Append implements relay.Streams.
func (s *Service) Append(ctx context.Context, id room.ID, user string, a *wire.Append, forwarded bool) (*wire.Appended, error) {
	to, err := s.route(ctx, id, forwarded)
	if err != nil {
		return nil, err
	}
	if to.remote {
		a.App, a.ActAs = id.App, user
		return s.forward(ctx, id, to, &wire.Frame{Body: &wire.Frame_Append{Append: a}})
	}
	message := room.StreamID{ID: id, Seq: a.Seq}
	src, state, err := s.source(ctx, message, a.Attempt, a.Rank > 0)
	switch {
	case err != nil:
		return nil, err
	case state.User != user:
		return nil, errNotFound(message)
	case src == nil:
		return &wire.Appended{State: wire.StreamState(state.State)}, nil
	case a.Text+a.Reasoning != "" && room.Role(a.Rank) < room.Owner:
		if err := s.checkAuthor(src); err != nil {
			return nil, err
		}
	}
	return src.append(a)
}

// checkAuthor cancels a message whose author may no longer write in its room.
func (s *Service) checkAuthor(src *source) error {
	here, allowed := false, false
	err := s.cfg.Replicas.Read(src.group, func(store consensus.Reader) {
		if allowed = room.MayConverse(store, src.id.ID, src.author, s.cfg.Cluster.Now().UnixMilli()); !allowed {
			_, here = room.Load(store, src.id.ID)
		}
	})
	switch {
	case err != nil || allowed:
		return err
	case !here:
		return errRetry("room %q is moving to another group", src.id.Room)
	}
	s.endInBackground(src, room.StreamCancelled)
	return wire.Errorf(wire.CodeForbidden, "%s may no longer send messages to %s", src.author, src.id.Room)
}

// Cancel ends a message with its text so far, and returns its final state. rank is the role that
// the user has in all rooms.
func (s *Service) Cancel(ctx context.Context, id room.ID, seq uint64, user string, rank room.Role) (room.StreamState, error) {
	return s.CancelStream(ctx, room.StreamID{ID: id, Seq: seq}, user, rank, false)
}

// CancelStream implements relay.Streams.
func (s *Service) CancelStream(ctx context.Context, id room.StreamID, user string, rank room.Role, forwarded bool) (room.StreamState, error) {
	to, err := s.route(ctx, id.ID, forwarded)
	if err != nil {
		return 0, err
	}
	if !to.remote {
		return s.cancelHere(ctx, id, user, rank)
	}
	request := &wire.CancelStream{App: id.App, Room: id.Room, Seq: id.Seq, ActAs: user, Rank: wire.Role(rank)}
	answer, err := s.forward(ctx, id.ID, to, &wire.Frame{Body: &wire.Frame_CancelStream{CancelStream: request}})
	return room.StreamState(answer.GetState()), err
}

// Read implements relay.Streams.
func (s *Service) Read(ctx context.Context, id room.ID, from *wire.ReadStream, reader relay.StreamReader, forwarded bool) (stop func(), err error) {
	to, err := s.route(ctx, id, forwarded)
	if err != nil {
		return nil, err
	}
	message := room.StreamID{ID: id, Seq: from.Seq}
	var count FanOutCounter
	if !forwarded {
		count = s.cfg.FanOutCounter(id.App)
	}
	if to.remote {
		return s.readMirror(message, to, from, reader, count)
	}
	src, _, err := s.source(ctx, message, 0, false)
	if err != nil {
		return nil, err
	}
	if src == nil {
		reader.End(nil)
		return func() {}, nil
	}
	return src.feed.attachCounted(from, reader, count), nil
}

// destination is the leader of a room's group.
type destination struct {
	group  uint32
	node   string
	remote bool
}

// route finds the node that holds a room's streams. There is never a second hop.
func (s *Service) route(ctx context.Context, id room.ID, forwarded bool) (destination, error) {
	loc, err := s.cfg.Router.Find(ctx, id)
	if err != nil {
		return destination{}, err
	}
	node, err := s.cfg.Router.Leader(loc.Group)
	to := destination{loc.Group, node, node != s.cfg.Cluster.Node}
	if err == nil && to.remote && forwarded {
		err = s.cfg.Replicas.NotLeader(loc.Group)
	}
	if err != nil {
		s.relocate(id)
	}
	return to, err
}

// forward sends a request to the leader.
func (s *Service) forward(ctx context.Context, id room.ID, to destination, f *wire.Frame) (*wire.Appended, error) {
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	answer, err := s.cfg.Peers.Ask(ctx, to.node, f)
	if err != nil {
		s.noteFailure(id, to, err)
		return nil, err
	}
	return answer.GetAppended(), nil
}

// noteFailure lets the next request find the current leader.
func (s *Service) noteFailure(id room.ID, to destination, err error) {
	s.cfg.Replicas.NoteLeaderError(to.group, err)
	if wire.AsError(err).Retryable {
		s.relocate(id)
	}
}

// relocate corrects the router's location and leader of a room, in the background.
func (s *Service) relocate(id room.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.relocating[id] || len(s.relocating) >= maxOpen {
		return
	}
	s.relocating[id] = true
	s.cfg.Tasks.Go(func() {
		ctx, cancel := context.WithTimeout(s.cfg.Tasks.Context(), relocateTimeout)
		defer cancel()
		_, _ = s.head(ctx, id) // a failure repeats with the next request
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.relocating, id)
	})
}

// head returns a room's last seq from its leader, wherever the room is now.
func (s *Service) head(ctx context.Context, id room.ID) (uint64, error) {
	page, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
	return page.GetHeadSeq(), err
}

func errNotFound(id room.StreamID) error {
	return wire.Errorf(wire.CodeNotFound, "streamed message %d not found in %s", id.Seq, id.Room)
}

// errRetry tells readers and writers to continue at the room's current leader.
func errRetry(format string, args ...any) error {
	return wire.Errorf(wire.CodeUnavailable, format, args...).After(cluster.RetryDelay)
}

var openDesc = metric.New("streams_open", "Open streamed messages whose text this node holds as the leader.")

// Collect reports the service's metrics.
func (s *Service) Collect(sink metric.Sink) { sink.Gauge(openDesc, float64(s.sourced.Load())) }
