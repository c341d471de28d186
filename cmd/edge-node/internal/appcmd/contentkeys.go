package appcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/seal"
)

func (a *app) contentKeyCommand() *cobra.Command {
	in := 10 * time.Minute
	cmd := &cobra.Command{
		Use: "content-key APP", Short: "Generate a key to encrypt an app's messages at rest",
		Long: `Generate a key that encrypts an app's messages on disk. The command prints one line for
the file that the content_keys setting names. It does not contact a node.

Nodes encrypt with the newest active key and decrypt with any key. Add the line to the
key file on every node before the key becomes active (see --in). Nodes reload the file
every minute. Once the app has an active key, a node without one rejects its messages.

Keep a copy of the key. Without it, the messages cannot be decrypted.`,
		Example: "  edge-node apps content-key demo >> content-keys\n  edge-node apps content-key demo --in 24h",
		Args:    cli.RequireArgs("APP"),
		RunE: func(_ *cobra.Command, args []string) error {
			if len(strings.Fields(args[0])) != 1 || args[0][0] == '#' {
				return cli.Usagef("invalid app name %q for a key file: must not contain spaces or start with #", args[0])
			}
			fmt.Fprintln(a.Stdout, seal.NewKey(args[0], time.Now().Add(in)))
			return nil
		},
	}
	cmd.Flags().DurationVar(&in, "in", in, "delay until the key becomes active; all nodes must have the key by then")
	return cmd
}

func (a *app) appsSealCommand() *cobra.Command {
	within := 10 * time.Minute
	cmd := &cobra.Command{
		Use: "seal APP", Short: "Re-encrypt an app's data with its newest content key",
		Long: `Re-encrypt an app's messages, attachments, stored settings and knowledge bases with its
newest content key, including those that are not yet encrypted. The command then purges
the old data from all disks. Keep the older keys until it prints "older keys are no
longer needed". For that, all nodes must be online and the newest key must be active.

The app stays available. You can interrupt the command and run it again.`,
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
	cmd.Flags().DurationVar(&within, "within", within, "how long to wait for all nodes to re-encrypt and purge their disks")
	return cmd
}

func (a *app) printSealed(is *erase.Sealed) error {
	if a.JSON {
		return json.NewEncoder(a.Stdout).Encode(is)
	}
	fmt.Fprintf(a.Stdout, "re-encrypted %d events with the newest key\n", is.Events)
	a.printUnpurged(&is.Left)
	for _, node := range slices.Sorted(maps.Keys(is.Remaining)) {
		fmt.Fprintf(a.Stdout, "node %s: %s\n", node, cli.Printable(is.Remaining[node]))
	}
	if is.Unread > 0 {
		return fmt.Errorf("%d events were not re-encrypted: %s", is.Unread, is.Why)
	}
	if len(is.Remaining)+len(is.Waiting)+len(is.Unreached) == 0 {
		fmt.Fprintln(a.Stdout, "older keys are no longer needed")
	} else {
		fmt.Fprintln(a.Stdout, "keep the older keys, and run the command again")
	}
	return nil
}
