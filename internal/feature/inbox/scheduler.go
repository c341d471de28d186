package inbox

import (
	"cmp"
	"context"
	"maps"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/core/sitegate"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// schedulePollInterval is how often a node looks for due messages, and
	// scheduleBatchSize how many of one group it starts on each time.
	schedulePollInterval = time.Second
	scheduleBatchSize    = 256
	// scheduleRetryDelay follows a transient failure.
	scheduleRetryDelay = 5 * time.Second
	// refusedRetryDelay follows a refusal that is not about the sender. Such a
	// message is retried until it is refusedRetryLimit late.
	refusedRetryDelay = time.Minute
	refusedRetryLimit = 24 * time.Hour
)

// scheduler sends the scheduled messages in inboxes when they are due, and deletes
// messages whose TTL has passed. It works on the groups that this node leads.
//
// A scheduled message keeps one client_msg_id, so it is sent once even if two
// leaders try. It is removed from the inbox afterwards. If it was refused, a copy
// with the reason takes its place.
type scheduler struct {
	cfg *Config
	wg  sync.WaitGroup

	// Only the goroutine of run uses these.
	leaked leakedKeys
	sweeps map[uint32]leakSweep

	mu       sync.Mutex
	cursors  map[uint32][]byte    // by group: where the next scan starts
	deferred map[dueKey]time.Time // messages in progress or awaiting a retry, and until when

	refusals sync.Map // by dueKey: the reason for a refused message whose copy could not be stored yet

	onDue []func(*room.Command, int64) // see Service.OnDue
}

// dueKey identifies a due message.
type dueKey struct {
	room room.ID
	seq  uint64
}

func (s *scheduler) run(ctx context.Context) {
	defer s.wg.Wait()
	for ctx.Err() == nil {
		backoff.Sleep(ctx, schedulePollInterval)
		now := time.Now()
		s.mu.Lock()
		maps.DeleteFunc(s.deferred, func(_ dueKey, until time.Time) bool { return now.After(until) })
		s.mu.Unlock()
		var polls sync.WaitGroup
		for group := range s.cfg.Replicas.LedAt(directory.LevelChat) {
			polls.Go(func() { s.poll(ctx, group) })
		}
		s.sweepLeaked(ctx)
		polls.Wait()
	}
}

// poll starts on the due messages of a group. It first confirms that this node is
// still the leader, because a newer one may have sent or cancelled them.
func (s *scheduler) poll(ctx context.Context, group uint32) {
	due, cursor := s.listDue(group)
	if len(due) > 0 {
		barrierCtx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
		defer cancel()
		if s.cfg.Replicas.Host().Barrier(barrierCtx, group) != nil {
			return
		}
		due, cursor = s.listDue(group)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cursors[group] = cursor
	for _, d := range due {
		s.deferred[dueKey{d.ID, d.Event.Seq}] = time.Now().Add(2 * cluster.RequestTimeout)
		s.wg.Go(func() { s.process(ctx, group, &d) })
	}
}

// listDue returns the next due messages of a group, and the cursor of the next scan.
func (s *scheduler) listDue(group uint32) (due []room.Due, cursor []byte) {
	now, confirmed := s.cfg.Cluster.Clock.Confirmed()
	if !confirmed {
		return nil, nil
	}
	s.mu.Lock()
	after := s.cursors[group]
	s.mu.Unlock()
	_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		due, cursor = room.ListDue(r, replica.DecodeEvent, after, now.UnixMilli(), scheduleBatchSize, s.isDeferred)
	})
	return due, cursor
}

