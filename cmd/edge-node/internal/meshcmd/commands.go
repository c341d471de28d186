// Package meshcmd implements the commands that inspect and operate a cluster: members, groups, trace, check and others.
package meshcmd

import (
	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// app adds the commands of this package to the shared state.
type app struct{ *cli.App }

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{shared}
	return []*cobra.Command{a.statusCommand(), a.membersCommand(), a.groupsCommand(), a.linksCommand(), a.monitorCommand(), a.netcheckCommand(), a.rttCommand(), a.pathCommand(), a.traceCommand(), a.pendingCommand(), a.levelCommand(), a.checkCommand()}
}
