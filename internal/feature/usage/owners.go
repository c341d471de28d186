package usage

import (
	"context"
	"hash/maphash"
	"maps"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// What a user holds of an app's storage is measured from the stored data, like the app's total. No
// counter has to follow deletions, restarts, restores or room moves. Nodes report only their heaviest
// users, so they miss a user's data only where it is less than a ninth of theirs.

// eventSamples is how many events all leaders together read to measure an app whose quota is full.
// The standard error for a user who holds a quarter is then at most 3%.
const eventSamples = 4096

// storageLimit returns how much one user may hold of a quota of which the app has used some, or 0 if
// there is no limit. By default, nobody is refused while half of the quota is free.
func (m *Meter) storageLimit(percent, quota, used uint64) uint64 {
	switch {
	case quota == 0, percent >= 100:
		return 0
	case percent > 0:
		return percentOf(quota, percent)
	case !m.hasShareDefaults():
		return 0
	}
	return max(1, quota/userShare, quota-min(quota, used))
}

// nearStorageLimit is false while a whole app stores far less than one user may. Its users then need not
// be measured or reported.
func (m *Meter) nearStorageLimit(percent, quota, used uint64) bool {
	limit := m.storageLimit(percent, quota, used)
	return limit > 0 && used >= limit/2
}

func percentOf(whole, percent uint64) uint64 { return max(1, whole*percent/100) }

// checkStorage returns an error if a user may not store n more of UploadBytes or addedEvents.
func (u *Users) checkStorage(r Resource, app, user string, q *directory.Quota, n int64) error {
	total, _ := u.meter.quotas.totalDemand(app)
	quota, used, owners := q.Stored, total.Stored, total.EventOwners
	unit, remedy := "events", "delete rooms, or wait until messages expire"
	if r == UploadBytes {
		quota, used, owners = q.Files, total.Files, total.FileOwners
		unit, remedy = "bytes of files", "delete messages with files"
	}
	limit := u.meter.storageLimit(q.UserStoragePercent, quota, used)
	if limit == 0 {
		return nil
	}
	held := uint64(owners[u.key(app, user).account])
	if held+uint64(n) <= limit {
		return nil
	}
	u.refusals.Add(1)
	return relay.OverQuota(wire.CodeTooMany, admin.QuotaUserStoragePercent, limit,
		"this user stores about %d %s, and %d more would exceed a user's limit of %d: %s", held, unit, n, limit, remedy)
}

// mainOwners keeps the heaviest of the users who hold a noticeable part of a total.
func mainOwners(owners peerop.UserRates, total uint64) peerop.UserRates {
	maps.DeleteFunc(owners, func(_ uint64, held float64) bool { return held < float64(total)/reportShare })
	return addRates(nil, heaviest(owners), 1) // a copy, since a map never shrinks
}

// sampleAuthors estimates how many of an app's events in a group each user has sent.
func (m *Meter) sampleAuthors(ctx context.Context, group uint32, app string, events uint64) peerop.UserRates {
	q := m.quota(app)
	total, _ := m.quotas.totalDemand(app)
	used := max(total.Stored, events)
	if !m.nearStorageLimit(q.UserStoragePercent, q.Stored, used) {
		return nil
	}
	stride, authors := (max(q.Stored, used)+eventSamples-1)/eventSamples, peerop.UserRates{}
	count := func(event []byte) {
		if e, err := wire.DecodeEvent(event); err == nil && !isExempt(e.User) {
			authors[m.users.key(app, e.User).account] += float64(stride)
		}
	}
	// The scan fails only if the replica is gone or the node stops.
	_ = m.visitSample(ctx, group, app, func(r room.Info) []uint64 { return sampledSeqs(r, stride) }, count)
	return authors
}

// visitSample visits the events that pick chooses from each of an app's rooms in a group.
func (m *Meter) visitSample(
	ctx context.Context, group uint32, app string, pick func(room.Info) []uint64, visit func(event []byte),
) error {
	return m.cfg.Replicas.ScanRooms(ctx, group, replica.Scan{App: app}, func(page []room.Info) (bool, error) {
		for _, r := range page {
			for _, seq := range pick(r) {
				read := func(store consensus.Reader) { room.Visit(store, r.ID, seq-1, 1, visit) }
				if err := m.cfg.Replicas.Read(group, read); err != nil {
					return false, err
				}
			}
		}
		return true, nil
	})
}

// sampleSeed keeps users from predicting the sample.
var sampleSeed = maphash.MakeSeed()

// sampledSeqs is everyNth for the rooms whose events count.
func sampledSeqs(r room.Info, stride uint64) []uint64 {
	if countedEvents(r) == 0 {
		return nil
	}
	return everyNth(r, stride)
}

// everyNth picks one of every stride events of a room. A process always picks the same ones, so an
// estimate changes only with the data.
func everyNth(r room.Info, stride uint64) (seqs []uint64) {
	type block struct {
		room.ID
		after uint64
	}
	for after := r.State.Cut / stride * stride; after < r.State.Head; after += stride {
		seq := after + 1 + maphash.Comparable(sampleSeed, block{r.ID, after})%stride
		if seq > r.State.Cut && seq <= r.State.Head {
			seqs = append(seqs, seq)
		}
	}
	return seqs
}

// A FileCount attributes the files of one store to users, during one listing of that store.
type FileCount struct {
	meter *Meter
	store string
	state *directory.State // at the start

	mu    sync.Mutex
	files map[string]ownedFile // by the folder of their content
}

type ownedFile struct {
	owner       userKey
	since, size int64
}

// CountFiles starts a count, which takes effect with FileCount.Finish.
func (m *Meter) CountFiles(store string) *FileCount {
	return &FileCount{meter: m, store: store, state: m.cfg.Cluster.State(), files: map[string]ownedFile{}}
}

// Add notes an upload of the content in a folder. The content counts once, for the user with the oldest
// upload. Add is safe for concurrent use.
func (c *FileCount) Add(app, folder, user string, since, size int64) {
	if a, _ := c.state.App(app); a.Quota.Files == 0 {
		return
	}
	owner := c.meter.users.key(app, user)
	c.mu.Lock()
	defer c.mu.Unlock()
	if first, ok := c.files[folder]; !ok || since < first.since {
		c.files[folder] = ownedFile{owner, since, size}
	}
}

// Finish replaces the store's previous count.
func (c *FileCount) Finish() {
	owners, totals := map[string]peerop.UserRates{}, map[string]uint64{}
	for _, f := range c.files {
		app := f.owner.app
		if owners[app] == nil {
			owners[app] = peerop.UserRates{}
		}
		owners[app][f.owner.account] += float64(f.size)
		totals[app] += uint64(f.size)
	}
	for app, all := range owners {
		owners[app] = mainOwners(all, totals[app])
	}
	m := c.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(owners, func(app string, _ peerop.UserRates) bool {
		return c.state.LastDeletionOf(app) != m.cfg.Cluster.State().LastDeletionOf(app)
	})
	m.fileOwners[c.store] = owners
}