func (s *scheduler) isDeferred(id room.ID, seq uint64) bool {
	if strings.HasPrefix(id.Room, room.InboxID("")) && s.cfg.Cluster.State().HoldsWork(id.App) {
		return true // its room or its files may not be restored yet, or its author may have cancelled it elsewhere
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	_, ok := s.deferred[dueKey{id, seq}]
	return ok
}

// process sends a due message if it is a scheduled one, and then removes it.
func (s *scheduler) process(ctx context.Context, group uint32, d *room.Due) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	var err error
	life := time.Duration(d.Event.Detail.TTL) * time.Second
	if d.Event.Unsent() {
		life = room.UnsentSeconds * time.Second
	}
	if d.Event.Kind == room.Later && !d.Event.Unsent() {
		err = s.send(ctx, group, d)
	} else if d.Event.TS > s.cfg.Cluster.Clock.Cutoff(life).UnixMilli() {
		return // its timestamp may be too early; poll has deferred it
	}
	if err == nil {
		err = s.remove(ctx, group, d)
	}
	if err == nil {
		return
	}
	delay := refusedRetryDelay
	if wire.AsError(err).Retryable {
		delay = scheduleRetryDelay
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.deferred[dueKey{d.ID, d.Event.Seq}] = time.Now().Add(delay)
}

// send publishes a scheduled message. It returns an error only if it is to be retried.
func (s *scheduler) send(ctx context.Context, group uint32, d *room.Due) error {
	var refused bool
	if err := s.cfg.Replicas.Read(group, func(r consensus.Reader) { refused = d.Refused(r) }); err != nil || refused {
		return err
	}
	dec := s.cfg.Keys.Decrypter(d.ID)
	if d.Event.Reword(dec.Text); dec.Err() != nil {
		return dec.Err()
	}
	rt, c := s.cfg.Router, d.Command()
	if reason, refused := s.refusals.LoadAndDelete(dueKey{d.ID, d.Event.Seq}); refused {
		return s.keepUnsent(ctx, d, reason.(string))
	}
	if s.cfg.Revocations.Suspended(c.ID.App, c.User) {
		return s.keepUnsent(ctx, d, wire.ReasonSuspended) // it must not appear when the suspension is lifted
	}
	if s.cfg.Cluster.Reserved(c.ID) {
		c.Access = room.Members // so that the send creates no room
	}
	for _, observe := range s.onDue {
		observe(&c, d.Event.TS)
	}
	_, err := router.Await(ctx, func(done router.Done) { rt.Publish(c, rt.Generation(), done) })
	late := s.cfg.Cluster.Now().Sub(time.UnixMilli(int64(d.Event.Detail.Until)))
	if err == nil || !shouldDropScheduled(wire.AsError(err), late) && !s.refusesSender(ctx, c.ID, err) {
		return err
	}
	s.cfg.Log.Info("a scheduled message was refused", "app", d.ID.App, "room", c.ID.Room, "err", err)
	refusal := wire.AsError(err)
	if refusal.Code == wire.CodeConflict || s.cfg.Cluster.State().Leaked(c.ID.App, d.Event.Signer()) {
		return nil // it was sent before, or may be a thief's
	}
	return s.keepUnsent(ctx, d, cmp.Or(refusal.Reason, refusal.Code))
}

// keepUnsent leaves a refused message with its author. It returns an error only if it is to be retried.
func (s *scheduler) keepUnsent(ctx context.Context, d *room.Due, reason string) error {
	// An unfinished erasure would take the copy for that of the ID's next user.
	erased := s.cfg.Revocations.ErasedAt(d.ID.App, d.Event.User, 0) >= d.Event.TS
	if erased || !s.cfg.Cluster.Supports(directory.LevelRelease08) {
		return nil
	}
	_, err := s.cfg.Router.SendWait(ctx, d.Unsent(reason))
	if code := wire.Code(err); code == wire.CodeNotFound || code == wire.CodeConflict { // cancelled, or already kept
		return nil
	}
	if err != nil { // such as a full disk; the retry must not send the message
		s.refusals.Store(dueKey{d.ID, d.Event.Seq}, reason)
	}
	return err
}

// refusesSender reports whether an error is due to a block, ban, mute or removal. The message must
// not appear when that ends.
func (s *scheduler) refusesSender(ctx context.Context, id room.ID, err error) bool {
	switch wire.Code(err) {
	case wire.CodeMuted, wire.CodeNotMember:
		return true
	case wire.CodeForbidden:
		return !sitegate.IsRefusal(err)
	case wire.CodeNotFound: // from a private room, or one that awaits a restore
		page, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly, Linearizable: true}, 0)
		return page.GetHeadSeq() > 0 || sitegate.IsRefusal(err) // a limited site reads only its users' rooms
	}
	return false
}

// shouldDropScheduled reports whether a failed message is not retried. A conflict
// means that it was sent and the app changed it on the way, and a deleted room does
// not come back. A message that never reached its room is never dropped.
func shouldDropScheduled(e *wire.Error, late time.Duration) bool {
	refused := !e.Retryable && !e.HoldsUp() && e.Code != wire.CodeKeyMissing
	return e.Final() || e.Code == wire.CodeRejected || e.Code == wire.CodeDeleted || refused && late > refusedRetryLimit
}

func (s *scheduler) remove(ctx context.Context, group uint32, d *room.Due) error {
	c := d.Done()
	_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) {
		state, _ := room.Load(r, d.ID)
		c.Placement = room.Staying(state.Stay)
	})
	_, err := s.cfg.Router.ProposeNotify(ctx, group, c)
	return err
}

// endApp forgets the retry delays of a deleted app's messages.
func (s *scheduler) endApp(app string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	maps.DeleteFunc(s.deferred, func(key dueKey, _ time.Time) bool { return key.room.App == app })
	for key := range s.refusals.Range {
		if key.(dueKey).room.App == app {
			s.refusals.Delete(key)
		}
	}
}

// OnDue registers a function that receives each due message before it is sent, and when it was
// scheduled, in Unix milliseconds. It must be called before the node runs.
func (s *Service) OnDue(observe func(c *room.Command, scheduled int64)) {
	s.scheduler.onDue = append(s.scheduler.onDue, observe)
}
