package meshcmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) rttCommand() *cobra.Command {
	return &cobra.Command{
		Use: "rtt A B", Short: "Say how far two nodes or regions are from each other", GroupID: cli.GroupMesh,
		Long: `Say how long a round trip takes between two nodes, or between the nodes of two
regions: as the first measures it on its link to the second (smoothed, the least, and
the jitter), as their network coordinates estimate it, and as the table of regions has
it. A - is what is not known.`,
		Example: "  edge-node rtt fra-1 iad-1\n  edge-node rtt fra sin --json",
		Args:    cli.RequireArgs("A", "B"), ValidArgsFunction: a.CompletePlaces(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			answer, err := a.Query(cmd.Context(), admin.RTT.Query(admin.RTTArgs{From: args[0], To: args[1]}))
			if err != nil {
				return err
			}
			return cli.ShowTable(a.App, answer, "FROM TO MEASURED MIN JITTER ESTIMATE TABLE", func(t starling.TripInfo) []any {
				return []any{t.From, t.To, cli.FormatMillis(t.Measured), cli.FormatMillis(t.Min), cli.FormatMillis(t.Jitter), cli.FormatMillis(t.Estimate), cli.FormatMillis(t.Table)}
			})
		},
	}
}

func (a *app) pathCommand() *cobra.Command {
	app, from := "", ""
	cmd := &cobra.Command{
		Use: "path ROOM --from REGION", Short: "Say which way a room's events take to a region, and why", GroupID: cli.GroupMesh,
		Long: `Say which way the events of a room take to a region: from the node there to which a
client would go, relay after relay, to a replica. Each hop has its round trip, what a
GB costs on it, and the reasons of the node that decides: what it takes and what it
does not. Where nobody follows the room, it is what a node would do.`,
		Example: "  edge-node path lobby --from sin\n  edge-node path lobby --from sin --app demo --json",
		Args:    cli.RequireArgs("ROOM"), ValidArgsFunction: a.CompleteRoom,
		RunE: func(cmd *cobra.Command, args []string) error {
			if strings.TrimSpace(from) == "" {
				return cli.Usagef("--from is missing: name a region of the mesh")
			}
			mesh, err := a.LoadContext()
			if err != nil {
				return err
			}
			answer, err := a.Query(cmd.Context(), admin.Path.Query(admin.PathArgs{App: cmp.Or(app, mesh.App), Room: args[0], Region: from}))
			if err != nil {
				return err
			}
			return a.showPath(answer)
		},
	}
	cmd.Flags().StringVar(&app, "app", "", "the app of the room (default that of the context)")
	cmd.Flags().StringVar(&from, "from", "", "the region to which the events come")
	cli.Must(cmd.RegisterFlagCompletionFunc("from", a.CompleteRegion))
	return cmd
}

func (a *app) showPath(answer []byte) error {
	if a.JSON {
		_, err := a.Stdout.Write(append(answer, '\n'))
		return err
	}
	var p starling.PathInfo
	if err := json.Unmarshal(answer, &p); err != nil {
		return fmt.Errorf("the node's answer is no path: %w", err)
	}
	fmt.Fprintf(a.Stdout, "%s to %s: %.1f ms", cli.Printable(p.Room), p.Region, p.RTT)
	if p.Price > 0 {
		fmt.Fprintf(a.Stdout, ", %g per GB", p.Price)
	}
	fmt.Fprintf(a.Stdout, " (group %d)\n", p.Group)
	for _, h := range p.Hops {
		mood := "if it is asked:"
		if h.Followed {
			mood = "now:"
		}
		fmt.Fprintf(a.Stdout, "%s in %s, %s\n  %s\n", h.Node, h.Region, mood, strings.Join(h.Why, "\n  "))
	}
	if p.Incomplete != "" {
		a.Warn("the path ends here: " + p.Incomplete)
	}
	return nil
}
