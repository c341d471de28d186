package signin

import (
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// watchDelay spares short API calls a subscription to the inbox.
	watchDelay = 250 * time.Millisecond
	// watchRetryDelay is the pause after a subscription has failed. It doubles while the inbox is cut off.
	watchRetryDelay, watchSlowestRetry = time.Second, 16 * time.Second
)

// SignedIn is edge.Config.SignedIn. A node that is cut off from all replicas of the inbox accepts a
// token until it expires, like any other.
func (s *Service) SignedIn(app, user, id string) (bool, error) {
	ok, err := s.signedIn(s.cfg.Tasks.Context(), ref{app, user, id})
	if err != nil {
		return false, wire.Errorf(wire.CodeUnavailable, "cannot check the token's device: %s", wire.AsError(err).Message).After(time.Second)
	}
	return ok, nil
}

func (s *Service) signedIn(ctx context.Context, r ref) (bool, error) {
	rec, err := s.readOne(ctx, r, false)
	if err != nil && s.cfg.Router.RoomCutOff(r.inbox()) && !s.atRemovedSite(r) {
		return true, nil
	}
	if rec.version == 0 { // the nearest replica may be behind
		rec, err = s.readOne(ctx, r, true)
	}
	return s.valid(rec), err
}

// Watch is edge.Config.WatchSignIn.
func (s *Service) Watch(app, user, id string, ended func()) (stop func()) {
	ctx, cancel := context.WithCancel(s.cfg.Tasks.Context())
	s.cfg.Tasks.Go(func() {
		r := ref{app, user, id}
		backoff.Sleep(ctx, watchDelay)
		for failures := 0; ctx.Err() == nil; failures++ {
			if s.awaitEnd(ctx, r) == nil {
				ended()
				return
			}
			if !s.cfg.Router.RoomCutOff(r.inbox()) {
				failures = 0
			}
			backoff.Sleep(ctx, backoff.Exponential(watchRetryDelay, watchSlowestRetry, failures))
		}
	})
	return cancel
}

// awaitEnd returns nil once a sign-in has ended, or an error if it must be checked anew.
func (s *Service) awaitEnd(ctx context.Context, r ref) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.mu.Lock()
	defer context.AfterFunc(s.untilLeak, cancel)()
	s.mu.Unlock()
	// One read gives the record and the position, so no removal falls between them.
	page, err := s.cfg.Router.Read(ctx, r.inbox(), &wire.History{Records: &wire.Records{Collection: room.RecordSignIns, Name: r.id}}, wire.PageBytes)
	if err != nil {
		return err
	}
	if len(page.Events) == 0 {
		if ok, err := s.signedIn(ctx, r); !ok {
			return err
		}
		return errChanged
	}
	if rec, err := s.decode(r, page.Events[0].Room(), page.Epoch); err != nil || s.revoked(rec) {
		return err
	}
	subscription, err := s.cfg.Hub.Follow(r.inbox(), page.HeadSeq)
	if err != nil {
		return err
	}
	defer subscription.Close()
	for {
		if events, err := subscription.Next(ctx); err != nil || slices.ContainsFunc(events, r.isRemoval) {
			return err
		}
	}
}

func (r ref) isRemoval(event []byte) bool {
	if wire.EventKind(event) != wire.Kind_KIND_RECORD {
		return false
	}
	e, err := replica.DecodeEvent(event)
	return err == nil && e.Detail != nil && e.Detail.Key == room.RecordSignIns && e.Detail.Subject == r.id && e.Content+e.Removed == ""
}

// directoryChanged has all watched sign-ins checked anew when a key is marked as leaked or a site as stolen.
func (s *Service) directoryChanged(a dirsync.Applied) {
	for _, app := range a.New.Apps() {
		stolen := a.New.SignInSalt(app.Name) != a.Old.SignInSalt(app.Name)
		if stolen || slices.ContainsFunc(app.DeletedKeys, func(k directory.DeletedKey) bool { return k.Leaked && !a.Old.Leaked(app.Name, k.Fingerprint) }) {
			s.mu.Lock()
			s.leak()
			s.untilLeak, s.leak = context.WithCancel(context.Background())
			s.mu.Unlock()
		}
	}
}
