package usage

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
)

const (
	// replicateInterval is how often counters are sent to other nodes. That much of
	// them is missing from sums while a node is offline.
	replicateInterval = time.Minute
	// replicationFactor is how many nodes hold a node's counters, including that
	// node while it is alive.
	replicationFactor = 3
	// replicateBatchSize limits the records in one request.
	replicateBatchSize = 500
)

// holders returns the nodes that hold a node's counters: the first ones from its
// name on, in the ring of live nodes. alive is sorted.
func holders(node string, alive []string) []string {
	at, _ := slices.BinarySearch(alive, node)
	ring := slices.Concat(alive[at:], alive[:at])
	return ring[:min(replicationFactor, len(ring))]
}

// keepReplicating expires and replicates counters until ctx ends. A site replicates rarely, but at
// once while it is being removed.
func (m *Meter) keepReplicating(ctx context.Context) {
	c := m.cfg.Cluster
	var last time.Time
	for tick := time.Tick(replicateInterval); ctx.Err() == nil; {
		due := false
		select {
		case <-c.Changed():
		case <-ctx.Done():
		case <-tick:
			m.expire()
			due = !c.QuietSite() || time.Since(last) >= siteIdleInterval || !slices.Equal(m.ring, c.Coordinators())
		}
		if site, _ := c.State().Site(c.Region); due || site.Successor != "" {
			last = time.Now()
			m.replicate(ctx)
		}
	}
}

// replicate sends other nodes the records that they should hold and have not
// received from this node. It also forwards replicas, so the counters of a node
// that has left reach nodes that join later.
func (m *Meter) replicate(ctx context.Context) {
	type change struct {
		record  peerop.UsageRecord
		version uint64
	}
	alive := m.cfg.Cluster.Coordinators()
	m.mu.Lock()
	if !slices.Equal(alive, m.ring) {
		m.ring = alive
		clear(m.replicated)
	}
	pending := map[string][]change{}
	for k, d := range m.days.records {
		for _, to := range holders(k.Node, alive) {
			if to != m.cfg.Cluster.Node && d.version > m.replicated[to] && m.replicates(k) {
				pending[to] = append(pending[to], change{peerop.UsageRecord{UsageKey: k, Counters: d.counters}, d.version})
			}
		}
	}
	m.mu.Unlock()
	for to, changes := range pending {
		slices.SortFunc(changes, func(a, b change) int { return cmp.Compare(a.version, b.version) })
		for batch := range slices.Chunk(changes, replicateBatchSize) {
			records := make([]peerop.UsageRecord, len(batch))
			for i, c := range batch {
				records[i] = c.record
			}
			if m.send(ctx, to, records) != nil {
				break // the next round resumes here
			}
			m.mu.Lock()
			m.replicated[to] = batch[len(batch)-1].version
			m.mu.Unlock()
		}
	}
}

func (m *Meter) send(ctx context.Context, to string, records []peerop.UsageRecord) error {
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout+m.cfg.Cluster.UplinkDelay(to))
	defer cancel()
	_, err := query.Call(ctx, m.cfg.Registry, to, peerop.StoreUsage, peerop.StoreUsageArgs{Records: records})
	return err
}

// receive handles peerop.StoreUsage.
func (m *Meter) receive(_ context.Context, _ relay.Peer, a peerop.StoreUsageArgs) (int, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range a.Records {
		m.days.merge(r.UsageKey, r.Counters)
	}
	return len(a.Records), nil
}
