package migration

import (
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
)

const (
	// announceInterval is the least time between two announcements of a node.
	announceInterval = 200 * time.Millisecond
	// maxAnnouncedMoves limits one announcement, and maxQueuedMoves the moves that wait for one.
	maxAnnouncedMoves, maxQueuedMoves = 200, 4096
	// announceTimeout limits the wait for one node.
	announceTimeout = time.Second
)

// announcer notifies the ordinary nodes of moves that the directory does not record. A lost announcement
// only delays a node, which then follows a redirect.
type announcer struct {
	cfg   *Config
	moves chan peerop.RoomLocation
}

func newAnnouncer(cfg *Config) *announcer {
	return &announcer{cfg: cfg, moves: make(chan peerop.RoomLocation, maxQueuedMoves)}
}

func (a *announcer) add(moved peerop.RoomLocation) {
	select {
	case a.moves <- moved:
	default:
	}
}

func (a *announcer) run(ctx context.Context) {
	var calls sync.WaitGroup
	defer calls.Wait()
	for ; ; backoff.Sleep(ctx, announceInterval) {
		var batch peerop.AnnounceMovesArgs
		select {
		case moved := <-a.moves:
			batch.Rooms = append(batch.Rooms, moved)
		case <-ctx.Done():
			return
		}
		for len(a.moves) > 0 && len(batch.Rooms) < maxAnnouncedMoves {
			batch.Rooms = append(batch.Rooms, <-a.moves)
		}
		for _, node := range a.cfg.Cluster.Alive() {
			if !a.cfg.Cluster.InSite(node) {
				calls.Go(func() { a.send(ctx, node, batch) })
			}
		}
	}
}

func (a *announcer) send(ctx context.Context, node string, batch peerop.AnnounceMovesArgs) {
	ctx, cancel := context.WithTimeout(ctx, announceTimeout)
	defer cancel()
	_, _ = query.Call(ctx, a.cfg.Registry, node, peerop.AnnounceMoves, batch)
}
