package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/wire"
)

// pageTimeout limits the wait for one page. It allows for a leader election.
const pageTimeout = 30 * time.Second

// ExportRoom passes a room's events to write, up to the head that was committed when it started.
// It may leave out the gaps, and returns the number of events including those.
func ExportRoom(ctx context.Context, c *client.Client, room string, write func(client.Event) error, gaps ...[2]uint64) (uint64, error) {
	page, err := readPage(ctx, c, room, 0, client.Linearizable())
	if err != nil {
		return 0, err
	}
	head, after := page.Head, uint64(0)
	for {
		for _, e := range page.Events {
			if e.Seq > head {
				break
			}
			if e.Seq != after+1 {
				return after, wire.Errorf(wire.CodeInternal, "the history of room %q has a gap: received seq %d directly after seq %d", room, e.Seq, after)
			}
			after = e.Seq
			if err := writeSplit(e, write); err != nil {
				return after, err
			}
		}
		if after = admin.Gaps(gaps).Skip(after); after >= head {
			return head, nil
		}
		was := len(page.Events)
		if page, err = readPage(ctx, c, room, after); err != nil {
			return after, err
		}
		if len(page.Events) == 0 {
			// The nearest replica is behind; the leader is not.
			if page, err = readPage(ctx, c, room, after, client.Linearizable()); err != nil {
				return after, err
			}
		}
		if was == 0 && len(page.Events) == 0 {
			return after, wire.Errorf(wire.CodeInternal, "the history of room %q ends at seq %d, but its last seq is %d", room, after, head)
		}
	}
}

// writeSplit writes an event. A join of several users becomes one for each, all with the same seq.
func writeSplit(e client.Event, write func(client.Event) error) error {
	if e.Detail == nil || len(e.Detail.Users) == 0 {
		return write(e)
	}
	all := e.Detail
	if e.Detail = nil; all.Visibility != 0 {
		e.Detail = &client.Detail{Visibility: all.Visibility}
	}
	for _, e.User = range all.Users {
		if err := write(e); err != nil {
			return err
		}
	}
	return nil
}

func readPage(ctx context.Context, c *client.Client, room string, after uint64, options ...client.HistoryOption) (client.Page, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, pageTimeout, fmt.Errorf("no response within %v", pageTimeout))
	defer cancel()
	page, err := c.History(ctx, room, after, wire.PageEvents, options...)
	if err != nil {
		return page, fmt.Errorf("cannot read room %q: %w", room, err)
	}
	return page, nil
}
