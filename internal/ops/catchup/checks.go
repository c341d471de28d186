package catchup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
)

const (
	// leaderlessGrace is how long a node waits for a group without a leader. After that, the group
	// must not keep the node from serving the others, unless it still counts on a predecessor's vote.
	leaderlessGrace = 30 * time.Second
	// leaderlessInterval is how often such a group is checked afterwards.
	leaderlessInterval = 2 * time.Second
	explainTimeout     = 3 * time.Second
	// maxConcurrentChecks bounds the leaders that are asked at once.
	maxConcurrentChecks = 16
)

// groupProgress is the result of the last check of a group.
type groupProgress struct {
	done       bool
	reason     string
	leaderless time.Time // since when no leader has answered
}

// checkGroups returns the first reason to wait, and whether all groups are done.
func (t *Tracker) checkGroups(ctx context.Context) (reason string, done bool) {
	groups := slices.DeleteFunc(t.cfg.Cluster.AllGroups(), func(g directory.Group) bool { return t.groups[g.ID].done || !t.mayVote(g) })
	results := make([]groupProgress, len(groups))
	var checks sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentChecks)
	for i, g := range groups {
		slots <- struct{}{}
		checks.Go(func() {
			results[i] = t.checkGroup(ctx, g)
			<-slots
		})
	}
	checks.Wait()
	done = true
	for i, result := range results {
		t.groups[groups[i].ID] = result
		if done = done && result.done; reason == "" && result.reason != "" {
			reason = fmt.Sprintf("group %d: %s", groups[i].ID, result.reason)
		}
	}
	return reason, done
}

// mayVote reports whether this node or a predecessor votes in a group, or this node could.
func (t *Tracker) mayVote(g directory.Group) bool {
	c := t.cfg.Cluster
	policy := c.Policy(g)
	return slices.ContainsFunc(g.Replicas().Voters, func(v string) bool { return v == c.Node || slices.Contains(t.predecessors, v) }) ||
		policy.Home == c.Region || policy.Survive == geo.SurviveRegion && policy.Allows(c.Region) && !c.AtSite()
}

func (t *Tracker) checkGroup(ctx context.Context, g directory.Group) groupProgress {
	ctx, cancel := context.WithTimeout(ctx, explainTimeout)
	defer cancel()
	c := t.cfg.Cluster
	plan, err := t.cfg.Explain(ctx, g.ID)
	if err != nil || plan.Leader == "" {
		result := groupProgress{leaderless: cmp.Or(t.groups[g.ID].leaderless, time.Now())}
		voters := g.Replicas().Voters
		replaces := len(voters) > 1 && slices.ContainsFunc(voters, func(v string) bool { return slices.Contains(t.predecessors, v) })
		if replaces || time.Since(result.leaderless) < leaderlessGrace {
			result.reason = "no leader responds"
		}
		return result
	}
	if plan.UnderReplicated != "" { // the leader may not know this node yet
		now := geo.Config{Leader: plan.Leader, Voters: plan.Voters, Learners: plan.Learners}
		if slices.Contains(t.cfg.Wanted(g, c.Nodes(), now).Voters, c.Node) {
			plan.WantVoters = append(plan.WantVoters, c.Node)
		}
	}
	reason := whyBehind(plan, c.Node, slices.DeleteFunc(slices.Clone(t.predecessors), c.Reachable))
	if reason == "" && slices.Contains(plan.Voters, c.Node) && !c.Listed(g.ID) { // attachments follow the directory
		reason = "the directory does not list this node's replica yet"
	}
	return groupProgress{done: reason == "", reason: reason}
}

// whyBehind returns why a group cannot rely on node yet, or "".
func whyBehind(p admin.GroupPlan, node string, predecessors []string) string {
	for _, former := range predecessors {
		if slices.Contains(p.Voters, former) {
			return fmt.Sprintf("%s, which had this node's address, is still a voter", former)
		}
	}
	switch votes := slices.Contains(p.Voters, node); {
	case votes && slices.Contains(p.Behind, node):
		return "this node's replica is behind the leader"
	case votes || !slices.Contains(p.WantVoters, node):
		return ""
	case p.Paused:
		return "this node cannot become a voter while replica moves are paused"
	}
	return "this node is not a voter yet"
}

// checkFiles returns why this node may lack attachments, or "".
func (t *Tracker) checkFiles(ctx context.Context) string {
	c := t.cfg.Cluster
	status, err := admin.FileStatus.Call(ctx, t.operator, admin.NoArgs{})
	unchecked := slices.ContainsFunc(status.Unchecked, func(g uint32) bool { return t.groups[g].done && c.Listed(g) })
	switch {
	case err != nil || unchecked || status.AgeMs > time.Since(t.settled).Milliseconds():
		return "the attachments have not been counted yet"
	case status.LackedBy[c.Node] > 0:
		return fmt.Sprintf("attachments that have yet to be copied to this node: %d", status.LackedBy[c.Node])
	}
	return ""
}
