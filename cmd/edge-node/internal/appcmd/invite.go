package appcmd

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) inviteCommand() *cobra.Command {
	var request admin.CreateInvitationArgs
	var valid time.Duration
	var qr, asAdmin bool
	var address string
	var channels []string
	cmd := &cobra.Command{
		Use: "invite APP USER...", Short: "Print invitations that keep a device signed in to an app's chat page",
		Long: `Print one link for each user, in order. A link signs one device in, which then stays
signed in. Keep it secret until it is used.

--email mails the link through the app's relay instead of printing it. Accepting it
verifies the address, and replaces the user's earlier one.

On a node of a site, or with --site, the site becomes the users' home, so that they stay
signed in while it is offline.

--admin makes the users administrators; see "edge-node apps admins". An app's first one
also becomes the owner of the default rooms that do not exist yet. If the app has no
default rooms, the channel "general" becomes one.`,
		Example: "  edge-node apps invite myapp alice bob --data ./node\n  edge-node apps invite myapp alice --admin\n  edge-node apps invite myapp carol --name 'Carol Diaz' --qr" +
			"\n  edge-node apps invite myapp dan --email dan@example.org",
		Args: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) < 2:
				return cli.Usagef("give an app and at least one user: edge-node apps invite APP USER")
			case request.Name != "" && len(args) > 2:
				return cli.Usagef("--name needs exactly one user")
			case address != "" && (len(args) > 2 || qr || request.Origin != ""):
				return cli.Usagef("--email needs exactly one user, and neither --qr nor --url")
			case request.Home != "" && request.Origin == "" && address == "":
				return cli.Usagef("--site needs --url with the address at which browsers reach the site")
			case cmd.Flags().Changed("external") && (asAdmin || len(channels) == 0):
				return cli.Usagef("--external needs at least one channel, and excludes --admin")
			case valid < time.Second:
				return cli.Usagef("invalid --valid %v: must be at least 1s", valid)
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			request.App, request.ValidS = args[0], uint32(min(valid/time.Second, math.MaxUint32))
			if err := a.completeInvitation(cmd.Context(), &request); err != nil {
				return err
			}
			if err := a.makeExternal(cmd.Context(), args[0], args[1:], channels); err != nil {
				return err
			}
			if address != "" {
				request.User = args[1]
				return a.mailInvitation(cmd.Context(), request, address, asAdmin)
			}
			for _, request.User = range args[1:] {
				if err := a.printInvitation(cmd.Context(), request, qr, asAdmin); err != nil {
					return fmt.Errorf("cannot invite %q: %w", request.User, err)
				}
			}
			return nil
		},
	}
	cmd.Flags().StringVar(&request.Name, "name", "", "display name to give the user")
	cmd.Flags().StringVar(&request.Home, "site", "", "site that becomes the users' home (default: the site of the node, if any)")
	cmd.Flags().StringVar(&request.Origin, "url", "", "URL at which browsers reach the cluster (default: the address that a node advertises to clients)")
	cmd.Flags().DurationVar(&valid, "valid", 7*24*time.Hour, "time in which a link can be used, at most 720h")
	cmd.Flags().StringVar(&address, "email", "", "address to which the link is mailed")
	cmd.Flags().StringSliceVar(&channels, "external", nil,
		"first make the users external, with these channels; see apps external")
	cmd.Flags().BoolVar(&qr, "qr", false, "also print each link as a QR code")
	cmd.Flags().BoolVar(&asAdmin, "admin", false, "make the users administrators of the team")
	return cmd
}

// completeInvitation fills in the defaults of --url and --site.
func (a *app) completeInvitation(ctx context.Context, request *admin.CreateInvitationArgs) error {
	mesh, err := a.LoadContext()
	if err != nil {
		return err
	}
	request.Origin = cmp.Or(request.Origin, cli.HTTPSURL(cmp.Or(mesh.ClientAddr, mesh.Nodes[0].Addr)))
	if request.Home == "" {
		request.Home, err = a.homeOfLinks(ctx, request.App, "", "")
	}
	return err
}

func (a *app) printInvitation(ctx context.Context, request admin.CreateInvitationArgs, qr, asAdmin bool) error {
	invitation, err := cli.CallOp(ctx, a.App, admin.CreateInvitation, request)
	if err == nil && asAdmin { // after the invitation, which sets the user's home
		err = a.addInvitedAdmin(ctx, request.App, request.User)
	}
	switch {
	case err != nil:
		return err
	case a.JSON:
		return a.PrintJSON(invitation)
	case qr:
		fmt.Fprintf(a.Stdout, "\n%s:\n", cli.Printable(request.User))
		if err := cli.PrintQRCode(a.Stdout, invitation.URL); err != nil {
			return err
		}
	}
	_, err = fmt.Fprintln(a.Stdout, invitation.URL)
	return err
}

func (a *app) mailInvitation(ctx context.Context, r admin.CreateInvitationArgs, address string, asAdmin bool) error {
	mailed, err := cli.CallOp(ctx, a.App, admin.MailInvitation, admin.MailInvitationArgs{
		App: r.App, User: r.User, ValidS: r.ValidS, Address: address, Home: r.Home, Name: r.Name,
	})
	if err == nil && asAdmin {
		err = a.addInvitedAdmin(ctx, r.App, r.User)
	}
	switch {
	case err != nil:
		return fmt.Errorf("cannot invite %q: %w", r.User, err)
	case a.JSON:
		return a.PrintJSON(mailed)
	}
	_, err = fmt.Fprintf(a.Stdout, "Mailed an invitation for %s to %s.\n",
		cli.Printable(r.User), cli.Printable(mailed.Address))
	return err
}
