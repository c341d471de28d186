package push

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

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
	// releaseRetryDelay is the pause between two passes over the queues. A queue whose request has failed
	// waits twice as long each time, up to maxReleaseRetryDelay.
	releaseRetryDelay, maxReleaseRetryDelay = 5 * time.Second, time.Minute
	maxConcurrentReleases                   = 32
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
	retryQueues(ctx, func() []localstore.Key { return s.cfg.Local.Keys(localstore.PushReleases) }, s.retryReleases)
}

// A queuePause holds back a queue whose last attempts have failed.
type queuePause struct {
	until    time.Time
	failures int
}

// retryQueues calls retry for each of the current queues that is due, until ctx ends.
func retryQueues(
	ctx context.Context, queues func() []localstore.Key, retry func(context.Context, localstore.Key) (failed bool),
) {
	var paused map[localstore.Key]queuePause
	for ; ctx.Err() == nil; backoff.Sleep(ctx, releaseRetryDelay) {
		before := paused
		paused = map[localstore.Key]queuePause{}
		var mu sync.Mutex
		var users errgroup.Group
		users.SetLimit(maxConcurrentReleases)
		for _, k := range queues() {
			users.Go(func() error {
				pause := before[k]
				if !time.Now().Before(pause.until) {
					if !retry(ctx, k) {
						return nil
					}
					delay := backoff.Exponential(releaseRetryDelay, maxReleaseRetryDelay, pause.failures)
					pause = queuePause{time.Now().Add(delay), pause.failures + 1}
				}
				mu.Lock()
				defer mu.Unlock()
				paused[k] = pause
				return nil
			})
		}
		_ = users.Wait()
	}
}

// retryReleases repeats a user's queued releases, and reports whether one has failed. A group that is cut
// off is not asked and is no failure, so that the next pass notices its return.
func (s *Service) retryReleases(ctx context.Context, k localstore.Key) (failed bool) {
	queued, _ := decodeReleases(s.cfg.Local.Get(k)) // a newer format stays for its release
	due := map[string][]queuedRelease{}             // by address, of which the queue has one registration
	for _, q := range queued {
		if !s.cfg.Router.NeededGroupCutOff(q.Group) {
			due[q.Address] = append(due[q.Address], q)
		}
	}
	for _, releases := range due {
		unreached := s.retryRelease(ctx, k, releases)
		finished := slices.DeleteFunc(slices.Clone(releases), func(q queuedRelease) bool {
			return slices.Contains(unreached, q.Group)
		})
		failed = failed || len(finished) < len(releases)
		if len(finished) == 0 {
			continue
		}
		err := s.updateReleases(k, func(all []queuedRelease) []queuedRelease {
			for _, q := range finished {
				all = passOn(all, q, unreached)
			}
			return all
		})
		failed = failed || err != nil // a repetition does no harm
	}
	return failed
}

// passOn replaces a finished release with the same one for other groups.
func passOn(all []queuedRelease, finished queuedRelease, groups []uint32) []queuedRelease {
	i := slices.Index(all, finished)
	if i < 0 { // an erasure or a newer registration has removed it
		return all
	}
	all = slices.Delete(all, i, i+1)
	for _, group := range groups {
		next := queuedRelease{finished.Address, finished.BeforeMs, group}
		if !slices.Contains(all, next) {
			all = append(all, next)
		}
	}
	return all
}

// retryRelease returns the groups that still have to be asked. A release is due even if its user has signed
// out since, because the former user has not got the device back by that.
func (s *Service) retryRelease(ctx context.Context, k localstore.Key, releases []queuedRelease) (unreached []uint32) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	var own []uint32
	for _, q := range releases {
		own = append(own, q.Group)
	}
	switch _, enabled, err := s.settings(ctx, k.App); {
	case err != nil:
		return own
	case !enabled:
		return nil
	}
	args := peerop.ReleaseDeviceArgs{App: k.App, Address: releases[0].Address, Keep: k.User, BeforeMs: releases[0].BeforeMs}
	var queued, others []uint32
	for _, group := range s.releaseGroups(k.App) {
		if slices.Contains(own, group) {
			queued = append(queued, group)
		} else {
			others = append(others, group)
		}
	}
	unreached, _ = s.release(ctx, queued, args)
	if len(unreached) == len(own) {
		return unreached
	}
	// The former user's inbox may have left its group meanwhile, for one that had already answered.
	missed, _ := s.release(ctx, others, args)
	return append(unreached, missed...)
}
