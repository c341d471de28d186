package consensus

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/starling-im/starling/internal/backoff"
)

// Dropping a replica, or replacing it with a snapshot, only writes tombstones. The group's own purges
// never reach a node that has left it, so the node purges such leftovers by itself.
//
// The batch with the tombstones also writes a marker, which is deleted only after the purge. A crash
// in between therefore repeats the purge. One purge covers all markers, and pauses between purges
// leave the disk to the running replicas while many of them move.

const (
	// tableLeftover holds at most one marker per group. Its suffix is random, so that a purge that
	// ends cannot delete the marker of a later drop.
	tableLeftover   = 'u'
	leftoverVersion = 1
	// absentGroups takes the place of the group in a marker for all groups without a replica here.
	absentGroups = math.MaxUint32

	// leftoverDelay lets one purge cover replicas that leave together.
	leftoverDelay = 2 * time.Second
	// minLeftoverPause follows a purge, plus leftoverPauseFactor times its duration.
	minLeftoverPause    = 10 * time.Second
	leftoverPauseFactor = 4
	// leftoverRetryDelay is added to the pause after a failure.
	leftoverRetryDelay = time.Minute
)

// trackingKey exists once all drops in the store's history have had a marker.
var trackingKey = []byte{tableFormat, tableLeftover}

// Unpurged returns the sorted groups of which this node's disk may still have a replica that was
// dropped, or replaced by a snapshot. The Host purges them in the background. 0 also stands for all
// replicas that an earlier release has dropped.
func (h *Host) Unpurged() ([]uint32, error) {
	markers, err := h.s.leftovers()
	var groups []uint32
	for _, marker := range markers {
		if group := markedGroup(marker); group == absentGroups {
			groups = append(groups, 0)
		} else {
			groups = append(groups, group)
		}
	}
	slices.Sort(groups)
	return slices.Compact(groups), err
}

func markedGroup(marker []byte) uint32 { return binary.BigEndian.Uint32(marker[1:]) }

// markLeftover adds a group's marker to a batch. Call wakePurger once that is committed.
func markLeftover(b *pebble.Batch, group uint32) {
	// Only an indexed batch can refuse.
	_ = b.DeleteRange(key(tableLeftover, group, ""), tableEnd(tableLeftover, group), nil)
	_ = b.Set(key(tableLeftover, group, rand.Text()), []byte{leftoverVersion}, nil)
}

func (s *store) wakePurger() {
	select {
	case s.marked <- struct{}{}:
	default:
	}
}

// leftovers returns the keys of the markers.
func (s *store) leftovers() (markers [][]byte, _ error) {
	if err := s.err(); err != nil {
		return nil, err
	}
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte{tableLeftover}, UpperBound: []byte{tableLeftover + 1}})
	if err != nil {
		return nil, s.fail(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		markers = append(markers, bytes.Clone(it.Key()))
	}
	if err := it.Close(); err != nil {
		return nil, s.fail(err)
	}
	return markers, nil
}

// trackLeftovers marks the replicas that an earlier release may have dropped, unless that was done
// before. used is false for a new store.
func (s *store) trackLeftovers(used bool) error {
	_, tracked, err := s.get(trackingKey)
	if err != nil || tracked {
		return err
	}
	b := s.db.NewBatch()
	if used {
		markLeftover(b, absentGroups)
	}
	_ = b.Set(trackingKey, []byte{leftoverVersion}, nil)
	return s.commit(b, pebble.NoSync) // without it, the next start does the same
}

// purgeLoop purges leftovers until the Host closes.
func (h *Host) purgeLoop() {
	for h.ctx.Err() == nil {
		if markers, _ := h.s.leftovers(); len(markers) == 0 { // an error ends h.ctx
			select {
			case <-h.s.marked:
			case <-h.ctx.Done():
			}
			continue
		}
		backoff.Sleep(h.ctx, leftoverDelay)
		took, err := h.purgeLeftovers(h.ctx)
		pause := minLeftoverPause + leftoverPauseFactor*took
		if err != nil && h.ctx.Err() == nil {
			h.cfg.Log.Warn("cannot purge former replicas from the disk; retrying", "error", err)
			pause += leftoverRetryDelay
		}
		backoff.Sleep(h.ctx, pause)
	}
}

// purgeLeftovers purges all marked groups, and returns how long the rewrite took. Unlike Scrub it
// truncates no log: a replica that runs here has received all of its log since the marker.
func (h *Host) purgeLeftovers(ctx context.Context) (took time.Duration, _ error) {
	markers, err := h.s.leftovers()
	if err != nil || ctx.Err() != nil {
		return 0, errors.Join(err, ctx.Err())
	}
	held, err := h.Held()
	if err != nil {
		return 0, err
	}
	var ranges []groupRange
	for _, marker := range markers {
		if group := markedGroup(marker); group == absentGroups {
			ranges = append(ranges, rangesWithout(held)...)
		} else {
			ranges = append(ranges, groupRange{group, group})
		}
	}
	if err := h.s.awaitReaders(ctx); err != nil {
		return 0, err
	}
	start := time.Now()
	if err := h.s.purge(ctx, ranges...); err != nil {
		return time.Since(start), err
	}
	b := h.s.db.NewBatch()
	for _, marker := range markers {
		_ = b.Delete(marker, nil)
	}
	h.cfg.Log.Info("audit: purged former replicas from the disk", "replicas", len(markers))
	return time.Since(start), h.s.commit(b, h.s.write)
}

// rangesWithout returns the ranges of all groups except the given ones, which are sorted.
func rangesWithout(groups []uint32) (ranges []groupRange) {
	next := uint32(0)
	for _, group := range groups {
		if group > next {
			ranges = append(ranges, groupRange{next, group - 1})
		}
		next = group + 1
	}
	return append(ranges, groupRange{next, math.MaxUint32})
}

// removeSnapshotFiles deletes what interrupted transfers have left of a group that does not run.
// After a crash, clearSnapshots does that.
func (s *store) removeSnapshotFiles(group uint32) error {
	names, err := s.disk.List(s.snapshotDir)
	for _, name := range names {
		if strings.HasPrefix(name, fmt.Sprintf("%d-", group)) {
			_ = s.disk.Remove(s.disk.PathJoin(s.snapshotDir, name)) // its transfer may be deleting it too
		}
	}
	return err
}
