package nodecmd

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/core/clock"
)

func (a *app) clockCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "clock", Short: "Show whether a local node trusts its clock", GroupID: cli.GroupMesh,
		Long: `Show the system clock, the time that the node on this machine uses, and whether that
time is confirmed. While it is not, nothing expires and scheduled messages wait.`,
		Example: "  edge-node clock --data ./fra-1",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.askClock(cmd.Context(), http.MethodGet, false) },
	}
	var force bool
	confirm := &cobra.Command{
		Use: "confirm", Short: "Confirm that this machine's clock is right",
		Long: `Make the node on this machine trust the system clock. A node needs this if it was off for
over a day, or its clock has jumped that far, and no other node can confirm the time.

Check the time with "edge-node clock" first: the node deletes what has expired by then.`,
		Example: "  edge-node clock confirm --data ./fra-1",
		Args:    cli.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return a.askClock(cmd.Context(), http.MethodPut, force) },
	}
	confirm.Flags().BoolVar(&force, "force", false, "confirm although other nodes have another time")
	cmd.AddCommand(confirm)
	return cmd
}

func (a *app) askClock(ctx context.Context, method string, force bool) error {
	if a.Data == "" {
		return cli.Usagef("missing --data: specify the data folder of the node on this machine")
	}
	request, err := http.NewRequestWithContext(ctx, method, fmt.Sprint("http://node/v1/clock?force=", force), nil)
	if err != nil {
		return err
	}
	response, err := cli.AdminClient(a.Data, cli.LocalTimeout).Do(request)
	if err != nil {
		return cli.NoNodeError(a.Data, err)
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return fmt.Errorf("the node in %s runs an older release, which always trusts its clock", a.Data)
	}
	if response.StatusCode != http.StatusOK {
		reason, _ := io.ReadAll(io.LimitReader(response.Body, 1<<10))
		return fmt.Errorf("%s", bytes.TrimSpace(reason))
	}
	var status clock.Status
	if err := json.NewDecoder(response.Body).Decode(&status); err != nil {
		return err
	}
	if a.JSON {
		return a.PrintJSON(status)
	}
	state := "yes"
	if !status.Confirmed {
		state = `no: correct the system clock, or run "edge-node clock confirm" if it is right`
	} else if status.Overridden() {
		state = "yes, by other nodes: correct the system clock"
	}
	_, err = fmt.Fprintf(a.Stdout, "system clock  %s\nnode time     %s\nconfirmed     %s\n",
		status.System.UTC().Format(time.RFC3339), status.Time.UTC().Format(time.RFC3339), state)
	return err
}
