package push

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// releaseTimeout limits one attempt to remove an address from all groups.
const releaseTimeout = 2 * time.Second

func (r registration) releaseArgs() peerop.ReleaseDeviceArgs {
	return peerop.ReleaseDeviceArgs{App: r.app, Address: r.key.addressHash(r.device), Keep: r.user}
}

// takeOver removes a device's address from all other users, and returns the groups that have not responded.
// That is no error, so that one offline site does not fail every sign-in.
func (s *Service) takeOver(ctx context.Context, r registration) (unreached []uint32, incomplete bool) {
	own, _ := s.cfg.Cluster.State().Site(s.cfg.Cluster.Region)
	unreached, incomplete = s.release(ctx, s.releaseGroups(r.app), r.releaseArgs())
	return unreached, own.Limited || incomplete
}

// releaseGroups returns the groups in which this node can remove an address.
func (s *Service) releaseGroups(app string) []uint32 {
	state := s.cfg.Cluster.State()
	own, _ := state.Site(s.cfg.Cluster.Region)
	return slices.DeleteFunc(s.cfg.Cluster.GroupsOf(app), func(group uint32) bool {
		site, _ := state.SiteOfGroup(group)
		return own.Limited && site.Name != own.Name // it may not ask for the devices of others
	})
}

// release asks the leaders of groups to remove an address, and returns the groups that are worth asking again.
func (s *Service) release(
	ctx context.Context, groups []uint32, args peerop.ReleaseDeviceArgs,
) (failed []uint32, incomplete bool) {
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
				incomplete = true
				if wire.Code(err) != wire.CodeTooMany { // a group that is too large to index stays so
					failed = append(failed, group)
				}
			}
		})
	}
	calls.Wait()
	return failed, incomplete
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
