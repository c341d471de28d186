package meshcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// errNoConsent ends a recovery that was only looked at.
var errNoConsent = errors.New("nothing was done: say --accept-loss to go on with what is left")

func (a *app) recoverCommand() *cobra.Command {
	var accept bool
	cmd := &cobra.Command{
		Use: "recover GROUP", Short: "Go on with what is left of a group whose quorum is lost for good",
		Long: `Go on with what one replica has of a group that lost a quorum of its voters for
good, or whose voters' disks are all in doubt. Without --accept-loss it only tells
what that would be, and what may be lost.

The replica with the newest log becomes the only voter, and the group gets others
where there are nodes. Its rooms get another epoch, so that clients which followed
them start again. It is refused where a quorum of voters answers: then there is
nothing to recover. Group 0, the directory, may need it too, and first.

Be sure that the others are lost. Two of them that are only cut off, and that reach
each other, go on too until they hear of this; what they took then is lost. Nodes
that come back later are ignored, and made anew where a group wants a replica.`,
		Example: "  edge-node groups recover 3\n  edge-node groups recover 3 --accept-loss",
		Args:    cli.RequireArgs("GROUP"), ValidArgsFunction: a.completeGroup(),
		RunE: func(cmd *cobra.Command, args []string) error {
			group := cli.GroupArg(args[0])
			answer, err := a.Query(cmd.Context(), admin.RecoverGroup.Query(admin.RecoverGroupArgs{Group: group}))
			if err == nil && accept {
				answer, err = a.acceptLoss(cmd.Context(), group, answer)
			}
			if err != nil {
				return err
			}
			if err := a.showRecovery(answer); err != nil || accept {
				return err
			}
			return errNoConsent
		},
	}
	cmd.Flags().BoolVar(&accept, "accept-loss", false, "do it, whatever is lost by that")
	return cmd
}

func (a *app) recoveredCommand() *cobra.Command {
	return &cobra.Command{
		Use: "recovered", Short: "List what lost replicas had alone, if they came back after all",
		Long: `List what replicas had alone that were lost when their group was recovered, and that
came back after all. Each has written it into a file in its data folder, a line of JSON
for each message, before it was made anew. Nothing of it comes into a room by itself:
read it, and say again what matters.`,
		Example: "  edge-node groups recovered\n  edge-node groups recovered --json",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			answer, err := a.Query(cmd.Context(), admin.RecoveredFiles.Query(admin.NoArgs{}))
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "NODE GROUP ROOMS MESSAGES FILE", func(r starling.RecoveredInfo) []any {
				return []any{r.Node, r.Group, r.Rooms, r.Events, r.File}
			})
		},
	}
}

// acceptLoss goes on with what a look has shown, and with nothing else.
func (a *app) acceptLoss(ctx context.Context, group uint32, shown []byte) ([]byte, error) {
	i, err := admin.RecoverGroup.Decode(shown)
	if err != nil {
		return nil, err
	}
	return a.Query(ctx, admin.RecoverGroup.Query(admin.RecoverGroupArgs{Group: group, AcceptLoss: &admin.LossConsent{Survivor: i.Survivor.Node, Epoch: i.Epoch}}))
}

func (a *app) showRecovery(answer []byte) error {
	if a.JSON {
		_, err := fmt.Fprintf(a.Stdout, "%s\n", answer)
		return err
	}
	var i starling.RecoverInfo
	if err := json.Unmarshal(answer, &i); err != nil {
		return fmt.Errorf("the node's answer does not tell what is left of a group: %w", err)
	}
	here := "none"
	if len(i.Here) > 0 {
		here = strings.Join(i.Here, " ")
	}
	fmt.Fprintf(a.Stdout, "group %d, voters %s\n", i.Group, strings.Join(i.Voters, " "))
	fmt.Fprintf(a.Stdout, "there     %s; %d would have to be\n", here, i.Needed)
	for n, line := range i.Loss() {
		head := "loss      "
		if n > 0 {
			head = "          "
		}
		fmt.Fprintf(a.Stdout, "%s%s\n", head, line)
	}
	if i.Recovered {
		fmt.Fprintf(a.Stdout, "recovered %s goes on alone, in epoch %d\n", i.Survivor.Node, i.Epoch)
	}
	return nil
}
