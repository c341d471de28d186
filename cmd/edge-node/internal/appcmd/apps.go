package appcmd

import (
	"context"
	"crypto/rand"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

func (a *app) appsCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "apps", Short: "Manage apps and their keys, settings and quotas", GroupID: cli.GroupMesh,
		Long: `Manage apps (tenants): signing keys, identity providers, settings, quotas, content
filters and room placement rules.`,
		Example: "  edge-node apps show\n  edge-node apps rules list demo",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	rules := &cobra.Command{
		Use: "rules", Short: "Manage room placement rules",
		Long: `Manage the rules that choose the region for new rooms. Existing rooms move only if they
break the --allow or --forbid of their rule.

A pattern is a room ID, or a prefix followed by *. The first matching rule applies. If
no rule matches, a room starts in a global group or a home region of the app. A room
named ~REGION/NAME is created in REGION, or refused if that would break the --allow or
--forbid of its rule.

A rule can also set a placement policy: the failure that its rooms must survive, and the
regions that may store them. Such rooms are created in groups with exactly that policy.
Other rooms use groups with the cluster's default policy. A rule for * sets the app's
default.`,
		Example: "  edge-node apps rules list demo\n  edge-node apps rules put demo 'eu/*' fra,ams",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	rules.AddCommand(a.rulesListCommand(), a.rulesShowCommand(), a.rulesPutCommand(), a.rulesDeleteCommand())
	cmd.AddCommand(a.appsListCommand(), a.appsCreateCommand(), a.appsShowCommand(), a.appsSetCommand(), a.appsLocalityCommand(), a.appsQuotaCommand(), a.appsUsageCommand(), a.appsDeleteCommand(), a.appsDeletionsCommand(), a.appsSealCommand(), a.contentKeyCommand(), rules, a.issuersCommand(), a.filtersCommand(), a.keysOfAppCommand(), a.inviteCommand(), a.adminsCommand(), a.chatLinkCommand())
	cmd.AddCommand(a.externalCommand())
	cmd.AddCommand(a.appsConfineCommand())
	return cmd
}

func (a *app) rulesListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list APP", Short: "List the placement rules of an app",
		Long: `List the placement rules of an app in evaluation order. The last row shows the app's
home regions.`,
		Example: "  edge-node apps rules list demo\n  edge-node apps rules list demo --json",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			_, err := a.rules(cmd.Context(), admin.Rules.Query(admin.RulesArgs{App: args[0]}))
			return err
		},
	}
}

func (a *app) rulesPutCommand() *cobra.Command {
	var first, transit, fewerCopies, exception, dryRun bool
	var class cli.ClassFlags
	var keeper *cli.Keeper
	cmd := &cobra.Command{
		Use: "put APP PATTERN REGION[,REGION…]", Short: "Add or replace a placement rule",
		Long: `Add a rule at the end of the list, or replace the rule with the same pattern. The rule
applies to new rooms almost immediately. A rule change never creates two rooms with the same
ID. The rule of "apps confine --homes" stays last.

With --allow or --forbid, the command first prints what the rule does to copies, backups and
clients. It then moves the app's older rooms that break a rule; if you interrupt it, the cluster
continues. It changes nothing if those rooms would no longer survive the failure of a node,
unless you pass --fewer-copies. It also fails if one rule would let rooms of another be stored
against that rule's --allow or --forbid, unless you pass --exception.

--survive, --allow and --forbid select groups with that placement policy. Each region in the rule needs a group with that policy.
If a region has none, the command fails and shows the "edge-node groups add" command to run. A room named ~REGION/NAME gets the policy only if REGION has such a
group. Otherwise a rule with --allow or --forbid refuses to create the room.

Nodes in regions that may not store a room refuse its clients with the error "region". With
--transit, these nodes serve the room, and its content passes through their memory.`,
		Example: `  edge-node apps rules put demo 'eu/*' fra,ams
  edge-node apps rules put demo eu/secret fra --first
  edge-node apps rules put demo 'log/*' fra --survive none
  edge-node apps rules put demo 'eu/*' fra --forbid iad --transit`,
		Args: cli.RequireArgs("APP", "PATTERN", "REGION"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := class.Check(); err != nil {
				return err
			}
			if err := a.keepRule(cmd.Context(), keeper, args[0], args[1], &class, &transit); err != nil {
				return err
			}
			return a.putRule(cmd.Context(), admin.PutRuleArgs{
				ID: rand.Text(), App: args[0], Pattern: args[1], Homes: args[2],
				First: first, Transit: transit, Survive: class.Survive, Allow: class.Allow, Forbid: class.Forbid,
				FewerCopies: fewerCopies, Exception: exception,
			}, dryRun)
		},
	}
	cmd.Flags().BoolVar(&first, "first", false, "insert a new rule at the start of the list")
	cmd.Flags().BoolVar(&transit, "transit", false, "let nodes in any region serve the rooms without storing them")
	cmd.Flags().BoolVar(&fewerCopies, "fewer-copies", false, fewerCopiesHelp)
	cmd.Flags().BoolVar(&exception, "exception", false, "accept that a narrower rule overrides a residency rule")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only print what the rule would do")
	class.AddFlags(cmd)
	keeper = cli.NewKeeper(cmd, "survive", "allow", "forbid", "transit")
	return cmd
}

func (a *app) rulesDeleteCommand() *cobra.Command {
	var fewerCopies bool
	cmd := &cobra.Command{
		Use: "delete APP PATTERN", Short: "Delete a placement rule",
		Long: `Delete the placement rule for a pattern. Existing rooms move only if they then break the
--allow or --forbid of another rule. The cluster moves them in the background.`,
		Example: "  edge-node apps rules delete demo 'eu/*'",
		Args:    cli.RequireArgs("APP", "PATTERN"),
		RunE: func(cmd *cobra.Command, args []string) error {
			request := admin.DeleteRuleArgs{ID: rand.Text(), App: args[0], Pattern: args[1], FewerCopies: fewerCopies}
			_, err := a.rules(cmd.Context(), admin.DeleteRule.Query(request))
			return err
		},
	}
	cmd.Flags().BoolVar(&fewerCopies, "fewer-copies", false, fewerCopiesHelp)
	return cmd
}

// rules sends a query that returns an app's rules, and prints them.
func (a *app) rules(ctx context.Context, q *wire.Query) ([]admin.RuleInfo, error) {
	answer, err := a.Query(ctx, q)
	if err != nil {
		return nil, err
	}
	rules, err := admin.Rules.Decode(answer)
	if err != nil {
		return nil, err
	}
	return rules, cli.ShowTable(a.App, answer, "PATTERN HOMES SURVIVES", func(r admin.RuleInfo) []any {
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
