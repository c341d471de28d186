package retention

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

const (
	// scrubDelay is how long removed data may stay on disks. A scrub rewrites a whole group,
	// so the delay lets one scrub cover many removals.
	scrubDelay = time.Hour
	// scrubPollInterval is how often a node checks for scrubs that are due.
	scrubPollInterval = 5 * time.Second
	// scrubTimeout bounds one attempt, which a running backup can block.
	scrubTimeout = 10 * time.Minute
)

// scrubCommand orders all replicas of a group to scrub their disks.
var scrubCommand = room.Command{ID: room.ID{App: directory.SystemApp, Room: "scrub"}, Kind: room.Scrub}

// runScrubs orders and performs the scrubs that are due until ctx ends.
func (s *Service) runScrubs(ctx context.Context) {
	s.nextWeeklyCheck = time.Now().Add(s.scaled(expiryInterval))
	for ctx.Err() == nil {
		backoff.Sleep(ctx, scrubPollInterval)
		if err := errors.Join(s.scrubMovedRooms(ctx), s.orderScheduled(ctx), s.scrubOrdered(ctx), s.scrubLocalRecords(ctx), s.scrubWeekly(ctx)); err != nil && ctx.Err() == nil {
			s.cfg.Log.Warn("purge (scrub) failed; removed data is still on the disk", "err", err)
		}
	}
}

func (s *Service) orderScrub(ctx context.Context, _ relay.Peer, a admin.ScrubArgs) (admin.RemovedInfo, error) {
	ack, err := s.cfg.Router.ProposeWait(ctx, a.Group, scrubCommand)
	return admin.RemovedInfo{Group: a.Group, Scrub: ack.GetSeq()}, err
}

// proposeScrub orders a scrub from a background loop.
func (s *Service) proposeScrub(ctx context.Context, group uint32) error {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	_, err := s.cfg.Router.ProposeWait(ctx, group, scrubCommand)
	return err
}

// scrubIfLittered orders a scrub if the group removed data more than scrubDelay ago.
func (s *Service) scrubIfLittered(ctx context.Context, group uint32) {
	var since int64
	_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) { since = room.Litter(r) })
	if since == 0 || s.cfg.Cluster.Now().Sub(time.UnixMilli(since)) < s.scaled(scrubDelay) {
		return
	}
	if err := s.proposeScrub(ctx, group); err != nil {
		s.cfg.Log.Debug("failed to request a purge (scrub)", "group", group, "err", err)
	}
}

// scheduleScrub makes sure that a group is scrubbed within scrubDelay. It covers removals that
// the group does not track itself: a deleted app, or an erased user whose messages were already
// deleted but are still in the Raft log.
func (s *Service) scheduleScrub(group uint32) error {
	scrub := scheduledScrub{group: group, scrubs: s.scrubsOrdered(group), period: s.scrubPeriod()}
	return s.cfg.Replicas.Host().Keep(consensus.Note{Key: scrub.key(), Value: []byte{1}})
}

// scrubPeriod numbers the current period of length scrubDelay.
func (s *Service) scrubPeriod() uint64 {
	return uint64(s.cfg.Cluster.Now().UnixNano() / int64(s.scaled(scrubDelay)))
}

// scrubsOrdered returns the number of scrubs in a group's log. It returns 0 without a
// readable replica, which at worst causes one extra scrub.
func (s *Service) scrubsOrdered(group uint32) (n uint64) {
	_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) { n = room.Scrubs(r) })
	return n
}

// orderScheduled orders the scheduled scrubs that are due, unless the group has had one since.
func (s *Service) orderScheduled(ctx context.Context) error {
	host := s.cfg.Replicas.Host()
	var due []scheduledScrub
	err := host.Notes([]byte{scheduledPrefix}, func(n consensus.Note) error {
		if scrub := parseScheduledScrub(n.Key); scrub.period != s.scrubPeriod() {
			due = append(due, scrub)
		}
		return nil
	})
	for _, scrub := range due {
		var failed error
		if s.scrubsOrdered(scrub.group) <= scrub.scrubs {
			failed = s.proposeScrub(ctx, scrub.group)
		}
		if failed == nil {
			failed = host.Keep(consensus.Note{Key: scrub.key()}) // no value deletes the record
		}
		err = errors.Join(err, failed)
	}
	return err
}

// scrubProgress describes the replicas on this node.
func (s *Service) scrubProgress() []admin.ScrubbedInfo {
	host := s.cfg.Replicas.Host()
	done := map[uint32]uint64{}
	_ = host.Notes([]byte{completedPrefix}, func(n consensus.Note) error {
		group, scrub := parseCompleted(n)
		done[group] = scrub
		return nil
	})
	infos := []admin.ScrubbedInfo{}
	groups, _ := host.Held()
	for _, group := range groups {
		infos = append(infos, admin.ScrubbedInfo{Group: group, Node: s.cfg.Cluster.Node, Done: done[group], Wanted: s.scrubsOrdered(group)})
	}
	return infos
}

// scrubOrdered scrubs each local replica whose log orders a scrub that it has not completed.
// A replica that fails does not delay the others.
func (s *Service) scrubOrdered(ctx context.Context) error {
	var failures []error
	for _, info := range s.scrubProgress() {
		if info.Done >= info.Wanted || ctx.Err() != nil {
			continue
		}
		if err := s.scrubDisk(ctx, info.Group); err != nil {
			failures = append(failures, fmt.Errorf("group %d: %w", info.Group, err))
			continue
		}
		if err := s.cfg.Replicas.Host().Keep(completedRecord(info.Group, info.Wanted)); err != nil {
			return err
		}
		s.cfg.Log.Info("audit: scrubbed removed data from the disk", "group", info.Group, "scrub", info.Wanted)
	}
	return errors.Join(failures...)
}

func (s *Service) scrubDisk(ctx context.Context, group uint32) error {
	return s.scrubWithin(ctx, group, scrubTimeout)
}

func (s *Service) scrubWithin(ctx context.Context, group uint32, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	applied := s.appliedIndex(group)
	if err := s.cfg.Index.WithoutDeleted(ctx, group, func() error { return s.cfg.Replicas.Host().Scrub(ctx, group) }); err != nil {
		return err
	}
	return s.recordScrub(group, applied)
}
