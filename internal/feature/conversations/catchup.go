package conversations

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/starling-im/starling/hook"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// writeTimeout limits the wait for one batch of inbox updates.
	writeTimeout = 3 * time.Second
	// recentAlerts is how old a message may be to alert through a catch-up, in an app that sends
	// notifications. The room's leader has decided about older ones.
	recentAlerts = 4 * time.Second
)

// CatchUp writes the messages of a user's rooms to the inbox, for a client that reads it by seq. It
// reports whether it wrote any. The entries of unreachable rooms stay as they are.
func (s *Service) CatchUp(ctx context.Context, inbox room.ID) (wrote bool, _ error) {
	if !s.Enabled() {
		return false, nil
	}
	if s.cfg.Router.RoomCutOff(inbox) {
		return false, errNotWritten(inbox)
	}
	items, _, err := s.readItems(ctx, inbox, false)
	old := s.alertCutoff(inbox.App)
	for _, it := range items {
		it.CatchUp, it.Old = math.MaxUint32, old
	}
	s.derive(ctx, items)
	items = slices.DeleteFunc(items, func(it *item) bool { return len(it.result.Updates) == 0 })
	if s.write(ctx, items); slices.ContainsFunc(items, (*item).stale) {
		err = errNotWritten(inbox)
	}
	return len(items) > 0, err
}

func errNotWritten(inbox room.ID) error {
	return wire.Errorf(wire.CodeUnavailable, "%s cannot be brought up to date now", inbox.Room).After(cluster.RetryDelay)
}

func (s *Service) alertCutoff(app string) int64 {
	age := hook.OfflineFor
	if s.cfg.Alerting(app) {
		age = recentAlerts
	}
	return s.cfg.Cluster.Now().Add(-age).UnixMilli()
}

// update is one command of an item's catch-up.
type update struct {
	item    *item
	command room.Command
	lastTS  uint64 // of the room's last message
}

// write sends the updates of items, the latest conversation last. An item whose update has failed
// becomes stale.
func (s *Service) write(ctx context.Context, items []*item) {
	var updates []update
	for _, it := range items {
		commands, lastTS := it.commands()
		if len(commands) > 0 {
			s.cfg.Annotate(it.id.App, it.group, commands)
		}
		for _, c := range commands {
			updates = append(updates, update{it, c, lastTS})
		}
	}
	slices.SortStableFunc(updates, func(a, b update) int { return cmp.Compare(a.lastTS, b.lastTS) })
	for batch := range slices.Chunk(updates, maxBatch) {
		for i, written := range s.send(ctx, batch) {
			batch[i].item.reached = batch[i].item.reached && written
		}
	}
}

// commands decodes an item's updates. They may come from a site, which has no say in other rooms.
func (it *item) commands() (commands []room.Command, lastTS uint64) {
	for _, b := range it.result.Updates {
		c, err := room.DecodeCommand(b)
		switch d := c.Detail; {
		case err != nil || d == nil:
			continue
		case c.Kind == room.News && d.Conversation != nil && d.Conversation.Room == it.id.Room:
			lastTS = d.Conversation.Last.TS
		case c.Kind != room.ThreadUpdate || d.ThreadState == nil || d.ThreadState.Room != it.id.Room:
			continue
		}
		commands = append(commands, room.Command{ID: it.inbox.id, User: it.User, Kind: c.Kind, Rank: room.Owner, Detail: c.Detail})
	}
	return commands, lastTS
}

func (s *Service) send(ctx context.Context, updates []update) (written []bool) {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	type outcome struct {
		index int
		ok    bool
	}
	outcomes, generation := make(chan outcome, len(updates)), s.cfg.Router.Generation()
	for i := 0; i < len(updates) && ctx.Err() == nil; i++ {
		s.cfg.Router.Send(updates[i].command, generation, func(_ *wire.Ack, err error) { outcomes <- outcome{i, err == nil} })
	}
	written = make([]bool, len(updates))
	for range updates {
		select {
		case o := <-outcomes:
			written[o.index] = o.ok
		case <-ctx.Done():
			return written
		}
	}
	return written
}
