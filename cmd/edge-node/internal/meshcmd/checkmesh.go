package meshcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) checkCommand() *cobra.Command {
	return &cobra.Command{
		Use: "check", Short: "Run a consistency check on every node", GroupID: cli.GroupMesh,
		Long: `Check the in-memory state of every node for consistency: counters, logs and
subscriptions. The check is quick and changes nothing.

The command prints "ok" or a list of problems for each node. It exits with status 1 if a
node has a problem or does not respond. Nodes of older releases may not support the
check.

A problem indicates a bug in Starling, so please report it. Restarting the node often
clears the problem, unless the bad state is on disk.

A warning names a webhook that the node cannot call, for example because of its
hook_networks setting. Warnings do not change the exit status.

To validate a configuration file, use "edge-node config check".`,
		Example: "  edge-node check\n  edge-node check --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			answer, err := a.Query(cmd.Context(), admin.Check.Query(admin.NoArgs{}))
			if err != nil {
				return err
			}
			nodes, err := admin.Check.Decode(answer)
			if err != nil {
				return fmt.Errorf("invalid response from node: %w", err)
			}
			if err := a.showChecks(answer, nodes); err != nil {
				return err
			}
			return checkError(nodes)
		},
	}
}

// showChecks prints one line for each healthy node and one for each problem.
func (a *app) showChecks(answer []byte, nodes []admin.CheckInfo) error {
	if a.JSON {
		return cli.ShowTable[admin.CheckInfo](a.App, answer, "", nil)
	}
	var rows [][]any
	for _, n := range nodes {
		switch {
		case n.Older:
			rows = append(rows, []any{n.Node, "not supported by this node's release"})
		case !n.Answers:
			rows = append(rows, []any{n.Node, "not responding"})
		case len(n.Problems)+len(n.Warnings) == 0:
			rows = append(rows, []any{n.Node, "ok"})
		}
		for _, warning := range n.Warnings {
			rows = append(rows, []any{n.Node, "warning: " + cli.Printable(warning)})
		}
		for _, problem := range n.Problems {
			rows = append(rows, []any{n.Node, cli.Printable(problem)})
		}
	}
	return cli.PrintTable(a.App, rows, "NODE STATUS", func(row []any) []any { return row })
}

// checkError returns an error if any node is inconsistent or does not respond.
func checkError(nodes []admin.CheckInfo) error {
	harmed, silent := 0, 0
	for _, n := range nodes {
		switch {
		case n.Older:
		case !n.Answers:
			silent++
		case len(n.Problems) > 0:
			harmed++
		}
	}
	switch {
	case harmed > 0:
		return fmt.Errorf("%d of %d nodes failed the consistency check; please report these problems; restarting the nodes one at a time may clear them", harmed, len(nodes))
	case silent > 0:
		return fmt.Errorf(`%d of %d nodes did not respond; run "edge-node nodes list" to see their state`, silent, len(nodes))
	}
	return nil
}
