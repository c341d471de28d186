package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "version",
		Short:   "Show the version",
		Long:    "Show the release version, commit, Go version and platform.",
		Example: "  edge-node version\n  edge-node version --json",
		Args:    cli.NoArgs,
		RunE: func(*cobra.Command, []string) error {
			b := cli.BuildInfo()
			if a.JSON {
				return a.PrintJSON(b)
			}
			fmt.Fprintf(a.Stdout, "edge-node %s\n", b.Version)
			if b.Revision != "" {
				changed := ""
				if b.Modified {
					changed = " (modified)"
				}
				fmt.Fprintf(a.Stdout, "commit %s from %s%s\n", b.Revision, b.Time, changed)
			}
			fmt.Fprintf(a.Stdout, "%s on %s\n", b.Go, b.Platform)
			return nil
		},
	}
}
