package regioncmd

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) lendersCommand() *cobra.Command {
	var request admin.SetLendersArgs
	var none bool
	cmd := &cobra.Command{
		Use: "lenders REGION [LENDER[,LENDER…]]", Short: "Choose the regions that lend voters to a small region",
		Long: `Choose the only regions that may store the other replicas of a region's groups. A region
with fewer than three nodes borrows voters from the nearest of them. Further ones are
spares: no other region stands in for a lender that fails or closes. Residency rules
still apply. The command needs feature level 7.

It prints its plan, and starts without a prompt. If a group would no longer survive the
failure of a node, it changes nothing unless you pass --fewer-copies.`,
		Example: "  edge-node regions lenders lhr fra,ams --dry-run\n  edge-node regions lenders lhr --auto",
		Args: func(cmd *cobra.Command, args []string) error {
			if none || request.Automatic {
				return cli.RequireArgs("REGION")(cmd, args)
			}
			return cli.RequireArgs("REGION", "LENDER")(cmd, args)
		},
		ValidArgsFunction: a.CompleteRegion,
		RunE: func(cmd *cobra.Command, args []string) error {
			if none && request.Automatic {
				return cli.Usagef("--none and --auto cannot be combined")
			}
			request.Region = args[0]
			if len(args) > 1 {
				request.From = strings.Split(args[1], ",")
			}
			if len(args) > 1 && args[1] == "" {
				return cli.Usagef("the list of lenders is empty: to borrow from no region, use --none")
			}
			return a.setLenders(cmd, request)
		},
	}
	cmd.Flags().BoolVar(&request.Automatic, "auto", false, "let the cluster choose again")
	cmd.Flags().BoolVar(&none, "none", false, "keep all replicas in the region")
	cmd.Flags().BoolVar(&request.FewerCopies, "fewer-copies", false,
		"accept that groups no longer survive the failure of a node")
	cmd.Flags().BoolVar(&request.DryRun, "dry-run", false, "only print the plan")
	return cmd
}

func (a *app) setLenders(cmd *cobra.Command, request admin.SetLendersArgs) error {
	preview := request
	preview.DryRun = true
	plan, err := cli.CallOp(cmd.Context(), a.App, admin.SetLenders, preview)
	if err != nil {
		return err
	}
	if err := a.printPlan(plan); err != nil {
		return err
	}
	if request.DryRun || len(plan.Blockers) > 0 {
		return a.finish(plan, onlyPreview)
	}
	if plan, err = cli.CallOp(cmd.Context(), a.App, admin.SetLenders, request); err != nil {
		return err
	}
	if len(plan.Moves) == 0 {
		return a.finish(plan, "The lenders are set. No replica needs to move.")
	}
	return a.finish(plan, `The lenders are set. Replicas move in the background: see "edge-node regions list".`)
}
