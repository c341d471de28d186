package knowledge

import (
	"context"
	"crypto/rand"
	"fmt"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/knowledge/record"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// maxConcurrentSends limits the commands of one call that are in flight.
	maxConcurrentSends = 64
	// pageBytes limits one read of records.
	pageBytes = 512 << 10
	// headTimeout limits the wait for the leader's confirmation of the room's head.
	headTimeout = 3 * time.Second
	// nearbyTimeout limits the wait for another replica after that.
	nearbyTimeout = time.Second
	// retryTimeout limits how long one step is retried.
	retryTimeout = 10 * time.Second
)

func roomOf(app string) room.ID { return room.ID{App: app, Room: room.KnowledgeRoom} }

// retries is the policy for idempotent steps.
var retries = retry.Policy{Delay: cluster.RetryDelay, MaxDelay: time.Second, Timeout: retryTimeout}

// inParallel calls do for each item, and stops at the first error.
func inParallel[T any](ctx context.Context, items []T, do func(context.Context, T) error) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	slots := make(chan struct{}, maxConcurrentSends)
	var workers sync.WaitGroup
	for i := 0; i < len(items) && ctx.Err() == nil; i++ {
		slots <- struct{}{}
		workers.Go(func() {
			defer func() { <-slots }()
			if err := do(ctx, items[i]); err != nil {
				fail(err)
			}
		})
	}
	workers.Wait()
	if err := context.Cause(ctx); err != nil {
		return wire.AsError(err)
	}
	return nil
}

// send appends an event. The router encrypts its content.
func (s *Service) send(ctx context.Context, c *appCopy, id string, kind room.Kind, content string, d room.Detail) error {
	d.Silent = kind == room.Message
	command := room.Command{ID: roomOf(c.app), User: room.KnowledgeUser, ClientMsgID: id, Kind: kind, Content: content, Rank: room.Owner, Detail: &d}
	return retries.Do(ctx, func() error {
		if c.deleted.Load() {
			return cluster.NoApp(c.app)
		}
		ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
		defer cancel()
		_, err := s.cfg.Router.SendWait(ctx, command)
		return err
	})
}

// write appends records in any order, and returns once the copy has them.
func (s *Service) write(ctx context.Context, c *appCopy, records ...record.Record) error {
	if len(records) == 0 {
		return nil
	}
	err := inParallel(ctx, records, func(ctx context.Context, r record.Record) error {
		id := rand.Text()
		if r.Kind == record.KindText { // the room stores a repeated piece once
			id = fmt.Sprint(r.Upload, "/", r.Offset)
		}
		return s.send(ctx, c, id, room.Message, r.Encode(), room.Detail{})
	})
	if err != nil {
		return err
	}
	return retries.Do(ctx, func() error { return s.sync(ctx, c) })
}

// sync brings a copy up to the room's head. After an error, the next call continues where it stopped.
func (s *Service) sync(ctx context.Context, c *appCopy) error {
	head, err := s.readHead(ctx, c)
	if err != nil {
		return err
	}
	return s.catchUp(ctx, c, head)
}

// position is a point in the history of a room.
type position struct{ epoch, seq uint64 }

func (c *appCopy) position() position {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return position{c.state.epoch, c.state.applied}
}

func (c *appCopy) isComplete() bool {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.complete
}

// readHead asks the leader for the room's head, and empties the copy if it is of another
// history. It takes no turn, so that searches of an unchanged room do not wait for each other.
func (s *Service) readHead(ctx context.Context, c *appCopy) (position, error) {
	ctx, cancel := context.WithTimeout(ctx, headTimeout)
	defer cancel()
	at := c.position()
	// Unlike a request for the head alone, this one is subject to the residency rules.
	page, err := s.cfg.Router.Read(ctx, roomOf(c.app), &wire.History{AfterSeq: at.seq, Limit: 1, Linearizable: true}, pageBytes)
	if err != nil {
		return at, wire.AsError(err)
	}
	if page.Epoch != at.epoch || page.HeadSeq < at.seq {
		s.update(c, func(st *state) {
			if st.epoch == at.epoch {
				c.state, c.complete = newState(page.Epoch), false
			}
		})
	}
	if page.HeadSeq != at.seq {
		s.wakeMirrors()
	}
	return position{page.Epoch, page.HeadSeq}, nil
}

// preload fills an empty copy from the site's mirror, which spares the uplink.
func (s *Service) preload(ctx context.Context, c *appCopy) {
	if c.position().seq == 0 {
		s.loadMirror(ctx, c)
	}
}

// syncNearby advances a copy as far as it can without the leader.
func (s *Service) syncNearby(ctx context.Context, c *appCopy) {
	s.loadMirror(ctx, c)
	headCtx, cancel := context.WithTimeout(ctx, nearbyTimeout)
	defer cancel()
	page, err := s.cfg.Router.Read(headCtx, roomOf(c.app), &wire.History{Limit: router.HeadOnly}, 0)
	if err != nil || page.HeadSeq == 0 {
		return
	}
	s.update(c, func(st *state) {
		if st.epoch < page.Epoch {
			c.state, c.complete = newState(page.Epoch), false
		}
	})
	_ = s.catchUp(ctx, c, position{page.Epoch, page.HeadSeq}) // the caller checks whether the copy is complete
}

// catchUp reads events until the copy has head, from the nearest replica or, if that lags, from the leader.
func (s *Service) catchUp(ctx context.Context, c *appCopy, head position) error {
	c.mu.RLock()
	done := c.complete && c.state.applied >= head.seq
	c.mu.RUnlock()
	if done {
		return nil
	}
	select {
	case c.reading <- struct{}{}:
		defer func() { <-c.reading }()
	case <-ctx.Done():
		return stillLoading(c.app)
	}
	for fromLeader := false; ; {
		at := c.position()
		if at.epoch != head.epoch || ctx.Err() != nil {
			return stillLoading(c.app)
		}
		if at.seq >= head.seq {
			s.update(c, func(st *state) { c.complete = c.complete || st.applied == at.seq })
			return nil
		}
		page, err := s.cfg.Router.Read(ctx, roomOf(c.app), &wire.History{AfterSeq: at.seq, Linearizable: fromLeader}, s.cfg.Cluster.PageBytes(pageBytes))
		if err != nil || page.Epoch != head.epoch || page.HeadSeq < head.seq || len(page.Events) == 0 {
			if !fromLeader {
				fromLeader = true
				continue
			}
			if err == nil {
				err = stillLoading(c.app)
			}
			return wire.AsError(err)
		}
		// A record of this page may be empty because a record after the old head replaced it.
		head.seq = page.HeadSeq
		s.update(c, func(st *state) {
			for _, e := range page.Events {
				if err == nil && e.Seq == st.applied+1 && st.epoch == page.Epoch {
					err = st.apply(e)
				}
			}
			c.complete = st.applied >= head.seq
		})
		if err != nil {
			return err
		}
		if c.position() == at {
			return wire.Errorf(wire.CodeInternal, "the knowledge bases of app %q lack event %d", c.app, at.seq+1)
		}
	}
}

func stillLoading(app string) error {
	return wire.Errorf(wire.CodeUnavailable, "this node is still loading the knowledge bases of app %q", app).After(cluster.RetryDelay)
}
