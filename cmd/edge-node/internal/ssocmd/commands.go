// Package ssocmd implements the command sso, which sets up single sign-on.
package ssocmd

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
)

// app adds the commands of this package to the shared state.
type app struct {
	*cli.App
	chat    string
	console bool
}

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{App: shared}
	cmd := &cobra.Command{
		Use: "sso", GroupID: cli.GroupMesh, Short: "Set up single sign-on for the web chat and the console",
		Long:    "Let people sign in to an app's web chat, or to the console, through an OpenID Connect\nprovider.",
		Example: "  edge-node sso show --app demo",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.putCommand(), a.tryCommand(), a.showCommand(), a.transferCommand(), a.releaseCommand(), a.deleteCommand())
	for _, c := range cmd.Commands() {
		c.Flags().StringVar(&a.chat, "app", "", "the login of this app's web chat")
		c.Flags().BoolVar(&a.console, "console", false, "the login of the console")
		cli.Must(c.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
		c.PreRunE = func(*cobra.Command, []string) error {
			if a.console == (a.chat != "") || a.chat == directory.SystemApp {
				return cli.Usagef("pass either --app APP for a web chat, or --console")
			}
			return nil
		}
	}
	return []*cobra.Command{cmd}
}

// target returns the app whose login the flags name.
func (a *app) target() string {
	if a.console {
		return directory.SystemApp
	}
	return a.chat
}

func (a *app) showCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show", Short: "Show the settings of a login",
		Long:    "Show the settings of a login, without its client secret.",
		Example: "  edge-node sso show --console",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			info, err := cli.CallOp(cmd.Context(), a.App, admin.SSO, admin.SSOArgs{App: a.target()})
			if err != nil {
				return err
			}
			return a.print(info)
		},
	}
}

func (a *app) tryCommand() *cobra.Command {
	return &cobra.Command{
		Use: "try", Short: "Print a link to a trial login",
		Long: `Print a link that works for 30 minutes. Whoever opens it logs in at the provider, and then
sees the claims received, the outcome of each rule and the user that they would be.
Nobody is signed in. The link uses the first --url of the login.`,
		Example: "  edge-node sso try --app demo",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			link, err := cli.CallOp(cmd.Context(), a.App, admin.TrySSO, admin.SSOArgs{App: a.target()})
			if err != nil {
				return err
			}
			return a.report(map[string]string{"url": link}, cli.Printable(link))
		},
	}
}

// report prints a result as JSON or as a line of text.
func (a *app) report(result any, line string) error {
	if a.JSON {
		return a.PrintJSON(result)
	}
	_, err := fmt.Fprintln(a.Stdout, line)
	return err
}

func (a *app) deleteCommand() *cobra.Command {
	return &cobra.Command{
		Use: "delete", Short: "Remove a login",
		Long:    "Remove a login. Its console sessions end at once, and its chat devices within 21 minutes.",
		Example: "  edge-node sso delete --app demo",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := cli.CallOp(cmd.Context(), a.App, admin.DeleteSSO, admin.SSOArgs{App: a.target()})
			if err != nil {
				return err
			}
			return a.report(map[string]bool{"deleted": true}, "single sign-on is removed")
		},
	}
}

func (a *app) print(info admin.SSOInfo) error {
	for _, warning := range info.Warnings {
		a.Warn(warning)
	}
	if a.JSON {
		return a.PrintJSON(info)
	}
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	row := func(name, value string) {
		if value != "" {
			fmt.Fprintf(w, "%s\t%s\n", name, cli.Printable(value))
		}
	}
	row("issuer", info.Issuer)
	row("client ID", info.ClientID)
	row("scopes", strings.Join(info.Scopes, ","))
	row("prompt", info.Prompt)
	row("user claim", info.UserClaim)
	row("name claim", info.NameClaim)
	row("home claim", info.HomeClaim)
	for _, m := range info.Allow {
		row("allow", m.Claim+"="+m.Value)
	}
	for _, r := range info.Roles {
		row("role", strings.TrimSuffix(r.Role+"@"+r.App, "@")+":"+r.Claim+"="+r.Value)
	}
	if a.console && len(info.Roles) == 0 {
		row("role", "none, so nobody can sign in (see --role)")
	}
	if !a.console {
		if info.Everyone {
			row("allow", allowEveryone)
		} else if len(info.Allow) == 0 {
			row("allow", "only the app's existing users (see --allow)")
		}
		row("site grace", fmt.Sprintf("%.6gh", float64(info.SiteGraceSeconds)/3600))
		outageGrace := cmp.Or(info.OutageGraceSeconds, admin.DefaultSSOOutageGrace)
		row("outage grace", fmt.Sprintf("%.6gh", float64(outageGrace)/3600))
	}
	for _, uri := range info.RedirectURIs {
		row("redirect URI", uri)
	}
	return w.Flush()
}
