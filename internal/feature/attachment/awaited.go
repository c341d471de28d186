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

// awaited is files.Config.Awaited. An upload that was never sent also stays while its message may be
// waiting where this node cannot see it.
func (s *Service) awaited(ctx context.Context, r files.Record, user string) bool {
	ref := refOf(r)
	if !r.Said && s.outages.recent(ref.id()) {
		return true
	}
	waits, silent, err := s.findWaiting(ctx, ref, user)
	if silent && !r.Said {
		s.outages.add(ref.id())
		return true
	}
	return waits || err != nil
}

// A waitingQuestion asks a node whether it has a pending send with a file or, if Scheduler is set,
// whether that user has scheduled one.
type waitingQuestion struct {
	fileRef
	Scheduler string `json:"scheduler,omitempty"`
}

// findWaiting reports whether a message with a file is pending on a node, or scheduled by a user. It
// asks in the order in which a message passes these places. silent means that a node is offline.
func (s *Service) findWaiting(ctx context.Context, ref fileRef, user string) (waits, silent bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	c := s.cfg.Cluster
	nodes := c.Serving(s.members(), ref.App)
	answers, errs := make([]bool, len(nodes)), make([]error, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		if c.Reachable(node) {
			calls.Go(func() {
				answers[i], errs[i] = callNode(ctx, s, node, waitingPath, s.answerWaiting, waitingQuestion{fileRef: ref})
			})
		} else if !c.AtSite() || !c.BeyondUplink(node) { // a site is not linked to all nodes
			silent = true
		}
	}
	if calls.Wait(); slices.Contains(answers, true) {
		return true, silent, nil
	}
	errs = slices.DeleteFunc(errs, func(err error) bool { return errors.Is(err, errOlderNode) })
	q := waitingQuestion{ref, user}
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
		return destination(&c) == q.id() && len(namesOf(&room.Event{Type: c.Type, Content: c.Content, Detail: c.Detail}, q.File)) > 0
	}
	for _, r := range queue.Rooms() {
		if (r.ID == q.id() || r.ID.App == q.App && strings.HasPrefix(r.ID.Room, inboxPrefix)) && slices.ContainsFunc(queue.Stored(r.ID, math.MaxInt), hasFile) {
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
