package attachment

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// outageGrace is how long unsent uploads are kept after their room was unreachable. Their messages
// may have waited in a client or on another node.
const outageGrace = 10 * time.Minute

const (
	// maxSilentWait is how long an expired file is kept for the pending sends of a silent node.
	maxSilentWait = 7 * 24 * time.Hour
	// maxInboxWait is how long it is kept while its uploader's scheduled messages cannot be read. By
	// then all of them are due.
	maxInboxWait = 368 * 24 * time.Hour
)

// outages records the rooms that the cleanup could not reach. The zero room.ID stands for all rooms.
type outages struct {
	mu sync.Mutex
	// ended is when the pass after a room's last failure began. It is zero until then.
	ended map[room.ID]time.Time
}

func (o *outages) add(id room.ID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.ended == nil {
		o.ended = map[room.ID]time.Time{}
	}
	o.ended[id] = time.Time{}
}

// beginPass starts the grace period of the latest failures, and forgets those that are past it.
func (o *outages) beginPass(now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for id, ended := range o.ended {
		if ended.IsZero() {
			o.ended[id] = now
		} else if now.Sub(ended) > outageGrace {
			delete(o.ended, id)
		}
	}
}

func (o *outages) recent(id room.ID) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	_, one := o.ended[id]
	_, all := o.ended[room.ID{}]
	return one || all
}

// awaited is files.Config.Awaited.
func (s *Service) awaited(ctx context.Context, r files.Record, user string) bool {
	return s.mayBeWaiting(ctx, r, user) && !s.erased(ctx, r.App, user, r.Since)
}

// mayBeWaiting reports whether a message with a file is waiting, or may be where this node cannot see
// it. The file of a deleted message is kept for that doubt, but is neither served nor copied.
func (s *Service) mayBeWaiting(ctx context.Context, r files.Record, user string) bool {
	ref, review := refOf(r), ctx.Value(reviewKey{}) != nil
	if !r.Said && s.outages.recent(ref.id()) {
		return true
	}
	waits, silent, err := s.findWaiting(ctx, ref, user)
	switch {
	case waits:
		if review {
			s.waiting.Store(ref, true)
		}
		return true
	case r.Said && ctx.Value(downloadKey{}) != nil:
		return false
	case err != nil:
		return r.Expired == 0 || s.age(r.Expired) < maxInboxWait
	case silent && !r.Said && s.age(r.Since) < files.UploadLife+maxSilentWait:
		s.outages.add(ref.id())
		return true
	}
	return silent && review && s.awaitsSilent(r)
}

// awaitsSilent reports whether the file of a deleted message would still be kept for a silent node.
func (s *Service) awaitsSilent(r files.Record) bool {
	return r.Said && r.Expired > 0 && s.age(r.Expired) < maxSilentWait
}

// anyOffline reports whether a node that may have pending sends of an app is offline.
func (s *Service) anyOffline(app string) bool {
	c := s.cfg.Cluster
	return slices.ContainsFunc(c.Serving(s.members(), app), func(node string) bool {
		return !c.Reachable(node) && (!c.AtSite() || !c.BeyondUplink(node)) // a site is not linked to all nodes
	})
}

// A waitingQuestion asks a node whether it has a pending send with a file or, if Scheduler is set,
// whether that user has scheduled one.
type waitingQuestion struct {
	fileRef
	Scheduler string `json:"scheduler,omitempty"`
	// AnyRoom includes the pending sends to other rooms, which may take the file from this one.
	AnyRoom bool `json:"any_room,omitzero"`
}

// findWaiting reports whether a message with a file is pending on a node, or scheduled by a user. It
// asks in the order in which a message passes these places. silent means that a node is offline,
// or too old to answer. Other sites are not asked: one that is online commits its sends before a
// marked file is released.
func (s *Service) findWaiting(ctx context.Context, ref fileRef, user string) (waits, silent bool, err error) {
	timeout := cluster.RequestTimeout
	if ctx.Value(downloadKey{}) != nil {
		timeout = useCheckTimeout / 2 // a silent node must leave time for the verdict
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	c := s.cfg.Cluster
	nodes, _ := s.nodesFor(ref.id())
	answers, errs := make([]bool, len(nodes)), make([]error, len(nodes))
	silent = s.anyOffline(ref.App)
	pendingCtx, cancelPending := context.WithTimeout(ctx, timeout/2) // and for the inbox
	defer cancelPending()
	var calls sync.WaitGroup
	for i, node := range nodes {
		if c.Reachable(node) {
			calls.Go(func() {
				answers[i], errs[i] = callNode(pendingCtx, s, node, waitingPath, s.answerWaiting, waitingQuestion{fileRef: ref, AnyRoom: ctx.Value(reviewKey{}) != nil})
			})
		}
	}
	if calls.Wait(); slices.Contains(answers, true) {
		return true, silent, nil
	}
	errs = slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, errOlderNode) })
	silent = silent || len(errs) < len(nodes) || s.anyOffline(ref.App)
	q := waitingQuestion{fileRef: ref, Scheduler: user}
	if waits, err = s.answerWaiting(ctx, q); wire.Code(err) == wire.CodeRegion { // the inbox must not be read from here
		node := s.firstReplica(s.likelyGroup(room.ID{App: ref.App, Room: room.InboxID(user)}))
		waits, err = callNode(ctx, s, node, waitingPath, s.answerWaiting, q)
	}
	return waits, silent, cmp.Or(append(errs, err)...)
}

// answerWaiting handles a waitingQuestion.
func (s *Service) answerWaiting(ctx context.Context, q waitingQuestion) (bool, error) {
	if q.Scheduler != "" {
		scheduled, err := s.isScheduled(ctx, q.fileRef, q.Scheduler)
		if code := wire.Code(err); code == wire.CodeNotFound || code == wire.CodeDeleted {
			err = nil
		}
		return scheduled, err
	}
	queue := s.cfg.Router.Pending()
	if queue == nil {
		return false, wire.Errorf(wire.CodeUnavailable, "node %s is starting", s.local.node)
	}
	hasFile := func(c room.Command) bool {
		return (q.AnyRoom || destination(&c) == q.id()) && len(namesOf(&room.Event{Type: c.Type, Content: c.Content, Detail: c.Detail}, q.File)) > 0
	}
	for _, r := range queue.Rooms() {
		if (r.ID == q.id() || r.ID.App == q.App && (q.AnyRoom || strings.HasPrefix(r.ID.Room, inboxPrefix))) && slices.ContainsFunc(queue.Stored(r.ID, math.MaxInt), hasFile) {
			return true, nil
		}
	}
	return false, nil
}

// isScheduled reports whether a user has scheduled a message with a file for the file's room.
func (s *Service) isScheduled(ctx context.Context, r fileRef, user string) (bool, error) {
	inbox := room.ID{App: r.App, Room: room.InboxID(user)}
	for before := uint64(0); ; {
		h := &wire.History{BeforeSeq: before, Newest: true, Folded: true, Linearizable: true, Limit: wire.PageEvents}
		page, err := s.cfg.Router.Read(ctx, inbox, h, wire.PageBytes)
		if err != nil {
			return false, err
		}
		for _, stored := range page.Events {
			if stored.Kind == wire.Kind_KIND_LATER && stored.GetDetail().GetConversation().GetRoom() == r.Room && len(namesOf(new(stored.Room()), r.File)) > 0 {
				return true, nil
			}
		}
		if before = page.FirstSeq; before <= page.CutSeq+1 {
			return false, nil
		}
	}
}
