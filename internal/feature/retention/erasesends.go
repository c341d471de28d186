package retention

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// After a cut or a revocation, a site's node compares its listed sends with the erasure log, and
// erases those that came after the erasure of their sender.

const (
	// siteSendInterval is how often an offline node stores its list.
	siteSendInterval = time.Second
	// siteCheckDelay lets the sends in flight commit before a check.
	siteCheckDelay = 10 * time.Second
	// siteCheckRetryDelay follows a failed check.
	siteCheckRetryDelay = time.Minute
)

// checkAfterRevocation covers a cut that was too short to be noticed.
func (s *Service) checkAfterRevocation(app string) {
	s.site.mu.Lock()
	defer s.site.mu.Unlock()
	if a := s.site.apps[app]; a != nil {
		a.schedule(siteCheckDelay)
	}
}

func (s *Service) directoryChanged(a dirsync.Applied) {
	s.checkAfterRevocation(a.Change.Expel.App)
	if a.Change.Expel.Erasure {
		s.scheduleScrubWithoutReplicas()
	}
}

// logChanged announces an erasure, as a change of the directory would.
func (s *Service) logChanged(app string, added []entry.Entry) {
	if slices.ContainsFunc(added, func(e entry.Entry) bool { return e.Kind == entry.Erasure }) {
		s.checkAfterRevocation(app)
		s.scheduleScrubWithoutReplicas()
		s.cfg.Cluster.Notify(false)
	}
}

// runSiteSends stores, checks and expires the listed sends until ctx ends.
func (s *Service) runSiteSends(ctx context.Context) {
	var checks sync.WaitGroup
	defer checks.Wait()
	for expired := time.Now(); ctx.Err() == nil; backoff.Sleep(ctx, siteSendInterval) {
		s.site.enabled.Store(s.cfg.Cluster.QuietSite() || s.cuts.open.Load())
		expire := time.Since(expired) >= siteSendLife
		s.site.mu.Lock()
		apps := maps.Clone(s.site.apps)
		maps.DeleteFunc(apps, func(_ string, a *appSends) bool { return len(a.sends) == 0 })
		if expire {
			expired = time.Now()
			maps.DeleteFunc(s.site.tokens, func(_ appUser, t newestToken) bool { return s.cfg.Cluster.Now().Sub(t.expires) > tokenMargin })
		}
		s.site.mu.Unlock()
		for app, a := range apps {
			cutOff := s.cfg.Router.RoomCutOff(room.ID{App: app, Room: room.ErasedRoom})
			err := s.changeSends(func() []consensus.Note {
				due := !a.due.IsZero() && time.Now().After(a.due)
				if cutOff {
					a.offline, a.due = time.Now(), time.Now().Add(siteCheckDelay)
				} else if !a.checking && (due || expire && a.due.IsZero()) {
					sends := slices.Collect(maps.Values(a.sends))
					a.checking, a.due = true, time.Time{}
					checks.Go(func() { s.settleSends(ctx, a, sends, due) })
				}
				if !a.recentlyOffline() {
					return nil
				}
				return a.store()
			})
			if err != nil {
				s.cfg.Log.Warn("cannot store the list of offline sends", "app", app, "err", err)
			}
		}
	}
}

// settleSends drops the sends that no unknown erasure can concern, after a check if one is due.
func (s *Service) settleSends(ctx context.Context, a *appSends, sends []*siteSend, check bool) {
	var err error
	now := s.cfg.Cluster.Now()
	if check && len(sends) > 0 {
		err = s.eraseLateSends(ctx, sends)
	}
	inFlight := slices.ContainsFunc(sends, func(send *siteSend) bool { return now.Sub(time.UnixMilli(send.At)).Abs() < siteCheckDelay })
	old := slices.DeleteFunc(sends, func(send *siteSend) bool {
		return now.Sub(time.UnixMilli(send.At)) < siteSendLife || s.cfg.Router.Pending().Holds(send.ID.room(), send.ID.User)
	})
	dropErr := s.changeSends(func() []consensus.Note {
		if a.checking = false; err != nil {
			a.offline, a.due = time.Now(), time.Now().Add(siteCheckRetryDelay)
			return nil
		}
		if inFlight && a.recentlyOffline() {
			a.schedule(siteCheckDelay)
		}
		return a.drop(old)
	})
	if err = cmp.Or(err, dropErr); err != nil {
		s.cfg.Log.Debug("failed to check offline sends for erased users", "err", err)
	}
}

