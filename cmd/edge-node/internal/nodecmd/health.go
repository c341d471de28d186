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
	var live bool
	cmd := &cobra.Command{
		Use: "health", Short: "Say whether the node on this machine takes clients", GroupID: cli.GroupNodes,
		Long: `Ask the node of --data whether it takes clients, for whoever restarts nodes or sends
clients to them: a container's health check, a probe, a script. The exit status is 0 if it
does, and 1 if it is starting, draining, or not there. With --live it is 0 as soon as the
node answers. With --json the answer is that of /healthz.`,
		Example: "  edge-node health --data ./fra-1\n  edge-node health --data ./fra-1 --live",
		Args:    cli.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			if a.Data == "" {
				return cli.Usagef("which node? Say --data FOLDER for one that runs on this machine")
			}
			return a.health(live)
		},
	}
	cmd.Flags().BoolVar(&live, "live", false, "it is enough that the node answers")
	return cmd
}

// health says how the node of --data is; the error is why that is not good enough.
func (a *app) health(live bool) error {
	answer, err := cli.AdminClient(a.Data, cli.LocalTimeout).Get("http://node/healthz")
	if err != nil {
		return cli.NoNodeError(a.Data, err)
	}
	defer answer.Body.Close()
	var is struct {
		Node string
		starling.Stats
	}
	var text json.RawMessage
	if err := json.NewDecoder(answer.Body).Decode(&text); err != nil {
		return fmt.Errorf("the node of %s does not say how it is: %w", a.Data, err)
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
	}
	if a.JSON {
		err = a.PrintJSON(text)
	} else {
		_, err = fmt.Fprintf(a.Stdout, "%s is %s\n", is.Node, state)
	}
	if err == nil && !live && state != "ready" {
		err = fmt.Errorf("the node takes no clients: it is %s", state)
	}
	return err
}
