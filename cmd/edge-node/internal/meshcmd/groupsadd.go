package meshcmd

import (
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// maxAdded is how many groups the mesh adds at once.
const maxAdded = 64

func (a *app) groupsAddCommand() *cobra.Command {
	var region string
	var count int
	var class cli.ClassFlags
	cmd := &cobra.Command{
		Use: "add --region REGION", Short: "Add Raft groups to a region",
		Long: `Add Raft groups to a region, on nodes that are there now. New rooms spread over
them, too; those that exist stay in their groups.

With --survive, --allow or --forbid they are of a policy of their own, and hold the
rooms of rules that name just this policy: see edge-node apps rules put.`,
		Example: `  edge-node groups add --region fra --count 4
  edge-node groups add --region fra --survive node --forbid iad,sin`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case region == "":
				return cli.Usagef("--region is missing; usage: %s", cmd.UseLine())
			case count < 1 || count > maxAdded:
				return cli.Usagef("--count is %d, not 1 to %d", count, maxAdded)
			}
			if err := class.Check(); err != nil {
				return err
			}
			answer, err := a.Query(cmd.Context(), admin.AddGroups.Query(admin.AddGroupsArgs{
				ID: rand.Text(), Region: region, Count: count, Survive: class.Survive, Allow: class.Allow, Forbid: class.Forbid,
			}))
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "GROUP REGION SURVIVES VOTERS", func(g starling.AddedInfo) []any {
				if g.UnderReplicated != "" {
					fmt.Fprintf(a.Stderr, "edge-node: group %d is under-replicated: %s\n", g.ID, g.UnderReplicated)
				}
				return []any{g.ID, g.Region, cli.PolicyText(g.Survive, g.Allow, g.Forbid), strings.Join(g.Voters, " ")}
			})
		},
	}
	cmd.Flags().StringVar(&region, "region", "", "the region, such as fra")
	cmd.Flags().IntVar(&count, "count", 1, fmt.Sprintf("how many groups, at most %d at once", maxAdded))
	class.AddFlags(cmd)
	return cmd
}
