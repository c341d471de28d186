package meshcmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
)

// Limits that keep the text on one screen. JSON has everything.
const (
	maxStatusNodes  = 12
	maxStatusAlerts = 8
)

// Status is the output of status --json.
type Status struct {
	Nodes   []NodeStatus   `json:"nodes"`
	Regions []RegionStatus `json:"regions"`
	Groups  int            `json:"groups"`
	Leaders int            `json:"leaders"` // groups that have a leader
	Alerts  []Alert        `json:"alerts"`
}

// NodeStatus is one node in a Status.
type NodeStatus struct {
	admin.MemberInfo
	Leaders  int `json:"leaders"` // groups that the node leads
	Sessions int `json:"sessions"`
}

// RegionStatus is one region in a Status.
type RegionStatus struct {
	Region  string `json:"region"`
	Nodes   int    `json:"nodes"`
	Alive   int    `json:"alive"`
	Groups  int    `json:"groups"`  // groups whose home is the region
	Leaders int    `json:"leaders"` // those of them that have a leader
}

func (a *app) statusCommand() *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "Show the state of the cluster on one screen", GroupID: cli.GroupMesh,
		Long: `Show the regions, the nodes, the group leaders and the current alerts. Each alert has
one of these codes:

  no_leader            a group has no leader, so its rooms accept no messages
  rehearsal            the cluster was restored with --rehearse, and has no outgoing effects
  site_offline         a site has no uplink; it may still be accepting messages
  site_unrecovered     the rooms of a removed site wait for "sites recover"
  node_down            a node does not respond
  node_draining        a node is draining or leaving
  replica_missing      a replica of a group does not respond
  under_replicated     a group has too few replicas for its fault tolerance
  replica_recovering   a replica may have lost data, and does not vote yet
  certificate_expiring a node's certificate expires within 7 days
  messages_pending     a message has waited for its room for more than 5 minutes
  mixed_versions       the nodes run different versions
  incomplete           a part of the status could not be read

The exit status is 0 even if there are alerts. In a large cluster, the text shows the
nodes with problems first and omits the rest; --json shows everything.`,
		Example: "  edge-node status\n  edge-node status --data ./fra-1 --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var f facts
			err := a.AsOperator(cmd.Context(), func(ctx context.Context, c *client.Client) (err error) {
				f, err = collectFacts(ctx, c)
				return err
			})
			if err != nil {
				return err
			}
			status := summarize(f, time.Now())
			if a.JSON {
				return a.PrintJSON(status)
			}
			return a.printStatus(status)
		},
	}
}

// summarize counts nodes, groups and leaders. It omits nodes that have left or are revoked.
func summarize(f facts, now time.Time) Status {
	s := Status{Nodes: []NodeStatus{}, Regions: []RegionStatus{}, Groups: len(f.overview.Groups), Alerts: alerts(f, now)}
	region := func(name string) *RegionStatus {
		i, found := slices.BinarySearchFunc(s.Regions, name, func(r RegionStatus, name string) int { return cmp.Compare(r.Region, name) })
		if !found {
			s.Regions = slices.Insert(s.Regions, i, RegionStatus{Region: name})
		}
		return &s.Regions[i]
	}
	led := map[string]int{}
	for _, g := range f.overview.Groups {
		hasLeader := 0
		if g.Leader != "" {
			hasLeader = 1
		}
		s.Leaders += hasLeader
		led[g.Leader]++
		if g.Region != "" && g.Region != directory.GlobalRegion {
			r := region(g.Region)
			r.Groups, r.Leaders = r.Groups+1, r.Leaders+hasLeader
		}
	}
	for _, n := range f.overview.Nodes {
		if n.State == stateLeft || n.State == stateRevoked {
			continue
		}
		node := NodeStatus{MemberInfo: n.MemberInfo, Leaders: led[n.ID]}
		if n.Load != nil {
			node.Sessions = n.Load.Sessions
		}
		s.Nodes = append(s.Nodes, node)
		r := region(n.Region)
		r.Nodes++
		if n.State == stateAlive {
			r.Alive++
		}
	}
	return s
}

func (a *app) printStatus(s Status) error {
	var healthy, unhealthy []NodeStatus
	for _, n := range s.Nodes {
		if n.State == stateAlive {
			healthy = append(healthy, n)
		} else {
			unhealthy = append(unhealthy, n)
		}
	}
	fmt.Fprintf(a.Stdout, "nodes: %d of %d alive   groups: %d of %d with a leader   alerts: %d\n\n", len(healthy), len(s.Nodes), s.Leaders, s.Groups, len(s.Alerts))
	err := cli.PrintTable(a.App, s.Regions, "REGION ALIVE LEADERS", func(r RegionStatus) []any {
		return []any{r.Region, fmt.Sprintf("%d/%d", r.Alive, r.Nodes), fmt.Sprintf("%d/%d", r.Leaders, r.Groups)}
	})
	if err != nil {
		return err
	}
	fmt.Fprintln(a.Stdout)
	nodes := slices.Concat(unhealthy, healthy)[:min(len(s.Nodes), maxStatusNodes)]
	err = cli.PrintTable(a.App, nodes, "NODE REGION STATE LEADS SESSIONS VERSION", func(n NodeStatus) []any {
		return []any{n.ID, n.Region, n.State, n.Leaders, n.Sessions, cmp.Or(n.Version, "-")}
	})
	if err != nil {
		return err
	}
	var b strings.Builder
	if more := len(s.Nodes) - len(nodes); more > 0 {
		fmt.Fprintf(&b, "and %d more: run edge-node nodes list\n", more)
	}
	if len(s.Alerts) > 0 {
		b.WriteString("\nALERTS\n")
	}
	for _, alert := range s.Alerts[:min(len(s.Alerts), maxStatusAlerts)] {
		fmt.Fprintf(&b, "%s: %s\n", alert.Code, cli.Printable(alert.Message))
	}
	if more := len(s.Alerts) - maxStatusAlerts; more > 0 {
		fmt.Fprintf(&b, "and %d more: run edge-node status --json\n", more)
	}
	_, err = fmt.Fprint(a.Stdout, b.String())
	return err
}
