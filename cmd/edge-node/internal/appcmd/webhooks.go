package appcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

func (a *app) webhooksCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "webhooks", Short: "Manage webhooks and pre-send hooks", GroupID: cli.GroupMesh,
		Long: `Manage the webhooks of an app.

A webhook receives each room event by HTTP POST, at least once and in order for each
room. Failed deliveries are retried until they succeed, but 410 Gone disables the webhook.
A pre-send hook (--before-send) instead checks each message before it is committed.

Requests are signed according to the Standard Webhooks specification. The node setting
hook_networks lists the private networks that webhooks may use.`,
		Example: "  edge-node webhooks put demo crm https://crm.example.com/starling\n  edge-node webhooks list demo",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.webhooksListCommand(), a.webhooksShowCommand(), a.webhooksPutCommand(), a.webhooksDeleteCommand(), a.webhooksSecretCommand(), a.webhooksTestCommand(), a.webhooksReplayCommand())
	for _, c := range cmd.Commands() {
		c.ValidArgsFunction = a.completeApp
	}
	return cmd
}

func (a *app) webhooksListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list APP", Short: "List the webhooks of an app and their status",
		Long: `List the webhooks of an app. WAITING shows the number of rooms with undelivered events,
and the last delivery error.`,
		Example: "  edge-node webhooks list demo\n  edge-node webhooks list demo --json",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.webhooks(cmd.Context(), admin.Hooks.Query(admin.AppArgs{App: args[0]}))
		},
	}
}

func newSecret() []byte {
	secret := make([]byte, 32)
	_, _ = rand.Read(secret) // it never fails
	return secret
}

// showSecret prints a secret in the format of the Standard Webhooks libraries.
func (a *app) showSecret(secret []byte) error {
	text := "whsec_" + base64.StdEncoding.EncodeToString(secret)
	if a.JSON {
		return json.NewEncoder(a.Stdout).Encode(map[string]string{"secret": text})
	}
	_, err := fmt.Fprintln(a.Stdout, text)
	return err
}

func (a *app) webhooksDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete APP NAME", Short: "Delete a webhook",
		Long:    "Delete a webhook. Its undelivered events are discarded.",
		Example: "  edge-node webhooks delete demo crm",
		Args:    cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.webhooks(cmd.Context(), admin.DeleteHook.Query(admin.DeleteHookArgs{ID: rand.Text(), App: args[0], Name: args[1]}))
		},
	}
}

func (a *app) webhooksSecretCommand() *cobra.Command {
	end := false
	cmd := &cobra.Command{
		Use: "secret APP NAME", Short: "Rotate a webhook's signing secret",
		Long: `Generate and print a new signing secret for a webhook. Requests are signed with both the
new and the previous secret until you run the command with --end.`,
		Example: "  edge-node webhooks secret demo crm\n  edge-node webhooks secret demo crm --end",
		Args:    cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			rotate := admin.RotateHookSecretArgs{ID: rand.Text(), App: args[0], Name: args[1]}
			secret := newSecret()
			if !end {
				rotate.Secret = base64.StdEncoding.EncodeToString(secret)
			}
			if _, err := cli.CallOp(cmd.Context(), a.App, admin.RotateHookSecret, rotate); err != nil || end {
				return err
			}
			return a.showSecret(secret)
		},
	}
	cmd.Flags().BoolVar(&end, "end", false, "finish the rotation and sign only with the newest secret")
	return cmd
}

func (a *app) webhooksTestCommand() *cobra.Command {
	return &cobra.Command{
		Use: "test APP NAME", Short: "Send a test event to a webhook",
		Long: `Send an im.starling.test event to a webhook from the responding node, and show the
result.`,
		Example: "  edge-node webhooks test demo crm",
		Args:    cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			answer, err := a.Query(cmd.Context(), admin.TestHook.Query(admin.TestHookArgs{App: args[0], Name: args[1]}))
			if err != nil {
				return err
			}
			test, err := admin.TestHook.Decode(answer)
			switch {
			case err != nil:
				return fmt.Errorf("invalid response from node: %w", err)
			case a.JSON:
				fmt.Fprintf(a.Stdout, "%s\n", answer)
				return nil
			case test.Failure != "":
				return fmt.Errorf("test request from %s failed: %s", test.Node, test.Failure)
			}
			fmt.Fprintf(a.Stdout, "%s received a response in %d ms\n", test.Node, test.Ms)
			return nil
		},
	}
}

