package meshcmd

import (
	"crypto/rand"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// maxAdded limits the groups that one command adds.
const maxAdded = 64

func (a *app) groupsAddCommand() *cobra.Command {
	var region string
	var count int
	var class cli.ClassFlags
	cmd := &cobra.Command{
		Use: "add --region REGION", Short: "Add Raft groups to a region",
		Long: `Add Raft groups to a region, on the current nodes. New rooms are spread over all groups.
Existing rooms move only if groups_per_region is 0 and the groups have the default policy.

--survive, --allow and --forbid give the groups their own placement policy. Such groups
store only rooms whose rule has exactly that policy; see "edge-node apps rules put".`,
		Example: `  edge-node groups add --region fra --count 4
  edge-node groups add --region fra --survive node --forbid iad,sin`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case region == "":
				return cli.Usagef("missing --region; usage: %s", cmd.UseLine())
			case count < 1 || count > maxAdded:
				return cli.Usagef("invalid --count %d: must be between 1 and %d", count, maxAdded)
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
			return cli.ShowTable(a.App, answer, "GROUP REGION SURVIVES VOTERS", func(g admin.AddedInfo) []any {
				if g.UnderReplicated != "" {
					fmt.Fprintf(a.Stderr, "edge-node: group %d is under-replicated: %s\n", g.ID, g.UnderReplicated)
				}
				return []any{g.ID, g.Region, cli.PolicyText(g.Survive, g.Allow, g.Forbid), strings.Join(g.Voters, " ")}
			})
		},
	}
	cmd.Flags().StringVar(&region, "region", "", "home region of the groups, such as fra")
	cmd.Flags().IntVar(&count, "count", 1, fmt.Sprintf("number of groups to add (at most %d)", maxAdded))
	class.AddFlags(cmd)
	return cmd
}
