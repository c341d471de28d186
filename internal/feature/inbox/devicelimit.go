package inbox

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// maxClaimRetryDelay is the longest pause between attempts to claim a device slot.
// A site that is cut off can have very many sessions that retry.
const maxClaimRetryDelay = 10 * time.Second

// errReplaced ends a session whose slot another device has claimed.
var errReplaced = wire.Errorf(wire.CodeReplaced, "the user has connected with another device")

// deviceClaim is a session's claim to one of its user's device slots. A new session
// writes its claim to the user's inbox, and the nodes of the other sessions read it
// there and close them. The order of the inbox decides which session came last, so
// two nodes never both keep theirs.
type deviceClaim struct {
	cfg     *Config
	inbox   room.ID
	user    string
	slot    string
	session string
	resumed bool // the session only keeps a slot that it has, and takes none from others
	unpin   func()
}

// LimitDevices returns the context for a client's session, which ends when another device takes its
// slot. Call stop after the session. A new session is pinned until its claim is committed,
// because it could not take the slot after resuming on another node.
func (s *Service) LimitDevices(ctx context.Context, c edge.Client, pin func() (unpin func())) (_ context.Context, stop func()) {
	app, _ := s.cfg.Cluster.State().App(c.App)
	slot := deviceSlot(app.Devices, c)
	if slot == "" {
		return ctx, func() {}
	}
	claim := &deviceClaim{cfg: &s.cfg, inbox: inboxOf(c.App, c.User), user: c.User, slot: slot, session: c.Session, resumed: c.Resumed, unpin: func() {}}
	if !c.Resumed {
		claim.unpin = pin()
	}
	var wg sync.WaitGroup
	ctx, cancel := context.WithCancelCause(ctx)
	wg.Go(func() { cancel(claim.hold(ctx)) })
	return ctx, func() {
		cancel(nil)
		wg.Wait()
	}
}

// deviceSlot returns the slot that a client occupies under an app's device limit,
// or "" if the client is not limited.
func deviceSlot(limit string, c edge.Client) string {
	kind, _, _ := strings.Cut(c.Device, ":")
	switch {
	case limit == "" || c.ActAs || c.Operator || c.Guest:
		return ""
	case limit == directory.OneDevice || kind == "":
		return "any"
	}
	return kind
}

// hold claims the slot, and returns when it is lost or ctx ends. A site that is cut
// off admits sessions, and learns later which came last.
func (d *deviceClaim) hold(ctx context.Context) error {
	for attempt := 0; ctx.Err() == nil; attempt++ {
		start := time.Now()
		seq, err := d.claim(ctx)
		if err == nil {
			d.resumed = true
			d.unpin()
			err = d.watch(ctx, seq)
		}
		if errors.Is(err, errReplaced) || wire.Code(err) == wire.CodeConflict {
			return errReplaced
		}
		if time.Since(start) > maxClaimRetryDelay { // the slot was held for a while
			attempt = 0
		}
		backoff.Sleep(ctx, backoff.Jitter(backoff.Exponential(cluster.RetryDelay, maxClaimRetryDelay, attempt)))
	}
	return ctx.Err()
}

// claim writes the claim to the inbox and returns its seq.
func (d *deviceClaim) claim(ctx context.Context) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	ack, err := d.cfg.Router.SendWait(ctx, room.Command{
		ID: d.inbox, User: d.user, Kind: room.Enter, Rank: room.Owner,
		Detail: &room.Detail{Key: d.slot, Subject: d.session, Undo: d.resumed},
	})
	return ack.GetSeq(), err
}

// watch subscribes to the inbox until another session claims the slot.
func (d *deviceClaim) watch(ctx context.Context, after uint64) error {
	sub, err := d.cfg.Hub.Follow(d.inbox, after)
	if err != nil {
		return err
	}
	defer sub.Close()
	for {
		events, err := sub.Next(ctx)
		if err != nil {
			return err
		}
		for _, b := range events {
			if wire.EventKind(b) != wire.Kind_KIND_ENTER {
				continue
			}
			if e, err := replica.DecodeEvent(b); err == nil && e.Detail != nil && e.Detail.Key == d.slot && e.Detail.Subject != d.session {
				return errReplaced
			}
		}
	}
}
