package mesh

import (
	"context"
	"sync"
	"time"
)

const (
	// visitLease is how long a link to another site outlasts the last call of Reach.
	visitLease = 5 * time.Minute
	// visitRetryMin and visitRetryMax bound the pause before an offline site is asked for again.
	visitRetryMin, visitRetryMax = time.Second, 15 * time.Second
)

// A siteVisit is the link to a node of another site. It lasts while either node keeps a streamVisit open,
// on which both send their metadata. leaf.mu guards it.
type siteVisit struct {
	streams         int
	running         bool // this node has or opens a stream
	failures        int
	wanted, retryAt time.Time
}

// visitOf returns nil unless this node has an uplink, and id belongs to another site. The caller
// holds leaf.mu.
func (m *Mesh) visitOf(id string) *siteVisit {
	f := &m.leaf
	if f.hub == nil || !m.admitted.Load().Nodes[id].Site || !m.recognize(id) {
		return nil
	}
	if f.visits[id] == nil {
		f.visits[id] = new(siteVisit)
	}
	return f.visits[id]
}

// Reach asks for a link from this site node to a node of another site, for the next five minutes.
// It does not block, and reports whether the link is up or expected. For any other pair of nodes it
// does nothing, and returns false.
func (m *Mesh) Reach(node string) bool {
	if !m.site {
		return false
	}
	m.leaf.mu.Lock()
	defer m.leaf.mu.Unlock()
	v, hub := m.visitOf(node), m.leaf.hub
	if v == nil {
		return false
	}
	if v.wanted = time.Now(); !v.running && !v.wanted.Before(v.retryAt) {
		if v.wanted.Sub(v.retryAt) > visitRetryMax {
			v.failures = 0 // too old to say anything
		}
		v.running = m.spawn(func(ctx context.Context) { m.runVisit(ctx, hub, node, v) })
	}
	return m.leaf.links[node] != nil || v.running && v.failures == 0
}

// runVisit keeps a streamVisit open until its lease ends.
func (m *Mesh) runVisit(ctx context.Context, hub *link, node string, v *siteVisit) {
	linked := false
	if s, err := openRouted(ctx, hub, streamVisit, node); err == nil {
		m.wg.Go(func() {
			for left := visitLease; left > 0 && s.Context().Err() == nil; {
				sleep(s.Context(), left)
				m.leaf.mu.Lock()
				left = visitLease - time.Since(v.wanted)
				m.leaf.mu.Unlock()
			}
			s.reset(resetClosed)
		})
		linked = m.exchangeRecords(ctx, node, s)
	}
	m.leaf.mu.Lock()
	defer m.leaf.mu.Unlock()
	if v.running = false; linked {
		v.failures = 0
	} else {
		v.retryAt = time.Now().Add(backoff(v.failures, visitRetryMin, visitRetryMax))
		v.failures++
	}
}

func (m *Mesh) serveVisit(ctx context.Context, node string, s *Stream) {
	m.exchangeRecords(ctx, node, s)
}

// exchangeRecords serves either end of a streamVisit, and reports whether the node was linked.
func (m *Mesh) exchangeRecords(ctx context.Context, node string, s *Stream) (linked bool) {
	var sending sync.WaitGroup
	defer sending.Wait()
	defer s.reset(resetClosed)
	f := &m.leaf
	f.mu.Lock()
	defer f.mu.Unlock()
	v := m.visitOf(node)
	if v == nil {
		return false
	}
	v.streams++
	sending.Go(func() { m.serveMembers(ctx, node, s) })
	_ = s.SetReadDeadline(time.Now().Add(slowTimeout))
	for {
		f.mu.Unlock()
		if linked {
			_ = s.SetReadDeadline(time.Time{})
			sleep(s.Context(), ownRecordInterval)
		}
		id, announced, err := readMember(s)
		f.mu.Lock()
		if err != nil || id != node || f.visits[node] != v || m.admitted.Load().checkMeta(m.cfg.Cluster, id, announced) != nil {
			break
		}
		linked = true
		m.table.describe(id, announced, m.linkThroughHub(id, f.hub.stats().MinRTT)) // assumes a line like this site's
	}
	if v.streams--; v.streams == 0 && f.visits[node] == v {
		m.unlinkThroughHub(node, false)
	}
	return linked
}
