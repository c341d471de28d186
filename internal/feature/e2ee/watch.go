package e2ee

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxWatches limits the direct rooms that a node watches. A send to any other asks the nearest replica.
	maxWatches = 16_384
	// watchIdleTimeout is how long a watch lasts after the last send through this node.
	watchIdleTimeout = time.Hour
	// maxWatchFailures limits the failed reads of a watch. The first fails if it outruns its subscription.
	maxWatchFailures = 3
)

// watches holds the direct rooms that were plain when this node read them, and in which its
// subscription has delivered no commit since. The zero value is ready to use.
type watches struct {
	mu    sync.Mutex
	rooms map[room.ID]*watch
}

type watch struct {
	cancel func()
	idle   *time.Timer
}

// use reports whether a room is watched, and extends its watch.
func (ws *watches) use(id room.ID) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	w := ws.rooms[id]
	return w != nil && w.idle.Reset(watchIdleTimeout)
}

// add reports false if the room is already watched, or too many are.
func (ws *watches) add(id room.ID, w *watch) bool {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.rooms[id] != nil || len(ws.rooms) >= maxWatches {
		return false
	}
	if ws.rooms == nil {
		ws.rooms = map[room.ID]*watch{}
	}
	ws.rooms[id] = w
	return true
}

// stop ends the watch of a room, if it has one.
func (ws *watches) stop(id room.ID) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w := ws.rooms[id]; w != nil {
		w.cancel()
		delete(ws.rooms, id)
	}
}

// remove forgets a watch that has ended, unless a newer one has replaced it.
func (ws *watches) remove(id room.ID, w *watch) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.rooms[id] == w {
		delete(ws.rooms, id)
	}
}

// watchIfDirect subscribes to a direct room that is plain up to head. After a commit, a restore or
// repeated errors, the next send asks the room again.
func (s *Service) watchIfDirect(id room.ID, head uint64) {
	if !isDirect(id) {
		return
	}
	ctx, cancel := context.WithCancel(s.cfg.Tasks.Context())
	w := &watch{cancel, time.AfterFunc(watchIdleTimeout, cancel)}
	end := func() {
		s.watches.remove(id, w)
		w.idle.Stop()
		cancel()
	}
	if !s.watches.add(id, w) {
		end()
		return
	}
	s.cfg.Tasks.Go(func() {
		defer end()
		s.awaitCommit(ctx, id, head)
	})
}

func (s *Service) awaitCommit(ctx context.Context, id room.ID, after uint64) {
	reader, err := s.cfg.Hub.Follow(id, after)
	if err != nil {
		return
	}
	defer reader.Close()
	isCommit := func(event []byte) bool { return wire.EventKind(event) == wire.Kind_KIND_COMMIT }
	for failures := 0; failures < maxWatchFailures && ctx.Err() == nil; {
		switch events, err := reader.Next(ctx); {
		case slices.ContainsFunc(events, isCommit), wire.Code(err) == wire.CodeEpochChanged:
			s.forgetPlain(id)
			return
		case err != nil:
			failures++
			backoff.Sleep(ctx, cluster.RetryDelay)
		}
	}
}
