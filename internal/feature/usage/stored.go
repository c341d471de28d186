package usage

import (
	"context"
	"maps"
	"math"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

const (
	// measureInterval is the shortest pause between measurements of stored data. The
	// pause grows so that measuring takes at most 1% of a processor.
	measureInterval = 10 * time.Second
	// sizeSamples is how many of an app's events in a group are read to estimate their bytes.
	sizeSamples = 512
	// A sample is repeated once 1/resampleShare of the events has changed, and after sampleLife, because
	// one event can delete the text of many.
	resampleShare, sampleLife = 64, time.Hour
)

// storedSize is the size of an app's stored data.
type storedSize struct {
	events, bytes, fileBytes uint64
	authors                  peerop.UserRates // the main users' parts of events
	sample                   sizeSample       // from which bytes was computed
}

// extent describes the logs of an app's rooms in a group, including the internal ones.
type extent struct{ appended, retained uint64 }

// sizeSample is the mean size of the events of an extent. The store's own estimate is of no use for a
// bill: it lacks what is still in memory, which is all of a small app, and differs between replicas.
type sizeSample struct {
	extent
	meanBytes float64
	taken     time.Time
}

func (s sizeSample) represents(now extent) bool {
	distance := func(a, b uint64) uint64 { return max(a, b) - min(a, b) }
	changed := max(distance(s.appended, now.appended), distance(s.retained, now.retained))
	return changed <= s.retained/resampleShare && time.Since(s.taken) < sampleLife
}

// measureStorage measures the groups that this node leads, and those without a quorum, until ctx ends.
// A group that it begins to lead does not wait for the next round.
func (m *Meter) measureStorage(ctx context.Context) {
	for next := time.Now(); ctx.Err() == nil; backoff.Sleep(ctx, sampleInterval) {
		start, groups := time.Now(), map[uint32]bool{}
		isRound := !start.Before(next)
		if isRound {
			groups = m.groupsWithoutQuorum()
		}
		for group := range m.cfg.Replicas.Led() {
			groups[group] = true
		}
		for group := range groups {
			m.updateGroup(ctx, group, isRound)
		}
		if isRound {
			m.mu.Lock()
			maps.DeleteFunc(m.groupSizes, func(group uint32, _ map[string]storedSize) bool { return !groups[group] })
			m.mu.Unlock()
			next = time.Now().Add(max(measureInterval, m.cfg.StoragePause, 100*time.Since(start)))
		}
	}
}

// updateGroup measures a group if it has no size yet, or if again is set.
func (m *Meter) updateGroup(ctx context.Context, group uint32, again bool) {
	m.mu.Lock()
	last, isMeasured := m.groupSizes[group]
	if isMeasured && !again {
		m.mu.Unlock()
		return
	}
	last = maps.Clone(last) // endApp changes it
	m.mu.Unlock()

	sizes, err := m.measureGroup(ctx, group, last)
	m.mu.Lock()
	defer m.mu.Unlock()
	if err != nil { // the replica is gone, or the node stops
		delete(m.groupSizes, group)
		return
	}
	m.groupSizes[group] = sizes
	for app := range sizes {
		if _, exists := m.cfg.Cluster.State().App(app); exists { // so that an idle app has a first day too
			m.days.merge(m.today(app), peerop.UsageCounters{peerop.UsageStoring: 1})
		}
	}
}

// measureGroup returns the size of each app in a group. Inboxes and companions are
// internal, so their bytes count but their events do not.
func (m *Meter) measureGroup(
	ctx context.Context, group uint32, last map[string]storedSize,
) (map[string]storedSize, error) {
	events, extents := map[string]uint64{}, map[string]extent{}
	err := m.cfg.Replicas.ScanRooms(ctx, group, replica.Scan{}, func(page []room.Info) (bool, error) {
		for _, r := range page {
			events[r.ID.App] += countedEvents(r)
			sum := extents[r.ID.App]
			extents[r.ID.App] = extent{sum.appended + r.State.Head, sum.retained + r.State.Head - r.State.Cut}
		}
		return true, nil
	})
	if err != nil {
		return nil, err
	}
	sizes := make(map[string]storedSize, len(events))
	for app, n := range events {
		sample := last[app].sample
		if !sample.represents(extents[app]) {
			if sample, err = m.sampleSize(ctx, group, app, extents[app]); err != nil {
				return nil, err
			}
		}
		sizes[app] = storedSize{
			events: n, bytes: uint64(math.Round(sample.meanBytes * float64(extents[app].retained))),
			authors: mainOwners(m.sampleAuthors(ctx, group, app, n), n), sample: sample,
		}
	}
	return sizes, nil
}

// sampleSize reads all events of an app in a group, or about sizeSamples of them.
func (m *Meter) sampleSize(ctx context.Context, group uint32, app string, of extent) (sizeSample, error) {
	stride, picked, bytes := of.retained/sizeSamples+1, 0, 0
	pick := func(r room.Info) []uint64 {
		seqs := everyNth(r, stride)
		picked += len(seqs)
		return seqs
	}
	err := m.visitSample(ctx, group, app, pick, func(event []byte) { bytes += len(event) })
	return sizeSample{of, float64(bytes) / float64(max(1, picked)), time.Now()}, err
}

func countedEvents(r room.Info) uint64 {
	if _, companion := room.CompanionOf(r.ID.Room); companion || r.State.Access == room.Inbox {
		return 0
	}
	return r.State.Head - r.State.Cut
}

// ownersLocked returns the main users' parts of a result of storedLocked. The caller holds m.mu.
func (m *Meter) ownersLocked(app string, size storedSize) (ofEvents, ofFiles peerop.UserRates) {
	q := m.quota(app)
	if total, _ := m.quotas.totalDemand(app); !m.nearStorageLimit(q.UserStoragePercent, q.Files, total.Files) {
		return heaviest(size.authors), nil
	}
	for _, owners := range m.fileOwners {
		ofFiles = addRates(ofFiles, owners[app], 1)
	}
	return heaviest(size.authors), heaviest(ofFiles)
}

// storedLocked returns the size of each app's attachments on this node, and of its
// rooms in the groups that it still leads. The new leaders report the other
// groups. The caller holds m.mu.
func (m *Meter) storedLocked(led map[uint32]uint64) map[string]storedSize {
	total := map[string]storedSize{}
	for group := range led {
		for app, s := range m.groupSizes[group] {
			total[app] = storedSize{events: total[app].events + s.events, bytes: total[app].bytes + s.bytes, authors: addRates(total[app].authors, s.authors, 1)}
		}
	}
	for _, store := range m.fileStores {
		for app, n := range store.Stored() {
			s := total[app]
			s.fileBytes += uint64(max(0, n))
			total[app] = s
		}
	}
	return total
}

// A FileStore has files that count towards the apps' storage.
type FileStore struct {
	// Stored returns the bytes that this node accounts for, by app.
	Stored func() map[string]int64
	// IsMeasured reports whether these are complete.
	IsMeasured func() bool
}

// AddFileStore must be called before the node runs.
func (m *Meter) AddFileStore(store FileStore) { m.fileStores = append(m.fileStores, store) }
