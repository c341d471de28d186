package roomcmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

func (a *app) webhooksCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "webhooks", Short: "Manage a room's incoming webhooks",
		Long:    "An incoming webhook is a secret URL that posts messages in Slack's format to one room.",
		Example: "  edge-node rooms webhooks create ops Alertmanager",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.listWebhooksCommand(), a.createWebhookCommand(), a.takeOverWebhookCommand(), a.deleteWebhookCommand())
	return cmd
}

func (a *app) listWebhooksCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "list ROOM", Short: "List a room's incoming webhooks",
		Long:    "List a room's incoming webhooks, oldest first. Their URLs are not stored.",
		Example: "  edge-node rooms webhooks list ops",
		Args:    cli.RequireArgs("ROOM"),
		RunE: func(cmd *cobra.Command, args []string) error {
			list, err := callAsActor(cmd, a, &u, admin.IncomingWebhooks, admin.IncomingWebhooksArgs{Room: args[0]})
			if err != nil {
				return err
			}
			if a.JSON {
				return a.PrintJSON(list)
			}
			return cli.PrintTable(a.App, list, "ID NAME CREATOR CREATED STATE SENDER", func(h admin.IncomingWebhook) []any {
				creator, state := cmp.Or(h.Creator, "(backend)"), "working"
				if h.Stopped != "" {
					creator, state = cmp.Or(h.Creator, "-"), "stopped: "+h.Stopped
				}
				return []any{h.ID, cli.Printable(h.Name), cli.Printable(creator), time.UnixMilli(h.Created).UTC().Format(time.DateOnly), cli.Printable(state), h.User}
			})
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}

func (a *app) createWebhookCommand() *cobra.Command {
	var u cli.UserFlags
	var avatar, format string
	cmd := &cobra.Command{
		Use: "create ROOM NAME", Short: "Create an incoming webhook and print its URL",
		Long: `Create an incoming webhook, whose messages appear under NAME. Its URL is printed only
once; keep it secret. The URL's path works on every node.`,
		Example: "  edge-node rooms webhooks create ops Alertmanager",
		Args:    cli.RequireArgs("ROOM", "NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			hook := admin.CreateIncomingWebhookArgs{Room: args[0], Name: args[1], Avatar: avatar, Format: format}
			return a.createWebhook(cmd, &u, hook)
		},
	}
	u.AddActorFlags(a.App, cmd)
	cmd.Flags().StringVar(&avatar, "avatar", "", "https URL of the webhook's avatar")
	cmd.Flags().StringVar(&format, "format", "",
		"format of the payloads: slack (the default), or mattermost for Markdown with typed mentions")
	return cmd
}

func (a *app) takeOverWebhookCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "take-over ROOM ID", Short: "Give an incoming webhook a new creator and URL",
		Long: `Take over a webhook, such as one that has stopped, and print its new URL. It keeps its
name and avatar, and gets a new ID. The old URL is revoked. Without --as, the webhook
then depends on no user.`,
		Example: "  edge-node rooms webhooks take-over ops 7KQ2M4XW5ZB3N6RD",
		Args:    cli.RequireArgs("ROOM", "ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[1] == "" {
				return cli.Usagef("invalid ID: must not be empty")
			}
			return a.createWebhook(cmd, &u, admin.CreateIncomingWebhookArgs{Room: args[0], Replace: args[1]})
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}

// createWebhook prints the URL of a new webhook.
func (a *app) createWebhook(cmd *cobra.Command, u *cli.UserFlags, args admin.CreateIncomingWebhookArgs) error {
	mesh, err := a.LoadContext()
	if err != nil {
		return err
	}
	created, err := callAsActor(cmd, a, u, admin.CreateIncomingWebhook, args)
	if err != nil {
		return err
	}
	url := cli.HTTPSURL(cmp.Or(mesh.ClientAddr, mesh.Nodes[0].Addr)) + created.Path
	if a.JSON {
		return a.PrintJSON(struct {
			admin.IncomingWebhook
			URL string `json:"url"`
		}{created, url})
	}
	_, err = fmt.Fprintln(a.Stdout, url)
	return err
}

func (a *app) deleteWebhookCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "delete ROOM ID", Short: "Revoke an incoming webhook",
		Long:    "Revoke the URL of an incoming webhook. Its messages stay.",
		Example: "  edge-node rooms webhooks delete ops 7KQ2M4XW5ZB3N6RD",
		Args:    cli.RequireArgs("ROOM", "ID"),
		RunE: func(cmd *cobra.Command, args []string) error {
			deleted, err := callAsActor(cmd, a, &u, admin.DeleteIncomingWebhook, admin.DeleteIncomingWebhookArgs{Room: args[0], ID: args[1]})
			switch {
			case err != nil:
				return err
			case !deleted:
				return wire.Errorf(wire.CodeNotFound, "room %q has no incoming webhook %q", args[0], args[1])
			case a.JSON:
				return a.PrintJSON(map[string]string{"deleted": args[1]})
			}
			_, err = fmt.Fprintln(a.Stdout, "Revoked the webhook", args[1])
			return err
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}
