package placement

import (
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/geo"
)

// minVotersToShift is the smallest group whose leadership moves off a degrading node. In a
// smaller one, every write waits for that node anyway.
const minVotersToShift = 3

// avoidance names a degrading node that should not lead.
type avoidance struct {
	node  string
	delay time.Duration // that the node adds to a write
	until time.Time
}

// Avoid keeps leadership off a node for the length of a lease. It replaces the previous
// call, so at most one node is avoided; "" avoids none.
func (r *Reconciler) Avoid(node string, delay, lease time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.avoid = avoidance{node, delay, time.Now().Add(lease)}
}

// Avoided returns the arguments of the last call of Avoid, or zeros once its lease has ended.
func (r *Reconciler) Avoided() (node string, delay time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Now().After(r.avoid.until) {
		return "", 0
	}
	return r.avoid.node, r.avoid.delay
}

// LastPlan returns a group's plan from the last pass, or the zero value if this node did not lead it then.
func (r *Reconciler) LastPlan(group uint32) admin.GroupPlan {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.plans[group].GroupPlan
}

// orderForAvoidance returns the wanted voters, reordered so that the avoided node is not the
// preferred leader. It never gets the leadership. If it has it, it hands it over only while
// all voters are in place and respond, and only to one that is nearer than its own delay.
func orderForAvoidance(avoided string, delay time.Duration, want []string, now geo.Config, unresponsive []string, rtt func(node string) time.Duration) []string {
	if avoided == "" || len(want) == 0 {
		return want
	}
	if now.Leader != avoided {
		if want[0] == avoided {
			return orderBy(want, append([]string{now.Leader}, without(want, avoided)...))
		}
		return want
	}
	if len(want) < minVotersToShift || !sameNodes(want, now.Voters) || len(unresponsive) > 0 {
		return want
	}
	for _, node := range without(want, avoided) {
		if slices.Contains(now.CaughtUp, node) && rtt(node) <= delay {
			return orderBy(want, []string{node})
		}
	}
	return want
}

// minRTT returns the lowest round-trip time to a node.
func (r *Reconciler) minRTT(node string) time.Duration {
	m, _ := r.cfg.Cluster.View().Member(node)
	return m.MinRTT
}
