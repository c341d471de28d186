package pushcmd

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) pruneCommand() *cobra.Command {
	var unknownKey, dryRun bool
	cmd := &cobra.Command{
		Use: "prune", Short: "Remove all devices whose key is unknown", Args: cli.RequireArgs(),
		Long: `Remove the devices of all users that "apps keys delete --leaked" cannot trace to a key:
those registered by release 0.5.0 or earlier, by guests, or with an identity provider's
token. A device gets no notifications until it registers again.

The exit status is 1 if some users could not be checked. Repeat the command then.`,
		Example: "  edge-node push prune --unknown-key --dry-run\n  edge-node push prune --unknown-key --app demo",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !unknownKey {
				return cli.Usagef("give --unknown-key to select the devices")
			}
			c, err := a.DialActor(cmd, &a.user)
			if err != nil {
				return err
			}
			defer c.Close()
			p := pruner{backend: c, dryRun: dryRun, removed: []userDevice{}}
			err = p.run(cmd.Context())
			return errors.Join(err, a.printPruned(p.removed, dryRun))
		},
	}
	cmd.Flags().BoolVar(&unknownKey, "unknown-key", false, "select the devices that record no key (required)")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only list the devices")
	return cmd
}

func (a *app) printPruned(devices []userDevice, dryRun bool) error {
	if a.JSON {
		return a.PrintJSON(devices)
	}
	verb := "removed"
	if dryRun {
		verb = "would remove"
	}
	for _, d := range devices {
		fmt.Fprintf(a.Stdout, "%s device %s of user %s\n", verb, cell(d.Device), cell(d.User))
	}
	_, err := fmt.Fprintln(a.Stdout, verb, cli.Plural(len(devices), "device"))
	return err
}

type userDevice struct {
	User   string `json:"user"`
	Device string `json:"device"`
}

var errOldNode = errors.New("the node's release does not report the keys of devices: upgrade all nodes, then repeat the command")

// pruner removes an app's devices whose key is unknown.
type pruner struct {
	backend admin.Caller
	dryRun  bool
	removed []userDevice
}

// run continues after a user has failed, so that an offline site does not shield the devices of others.
func (p *pruner) run(ctx context.Context) (failure error) {
	args := admin.ListUsersArgs{Limit: admin.MaxUserPage}
	for {
		page, err := callOn(ctx, p.backend, admin.ListUsers, args)
		if err != nil {
			return err
		}
		if page.Incomplete {
			failure = errors.New("some groups did not respond, so devices may remain: repeat the command")
		}
		for _, u := range page.Users {
			if err := p.pruneUser(ctx, u.User); errors.Is(err, errOldNode) {
				return err
			} else if err != nil {
				failure = fmt.Errorf("devices may remain, so repeat the command: cannot check user %q: %w", u.User, err)
			}
		}
		if args.Cursor = page.Cursor; args.Cursor == "" {
			return failure
		}
	}
}

// pruneUser lists the devices again after a removal, which can reveal an older one with the same address.
func (p *pruner) pruneUser(ctx context.Context, user string) error {
	seen := map[string]bool{}
	for again := true; again; {
		list, err := callOn(ctx, p.backend, admin.PushDevices, admin.PushDevicesArgs{User: user})
		if err != nil {
			return err
		}
		if !list.ReportsKeys { // in each answer, because the client can reconnect to another node
			return errOldNode
		}
		again = false
		for _, d := range append(list.Devices, list.Gone...) {
			if d.KeyKnown || seen[d.Device] {
				continue
			}
			if !p.dryRun {
				if _, err := callOn(ctx, p.backend, admin.UnregisterPush, admin.UnregisterPushArgs{User: user, Device: d.Device}); err != nil {
					return err
				}
				again = true
			}
			seen[d.Device] = true
			p.removed = append(p.removed, userDevice{user, d.Device})
		}
	}
	return nil
}