func (a *app) webhooksReplayCommand() *cobra.Command {
	from, room := "", ""
	cmd := &cobra.Command{
		Use: "replay APP NAME --from SEQ|TIME", Short: "Redeliver past events to a webhook",
		Long: `Redeliver past events to a webhook. Start from a sequence number in one room, or from a
time in one room or all rooms.

The events are identical to the originals, except for message texts that were deleted
later. If --from is a sequence number, any undelivered events before that number are
skipped.`,
		Example: `  edge-node webhooks replay demo crm --room lobby --from 17
  edge-node webhooks replay demo crm --from 2h
  edge-node webhooks replay demo crm --from 2026-12-24T18:00:00Z`,
		Args: cli.RequireArgs("APP", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			since, err := replayFrom(from, time.Now())
			if err != nil {
				return err
			}
			if strings.HasPrefix(since, "seq=") && room == "" {
				return cli.Usagef("--from with a sequence number requires --room")
			}
			return a.replayWebhook(cmd.Context(), admin.ReplayHookArgs{App: args[0], Name: args[1], From: since}, room)
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "first event to deliver: a sequence number, a time, or a duration before now")
	cmd.Flags().StringVar(&room, "room", "", "replay only this room (default: all rooms of the app)")
	cli.Must(cmd.RegisterFlagCompletionFunc("from", cobra.NoFileCompletions))
	cli.Must(cmd.RegisterFlagCompletionFunc("room", a.CompleteRoom))
	return cmd
}

// replayFrom reads --from.
func replayFrom(from string, now time.Time) (string, error) {
	if _, err := strconv.ParseUint(from, 10, 53); err == nil {
		return "seq=" + from, nil
	}
	if ago, err := time.ParseDuration(from); err == nil {
		return fmt.Sprint("ms=", now.Add(-ago).UnixMilli()), nil
	}
	at, err := time.Parse(time.RFC3339, from)
	if err != nil {
		return "", cli.Usagef("invalid --from %q: must be a sequence number, a duration such as 2h, or a time such as 2026-12-24T18:00:00Z", from)
	}
	return fmt.Sprint("ms=", at.UnixMilli()), nil
}

// replayWebhook rewinds a webhook in one room, or in all rooms.
func (a *app) replayWebhook(ctx context.Context, args admin.ReplayHookArgs, room string) error {
	if room != "" {
		args.Room = &room
	}
	rooms := 0
	for {
		is, err := cli.CallOp(ctx, a.App, admin.ReplayHook, args)
		if err != nil {
			return err
		}
		if rooms += is.Rooms; is.Last == "" {
			fmt.Fprintf(a.Stdout, "rooms scheduled for redelivery: %d\n", rooms)
			return nil
		}
		args.Room, args.After = &is.Last, true
	}
}

// webhooks sends a query that returns an app's hooks, and prints those with a URL.
func (a *app) webhooks(ctx context.Context, q *wire.Query) error {
	return a.hooks(ctx, "NAME URL EVENTS WAITING", func(h admin.HookInfo) []any {
		if h.URL == "" {
			return nil
		}
		waiting := fmt.Sprintf("%d rooms", h.Rooms)
		if h.Failure != "" {
			waiting += ": " + h.Failure
		}
		return []any{h.Name, h.URL, eventsText(h.Hook), waiting}
	}, q)
}

// eventsText describes what a webhook or pre-send hook receives.
func eventsText(h directory.Hook) string {
	if h.Kind != directory.BeforeSend {
		return cmp.Or(strings.Join(h.Events, ","), "(all)")
	}
	text := fmt.Sprintf("before-send, %v", time.Duration(h.WithinMs)*time.Millisecond)
	for i, chosen := range []bool{h.Closed, h.FailOpen, h.FailOpenAtSites} {
		if chosen {
			text += ", " + failureFlags[i]
		}
	}
	return text
}

// hooks sends a query that returns an app's hooks, and prints those for which row is not nil.
func (a *app) hooks(ctx context.Context, columns string, row func(admin.HookInfo) []any, q *wire.Query) error {
	answer, err := a.Query(ctx, q)
	if err != nil {
		return err
	}
	var all, shown []admin.HookInfo
	if err := json.Unmarshal(answer, &all); err != nil {
		return fmt.Errorf("invalid response from node: %w", err)
	}
	for _, h := range all {
		if row(h) != nil {
			shown = append(shown, h)
		}
	}
	if a.JSON {
		return json.NewEncoder(a.Stdout).Encode(append([]admin.HookInfo{}, shown...))
	}
	return cli.PrintTable(a.App, shown, columns, row)
}
