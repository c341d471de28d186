package home

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	retryDelay = 100 * time.Millisecond
	// inboxTimeout limits the attempts to change the home in one inbox.
	inboxTimeout = 5 * time.Second
)

// inboxRetries covers an election, and an inbox that is moving.
var inboxRetries = retry.Policy{Delay: retryDelay, MaxDelay: time.Second, Timeout: inboxTimeout}

// inCloud calls an operation on this node or, at a site, on an ordinary one.
func inCloud[A, R any](ctx context.Context, s *Service, op admin.Op[A, R], args A) (result R, err error) {
	node := s.cfg.Cluster.Node
	if s.cfg.Cluster.AtSite() {
		if node, err = s.cfg.Directory.Uplink(); err != nil {
			return result, err
		}
	}
	return query.Call(ctx, s.cfg.Registry, node, op, args)
}

// Store sets homes, and returns the users whose inboxes it could not reach.
func (s *Service) Store(ctx context.Context, a peerop.StoreHomesArgs) (unreachable []string, err error) {
	if c := s.cfg.Cluster; !c.AtSite() || !c.Supports(directory.LevelDerivedLists) {
		return s.storeHere(ctx, relay.Peer{}, a)
	}
	if unreachable, err = inCloud(ctx, s, peerop.StoreHomes, a); err != nil {
		return nil, err
	}
	return unreachable, s.cfg.Directory.CatchUp(ctx)
}

// storeHere handles peerop.StoreHomes.
func (s *Service) storeHere(ctx context.Context, _ relay.Peer, a peerop.StoreHomesArgs) (unreachable []string, err error) {
	if len(a.Homes) > directory.MaxHomesPerChange {
		return nil, errBatchSize(len(a.Homes))
	}
	state, added := s.cfg.Cluster.State(), 0
	for _, h := range a.Homes {
		if err := checkHome(state, a.App, h.User, h.Region); err != nil {
			return nil, err
		}
		if h.Region != "" && state.UserHome(a.App, h.User).At == 0 {
			added++
		}
	}
	if state.OutgrowsHomes(a.App, added) {
		if err := s.outgrow(ctx, a.App); err != nil {
			return nil, err
		}
	}
	change, inInboxes := directory.UserHomes{App: a.App, Force: a.Force}, []peerop.HomeChoice(nil)
	for _, h := range a.Homes {
		if _, decides := inDirectory(s.cfg.Cluster.State(), a.App, h.User); decides {
			change.Homes = append(change.Homes, directory.NewUserHome(h.User, h.Region, h.At))
		} else {
			inInboxes = append(inInboxes, h)
		}
	}
	if len(change.Homes) > 0 {
		err := s.submit(ctx, change)
		if wire.Code(err) == wire.CodeTooMany && s.cfg.Cluster.State().OutgrowsHomes(a.App, added) && !state.OutgrowsHomes(a.App, added) {
			return s.storeHere(ctx, relay.Peer{}, a) // other calls have filled the directory meanwhile
		}
		if err != nil {
			return nil, err
		}
	}
	return s.storeInInboxes(ctx, a.App, inInboxes, a.Force)
}

// outgrow makes an app store its new homes in inboxes.
func (s *Service) outgrow(ctx context.Context, app string) error {
	if s.cfg.Cluster.State().HomesInInboxes(app) {
		return nil
	}
	return s.submit(ctx, directory.UserHomes{App: app, InInboxes: true})
}

func (s *Service) storeInInboxes(ctx context.Context, app string, homes []peerop.HomeChoice, force bool) (unreachable []string, err error) {
	for i, failure := range eachInbox(ctx, len(homes), func(ctx context.Context, i int) error { return s.storeInInbox(ctx, app, homes[i], force) }) {
		if failure != nil && wire.AsError(failure).Retryable {
			unreachable = append(unreachable, homes[i].User)
		} else if failure != nil {
			err = failure
		}
	}
	return unreachable, err
}

func (s *Service) storeInInbox(ctx context.Context, app string, h peerop.HomeChoice, force bool) error {
	current, err := s.homeOf(ctx, app, h.User)
	switch {
	case err != nil:
		return err
	case !force && (h.At <= current.At || h.Region == current.Region), current.version == 0 && h.Region == "":
		return nil
	}
	return s.write(ctx, app, h.User, record{Region: h.Region, At: h.At, version: current.version})
}

// restoreInboxHomes makes restored rooms follow the homes in the inboxes of some users. It returns
// how many of these homes this cluster cannot provide.
func (s *Service) restoreInboxHomes(ctx context.Context, app string, users []string) (int, error) {
	if len(users) > directory.MaxHomesPerChange {
		return 0, errBatchSize(len(users))
	}
	usable := s.cfg.Cluster.Supports(directory.LevelDerivedLists)
	if usable {
		if err := s.outgrow(ctx, app); err != nil {
			return 0, err
		}
	}
	var leftOut atomic.Int64
	for _, err := range eachInbox(ctx, len(users), func(ctx context.Context, i int) error {
		h, err := s.readNewest(ctx, app, users[i])
		switch state := s.cfg.Cluster.State(); {
		case err != nil || h.version == 0 || h.Region == "":
			return err
		case !usable || checkHome(state, app, users[i], h.Region) != nil:
			leftOut.Add(1)
			return nil
		case s.cfg.Router.RoomCutOff(inboxOf(app, users[i])): // the restore has not changed it
			return nil
		}
		h.Ready = false
		return s.write(ctx, app, users[i], h)
	}) {
		if err != nil {
			return 0, err
		}
	}
	return int(leftOut.Load()), nil
}

// eachInbox makes n changes at once, with retries, and returns their errors.
func eachInbox(ctx context.Context, n int, change func(ctx context.Context, i int) error) []error {
	ctx, cancel := context.WithTimeout(ctx, inboxTimeout)
	defer cancel()
	errs := make([]error, n)
	var changes sync.WaitGroup
	for i := range n {
		changes.Go(func() {
			if errs[i] = inboxRetries.Do(ctx, func() error { return change(ctx, i) }); errs[i] != nil && ctx.Err() != nil {
				errs[i] = wire.Errorf(wire.CodeUnavailable, "a user's inbox did not respond: %v", errs[i]).After(retryDelay)
			}
		})
	}
	changes.Wait()
	return errs
}

func errBatchSize(n int) error {
	return wire.Errorf(wire.CodeBadRequest, "the request names %d users: must name between 1 and %d", n, directory.MaxHomesPerChange)
}
