package meshcmd

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/wire"
)

// States of a node in admin.MemberInfo.
const (
	stateAlive    = "alive"
	stateDraining = "draining"
	stateLeaving  = "leaving"
	stateLeft     = "left"
	stateRevoked  = "revoked"
)

const (
	// These two thresholds are those of the Prometheus alert rules in deploy.
	certificateWarning = 7 * 24 * time.Hour
	pendingWarning     = 5 * time.Minute

	// tolerantReplicas is the smallest group that tolerates a failure.
	tolerantReplicas = 3
	// maxConcurrentQueries limits the detail queries of one status command.
	maxConcurrentQueries = 8
	// maxNamedGroups limits the group IDs in the message of an alert.
	maxNamedGroups = 8
)

// An Alert is a problem that needs an operator's attention.
type Alert struct {
	Code    string   `json:"code"`
	Message string   `json:"message"`
	Node    string   `json:"node,omitempty"`
	Groups  []uint32 `json:"groups,omitempty"`
}

// facts are the answers from which a Status is computed.
type facts struct {
	overview  admin.Overview
	nodes     map[string]*admin.NodeHere // each responding node's own report
	weak      []uint32                   // under-replicated groups
	pending   []admin.PendingInfo
	sites     []admin.SiteInfo
	rehearsal bool
	failure   error // of a detail query
}

// collectFacts queries the cluster. Only the overview is required, so that a damaged
// cluster still has a status.
func collectFacts(ctx context.Context, c *client.Client) (f facts, err error) {
	if f.overview, err = admin.ShowOverview.Call(ctx, c, admin.NoArgs{}); err != nil {
		return f, err
	}
	if slices.ContainsFunc(f.overview.Nodes, func(n admin.NodeOverview) bool { return n.Site }) {
		f.sites, f.failure = admin.Sites.Call(ctx, c, admin.SitesArgs{})
	}
	if len(f.sites) == 1 && answersFrom(f.sites[0]) {
		f.overview = onlySite(f.overview, f.sites[0])
	}
	f.nodes = map[string]*admin.NodeHere{}
	var mu sync.Mutex
	var work sync.WaitGroup
	slots := make(chan struct{}, maxConcurrentQueries)
	start := func(query func() (store func(), err error)) {
		slots <- struct{}{}
		work.Go(func() {
			store, err := query()
			<-slots
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				f.failure = err
				return
			}
			store()
		})
	}
	start(func() (func(), error) {
		pending, err := admin.Pending.Call(ctx, c, admin.NoArgs{})
		return func() { f.pending = pending }, err
	})
	start(func() (func(), error) {
		rehearsal, err := admin.Rehearsal.Call(ctx, c, admin.NoArgs{})
		if wire.Code(err) == wire.CodeNotFound { // an earlier release
			err = nil
		}
		return func() { f.rehearsal = rehearsal }, err
	})
	for _, n := range f.overview.Nodes {
		if n.Load != nil {
			start(func() (func(), error) {
				info, err := admin.ShowNode.Call(ctx, c, admin.NodeArgs{Node: n.ID})
				return func() { f.nodes[n.ID] = info.Here }, err
			})
		}
	}
	for _, g := range f.overview.Groups {
		if g.Leader != "" && len(g.Replicas)+len(g.Missing) < tolerantReplicas { // its policy may allow that
			start(func() (func(), error) {
				plan, err := admin.ExplainGroup.Call(ctx, c, admin.GroupPlanArgs{Group: g.ID})
				return func() {
					if plan.UnderReplicated != "" {
						f.weak = append(f.weak, g.ID)
					}
				}, err
			})
		}
	}
	work.Wait()
	slices.Sort(f.weak)
	return f, nil
}

// alerts returns the problems of a cluster, starting with the groups that have no leader.
func alerts(f facts, now time.Time) []Alert {
	f, ofSites := separateSites(f)
	var leaderless, degraded []uint32
	for _, g := range f.overview.Groups {
		switch {
		case g.Leader == "":
			leaderless = append(leaderless, g.ID)
		case len(g.Missing) > 0:
			degraded = append(degraded, g.ID)
		}
	}
	all := append([]Alert{}, groupAlert("no_leader", "no leader", leaderless)...)
	if f.rehearsal {
		all = append(all, Alert{
			Code: "rehearsal", Message: "the cluster rehearses a restore, and has no outgoing effects",
		})
	}
	all = append(all, ofSites...)
	var versions []string
	for _, n := range f.overview.Nodes {
		all = append(all, nodeAlerts(n, f.nodes[n.ID], now)...)
		if n.State == stateAlive && n.Version != "" && !slices.Contains(versions, n.Version) {
			versions = append(versions, n.Version)
		}
	}
	all = append(all, groupAlert("replica_missing", "a replica does not respond", degraded)...)
	all = append(all, groupAlert("under_replicated", "too few replicas to tolerate a failure", f.weak)...)
	waiting := 0
	for _, p := range f.pending {
		if p.Sends > 0 && now.Sub(time.UnixMilli(p.Since)) > pendingWarning {
			waiting += p.Sends
		}
	}
	if waiting > 0 {
		all = append(all, Alert{Code: "messages_pending", Message: cli.PluralIs(waiting, "message") + " waiting for an unreachable room; run edge-node pending"})
	}
	if len(versions) > 1 {
		all = append(all, Alert{Code: "mixed_versions", Message: "the nodes run different versions: " + strings.Join(versions, ", ")})
	}
	if f.overview.Cut {
		all = append(all, Alert{Code: "incomplete", Message: "the cluster is too large for one response; run edge-node nodes list and edge-node groups list"})
	}
	if f.failure != nil {
		all = append(all, Alert{Code: "incomplete", Message: "some alerts may be missing: " + cli.ErrorLine(f.failure)})
	}
	return all
}

// groupAlert returns one alert for all the groups, or none if there are no groups.
func groupAlert(code, problem string, groups []uint32) []Alert {
	if len(groups) == 0 {
		return nil
	}
	var ids []string
	for _, id := range groups[:min(len(groups), maxNamedGroups)] {
		ids = append(ids, strconv.FormatUint(uint64(id), 10))
	}
	if len(groups) > len(ids) {
		ids = append(ids, "...")
	}
	message := fmt.Sprintf("%s in %s (%s); run %s", problem, cli.Plural(len(groups), "group"), strings.Join(ids, ", "),
		shellcmd.Format("edge-node groups show %s", groups[0]))
	return []Alert{{Code: code, Message: message, Groups: groups}}
}

// nodeAlerts returns the problems of one node. Its own report, here, may be nil.
func nodeAlerts(n admin.NodeOverview, here *admin.NodeHere, now time.Time) (all []Alert) {
	add := func(code, problem string) {
		all = append(all, Alert{Code: code, Node: n.ID, Message: fmt.Sprintf("node %s %s; run %s", n.ID, problem,
			shellcmd.Format("edge-node nodes show %s", n.ID))})
	}
	switch {
	case n.State == stateLeft || n.State == stateRevoked:
		return nil
	case n.State == stateDraining || n.State == stateLeaving:
		add("node_draining", "is "+n.State)
	case n.State != stateAlive || n.Load == nil:
		add("node_down", "does not respond")
	}
	if here == nil {
		return all
	}
	if len(here.Doubts) > 0 {
		add("replica_recovering", "may have lost data in "+cli.Plural(len(here.Doubts), "replica"))
	}
	if expiry := time.UnixMilli(here.CertificateUntil); expiry.Sub(now) < certificateWarning {
		add("certificate_expiring", "has a certificate that expires at "+expiry.UTC().Format(time.RFC3339))
	}
	return all
}
