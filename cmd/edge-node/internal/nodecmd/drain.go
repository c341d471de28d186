package nodecmd

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

const (
	// departPoll is the polling interval while a node drains or leaves.
	departPoll = 200 * time.Millisecond
	// departUnknownTimeout limits how long the node's progress may be unknown.
	departUnknownTimeout = 10 * time.Second
	// departTimeout is the default time to wait until the node has gone.
	departTimeout = 10 * time.Minute
)

func (a *app) drainCommand() *cobra.Command {
	var force, detach bool
	var window, within time.Duration
	cmd := &cobra.Command{
		Use: "drain [NODE]", Short: "Drain a node before an upgrade or restart", GroupID: cli.GroupNodes,
		Long: `Take a node out of service without downtime, and stop its process. NODE defaults to the
local node (--data).

The node reports that it is not ready, transfers its group leaderships and gradually
moves its clients to other nodes. It keeps its replicas and rejoins the cluster when you
start it again. If you interrupt the command, the drain continues; run the command again
to watch it.

The command fails if rooms would be unavailable without the node. The drain pauses if
another node's failure creates that risk later. --force skips both checks.`,
		Example: "  edge-node drain --data ./fra-1\n  edge-node drain iad-2 --window 30s",
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: a.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			node, err := a.targetNode(args)
			if err != nil {
				return err
			}
			drain := admin.DrainArgs{Node: node, Force: force}
			if window > 0 {
				drain.Window = window.String()
			}
			return a.depart(cmd.Context(), departure{node: node, query: admin.Drain.Query(drain), detach: detach, within: within})
		},
	}
	cmd.Flags().BoolVar(&force, "force", false, "drain even if rooms become unavailable")
	cmd.Flags().DurationVar(&window, "window", 0, "time over which clients are moved (default: 1s to 1m, depending on the number of clients)")
	departFlags(cmd, &detach, &within)
	return cmd
}

func (a *app) leaveCommand() *cobra.Command {
	var force, cancel, detach bool
	var within time.Duration
	cmd := &cobra.Command{
		Use: "leave [NODE]", Short: "Permanently remove a node from the cluster", GroupID: cli.GroupNodes,
		Long: `Decommission a node: move its replicas to other nodes, drain it and remove it from the
cluster. NODE defaults to the local node (--data). You cannot reuse the node's data
folder.

The command first reports the groups and files that exist only on this node.

If the command is interrupted, run it again. While replicas are still moving, --cancel
keeps the node in the cluster.

The command fails if a group needs the node. --force removes the node immediately, and
data that only this node has is lost. To remove a node that does not respond, use
"edge-node node revoke". To give up a region, run "edge-node regions close" first.`,
		Example: "  edge-node leave --data ./fra-3\n  edge-node leave iad-2 --json",
		Args:    cobra.MaximumNArgs(1), ValidArgsFunction: a.CompleteNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			node, err := a.targetNode(args)
			if err != nil {
				return err
			}
			d := departure{node: node, query: admin.Leave.Query(admin.LeaveArgs{ID: rand.Text(), Node: node, Force: force}), detach: detach, within: within}
			switch {
			case cancel && force:
				return cli.Usagef("cannot use --cancel with --force")
			case cancel:
				d.query, d.detach = admin.Stay.Query(admin.ChangeNodeArgs{ID: rand.Text(), Node: node}), true
			default:
				a.reportSoleData(cmd.Context(), node, !force)
			}
			return a.depart(cmd.Context(), d)
		},
	}
	cmd.Flags().BoolVar(&force, "force", false, "remove the node immediately and lose any data that only this node has")
	cmd.Flags().BoolVar(&cancel, "cancel", false, "cancel the removal and keep the node")
	departFlags(cmd, &detach, &within)
	return cmd
}

func departFlags(cmd *cobra.Command, detach *bool, within *time.Duration) {
	cmd.Flags().BoolVar(detach, "detach", false, "do not wait for the node to stop")
	cmd.Flags().DurationVar(within, "timeout", departTimeout, "how long to wait for the node to stop")
}

