package nodecmd

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) healthCommand() *cobra.Command {
	var live, caughtUp bool
	cmd := &cobra.Command{
		Use: "health", Short: "Check whether a local node is ready", GroupID: cli.GroupNodes,
		Long: `Check whether the local node (--data) accepts clients. Use this command in container
health checks, probes and scripts.

The exit status is 0 if the node is ready, and 1 if it is starting, draining or not
running. With --live, the status is 0 if the node responds. --json prints the /healthz
response.

With --caught-up, the node must also be a current voter in its groups, and have replaced
any node that had its address. Wait for that before you stop the next node.`,
		Example: "  edge-node health --data ./fra-1\n  edge-node health --data ./fra-1 --live",
		Args:    cli.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if a.Data == "" {
				return cli.Usagef("missing --data: specify the data folder of a node on this machine")
			}
			return a.health(live, caughtUp)
		},
	}
	cmd.Flags().BoolVar(&live, "live", false, "check only that the node responds (liveness)")
	cmd.Flags().BoolVar(&caughtUp, "caught-up", false, "also check that the node's replicas have caught up since it started")
	return cmd
}

// health prints the health of the node of --data, and returns an error if it is not healthy.
func (a *app) health(live, caughtUp bool) error {
	url := "http://node/healthz"
	if caughtUp {
		url += "?caught_up"
	}
	answer, err := cli.AdminClient(a.Data, cli.LocalTimeout).Get(url)
	if err != nil {
		return cli.NoNodeError(a.Data, err)
	}
	defer answer.Body.Close()
	var is struct {
		Node, Waiting string
		starling.Stats
	}
	var text json.RawMessage
	if err := json.NewDecoder(answer.Body).Decode(&text); err != nil {
		return fmt.Errorf("invalid health response from the node in %s: %w", a.Data, err)
	}
	if err := json.Unmarshal(text, &is); err != nil {
		return err
	}
	state := "starting"
	switch {
	case is.Draining:
		state = "draining"
	case answer.StatusCode == http.StatusOK:
		state = "ready"
	case is.Ready:
		state = "catching up"
	}
	if a.JSON {
		err = a.PrintJSON(text)
	} else {
		_, err = fmt.Fprintf(a.Stdout, "%s is %s\n", is.Node, state)
	}
	switch {
	case err != nil || live || state == "ready":
		return err
	case is.Ready:
		return fmt.Errorf("the node has not caught up: %s", is.Waiting)
	}
	return fmt.Errorf("the node is not accepting clients: it is %s", state)
}
