package consensus

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/internal/times"
)

const (
	// stallTimeout is how long a durable write may take before this node stops acting as a leader.
	stallTimeout = 2 * time.Second
	// diskCheckInterval is how often watchDisk checks for a stall.
	diskCheckInterval = 250 * time.Millisecond
)

var errStalled = errors.New("consensus: the disk is not responding")

// stallDetector tracks the durable writes in progress.
type stallDetector struct {
	mu   sync.Mutex
	next uint64
	open map[uint64]time.Time
	took times.Counter // latencies of completed writes
}

// begin tracks a write until end is called.
func (s *stallDetector) begin() (end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.open == nil {
		s.open = map[uint64]time.Time{}
	}
	s.next++
	n, began := s.next, time.Now()
	s.open[n] = began
	return func() {
		s.took.Add(time.Since(began))
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.open, n)
	}
}

// stalled reports whether a write has been waiting for too long.
func (s *stallDetector) stalled() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, since := range s.open {
		if time.Since(since) >= stallTimeout {
			return true
		}
	}
	return false
}

// Disk holds the capacity and write latency of a node's disk.
type Disk struct {
	// Free and Size are the available and total bytes of the filesystem with the data folder. Size
	// is 0 if the filesystem does not report it.
	Free, Size uint64
	// Writes is the latency distribution of synced writes.
	Writes times.Times
}

// Disk returns the current metrics of this node's disk.
func (h *Host) Disk() Disk {
	d := Disk{Writes: h.s.stall.took.Now()}
	d.Free, d.Size = h.cfg.DiskSpace()
	return d
}

// watchDisk gives up the leadership of all groups when the disk stalls. Raft cannot, because its
// main loop is waiting for the disk.
func (h *Host) watchDisk() {
	tick := time.NewTicker(diskCheckInterval)
	defer tick.Stop()
	wasStalled := false
	for {
		select {
		case <-tick.C:
		case <-h.ctx.Done():
			return
		}
		now := h.s.stall.stalled()
		if now && !wasStalled {
			h.cfg.Log.Error("the disk is not responding, so this node gives up its leaderships; check the disk", "after", stallTimeout)
			for _, g := range h.all() {
				g.requestTakeover()
			}
		} else if wasStalled && !now {
			h.cfg.Log.Warn("the disk is responding again")
		}
		wasStalled = now
	}
}

// requestTakeover asks the follower with the longest log to campaign. If it does not, the followers
// campaign when they miss the heartbeats.
func (g *group) requestTakeover() {
	r := g.instance()
	if r.State() != raft.Leader {
		return
	}
	target := Replica{}
	for _, n := range g.replicas(r) {
		if n.Voter && n.Node != g.h.cfg.Node && n.Match > target.Match {
			target = n
		}
	}
	if target.Node != "" {
		_ = g.h.peer(target.Node).send(g.trans.takeoverRequest(), false) // no ID, so no response
	}
}
