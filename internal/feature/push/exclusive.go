package push

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

const (
	// releaseTimeout limits one attempt to remove an address from all groups.
	releaseTimeout = 2 * time.Second
	// A node retries at most maxReleases exclusive registrations, each for releaseLifetime.
	maxReleases, releaseLifetime = 1024, time.Hour
)

func (r registration) releaseArgs() peerop.ReleaseDeviceArgs {
	return peerop.ReleaseDeviceArgs{App: r.app, Address: r.key.addressHash(r.device), Keep: r.user}
}

// takeOver removes a device's address from all other users, and returns the groups that have not responded.
// That is no error, so that one offline site does not fail every sign-in.
func (s *Service) takeOver(ctx context.Context, r registration) (unreached []uint32, incomplete bool) {
	state, groups := s.cfg.Cluster.State(), s.cfg.Cluster.GroupsOf(r.app)
	own, _ := state.Site(s.cfg.Cluster.Region)
	if own.Limited { // it may not ask for the devices of others
		groups = slices.DeleteFunc(groups, func(group uint32) bool {
			site, _ := state.SiteOfGroup(group)
			return site.Name != own.Name
		})
	}
	unreached = s.release(ctx, groups, r.releaseArgs())
	return unreached, own.Limited || len(unreached) > 0
}

// continueTakeOver retries the groups that takeOver has not reached, in the background. It skips unchanged
// registrations, whose daily renewals would fill all slots while a site is offline.
func (s *Service) continueTakeOver(r registration, groups []uint32) {
	if len(groups) == 0 || r.unchanged {
		return
	}
	if s.releasing.Add(1) > maxReleases {
		s.releasing.Add(-1)
		return
	}
	args := r.releaseArgs()
	args.BeforeMs = r.device.Registered.UnixMilli()
	retries, cancel := s.cfg.Cluster.WithApp(s.cfg.Tasks.Context(), r.app)
	s.cfg.Tasks.Go(func() {
		defer s.releasing.Add(-1)
		defer cancel()
		s.retryRelease(retries, groups, args, r.key, r.device)
	})
}

// retryRelease repeats release while the user still has the device.
func (s *Service) retryRelease(ctx context.Context, groups []uint32, args peerop.ReleaseDeviceArgs, key deviceKey, d device) {
	ctx, cancel := context.WithTimeout(ctx, releaseLifetime)
	defer cancel()
	for attempt := 0; len(groups) > 0; attempt++ {
		if backoff.Sleep(ctx, backoff.Exponential(time.Second, time.Minute, attempt)); ctx.Err() != nil {
			return
		}
		read, cancel := context.WithTimeout(ctx, releaseTimeout)
		devices, err := s.devices(read, args.App, args.Keep, key)
		cancel()
		switch {
		case err != nil:
		case !slices.ContainsFunc(devices, d.sameAddress):
			return
		default:
			groups = s.release(ctx, groups, args)
		}
	}
}

// release asks the leaders of groups to remove an address, and returns the groups that failed.
func (s *Service) release(ctx context.Context, groups []uint32, args peerop.ReleaseDeviceArgs) (failed []uint32) {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, group := range groups {
		args := args
		args.Group = group
		calls.Go(func() {
			if _, err := query.CallLeader(ctx, s.cfg.Registry, group, peerop.ReleaseDevice, args); err != nil {
				mu.Lock()
				defer mu.Unlock()
				failed = append(failed, group)
			}
		})
	}
	calls.Wait()
	return failed
}

// releaseInGroup handles peerop.ReleaseDevice.
func (s *Service) releaseInGroup(ctx context.Context, _ relay.Peer, a peerop.ReleaseDeviceArgs) (none struct{}, _ error) {
	ctx, cancel := context.WithTimeout(ctx, releaseTimeout)
	defer cancel()
	term, leads := s.cfg.Replicas.Led()[a.Group]
	if !leads {
		return none, s.cfg.Replicas.NotLeader(a.Group)
	}
	settings, err := s.enabledSettings(ctx, a.App)
	if err != nil {
		return none, err
	}
	key := deviceKey(settings.DeviceKey)
	users, unfinished := s.usersWith(ctx, s.addresses.get(indexKey{a.App, a.Group}, term, key), a.Address)
	for _, user := range users {
		if user == a.Keep {
			continue
		}
		devices, err := s.devices(ctx, a.App, user, key) // the index may be outdated
		if err == nil {
			err = s.remove(ctx, a.App, user, slices.DeleteFunc(devices, func(d device) bool {
				return key.addressHash(d) != a.Address || a.BeforeMs > 0 && d.Registered.UnixMilli() >= a.BeforeMs
			})...)
		}
		unfinished = cmp.Or(unfinished, err)
	}
	return none, unfinished
}

// usersWith updates an index, and returns the users who may have an address. With an error there may
// be more, and the next call continues the update.
func (s *Service) usersWith(ctx context.Context, x *addressIndex, address string) (users []string, err error) {
	select {
	case x.busy <- struct{}{}:
		defer func() { <-x.busy }()
	case <-ctx.Done():
		return nil, wire.Errorf(wire.CodeOverloaded, "the devices of group %d are being indexed", x.group)
	}
	x.queue = append(x.queue, s.addresses.takeChanged(x)...)
	for err == nil && (!x.listed || len(x.queue) > 0) { // no read stays open for long
		var failed error
		err = s.cfg.Replicas.Read(x.group, func(r consensus.Reader) { failed = x.step(r, s.cfg.Keys) })
		err = cmp.Or(err, failed, ctx.Err())
	}
	return slices.Clone(x.users[address]), err
}
