package retention

import (
	"context"
	"errors"
	"fmt"
	"sync"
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
)

// scrubCommand orders all replicas of a group to scrub their disks.
var scrubCommand = room.Command{ID: room.ID{App: directory.SystemApp, Room: "scrub"}, Kind: room.Scrub}

// runScrubs orders and performs the scrubs that are due until ctx ends. A scrub has no time limit, because
// a retry would start from the beginning. It can wait long for a replica, so others run beside it.
func (s *Service) runScrubs(ctx context.Context) {
	s.nextWeeklyCheck = time.Now().Add(s.scaled(expiryInterval))
	var jobs scrubJobs
	defer jobs.all.Wait()
	start := func(key any, scrub func(context.Context) error) {
		jobs.start(key, func() {
			if err := scrub(ctx); err != nil && ctx.Err() == nil {
				s.cfg.Log.Warn("purge (scrub) failed; removed data is still on the disk", "err", err)
			}
		})
	}
	for backoff.Sleep(ctx, scrubPollInterval); ctx.Err() == nil; backoff.Sleep(ctx, scrubPollInterval) {
		start("moved rooms", s.scrubMovedRooms)
		start("orders", s.orderScheduled)
		start("local records", s.scrubLocalRecords)
		start("weekly", s.scrubWeekly)
		for _, info := range s.scrubProgress() {
			if s.hasLostScrubs(info) {
				start(info.Group, func(context.Context) error { return s.cfg.Replicas.Host().Keep(completedRecord(info.Group, 0)) })
			} else if info.Done < info.Wanted {
				start(info.Group, func(ctx context.Context) error { return s.scrubOrdered(ctx, info.Group, info.Wanted) })
			}
		}
	}
}

// scrubJobs runs at most one job for each key.
type scrubJobs struct {
	all     sync.WaitGroup
	running sync.Map
}

func (j *scrubJobs) start(key any, job func()) {
	if _, running := j.running.LoadOrStore(key, true); !running {
		j.all.Go(func() {
			defer j.running.Delete(key)
			job()
		})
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

// ScheduleScrub makes sure that a group is scrubbed within scrubDelay. It covers removals that
// the group does not track itself: a deleted app, a room that has moved away, or an erased user whose
// messages were already deleted but are still in the Raft log.
func (s *Service) ScheduleScrub(group uint32) error {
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

// scrubOrdered performs the scrubs that a local replica's log has ordered, up to the given one.
func (s *Service) scrubOrdered(ctx context.Context, group uint32, wanted uint64) error {
	if err := s.scrubDisk(ctx, group); err != nil {
		return fmt.Errorf("group %d: %w", group, err)
	}
	if err := s.cfg.Replicas.Host().Keep(completedRecord(group, wanted)); err != nil {
		return err
	}
	s.cfg.Log.Info("audit: scrubbed removed data from the disk", "group", group, "scrub", wanted)
	return nil
}

func (s *Service) scrubDisk(ctx context.Context, group uint32) error {
	applied := s.appliedIndex(group)
	err := s.cfg.Replicas.Host().ScrubWith(ctx, group, func(rewrite func() error) error { return s.cfg.Index.WithoutDeleted(ctx, group, rewrite) })
	if err != nil {
		return err
	}
	return s.recordScrub(group, applied)
}
