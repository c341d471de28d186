package pushcmd

import (
	"cmp"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/textfile"
	"github.com/starling-im/starling/wire"
)

func (a *app) listCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list USER", Aliases: []string{"devices"}, Short: "List a user's devices", Args: cli.RequireArgs("USER"),
		Long:    "List the devices that receive a user's notifications. Addresses are secret, and are shown only for the provider other.",
		Example: "  edge-node push list alice\n  edge-node push list alice --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			list, err := call(cmd, a, admin.PushDevices, admin.PushDevicesArgs{User: args[0]})
			switch {
			case err != nil:
				return err
			case a.JSON:
				return a.PrintJSON(list.Devices)
			}
			for _, d := range list.Gone {
				d.Host = "(gone, may renew)"
				list.Devices = append(list.Devices, d)
			}
			return a.printDevices(list.Devices...)
		},
	}
}

func (a *app) printDevices(devices ...admin.PushDevice) error {
	return cli.PrintTable(a.App, devices, "DEVICE PROVIDER TARGET REGISTERED", func(d admin.PushDevice) []any {
		return []any{cell(d.Device), cell(d.Provider), cell(cmp.Or(d.Host, d.Environment, d.Address)), time.UnixMilli(d.RegisteredMs).UTC().Format(time.RFC3339)}
	})
}

