package appcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/erase"
	"github.com/starling-im/starling/seal"
)

func (a *app) contentKeyCommand() *cobra.Command {
	in := 10 * time.Minute
	cmd := &cobra.Command{
		Use: "content-key APP", Short: "Make a key that encrypts what is said in an app",
		Long: `Make a key that encrypts what is said in an app, on the disks of all nodes, and print it as a
line for the file that content_keys names. It asks no node. What is said is encrypted with the
newest key whose time has come, and read with any: so the line has to be in the files of all
nodes before its time. Nodes read them again each minute.

Without its key what was said cannot be read, by nobody: keep a copy.`,
		Example: "  edge-node apps content-key demo >> content-keys\n  edge-node apps content-key demo --in 24h",
		Args:    cli.RequireArgs("APP"),
		RunE: func(_ *cobra.Command, args []string) error {
			if len(strings.Fields(args[0])) != 1 || args[0][0] == '#' {
				return cli.Usagef("%q cannot be in a file of keys: it has spaces, or begins with #", args[0])
			}
			fmt.Fprintln(a.Stdout, seal.NewKey(args[0], time.Now().Add(in)))
			return nil
		},
	}
	cmd.Flags().DurationVar(&in, "in", in, "when the time of the key comes: once all nodes have it")
	return cmd
}

func (a *app) appsSealCommand() *cobra.Command {
	within := 10 * time.Minute
	cmd := &cobra.Command{
		Use: "seal APP", Short: "Encrypt all that was said in an app with its newest content key",
		Long: `Encrypt all that was said in an app with its newest content key: what was said before there was
one, and what is under older ones. Then the disks of all nodes are scrubbed of what it was before.
Once nothing is left an older key is not needed any more, save for nodes that were away.

It may be interrupted and repeated, and people chat meanwhile.`,
		Example: "  edge-node apps seal demo",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.DialOperator(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), within)
			defer cancel()
			is, err := erase.Seal(ctx, c, args[0])
			if err != nil && len(is.Unreached) == 0 {
				return err
			}
			return errors.Join(a.printSealed(&is), err)
		},
	}
	cmd.Flags().DurationVar(&within, "within", within, "how long to wait for the disks of all nodes")
	return cmd
}

func (a *app) printSealed(is *erase.Sealed) error {
	if a.JSON {
		return json.NewEncoder(a.Stdout).Encode(is)
	}
	fmt.Fprintf(a.Stdout, "%d events are under the newest key now\n", is.Events)
	a.printLeft(&is.Left)
	if is.Unread > 0 {
		return fmt.Errorf("%d events are as they were: %s", is.Unread, is.Why)
	}
	if len(is.Waiting)+len(is.Unreached) == 0 {
		fmt.Fprintln(a.Stdout, "nothing needs an older one")
	}
	return nil
}