// targetNode returns the node in args, or else the node of --data.
func (a *app) targetNode(args []string) (string, error) {
	if len(args) > 0 {
		return args[0], nil
	}
	if a.Data == "" {
		return "", cli.Usagef("missing NODE: specify a node ID, or pass --data FOLDER for a node on this machine")
	}
	mesh, err := a.LoadContext()
	if err != nil {
		return "", err
	}
	return mesh.Nodes[0].ID, nil
}

// departure is a request to drain or decommission a node.
type departure struct {
	node   string
	query  *wire.Query
	detach bool
	within time.Duration
}

// depart sends the request and prints its progress until the node has gone.
func (a *app) depart(ctx context.Context, d departure) error {
	ctx, cancel := context.WithTimeoutCause(ctx, d.within, fmt.Errorf("%s did not stop within %v; the operation continues, so run this command again to keep waiting", d.node, d.within))
	defer cancel()
	c, err := a.DialOperator(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	now, err := RequestDeparture(ctx, c, d.query)
	if err != nil {
		return err
	}
	var shown string
	for heard := time.Now(); ; {
		if text := stageText(now); text != shown && !a.JSON {
			shown = text
			fmt.Fprintln(a.Stdout, text)
		}
		if d.detach || now.Stage == starling.StageLeft {
			break
		}
		select {
		case <-time.After(departPoll):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
		next, err := RequestDeparture(ctx, c, admin.DrainProgress.Query(admin.NodeArgs{Node: d.node}))
		switch {
		case err == nil && next.Stage == starling.StageServing && d.query.What == admin.Drain.Name:
			if now.Stage != starling.StageLinks {
				return fmt.Errorf("%s restarted during the drain: run this command again", d.node)
			}
			now.Stage = starling.StageLeft // it stopped, and its supervisor started it between two polls
		case err == nil:
			now, heard = next, time.Now()
		case now.Stage == starling.StageLinks && errors.Is(err, client.ErrClosed), wire.Code(err) == wire.CodeNotFound:
			now.Stage = starling.StageLeft
		case time.Since(heard) > departUnknownTimeout && now.Stage == starling.StageLinks:
			now.Stage = starling.StageLeft // no other node remains to report it
		case time.Since(heard) > departUnknownTimeout:
			return fmt.Errorf("cannot get the status of %s: %w", d.node, err)
		}
	}
	if a.JSON {
		return a.PrintJSON(now)
	}
	return nil
}

// RequestDeparture sends a drain or leave query and decodes the result.
func RequestDeparture(ctx context.Context, c *client.Client, q *wire.Query) (i starling.DrainInfo, err error) {
	ctx, cancel := context.WithTimeout(ctx, cli.QueryTimeout)
	defer cancel()
	answer, err := cli.SendQuery(ctx, c, q)
	if err == nil {
		err = json.Unmarshal(answer, &i)
	}
	return i, err
}

// stageText describes a node's progress in one sentence.
func stageText(i starling.DrainInfo) string {
	if i.Pending > 0 && (i.Stage == starling.StageReplicas && len(i.Replicas) == 0 || i.Stage == starling.StageLinks) {
		return fmt.Sprintf(`%s: %s queued and must be committed first (see "edge-node pending")`, i.Node, cli.PluralIs(i.Pending, "send"))
	}
	switch i.Stage {
	case starling.StageReplicas:
		if len(i.Replicas) == 0 {
			return i.Node + ": all replicas moved; handing off files"
		}
		return fmt.Sprintf(`%s: %s waiting to move: %s (see "edge-node groups explain GROUP")`,
			i.Node, cli.PluralIs(len(i.Replicas), "replica"), strings.Trim(fmt.Sprint(i.Replicas), "[]"))
	case starling.StageLeads:
		if i.Leads == 0 {
			return i.Node + ": all leaderships transferred"
		}
		return fmt.Sprintf("%s: transferring leadership of %s", i.Node, cli.Plural(i.Leads, "group"))
	case starling.StageClients:
		if i.Clients == 0 {
			return i.Node + ": all clients moved"
		}
		return fmt.Sprintf("%s: %s moving to other nodes", i.Node, cli.PluralIs(i.Clients, "client"))
	case starling.StageLinks:
		return fmt.Sprintf("%s: shutting down", i.Node)
	case starling.StageLeft:
		return fmt.Sprintf("%s: left", i.Node)
	}
	return fmt.Sprintf("%s: serving", i.Node)
}
