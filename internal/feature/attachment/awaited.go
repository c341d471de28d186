package attachment

import (
	"context"
	"sync"
	"time"

	"github.com/starling-im/starling/files"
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

// awaited is files.Config.Awaited.
func (s *Service) awaited(ctx context.Context, r files.Record, user string) bool {
	id := refOf(r).id()
	if queue := s.cfg.Router.Pending(); !r.Said && s.outages.recent(id) || queue == nil || queue.Waits(id) {
		return true
	}
	scheduled, err := s.isScheduled(ctx, r, user)
	return scheduled || err != nil && wire.Code(err) != wire.CodeNotFound && wire.Code(err) != wire.CodeDeleted
}

// isScheduled reports whether a user has scheduled a message with a file for the file's room.
func (s *Service) isScheduled(ctx context.Context, r files.Record, user string) (bool, error) {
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