func (a *app) registerCommand() *cobra.Command {
	var r admin.PushRegistration
	var subscription string
	cmd := &cobra.Command{
		Use: "register USER DEVICE", Short: "Register a device for a user", Args: cli.RequireArgs("USER", "DEVICE"),
		Long: `Register a device for a user, or replace the one with the same name. Apps usually do this
themselves, through an SDK.`,
		Example: `  edge-node push register alice laptop --subscription subscription.json
  edge-node push register alice iphone --provider apns --address "$DEVICE_TOKEN" --environment sandbox
  edge-node push register alice pixel --provider fcm --address "$INSTALLATION_ID" --fid`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if subscription != "" {
				if err := readSubscription(subscription, &r); err != nil {
					return err
				}
			}
			if r.Provider == "" || r.Address == "" {
				return cli.Usagef("give --subscription, or --provider and --address")
			}
			d, err := call(cmd, a, admin.RegisterPush, admin.RegisterPushArgs{User: args[0], Device: args[1], Registration: r})
			switch {
			case err != nil:
				return err
			case a.JSON:
				return a.PrintJSON(d)
			case d.Incomplete:
				cmd.PrintErrln("Some users could not be checked for this address yet. The node keeps trying.")
			}
			return a.printDevices(d)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&r.Provider, "provider", "", "webpush, unifiedpush, apns, fcm or other (default with --subscription: webpush)")
	flags.StringVar(&r.Address, "address", "", "endpoint URL, device token, registration token or installation ID")
	flags.StringVar(&r.P256dh, "p256dh", "", "webpush, unifiedpush: the subscription's public key")
	flags.StringVar(&r.Auth, "auth", "", "webpush, unifiedpush: the subscription's authentication secret")
	flags.StringVar(&subscription, "subscription", "", "webpush, unifiedpush: file with the JSON of a PushSubscription, which has the address and keys")
	flags.StringVar(&r.Environment, "environment", "", "apns: production or sandbox (default: production)")
	flags.StringVar(&r.Topic, "topic", "", "apns: the bundle ID (default: the app's first topic)")
	flags.BoolVar(&r.FID, "fid", false, "fcm: the address is a Firebase installation ID")
	flags.BoolVar(&r.Exclusive, "exclusive", false, "remove the address from other users, even if the app has sharing on")
	flags.BoolVar(&r.Shared, "shared", false, "leave the address with the app's other users")
	cmd.MarkFlagsMutuallyExclusive("exclusive", "shared")
	flags.BoolVar(&r.ThreadBadge, "thread-badge", false, "count unread thread replies in the badge")
	for _, name := range []string{"address", "p256dh", "auth"} {
		cmd.MarkFlagsMutuallyExclusive("subscription", name)
	}
	cli.Must(cmd.MarkFlagFilename("subscription", "json"))
	providers := []string{provider.WebPush, provider.UnifiedPush, provider.APNs, provider.FCM, provider.Other}
	cli.Must(cmd.RegisterFlagCompletionFunc("provider", cobra.FixedCompletions(providers, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

// readSubscription reads what a browser's PushSubscription.toJSON returns.
func readSubscription(path string, r *admin.PushRegistration) error {
	text, err := textfile.Read(path)
	if err != nil {
		return err
	}
	var s struct {
		Endpoint string
		Keys     struct{ P256dh, Auth string }
	}
	if json.Unmarshal(text, &s) != nil || s.Endpoint == "" {
		return fmt.Errorf(`%s is not a push subscription: expected {"endpoint": URL, "keys": {"p256dh": KEY, "auth": SECRET}}`, path)
	}
	r.Provider, r.Address, r.P256dh, r.Auth = cmp.Or(r.Provider, provider.WebPush), s.Endpoint, s.Keys.P256dh, s.Keys.Auth
	return nil
}

func (a *app) removeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "remove USER DEVICE", Aliases: []string{"unregister", "delete"}, Short: "Remove a user's device", Args: cli.RequireArgs("USER", "DEVICE"),
		Long:    "Stop notifications to one of a user's devices, until it registers again.",
		Example: "  edge-node push remove alice laptop",
		RunE: func(cmd *cobra.Command, args []string) error {
			result, err := call(cmd, a, admin.UnregisterPush, admin.UnregisterPushArgs{User: args[0], Device: args[1]})
			switch {
			case err != nil:
				return err
			case !result.Removed:
				return wire.Errorf(wire.CodeNotFound, "user %q has no device %q", args[0], args[1])
			case a.JSON:
				return a.PrintJSON(result)
			}
			_, err = fmt.Fprintf(a.Stdout, "removed device %s\n", cell(args[1]))
			return err
		},
	}
}

func (a *app) testCommand() *cobra.Command {
	var device string
	cmd := &cobra.Command{
		Use: "test USER", Short: "Send a test notification to a user's devices", Args: cli.RequireArgs("USER"),
		Long: `Send a test notification to each of a user's devices, and print the provider's answer.

  sent      the provider accepted it
  gone      the address is no longer valid
  rejected  repeating it would not help; see the reason
  retry     a temporary failure
  skipped   the app's backend sends to this device

The exit status is 1 if a device failed, or if there was none to send to.`,
		Example: "  edge-node push test alice\n  edge-node push test alice --device iphone --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			test, err := call(cmd, a, admin.TestPush, admin.TestPushArgs{User: args[0], Device: device})
			switch {
			case err != nil:
			case a.JSON:
				err = a.PrintJSON(test)
			case len(test.Results) > 0:
				err = cli.PrintTable(a.App, test.Results, "DEVICE PROVIDER OUTCOME MS REASON", func(o admin.PushOutcome) []any {
					return []any{cell(o.Device), cell(o.Provider), cell(o.Outcome), o.Ms, cell(o.Reason)}
				})
			}
			return cmp.Or(err, testFailure(args[0], test.Results))
		},
	}
	cmd.Flags().StringVar(&device, "device", "", "send only to this device")
	return cmd
}

// testFailure returns an error unless a notification was sent and none failed.
func testFailure(user string, results []admin.PushOutcome) error {
	counts := map[string]int{}
	for _, o := range results {
		counts[o.Outcome]++
	}
	switch tried := len(results) - counts[admin.PushSkipped]; {
	case len(results) == 0:
		return fmt.Errorf("user %q has no device to send to: register one from the app, or with \"edge-node push register\"", user)
	case tried == 0:
		return fmt.Errorf("nothing was sent: the app's backend sends to the devices of user %q", user)
	case counts[admin.PushSent] < tried:
		return fmt.Errorf("the notification failed for %d of %s", tried-counts[admin.PushSent], cli.Plural(tried, "device"))
	}
	return nil
}
