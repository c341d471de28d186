// Package space keeps a node from filling its disk.
//
// A [Monitor] turns the free space into a budget.Level and gossips it. From those levels every node
// computes the same answers: whether a group accepts messages or files, and which replicas are
// paused (see cluster.Cluster.ShortOfSpace). A group goes on while a majority of its voters has space.
//
// Gossip can be late, and older releases ignore it, so each node also guards its own disk: as a
// leader in [Monitor.AdmitCommand], and as a follower in [Monitor.AdmitReplication].
//
// Nothing here is replicated or stored, except the ballast file, which has no content.
package space

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/space/budget"
	"github.com/starling-im/starling/internal/metric"
)

const (
	// The disk is measured every measureInterval, and measuresPerUnit times while a unit is written.
	measureInterval = time.Second
	measuresPerUnit = 32
	// upkeepInterval is the pause between attempts to grow the ballast and to reclaim space. After a
	// compaction it is longer by reclaimPauseFactor times its duration, up to maxReclaimPause. Data
	// that an operator deletes during the pause keeps its space, and the node goes on refusing.
	upkeepInterval     = 10 * time.Second
	reclaimPauseFactor = 4
	maxReclaimPause    = time.Minute
)

// Store is the part of consensus.Host that a Monitor uses.
type Store interface {
	Reclaim(context.Context) error
	StoredBytes() uint64
}

// Config lists what a Monitor needs.
type Config struct {
	Cluster *cluster.Cluster
	Log     *slog.Logger
	// BallastDir is the folder of the ballast file, or "" for none.
	BallastDir string
	Measure    func() (free, size uint64)
	// ReservePercent is the setting disk_reserve_percent.
	ReservePercent int
	// Announce is mesh.Mesh.SetDiskLevel.
	Announce func(level uint8)
	Store    func() Store
}

// Monitor watches the free space of the data folder.
type Monitor struct {
	cfg      Config
	ballast  ballast
	watchers []func(budget.Level)
	wake     chan struct{}

	disk       atomic.Pointer[budget.Disk]
	unmeasured atomic.Uint64 // bytes admitted since the last measurement
	borrowed   atomic.Uint64 // bytes replicated from the level Full on, since the last reclaim
	refused    atomic.Pointer[refusal]
	missed     sync.Map // group to the time.Time of the last refused replication
}

// New returns a Monitor. If the disk is too full to open the store, it deletes the ballast, so call it
// before anything writes.
func New(cfg Config) *Monitor {
	m := &Monitor{cfg: cfg, ballast: ballast{dir: cfg.BallastDir, log: cfg.Log}, wake: make(chan struct{}, 1)}
	m.ballast.open(m.measure())
	return m
}

// OnChange registers a function that receives each new level. It must be called before the node runs.
func (m *Monitor) OnChange(fn func(budget.Level)) { m.watchers = append(m.watchers, fn) }

// Open sets the level before the node serves anyone.
func (m *Monitor) Open() error {
	m.update()
	return nil
}

// Run watches the disk until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	var upkeep sync.WaitGroup
	defer upkeep.Wait()
	upkeep.Go(func() { m.runUpkeep(ctx) })
	tick := time.NewTicker(measureInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-m.wake:
		case <-ctx.Done():
			return nil
		}
		m.update()
	}
}

func (m *Monitor) measure() (d budget.Disk) {
	d.Free, d.Size = m.cfg.Measure()
	d = d.WithReserve(m.cfg.ReservePercent)
	m.disk.Store(&d)
	return d
}

// count records bytes that are about to be written.
func (m *Monitor) count(bytes uint64) {
	if unit := m.disk.Load().Unit(); unit > 0 && m.unmeasured.Add(bytes) > unit/measuresPerUnit {
		m.wakeUp()
	}
}

func (m *Monitor) wakeUp() {
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

func (m *Monitor) update() {
	m.unmeasured.Store(0)
	d, previous := m.measure(), m.cfg.Cluster.OwnDiskLevel()
	m.ballast.shrink(d)
	level := d.Level(previous)
	if level > budget.Normal && m.refused.Load().blocks(d) { // so that nobody reads from the stale replica
		level = budget.Critical
	}
	if level == previous {
		return
	}
	m.borrowed.Store(0)
	m.cfg.Cluster.SetOwnDiskLevel(level)
	m.cfg.Announce(uint8(level))
	if level > previous {
		m.cfg.Log.Warn("disk space is short: "+level.Effect(), "free_bytes", d.Free, "resumes_at_bytes", d.ResumesAt(level))
	} else {
		m.cfg.Log.Info("disk space was freed: "+level.Effect(), "free_bytes", d.Free)
	}
	for _, fn := range m.watchers {
		fn(level)
	}
}

func (m *Monitor) runUpkeep(ctx context.Context) {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, upkeepInterval) {
		if m.cfg.BallastDir != "" {
			m.ballast.grow(m.measure(), m.cfg.Store().StoredBytes())
		}
		if m.cfg.Cluster.OwnDiskLevel() < budget.NoFiles {
			continue
		}
		start := time.Now()
		if err := m.cfg.Store().Reclaim(ctx); err != nil && ctx.Err() == nil {
			m.cfg.Log.Warn("cannot reclaim all the space of deleted data; the node will try again", "err", err)
		}
		m.borrowed.Store(0) // it is flushed, so the free space reflects it
		backoff.Sleep(ctx, min(reclaimPauseFactor*time.Since(start), maxReclaimPause))
	}
}

var (
	metricLevel   = metric.New("disk_space_level", "Shortage of disk space: 0 none, 1 low, 2 no files, 3 full, 4 critical.")
	metricReserve = metric.New("disk_reserve_bytes", "Free space that the node leaves to others, as set by disk_reserve_percent.")
	metricBallast = metric.New("disk_ballast_bytes", "Size of the ballast file, which the node gives up when its disk is full.")
)

// Collect reports the level, the reserve and the ballast.
func (m *Monitor) Collect(sink metric.Sink) {
	sink.Gauge(metricLevel, float64(m.cfg.Cluster.OwnDiskLevel()))
	sink.Gauge(metricReserve, float64(m.disk.Load().Reserve))
	sink.Gauge(metricBallast, float64(m.ballast.size.Load()))
}
