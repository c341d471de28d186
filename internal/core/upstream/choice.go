package upstream

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// carriersInterval is the minimum time between two refreshes of a room's
	// carriers while its upstream node is in another region.
	carriersInterval = time.Minute
	// carriersTimeout limits a refresh. A relay that answers later does not count
	// as a carrier.
	carriersTimeout = time.Second
)

// choice is the selection of an upstream node for one room. Upstream.mu guards
// Decision, group, carriers, waiting and woken.
type choice struct {
	geo.Decision
	duty     geo.Duty
	group    uint32   // where the feed has found the room
	carriers []string // relays that already received the room when last asked
	newest   *newestEvent

	relocated chan struct{} // has an element if the room may have moved since the feed located it
	waiting   *localFeed    // until Upstream.wake
	woken     bool          // since the last check of a local feed began
}

// newestEvent names the last event from a remote source, which the next source then checks.
type newestEvent struct {
	mu    sync.Mutex
	seq   uint64
	msgID string
}

func (e *newestEvent) set(seq uint64, msgID string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.seq, e.msgID = seq, msgID
}

// idAt returns the message ID of the event at seq, or "" if that is another one.
func (e *newestEvent) idAt(seq uint64) string {
	e.mu.Lock()
	defer e.mu.Unlock()
	if seq != e.seq {
		return ""
	}
	return e.msgID
}

// addChoice registers the choice of a new feed. It inherits the decision of the
// room's previous feed, if that is still running.
func (u *Upstream) addChoice(ctx context.Context, id room.ID, duty geo.Duty) *choice {
	u.mu.Lock()
	defer u.mu.Unlock()
	c := &choice{duty: duty, newest: new(newestEvent), relocated: make(chan struct{}, 1)}
	if ctx.Err() != nil { // its successor may have registered already
		return c
	}
	if previous := u.choices[id]; previous != nil {
		c.Decision = previous.Decision
	}
	u.choices[id] = c
	return c
}

// removeChoice unregisters c unless a newer feed has replaced it.
func (u *Upstream) removeChoice(id room.ID, c *choice) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.choices[id] == c {
		delete(u.choices, id)
	}
}

// relocated makes a room's feed locate the room again.
func (u *Upstream) relocated(id room.ID) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if c := u.choices[id]; c != nil {
		select {
		case c.relocated <- struct{}{}:
		default:
		}
		u.wake(c)
	}
}

// currentChoice returns a copy of a room's choice, or false if it has no feed.
func (u *Upstream) currentChoice(id room.ID) (choice, bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if c := u.choices[id]; c != nil {
		return *c, true
	}
	return choice{}, false
}

// FeedsFrom reports whether a room's subscribers get its events from a group.
func (u *Upstream) FeedsFrom(id room.ID, group uint32) bool {
	c, ok := u.currentChoice(id)
	return ok && c.group == group
}

// hasRemoteUpstream reports whether any room is fed from another region.
func (u *Upstream) hasRemoteUpstream() bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, c := range u.choices {
		if c.Role == geo.FarReplica || c.Role == geo.Detour {
			return true
		}
	}
	return false
}

// reviewTimer fires when a better alternative to c has lasted long enough to
// switch to. It is nil if there is no such alternative.
func (u *Upstream) reviewTimer(c *choice) <-chan time.Time {
	u.mu.Lock()
	defer u.mu.Unlock()
	at := c.Review()
	if at.IsZero() {
		return nil
	}
	return time.After(time.Until(at))
}

