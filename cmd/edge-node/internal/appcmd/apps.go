package appcmd

import (
	"context"
	"crypto/rand"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

func (a *app) appsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "apps", Short: "Say where rooms of apps are made, who comes in, and what they may do", GroupID: cli.GroupMesh,
		Long: `Say where the rooms of apps (tenants) are made, which keys and identity providers sign
in their users, and what those may do. Rooms that exist stay where they are, whatever
the rules say later.`,
		Example: "  edge-node apps show\n  edge-node apps rules list demo",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	rules := &cobra.Command{
		Use: "rules", Short: "Rules that give regions to the rooms of an app",
		Long: `Rules give regions to the rooms whose id matches a pattern: a whole id or, with
a * at its end, how ids begin. The first rule that matches counts, and the app's
homes if none does. A room ~REGION/NAME is made in its region by any rules.

A rule may also say what its rooms outlive, and which regions' disks may hold them.
They are then made in groups that were added with just this policy; without one
they are made in those of the mesh's policy. A rule for * is the app's default.`,
		Example: "  edge-node apps rules list demo\n  edge-node apps rules put demo 'eu/*' fra,ams",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	rules.AddCommand(a.rulesListCommand(), a.rulesPutCommand(), a.rulesDeleteCommand())
	cmd.AddCommand(a.appsCreateCommand(), a.appsShowCommand(), a.appsSetCommand(), a.appsQuotaCommand(), a.appsUsageCommand(), a.appsDeleteCommand(), a.appsSealCommand(), a.contentKeyCommand(), rules, a.issuersCommand(), a.filtersCommand(), a.keysOfAppCommand(), a.chatLinkCommand())
	return cmd
}

func (a *app) rulesListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list APP", Short: "List the rules of an app, in the order in which they are tried",
		Long:    "List the rules of an app in the order in which they are tried, its homes last.",
		Example: "  edge-node apps rules list demo\n  edge-node apps rules list demo --json",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.rules(cmd.Context(), admin.Rules.Query(admin.RulesArgs{App: args[0]}))
		},
	}
}

func (a *app) rulesPutCommand() *cobra.Command {
	var first, transit bool
	var class cli.ClassFlags
	cmd := &cobra.Command{
		Use: "put APP PATTERN REGION[,REGION…]", Short: "Add a rule, or replace the one of this pattern",
		Long: `Add a rule after all others, or replace the one of this pattern where it stands.
Nodes hear of it within moments, and make new rooms by it. One that has not
heard of it cannot make a second room of the same id somewhere else. Rooms that
exist stay in their groups, with the policy of those.

--survive, --allow and --forbid name the policy of the groups that hold the rooms.
Where a region of the rule has no such group the rule is refused; it then says
which edge-node groups add is missing. A room ~REGION/NAME is of the policy only
where its region has such groups.

Nodes of regions that must not hold a room do not serve it either, and tell people
where to connect: with --transit they do, and its content passes through their memory.`,
		Example: `  edge-node apps rules put demo 'eu/*' fra,ams
  edge-node apps rules put demo eu/secret fra --first
  edge-node apps rules put demo 'log/*' fra --survive none
  edge-node apps rules put demo 'eu/*' fra --forbid iad --transit`,
		Args: cli.RequireArgs("APP", "PATTERN", "REGION"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := class.Check(); err != nil {
				return err
			}
			return a.rules(cmd.Context(), admin.PutRule.Query(admin.PutRuleArgs{
				ID: rand.Text(), App: args[0], Pattern: args[1], Homes: args[2],
				First: first, Transit: transit, Survive: class.Survive, Allow: class.Allow, Forbid: class.Forbid,
			}))
		},
	}
	cmd.Flags().BoolVar(&first, "first", false, "put a new rule before all others")
	cmd.Flags().BoolVar(&transit, "transit", false, "let nodes of all regions serve the rooms, none of it on their disks")
	class.AddFlags(cmd)
	return cmd
}

func (a *app) rulesDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete APP PATTERN", Short: "Delete the rule of a pattern",
		Long:    "Delete the rule of a pattern. Rooms that were made by it stay where they are.",
		Example: "  edge-node apps rules delete demo 'eu/*'",
		Args:    cli.RequireArgs("APP", "PATTERN"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.rules(cmd.Context(), admin.DeleteRule.Query(admin.DeleteRuleArgs{ID: rand.Text(), App: args[0], Pattern: args[1]}))
		},
	}
}

// rules asks something whose answer is the rules of an app, and shows them.
func (a *app) rules(ctx context.Context, q *wire.Query) error {
	answer, err := a.Query(ctx, q)
	if err != nil {
		return err
	}
	return cli.ShowTable(a.App, answer, "PATTERN HOMES SURVIVES", func(r starling.RuleInfo) []any {
		pattern := r.Pattern
		if pattern == "" {
			pattern = "(all others)"
		}
		policy := cli.PolicyText(r.Survive, r.Allow, r.Forbid)
		if r.Transit {
			policy += " transit"
		}
		return []any{pattern, strings.Join(r.Homes, ","), policy}
	})
}
