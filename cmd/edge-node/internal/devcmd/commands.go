// Package devcmd implements the commands that run a development cluster on one machine: dev.
package devcmd

import (
	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// app adds the commands of this package to the shared state.
type app struct{ *cli.App }

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{shared}
	return []*cobra.Command{a.devCommand()}
}