// choose updates c from the current state of the cluster and returns the result.
func (u *Upstream) choose(c *choice, id room.ID, group uint32) (geo.Way, error) {
	hop, err := u.Hop(id, group, c.duty)
	if err != nil {
		return geo.Way{}, err
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	hop.Carries = c.carriers
	before := c.Way
	c.Decision = geo.NextRelay(preferLeader(hop), c.Decision, time.Now())
	if before.Role != geo.NoRole && before.To != c.To {
		u.cfg.Log.Debug("upstream node changed", "app", id.App, "room", id.Room, "old", before.String(), "new", c.Way.String())
	}
	return c.Way, nil
}

// preferLeader makes a node without a replica subscribe at the leader, if that is in its region. A room
// needs its leader anyway, whereas a follower could stall for seconds before its link ends.
func preferLeader(hop geo.Hop) geo.Hop {
	usable := slices.Contains(hop.Replicas, hop.Leader) && slices.Contains(hop.Alive, hop.Leader)
	if usable && hop.Leader.Region == hop.Self.Region && !slices.Contains(hop.Replicas, hop.Self) {
		hop.Replicas = []geo.Site{hop.Leader}
	}
	return hop
}

// Nearest returns the nearest node with a replica of a room's group.
func (u *Upstream) Nearest(id room.ID, group uint32) (node string, err error) {
	hop, err := u.Hop(id, group, geo.LastDuty)
	if err != nil {
		return "", err
	}
	return geo.NextRelay(hop, geo.Decision{}, time.Now()).To.Node, nil
}

// Hop returns the input from which geo.NextRelay chooses this node's upstream
// node for a room. It omits regions that the room's content must not enter.
func (u *Upstream) Hop(id room.ID, group uint32, duty geo.Duty) (geo.Hop, error) {
	cl := u.cfg.Cluster
	replicas := cl.Replicas(group)
	if len(replicas.Voters) == 0 {
		return geo.Hop{}, cluster.NoGroup(group)
	}
	hop := geo.Hop{Self: geo.Site{Node: cl.Node, Region: cl.Region}, Room: id.App + "/" + id.Room, Duty: duty, Links: u.Links()}
	if cl.AtSite() && !slices.ContainsFunc(replicas.Learners, cl.Reachable) { // no copy serves another site's group
		u.cfg.Peers.Demand(replicas.Voters...)
	}
	local := u.cfg.Replicas.Has(group)
	leader, _ := u.cfg.Replicas.Leader(group)
	var silentRegions []string
	for _, m := range cl.View().Members {
		if m.Silent && m.Region != cl.Region {
			silentRegions = append(silentRegions, m.Region)
		}
		listed := slices.Contains(replicas.Voters, m.ID) || slices.Contains(replicas.Learners, m.ID)
		if !cl.AllowsTransit(id, group, m.Region) || m.Site && m.Region != cl.Region && !listed { // a site relays for nobody else
			continue
		}
		site, self := geo.Site{Node: m.ID, Region: m.Region}, m.ID == cl.Node
		if m.ID == leader {
			hop.Leader = site
		}
		if self || m.Linked && !m.Silent && m.State != mesh.Draining {
			hop.Alive = append(hop.Alive, site)
		}
		if self && local || !self && listed && (m.ID == leader || !cl.ReplicaPaused(m.ID, group)) {
			hop.Replicas = append(hop.Replicas, site)
		}
	}
	if len(hop.Replicas) == 0 {
		return geo.Hop{}, wire.Errorf(wire.CodeUnavailable, "no replica of group %d is known", group)
	}
	return avoidRegions(hop, silentRegions), nil
}

// avoidRegions leaves out the nodes of some regions, unless no other replica is alive. When one node
// falls silent, its whole region may have. An idle link shows that only once it is used, so trying
// the region's nodes in turn would stall subscribers for seconds at each.
func avoidRegions(hop geo.Hop, regions []string) geo.Hop {
	if len(regions) == 0 {
		return hop
	}
	avoided := func(s geo.Site) bool { return slices.Contains(regions, s.Region) }
	others := slices.DeleteFunc(slices.Clone(hop.Alive), avoided)
	if slices.ContainsFunc(hop.Replicas, func(s geo.Site) bool { return slices.Contains(others, s) }) {
		hop.Alive = others
	}
	return hop
}

// refreshCarriers asks the candidate relays for a detour whether they already
// receive the room. The answer matters only if links have prices.
func (u *Upstream) refreshCarriers(ctx context.Context, c *choice, id room.ID, group uint32) {
	hop, err := u.Hop(id, group, c.duty)
	if err != nil || !u.cfg.HasPrices {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, carriersTimeout)
	defer cancel()
	var (
		wg       sync.WaitGroup
		mu       sync.Mutex
		carriers []string
	)
	for _, site := range hop.Detours() {
		wg.Go(func() {
			carries, err := query.Call(ctx, u.cfg.Registry, site.Node, peerop.Carries, peerop.CarriesArgs{App: id.App, Room: id.Room})
			if err == nil && carries {
				mu.Lock()
				defer mu.Unlock()
				carriers = append(carriers, site.Node)
			}
		})
	}
	wg.Wait()
	u.mu.Lock()
	defer u.mu.Unlock()
	c.carriers = carriers
}

func (u *Upstream) serveCarries(_ context.Context, _ relay.Peer, args peerop.CarriesArgs) (bool, error) {
	c, ok := u.currentChoice(room.ID{App: args.App, Room: args.Room})
	return ok && c.Role == geo.FarReplica, nil
}
