package drain

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/mesh"
)

// failbackDelay is how long ago a failure must be before its clients are sent back. It is also how
// close to a failure a client must arrive to count as one of them. Any other has moved for its own
// reasons, and stays. That includes a client that was sent back and could not connect.
const failbackDelay = time.Minute

// FailBack redirects a session to the region that a failure has made it leave, once that region serves
// again. Call stop when the session ends.
func (d *Drainer) FailBack(s Session, from *edge.Failover) (stop func()) {
	d.failover.add(s, from)
	return func() { d.failover.remove(s) }
}

func (d *Drainer) watchRegions(ctx context.Context) {
	for {
		view := d.cluster.View()
		d.failover.observe(view.Members)
		select {
		case <-view.Next():
		case <-ctx.Done():
			return
		}
	}
}

// failBack redirects clients at the pace of the balancer until ctx ends.
func (d *Drainer) failBack(ctx context.Context) {
	for ; ctx.Err() == nil; backoff.Sleep(ctx, balanceInterval) {
		for to, sessions := range d.failover.due() {
			status := query.NodeStatus(ctx, d.cfg.Registry, to.node)
			if status == nil || status.Closed {
				continue
			}
			goaway := Redirect{Nodes: []string{to.node}, Balancers: status.AdvertiseClients, Window: balanceInterval}
			for _, s := range sessions {
				d.failover.remove(s)
				s.Redirect(goaway)
			}
			d.log.Info("redirecting clients to the region that they failed over from", "node", to.node, "clients", len(sessions))
		}
	}
}

// A target is a node that can take clients.
type target struct{ node, addr string }

// A servingRegion has had at least one target since a time.
type servingRegion struct {
	targets []target
	since   time.Time
}

// An arrival describes a session that has come from another region.
type arrival struct {
	from      *edge.Failover
	at        time.Time
	displaced bool // a failure explains it
}

// failoverSet holds the sessions from other regions, and those regions' failures. Its zero value is empty.
type failoverSet struct {
	mu       sync.Mutex
	sessions map[Session]*arrival
	regions  map[string]servingRegion
	lost     map[string]time.Time // when a node ceased to be a target, if that was recently
}

func (set *failoverSet) add(s Session, from *edge.Failover) {
	set.mu.Lock()
	defer set.mu.Unlock()
	if set.sessions == nil {
		set.sessions = make(map[Session]*arrival)
	}
	set.sessions[s] = &arrival{from: from, at: time.Now()}
}

func (set *failoverSet) remove(s Session) {
	set.mu.Lock()
	defer set.mu.Unlock()
	delete(set.sessions, s)
}

// observe records a new view of the cluster.
func (set *failoverSet) observe(members []mesh.Member) {
	set.mu.Lock()
	defer set.mu.Unlock()
	now, regions := time.Now(), make(map[string]servingRegion)
	for _, m := range members {
		if m.Linked && m.State == mesh.Alive && !m.Outbound && !m.Site {
			regions[m.Region] = servingRegion{append(regions[m.Region].targets, target{m.ID, m.Addr}), now}
		}
	}
	if set.lost == nil {
		set.lost = make(map[string]time.Time)
	}
	maps.DeleteFunc(set.lost, func(_ string, at time.Time) bool { return now.Sub(at) > 2*failbackDelay })
	for name, was := range set.regions {
		is, serving := regions[name]
		if serving {
			regions[name] = servingRegion{is.targets, was.since}
		}
		for _, t := range was.targets {
			if !slices.Contains(is.targets, t) {
				set.lost[t.node] = now
			}
		}
	}
	set.regions = regions
}

// due returns up to maxBalanceBatch sessions to redirect now, and drops those that stay.
func (set *failoverSet) due() map[target][]Session {
	set.mu.Lock()
	defer set.mu.Unlock()
	now, due, count := time.Now(), make(map[target][]Session), 0
	for s, a := range set.sessions {
		region, serving := set.regions[a.from.Region]
		failedAround := func(t time.Time) bool {
			return !serving || t.Sub(region.since) < failbackDelay || t.Sub(set.lost[a.from.Node]) < failbackDelay
		}
		a.displaced = a.displaced || failedAround(a.at)
		switch {
		case !a.displaced && now.Sub(a.at) > failbackDelay:
			a.from.Forget()
			delete(set.sessions, s)
		case a.displaced && !failedAround(now) && count < maxBalanceBatch:
			to := region.choose(a.from.Node)
			due[to] = append(due[to], s)
			count++
		}
	}
	return due
}

// choose prefers the client's former node, which it is known to reach.
func (r servingRegion) choose(former string) target {
	if i := slices.IndexFunc(r.targets, func(t target) bool { return t.node == former }); i >= 0 {
		return r.targets[i]
	}
	return r.targets[rand.N(len(r.targets))]
}
