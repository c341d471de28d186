package push

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/feature/home/localstore"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// An exclusive registration that has not reached all groups waits on this node's disk until it has.

const (
	releaseQueueFormat = 1
	// releaseRetryDelay is the pause between two passes over the queues.
	releaseRetryDelay     = 5 * time.Second
	maxConcurrentReleases = 32
)

// A releaseQueue has the unfinished registrations of one user.
type releaseQueue struct {
	Format   int             `json:"format"`
	Releases []queuedRelease `json:"releases"`
}

// A queuedRelease is a peerop.ReleaseDeviceArgs for one group.
type queuedRelease struct {
	Address  string `json:"address"`
	BeforeMs int64  `json:"before_ms"`
	Group    uint32 `json:"group"`
}

func decodeReleases(value string) ([]queuedRelease, error) {
	var q releaseQueue
	if value != "" && (json.Unmarshal([]byte(value), &q) != nil || q.Format != releaseQueueFormat) {
		return nil, wire.Errorf(wire.CodeNewerFormat, "a queued push registration has the unknown format %d", q.Format)
	}
	return q.Releases, nil
}

func (s *Service) updateReleases(k localstore.Key, change func([]queuedRelease) []queuedRelease) error {
	return s.cfg.Local.Update(k, func(old string) (string, error) {
		releases, err := decodeReleases(old)
		releases = change(releases)
		if err != nil || len(releases) == 0 {
			return "", err
		}
		value, err := json.Marshal(releaseQueue{releaseQueueFormat, releases})
		return string(value), err
	})
}

// queueRelease durably records the groups that takeOver has not reached. It skips unchanged registrations,
// whose daily renewals would fill the queue while a site is offline.
func (s *Service) queueRelease(r registration, groups []uint32) error {
	if len(groups) == 0 || r.unchanged {
		return nil
	}
	address, limit := r.key.addressHash(r.device), room.MaxDevices*len(s.releaseGroups(r.app))
	err := s.updateReleases(localstore.PushReleases.Key(r.app, r.user), func(all []queuedRelease) []queuedRelease {
		all = slices.DeleteFunc(all, func(old queuedRelease) bool { return old.Address == address })
		for _, group := range groups {
			all = append(all, queuedRelease{address, r.device.Registered.UnixMilli(), group})
		}
		return all[max(0, len(all)-limit):] // older devices have been displaced
	})
	if err != nil {
		return wire.Errorf(wire.CodeUnavailable, "cannot register device %q: some users of its address are "+
			"unreachable, and this node cannot queue their removal; retry later", r.device.name).After(time.Minute)
	}
	return s.cfg.Local.Flush()
}

func (s *Service) runReleases(ctx context.Context) {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, releaseRetryDelay) {
		for batch := range slices.Chunk(s.cfg.Local.Keys(localstore.PushReleases), maxConcurrentReleases) {
			var users sync.WaitGroup
			for _, k := range batch {
				users.Go(func() { s.retryReleases(ctx, k) })
			}
			users.Wait()
		}
	}
}

// retryReleases finishes those of a user's queued releases whose groups are reachable.
func (s *Service) retryReleases(ctx context.Context, k localstore.Key) {
	queued, _ := decodeReleases(s.cfg.Local.Get(k)) // a newer format stays for its release
	for _, q := range queued {
		if !s.cfg.Router.NeededGroupCutOff(q.Group) && s.retryRelease(ctx, k, q) {
			_ = s.updateReleases(k, func(all []queuedRelease) []queuedRelease { // a repetition does no harm
				return slices.DeleteFunc(all, func(other queuedRelease) bool { return other == q })
			})
		}
	}
}

// retryRelease reports whether a release is finished. It is due even if its user has signed out since, because
// the former user has not got the device back by that.
func (s *Service) retryRelease(ctx context.Context, k localstore.Key, q queuedRelease) (done bool) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	if _, enabled, err := s.settings(ctx, k.App); !enabled {
		return err == nil
	}
	groups := s.releaseGroups(k.App)
	if slices.Contains(groups, q.Group) { // otherwise its inboxes can be in any group now
		groups = []uint32{q.Group}
	}
	args := peerop.ReleaseDeviceArgs{App: k.App, Address: q.Address, Keep: k.User, BeforeMs: q.BeforeMs}
	failed, _ := s.release(ctx, groups, args)
	return len(failed) == 0
}
