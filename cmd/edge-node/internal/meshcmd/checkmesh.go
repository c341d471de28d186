package meshcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) checkCommand() *cobra.Command {
	return &cobra.Command{
		Use: "check", Short: "Have each node check itself", GroupID: cli.GroupMesh,
		Long: `Have each node check whether what it holds in memory fits together: counts and what they
count, logs and what was applied of them, followers and what they wait for. It takes a node
a moment, and changes nothing.

A node is ok, or each thing that does not fit is named; then the exit status is 1, as it is
if a node does not answer. What is named is a fault of the program: please report it. Often
it goes away when the node is started again, but some of it is read back from the disk. A
node of an older release may not know how to check itself, which is said.

For a configuration there is edge-node config check.`,
		Example: "  edge-node check\n  edge-node check --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			answer, err := a.Query(cmd.Context(), admin.Check.Query(admin.NoArgs{}))
			if err != nil {
				return err
			}
			nodes, err := admin.Check.Decode(answer)
			if err != nil {
				return fmt.Errorf("the node's answer is no list: %w", err)
			}
			if err := a.showChecks(answer, nodes); err != nil {
				return err
			}
			return judge(nodes)
		},
	}
}

// showChecks prints a line for each node that is well, and for each problem of others.
func (a *app) showChecks(answer []byte, nodes []admin.CheckInfo) error {
	if a.JSON {
		return cli.ShowTable[admin.CheckInfo](a.App, answer, "", nil)
	}
	var rows [][]any
	for _, n := range nodes {
		switch {
		case n.Older:
			rows = append(rows, []any{n.Node, "of an older release, which cannot check itself"})
		case !n.Answers:
			rows = append(rows, []any{n.Node, "does not answer"})
		case len(n.Problems) == 0:
			rows = append(rows, []any{n.Node, "ok"})
		}
		for _, problem := range n.Problems {
			rows = append(rows, []any{n.Node, cli.Printable(problem)})
		}
	}
	return cli.PrintTable(a.App, rows, "NODE IS", func(row []any) []any { return row })
}

// judge makes an error of what is wrong with nodes.
func judge(nodes []admin.CheckInfo) error {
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
		return fmt.Errorf("%d of %d nodes are not consistent: please report what is named; it may go away when they are started again, one after the other", harmed, len(nodes))
	case silent > 0:
		return fmt.Errorf("%d of %d nodes do not answer: edge-node members says how they are", silent, len(nodes))
	}
	return nil
}
