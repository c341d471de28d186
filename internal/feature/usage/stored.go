package usage

import (
	"context"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/room"
)

// measureInterval is the shortest pause between measurements of stored data. The
// pause grows so that measuring takes at most 1% of a processor.
const measureInterval = 10 * time.Second

// storedSize is the size of an app's stored data.
type storedSize struct {
	events, bytes, fileBytes uint64
	authors                  peerop.UserRates // the main users' parts of events
}

// measureStorage measures the groups that this node leads, and those without a quorum, until ctx ends.
func (m *Meter) measureStorage(ctx context.Context) {
	for ctx.Err() == nil {
		start, sizes := time.Now(), map[uint32]map[string]storedSize{}
		for group := range m.cfg.Replicas.Led() {
			sizes[group] = m.measureGroup(ctx, group)
		}
		for group := range m.groupsWithoutQuorum() {
			sizes[group] = m.measureGroup(ctx, group)
		}
		m.mu.Lock()
		m.groupSizes = sizes
		m.mu.Unlock()
		backoff.Sleep(ctx, max(measureInterval, m.cfg.StoragePause, 100*time.Since(start)))
	}
}

// measureGroup returns the size of each app in a group. Inboxes and companions are
// internal, so their disk space counts but their events do not.
func (m *Meter) measureGroup(ctx context.Context, group uint32) map[string]storedSize {
	events := map[string]uint64{}
	// The scan fails only if the replica is gone or the node stops.
	_ = m.cfg.Replicas.ScanRooms(ctx, group, replica.Scan{}, func(page []room.Info) (bool, error) {
		for _, r := range page {
			events[r.ID.App] += countedEvents(r)
		}
		return true, nil
	})
	sizes := make(map[string]storedSize, len(events))
	for app, n := range events {
		from, to := room.EventsOf(app)
		authors := mainOwners(m.sampleAuthors(ctx, group, app, n), n)
		sizes[app] = storedSize{events: n, bytes: m.cfg.Replicas.Host().DiskUsage(group, from, to), authors: authors}
	}
	return sizes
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
// rooms in the groups that this node still leads. The new leaders report the other
// groups. The caller holds m.mu.
func (m *Meter) storedLocked() map[string]storedSize {
	total := map[string]storedSize{}
	for group := range m.cfg.Replicas.Led() {
		for app, s := range m.groupSizes[group] {
			total[app] = storedSize{events: total[app].events + s.events, bytes: total[app].bytes + s.bytes, authors: addRates(total[app].authors, s.authors, 1)}
		}
	}
	for _, stored := range m.fileStores {
		for app, n := range stored() {
			s := total[app]
			s.fileBytes += uint64(max(0, n))
			total[app] = s
		}
	}
	return total
}

// AddFileStore counts a store of files towards the apps' storage. stored returns the bytes that this
// node accounts for, by app. It must be called before the node runs.
func (m *Meter) AddFileStore(stored func() map[string]int64) {
	m.fileStores = append(m.fileStores, stored)
}