// eraseLateSends erases those of an app's sends whose senders had been erased.
func (s *Service) eraseLateSends(ctx context.Context, sends []*siteSend) error {
	oldest := slices.MinFunc(sends, func(a, b *siteSend) int { return cmp.Compare(a.Issued, b.Issued) })
	ctx, cancel := s.cfg.Cluster.WithApp(ctx, oldest.ID.App)
	defer cancel()
	ctx, cancel = context.WithTimeout(ctx, finishStepTimeout)
	defer cancel()
	erased, err := s.log.Since(ctx, oldest.ID.App, time.UnixMilli(oldest.Issued))
	if err != nil {
		return err
	}
	late := map[sendID]map[string]bool{} // client_msg_ids by room and user
	after := maps.Clone(erased)
	for _, send := range sends {
		if at, ok := erased[send.ID.User]; ok && at >= send.Issued {
			sender := send.ID
			after[sender.User] = min(after[sender.User], send.At-clock.Tolerance.Milliseconds()) // the clock may have been behind
			if sender.ClientMsgID = ""; late[sender] == nil {
				late[sender] = map[string]bool{}
			}
			late[sender][send.ID.ClientMsgID] = true
		}
	}
	for sender, ids := range late {
		err = cmp.Or(err, s.unlessRefused(s.eraseSends(ctx, sender, ids, after[sender.User])))
	}
	return err
}

// eraseSends erases the sends of a user that a room has committed after a time, the answers to them,
// and the user's membership.
func (s *Service) eraseSends(ctx context.Context, sender sendID, ids map[string]bool, after int64) error {
	id, seqs, last := sender.room(), map[uint64]bool{}, int64(0)
	err := s.log.EachEventSince(ctx, id, after+1, func(e *room.Event) error {
		d := cmp.Or(e.Detail, new(room.Detail))
		if e.User == sender.User && ids[e.ClientMsgID] {
			seqs[e.Seq], last = true, e.TS
		} else if !seqs[d.ReplyTo] || d.Subject != sender.User && !isSDKAnswer(e) {
			return nil
		}
		return s.unlessRefused(s.eraseEvent(ctx, id, e))
	})
	group := s.cfg.Router.LikelyGroup(id)
	if g, _ := s.cfg.Cluster.State().Group(group); err != nil || last == 0 || g.Region != s.cfg.Cluster.Region {
		return err
	}
	args := peerop.RemoveErasedMemberArgs{App: id.App, Group: group, Room: id.Room, User: sender.User, Before: last}
	_, err = query.CallLeader(ctx, s.cfg.Registry, group, peerop.RemoveErasedMember, args)
	return err
}

// hasErasableContent is false for room rules, which outlast the user who set them.
func hasErasableContent(e *room.Event) bool {
	isRule := e.Kind == room.Set && (room.IsRule(e.Detail.Key) || e.Detail.Key == room.SettingNotify || e.Archives())
	return e.Removed == "" && !isRule && !slices.Contains([]room.Kind{room.Create, room.Commit}, e.Kind)
}

// eraseEvent deletes the content of one event.
func (s *Service) eraseEvent(ctx context.Context, id room.ID, e *room.Event) error {
	if !hasErasableContent(e) {
		return nil
	}
	c := room.Command{
		ID: id, User: directory.SystemApp, ClientMsgID: "erase-" + e.MsgID, Kind: room.Recall, Rank: room.Owner,
		Detail: &room.Detail{Target: e.Seq, Subject: e.User, Undo: e.Kind == room.React},
	}
	if e.Kind == room.Set {
		c.Detail.Key = e.Detail.Key
	}
	_, err := router.Await(ctx, func(done router.Done) { s.cfg.Router.Publish(c, s.cfg.Router.Generation(), done) })
	return err
}

// unlessRefused returns err if a retry can help.
func (s *Service) unlessRefused(err error) error {
	switch wire.Code(err) {
	case wire.CodeNotFound, wire.CodeDeleted:
		return nil
	case wire.CodeForbidden, wire.CodeBadRequest, wire.CodeConflict, wire.CodeRegion:
		s.cfg.Log.Warn("cannot erase what an erased user sent while the site was offline; repeat the erasure", "err", err)
		return nil
	}
	return err
}
