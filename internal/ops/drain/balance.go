package drain

import (
	"context"
	"math/rand/v2"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/mesh"
)

// Clients stay on their node when other nodes join its region or come back. So each node
// periodically compares itself with one random neighbor and sends it half the difference.
// That evens out all nodes without a coordinator (Boyd et al., Randomized gossip
// algorithms, 2006).
const (
	// balanceInterval is the shortest time between two comparisons, and the time over
	// which the redirected clients reconnect. It grows up to maxBalanceInterval while
	// clients come back, because a load balancer may want them here.
	balanceInterval    = 10 * time.Second
	maxBalanceInterval = 10 * time.Minute
	// maxBalanceBatch limits the clients redirected in one round. Each costs the other
	// node a handshake.
	maxBalanceBatch = 500
	// minImbalance is how many more clients than its neighbor a node must have before
	// it redirects any. It must also have a quarter more.
	minImbalance = 20
)

var metricBalanced = metric.New("sessions_balanced_total", "Clients redirected to a node in the same region that has fewer clients.")

// Collect reports the balancer's metrics.
func (d *Drainer) Collect(out metric.Sink) {
	out.Counter(metricBalanced, d.balanced.Load())
}

// surplus returns how many clients a node should send to its neighbor, given how many each has.
func surplus(own, neighbor int) int {
	if own-neighbor < minImbalance || 4*own < 5*neighbor {
		return 0
	}
	return min((own-neighbor)/2, maxBalanceBatch)
}

// balance redirects surplus clients until ctx ends.
func (d *Drainer) balance(ctx context.Context) {
	for interval := balanceInterval; ctx.Err() == nil; {
		before := d.cfg.Clients()
		redirected := d.balanceOnce(ctx)
		backoff.Sleep(ctx, interval+rand.N(interval))
		if redirected > 0 && d.cfg.Clients() > before-redirected/2 {
			interval = min(2*interval, maxBalanceInterval)
		} else {
			interval = balanceInterval
		}
	}
}

// balanceOnce redirects clients to a neighbor that has many fewer, and returns their number.
func (d *Drainer) balanceOnce(ctx context.Context) int {
	if d.cfg.Clients() < minImbalance || d.Draining() {
		return 0
	}
	neighbor, ok := d.randomNeighbor()
	if !ok {
		return 0
	}
	status := query.NodeStatus(ctx, d.cfg.Registry, neighbor.ID)
	if status == nil || status.Out.Stage != admin.StageServing || status.Closed {
		return 0
	}
	limit := surplus(d.cfg.Clients(), status.Out.Clients)
	if limit == 0 {
		return 0
	}
	goaway := Redirect{Nodes: []string{neighbor.ID}, Balancers: d.cfg.AdvertiseClients, Window: balanceInterval, Optional: true}
	redirected := d.sessions.redirectSome(goaway, limit)
	d.balanced.Add(uint64(redirected))
	d.log.Info("redirecting clients to a node that has fewer clients", "node", neighbor.ID, "clients", redirected)
	return redirected
}

// randomNeighbor picks another node of the region that can serve this node's clients.
func (d *Drainer) randomNeighbor() (neighbor mesh.Member, ok bool) {
	candidates := 0
	for _, m := range d.cluster.View().Members {
		if m.ID != d.cluster.Node && m.Region == d.cluster.Region && m.Linked && m.State == mesh.Alive && m.Outbound == d.cfg.Outbound {
			if candidates++; rand.N(candidates) == 0 {
				neighbor = m
			}
		}
	}
	return neighbor, candidates > 0
}
