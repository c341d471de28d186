package benchcmd

import (
	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/benchcmd/messenger"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

const broadcastLong = `Measure how long one message takes to reach the push devices of a channel's members.

Each member is offline, and has one mock device and the notification level "all". Until
the last device has the message, other users get five direct messages per second, whose
pushes are timed too. A channel of more than 100 members needs feature level 4.

` + mockDevicesHelp

func (a *app) broadcastCommand() *cobra.Command {
	var o messengerOptions
	cmd := &cobra.Command{
		Use: "broadcast", Short: "Measure push notifications to a large channel", Long: broadcastLong,
		Example: "  edge-node bench broadcast --devices 1000",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Devices < 1 || o.Devices > maxMessengerUsers {
				return cli.Usagef("invalid --devices %d: must be between 1 and %d", o.Devices, maxMessengerUsers)
			}
			return runMessenger(cmd.Context(), a, &o, messenger.Broadcast, func(r messenger.BroadcastResult) error {
				return a.printLatencies([]string{"channel", "direct"}, r.Channel, r.Direct)
			})
		},
	}
	o.addUserFlags(a, cmd)
	cmd.Flags().IntVar(&o.Devices, "devices", 10_000, "number of members with a mock push device")
	return cmd
}
