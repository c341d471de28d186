package appcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

func (a *app) issuersCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "issuers", Short: "Manage external identity providers",
		Long: `Manage the identity providers (issuers) whose tokens authenticate an app's users. Tokens
signed with the app's own keys keep working.

An issuer's token is a JWT signed with EdDSA or an RS, PS or ES algorithm, such as
RS256. It may be valid for up to 30 days. Each node fetches and caches the issuer's key
set (JWKS, RFC 7517). The "sub" claim is the user ID; other claims grant no permissions.

If an issuer is unreachable, a node uses the cached key set for the time that its
key_set_life setting allows.`,
		Example: "  edge-node apps issuers list demo\n  edge-node apps issuers put demo https://login.example.com https://login.example.com/jwks.json --audience chat",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.issuersListCommand(), a.issuersShowCommand(), a.issuersPutCommand(), a.issuersDeleteCommand())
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
		Use: "list APP", Short: "List the issuers of an app",
		Long: `List the issuers of an app. FETCHED shows when the responding node last fetched each key
set, and any fetch error. Use --data to query a specific node.`,
		Example: "  edge-node apps issuers list demo\n  edge-node apps issuers list demo --json",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.issuers(cmd.Context(), admin.Issuers.Query(admin.IssuersArgs{App: args[0]}))
		},
	}
}

func (a *app) issuersPutCommand() *cobra.Command {
	var audiences []string
	var claim string
	var keeper *cli.Keeper
	cmd := &cobra.Command{
		Use: "put APP ISSUER KEYSET", Short: "Add or change an issuer",
		Long: `Add an issuer, or change the issuer with the same URL. That keeps the flags that you omit.

ISSUER must exactly match the "iss" claim of the tokens. KEYSET is the URL of the key
set; it must use HTTPS unless it is on the node's own machine. For OpenID Connect, use
"issuer" and "jwks_uri" from /.well-known/openid-configuration.

An issuer needs --audience: a token's "aud" claim must contain one of the given values.
If the tokens have no "aud", name another claim with --audience-claim.`,
		Example: `  edge-node apps issuers put demo https://login.example.com https://login.example.com/jwks.json --audience chat
  edge-node apps issuers put demo http://127.0.0.1:8080 http://127.0.0.1:8080/jwks.json --audience web,ios`,
		Args: cli.RequireArgs("APP", "ISSUER", "KEYSET"),
		RunE: func(cmd *cobra.Command, args []string) error {
			stored, err := cli.CallOp(cmd.Context(), a.App, admin.Issuers, admin.IssuersArgs{App: args[0]})
			if err != nil {
				return err
			}
			if i := slices.IndexFunc(stored, func(i admin.IssuerInfo) bool { return i.Issuer == args[1] }); i >= 0 {
				cli.Keep(keeper, "audience", &audiences, stored[i].Audiences)
				cli.Keep(keeper, "audience-claim", &claim, stored[i].AudienceClaim)
				keeper.Report(a.App)
			}
			if claim != "" {
				put := admin.PutIssuerWithClaimArgs{ID: rand.Text(), App: args[0], Issuer: args[1], KeySet: args[2], AudienceClaim: claim, Audiences: audiences}
				return a.issuers(cmd.Context(), admin.PutIssuerWithClaim.Query(put))
			}
			return a.issuers(cmd.Context(), admin.PutIssuer.Query(admin.PutIssuerArgs{ID: rand.Text(), App: args[0], Issuer: args[1], KeySet: args[2], Audiences: audiences}))
		},
	}
	cmd.Flags().StringSliceVar(&audiences, "audience", nil, `accepted values of the "aud" claim, such as chat,web`)
	cmd.Flags().StringVar(&claim, "audience-claim", "", `claim to compare with --audience instead of "aud", such as client_id`)
	cli.Must(cmd.RegisterFlagCompletionFunc("audience-claim", cobra.NoFileCompletions))
	cli.Must(cmd.RegisterFlagCompletionFunc("audience", cobra.NoFileCompletions))
	keeper = cli.NewKeeper(cmd, "audience-claim")
	return cmd
}

func (a *app) issuersDeleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete APP ISSUER", Short: "Delete an issuer",
		Long: `Delete an issuer. Its tokens are refused, and their sessions and calls end with
token_expired within 2 seconds of a node learning of the change.`,
		Example: "  edge-node apps issuers delete demo https://login.example.com",
		Args:    cli.RequireArgs("APP", "ISSUER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.issuers(cmd.Context(), admin.DeleteIssuer.Query(admin.DeleteIssuerArgs{ID: rand.Text(), App: args[0], Issuer: args[1]}))
		},
	}
}

// issuers sends a query that returns an app's issuers, and prints them.
func (a *app) issuers(ctx context.Context, q *wire.Query) error {
	answer, err := a.Query(ctx, q)
	if err != nil {
		return err
	}
	return cli.ShowTable(a.App, answer, "ISSUER KEYSET AUDIENCES FETCHED", func(i admin.IssuerInfo) []any {
		fetched := "not yet"
		if i.FetchedMs > 0 {
			fetched = cli.FormatAgo(time.Since(time.UnixMilli(i.FetchedMs))) + " ago"
		}
		if i.Failure != "" {
			fetched += ", last attempt failed: " + i.Failure
		}
		audiences := cmp.Or(strings.Join(i.Audiences, ","), "(none, so its tokens are refused)")
		if i.AudienceClaim != "" {
			audiences = i.AudienceClaim + "=" + audiences
		}
		return []any{i.Issuer, i.KeySet, audiences, fetched}
	})
}
