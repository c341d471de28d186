package conversations

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// groupTimeout limits one request to a replica, and the search for a room's group.
	groupTimeout = 2 * time.Second
	// maxBatch limits the rooms in one request, and maxConcurrentBatches the requests to one group.
	maxBatch, maxConcurrentBatches = 500, 4
	// maxConcurrentLookups limits the rooms whose groups one call searches at once.
	maxConcurrentLookups = 32
)

// target is the state of one room in a call of scatter.
type target struct {
	id      room.ID
	group   uint32
	reached bool // the group has answered
	found   bool // and has the room
}

func (t *target) where() *target { return t }

// scatter calls ask with batches of items whose rooms are in one group. ask sets found. Rooms that
// are not where this node expects them are looked up, and asked for again.
func scatter[T interface{ where() *target }](ctx context.Context, rt *router.Router, items []T, ask func(ctx context.Context, group uint32, batch []T) error) {
	unknown := map[string][]string{} // by app
	for _, item := range items {
		id := item.where().id
		if _, known := rt.Known(id); !known {
			unknown[id.App] = append(unknown[id.App], id.Room)
		}
	}
	for app, rooms := range unknown {
		rt.FindNearby(ctx, app, rooms...)
	}
	for _, item := range items {
		item.where().group = rt.LikelyGroup(item.where().id)
	}
	askGroups(ctx, items, ask)
	missing := slices.DeleteFunc(slices.Clone(items), func(item T) bool { return item.where().found })
	if len(missing) > 0 {
		askGroups(ctx, relocate(ctx, rt, missing), ask)
	}
}

func askGroups[T interface{ where() *target }](ctx context.Context, items []T, ask func(context.Context, uint32, []T) error) {
	byGroup := map[uint32][]T{}
	for _, item := range items {
		if group := item.where().group; group != 0 { // 0: the app is unknown
			byGroup[group] = append(byGroup[group], item)
		}
	}
	var calls sync.WaitGroup
	defer calls.Wait()
	for group, items := range byGroup {
		if len(byGroup) == 1 && len(items) <= maxBatch {
			_ = askBatch(ctx, group, items, ask) // the items are not reached
			return
		}
		calls.Go(func() {
			batches, ctx := errgroup.WithContext(ctx)
			batches.SetLimit(maxConcurrentBatches)
			for batch := range slices.Chunk(items, maxBatch) {
				batches.Go(func() error { return askBatch(ctx, group, batch, ask) })
			}
			_ = batches.Wait() // likewise
		})
	}
}

func askBatch[T interface{ where() *target }](ctx context.Context, group uint32, batch []T, ask func(context.Context, uint32, []T) error) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	err := ask(ctx, group, batch)
	if half := len(batch) / 2; half > 0 && wire.Code(err) == wire.CodeTooLarge {
		return cmp.Or(askBatch(ctx, group, batch[:half], ask), askBatch(ctx, group, batch[half:], ask))
	}
	for _, item := range batch {
		item.where().reached = err == nil
	}
	return err
}

// relocate looks rooms up, and returns the items whose group was wrong.
func relocate[T interface{ where() *target }](ctx context.Context, rt *router.Router, items []T) (moved []T) {
	ctx, cancel := context.WithTimeout(ctx, groupTimeout)
	defer cancel()
	var mu sync.Mutex
	var lookups errgroup.Group
	lookups.SetLimit(maxConcurrentLookups)
	for _, item := range items {
		lookups.Go(func() error {
			t := item.where()
			var page *wire.Page
			_, err := rt.Find(ctx, t.id)
			if err == nil && t.reached && rt.LikelyGroup(t.id) == t.group { // a read follows the group's redirect
				page, err = rt.Read(ctx, t.id, &wire.History{Limit: router.HeadOnly}, 0)
			}
			t.reached = t.reached && err == nil
			if group := rt.LikelyGroup(t.id); group != t.group || page.GetHeadSeq() > 0 {
				mu.Lock()
				defer mu.Unlock()
				t.group, t.reached, moved = group, false, append(moved, item)
			}
			return nil
		})
	}
	_ = lookups.Wait() // they return no error
	return moved
}

// call runs an operation that must return n results.
func call[A, R any](ctx context.Context, s *Service, node string, op admin.Op[A, []R], args A, n int) ([]R, error) {
	if node != s.cfg.Cluster.Node {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(retry.ForClient(ctx), groupTimeout+time.Duration(n)*itemTimeout)
		defer cancel()
	}
	results, err := query.Call(ctx, s.cfg.Registry, node, op, args)
	if err == nil && len(results) != n {
		err = wire.Errorf(wire.CodeInternal, "node %q returned %d results for %d requests", node, len(results), n)
	}
	return results, err
}

// itemTimeout extends groupTimeout for each room of a request, which may cross a slow link.
const itemTimeout = 10 * time.Millisecond

// readReplica reads the local replica of a group.
func (s *Service) readReplica(group uint32, read func(consensus.Reader)) error {
	if !s.cfg.Replicas.Has(group) {
		return wire.Errorf(wire.CodeNotLeader, "group %d has no replica on %q", group, s.cfg.Cluster.Node)
	}
	return s.cfg.Replicas.Read(group, read)
}
