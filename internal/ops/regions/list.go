package regions

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
)

// maxReasons limits the result of [Reasons].
const maxReasons = 32

func (s *Service) list(ctx context.Context, _ relay.Peer, _ admin.NoArgs) ([]admin.RegionInfo, error) {
	if err := s.checkOutsideSite(); err != nil {
		return nil, err
	}
	c := s.cfg.Cluster
	names := append(pops(c.State()), c.RoomRegions()...)
	for _, record := range c.State().Closures() {
		names = append(names, record.Region)
	}
	infos, replicas := []admin.RegionInfo{}, s.survey(ctx)
	for _, region := range distinct(names) {
		infos = append(infos, describeRegion(c, region, replicas))
	}
	return infos, nil
}

// pops returns the ordinary regions that have nodes.
func pops(state *directory.State) (regions []string) {
	for _, n := range state.Nodes() {
		if !state.IsSite(n.Region) && !state.IsRevoked(n.ID) {
			regions = append(regions, n.Region)
		}
	}
	return distinct(regions)
}

func describeRegion(c *cluster.Cluster, region string, replicas survey) admin.RegionInfo {
	state := c.State()
	info := admin.RegionInfo{Region: region, State: "open", Nodes: len(nodesIn(state, region)), Why: whyNoRooms(c, region)}
	if record, closed := state.Closure(region); closed {
		if info.State, info.Successor = "closed", state.Successor(region); record.Lost {
			info.State = "lost"
		}
	}
	var voters []string
	for _, g := range groupsIn(state, region) {
		info.Groups, info.Rooms, voters = info.Groups+1, info.Rooms+replicas.rooms(g.ID), append(voters, g.Replicas().Voters...)
	}
	info.BorrowsFrom = c.LendersOf(region, voters)
	choice, chosen := state.Lenders(region)
	info.LendersChosen, info.Lenders = chosen, choice.From
	if info.Rooms == 0 && info.Why == "" {
		info.Why = "rooms move there once that shortens their users' waits"
	}
	return info
}

// Reasons returns a sentence for each region that has nodes, but to which no room moves by itself.
func Reasons(c *cluster.Cluster) (reasons []string) {
	if c.AtSite() {
		return nil
	}
	for _, region := range pops(c.State()) {
		if why := whyNoRooms(c, region); why != "" && len(reasons) < maxReasons {
			reasons = append(reasons, fmt.Sprintf("No rooms move to region %s: %s.", region, why))
		}
	}
	return reasons
}

// whyNoRooms returns why no room moves to a region by itself, or "".
func whyNoRooms(c *cluster.Cluster, region string) string {
	state := c.State()
	switch record, closed := state.Closure(region); {
	case record.Lost:
		return fmt.Sprintf("it has lost its nodes, and %s stands in until it has enough new ones", state.Successor(region))
	case closed:
		return fmt.Sprintf("it is closed, and %s is its successor", state.Successor(region))
	case !isUp(c, region):
		return whyNotUp(c, region)
	case slices.Contains(c.RoomRegions(), region):
		return whyGroupsRefuse(c, groupsIn(state, region))
	case !slices.Contains(c.StoringRegions(), region):
		return "other nodes cannot dial it (reachability: outbound)"
	case len(roamingApps(state)) == 0:
		return noRoamingApp
	case state.Paused():
		return "placement is paused (edge-node groups resume)"
	}
	policy := c.Policy(directory.Group{ID: 1, Region: region}) // any ID but that of the directory
	if geo.Place(policy, c.Nodes(), geo.Config{}, c.Distances()).UnderReplicated != "" {
		return whyTooFewVoters(c, region)
	}
	return fmt.Sprintf("it gets a group once its nodes have been up for %v", cluster.StableUptime)
}

// whyNotUp explains a region without a node that can take replicas. That is only this node's view: it learns
// of a new node from the directory before it has a link to it.
func whyNotUp(c *cluster.Cluster, region string) string {
	var linked, running, unseen bool
	for _, n := range nodesIn(c.State(), region) {
		m, _ := c.View().Member(n.ID)
		linked = linked || c.Reachable(n.ID)
		running = running || m.State.Here()
		unseen = unseen || m.State == mesh.Unknown
	}
	switch {
	case linked:
		return "its running nodes are draining or leaving"
	case running:
		return fmt.Sprintf("it is up, but %s has no usable link to it yet", c.Node)
	case unseen:
		return fmt.Sprintf("%s has not heard from its nodes yet, which is normal while they start", c.Node)
	}
	return "its nodes are down"
}

func whyGroupsRefuse(c *cluster.Cluster, groups []directory.Group) string {
	tolerant := func(g directory.Group) bool { return len(g.Replicas().Voters) >= tolerantVoters }
	switch {
	case !c.RoomsCanMove():
		return ""
	case !slices.ContainsFunc(groups, func(g directory.Group) bool { return c.HasSpaceForRooms(g.ID) }):
		return "a voter of each of its groups is short of disk space"
	case !slices.ContainsFunc(groups, tolerant) && slices.ContainsFunc(c.OrdinaryGroups(), tolerant):
		return whyTooFewVoters(c, groups[0].Region)
	}
	return ""
}

func whyTooFewVoters(c *cluster.Cluster, region string) string {
	if _, chosen := c.State().Lenders(region); chosen {
		return "it and its chosen lenders have too few nodes for three voters (see edge-node regions lenders)"
	}
	const lacks = "it has too few nodes for three voters, and borrows none "
	switch why := whyNoGlobalGroups(c); {
	case why != "" && !c.HasGlobalGroups():
		return lacks + "while " + why
	case !c.Supports(directory.LevelRelease06):
		return lacks + "below feature level 6 (see edge-node level)"
	case !c.State().Spread():
		return lacks + "until you run edge-node regions spread"
	}
	return lacks + "until enough nodes that may store its rooms have been up for " + cluster.StableUptime.String()
}

// Health is what the doctor needs to know about the regions.
type Health struct {
	// Reasons is the result of [Reasons], and a sentence on the apps that a rule keeps out of the global groups.
	Reasons []string
	// Unspread lists the apps that admin.SpreadRegions would protect from the loss of a region.
	Unspread []string
	// ShortOfLenders has the chosen lenders that are closed or without nodes, by the region that now lacks voters.
	ShortOfLenders map[string][]string
	// UnsettledFor is how long this node has seen directory.State.GlobalSettled be false.
	UnsettledFor time.Duration
}

// Health describes the regions. It is zero at a site.
func (s *Service) Health() (h Health) {
	c := s.cfg.Cluster
	if c.AtSite() {
		return h
	}
	h.Reasons, h.ShortOfLenders = Reasons(c), shortOfLenders(c)
	protected, ruled := splitByCatchAll(c.State())
	if c.Supports(directory.LevelRelease06) && !c.State().Spread() && whyNoGlobalGroups(c) == "" {
		h.Unspread = protected
	}
	if len(ruled) > 0 && c.HasGlobalGroups() {
		h.Reasons = append(h.Reasons, fmt.Sprintf("Fault tolerance: "+catchAllNote+".", list(ruled)))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if !c.State().GlobalSettled() {
		h.UnsettledFor = time.Since(s.settledAt)
	}
	return h
}
