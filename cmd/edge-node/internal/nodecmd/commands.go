// Package nodecmd implements the commands that create, configure, run and stop a node: setup, cluster, run, drain and others.
package nodecmd

import (
	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// app adds the commands of this package to the shared state.
type app struct{ *cli.App }

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{shared}
	return []*cobra.Command{a.setupCommand(), a.clusterCommand(), a.joinTokenCommand(), a.sitesCommand(), a.podCommand(), a.contextCommand(), a.runCommand(), a.healthCommand(), a.drainCommand(), a.leaveCommand(), a.configCommand(), a.clockCommand(), a.nodeCommand(), a.keysCommand(), a.secretCommand(), a.debugCommand()}
}
