package appcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

func (a *app) issuersCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "issuers", Short: "Identity providers that sign in the users of an app",
		Long: `Issuers are identity providers whose tokens sign in the users of an app, beside those
that its own keys have signed. A token of one is a JWT signed with RS256, ES256 or
EdDSA by a key of the issuer's key set (JWKS, RFC 7517), which each node fetches and
keeps. Its sub is the user; whatever else it says grants nothing.

A node that cannot reach an issuer goes on with the key set that it has, for as long
as key_set_life in its configuration says.`,
		Example: "  edge-node apps issuers list demo\n  edge-node apps issuers put demo https://login.example.com https://login.example.com/jwks.json --audience chat",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.issuersListCommand(), a.issuersPutCommand(), a.issuersDeleteCommand())
	for _, c := range cmd.Commands() {
		c.ValidArgsFunction = a.completeApp
	}
	return cmd
}

// completeApp completes the first argument with the apps of the context.
func (a *app) completeApp(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
	if len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	return a.CompleteFromContext(cli.AppsOf)(cmd, args, typed)
}

func (a *app) issuersListCommand() *cobra.Command {
	return &cobra.Command{
		Use: "list APP", Short: "List the issuers of an app, and how fresh their keys are",
		Long: `List the issuers of an app, and how long ago the node that answers fetched their key
sets. If it cannot fetch one now, the reason is there too; --data asks another node.`,
		Example: "  edge-node apps issuers list demo\n  edge-node apps issuers list demo --json",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.issuers(cmd.Context(), admin.Issuers.Query(admin.IssuersArgs{App: args[0]}))
		},
	}
}

func (a *app) issuersPutCommand() *cobra.Command {
	var audiences []string
	cmd := &cobra.Command{
		Use: "put APP ISSUER KEYSET", Short: "Add an issuer, or replace the one of this URL",
		Long: `Add an issuer, or replace the one of this URL. ISSUER is the iss of its tokens to the
letter, and KEYSET the URL of its key set: the issuer and the jwks_uri in its
/.well-known/openid-configuration, if it has one. The key set must be at https://, or on
the node's own machine.

With --audience a token must name one of these in its aud. Without it every token of
the issuer lets in, also one that was made for another service.`,
		Example: `  edge-node apps issuers put demo https://login.example.com https://login.example.com/jwks.json --audience chat
  edge-node apps issuers put demo http://127.0.0.1:8080 http://127.0.0.1:8080/jwks.json`,
		Args: cli.RequireArgs("APP", "ISSUER", "KEYSET"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.issuers(cmd.Context(), admin.PutIssuer.Query(admin.PutIssuerArgs{ID: rand.Text(), App: args[0], Issuer: args[1], KeySet: args[2], Audiences: audiences}))
		},
	}
	cmd.Flags().StringSliceVar(&audiences, "audience", nil, "audiences of which a token must name one, such as chat,web")
	cli.Must(cmd.RegisterFlagCompletionFunc("audience", cobra.NoFileCompletions))
	return cmd
}

func (a *app) issuersDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete APP ISSUER", Short: "Take an issuer from an app",
		Long: `Take an issuer from an app. Its tokens let in nobody any more; sessions that are open
go on until their tokens expire.`,
		Example: "  edge-node apps issuers delete demo https://login.example.com",
		Args:    cli.RequireArgs("APP", "ISSUER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.issuers(cmd.Context(), admin.DeleteIssuer.Query(admin.DeleteIssuerArgs{ID: rand.Text(), App: args[0], Issuer: args[1]}))
		},
	}
}

// issuers asks something whose answer is the issuers of an app, and shows them.
func (a *app) issuers(ctx context.Context, q *wire.Query) error {
	answer, err := a.Query(ctx, q)
	if err != nil {
		return err
	}
	return cli.ShowTable(a.App, answer, "ISSUER KEYSET AUDIENCES FETCHED", func(i starling.IssuerInfo) []any {
		fetched := "not yet"
		if i.FetchedMs > 0 {
			fetched = cli.FormatAgo(time.Since(time.UnixMilli(i.FetchedMs))) + " ago"
		}
		if i.Failure != "" {
			fetched += ", and not now: " + i.Failure
		}
		return []any{i.Issuer, i.KeySet, cmp.Or(strings.Join(i.Audiences, ","), "(any)"), fetched}
	})
}
