// Package emailcmd implements the command email, which manages an app's SMTP relay.
package emailcmd

import (
	"cmp"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/shellcmd"
)

// app adds the commands of this package to the shared state.
type app struct {
	*cli.App
	name, site string
}

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{App: shared}
	cmd := &cobra.Command{
		Use: "email", GroupID: cli.GroupMesh, Short: "Set up the SMTP relay through which an app sends email",
		Long:    "Let an app mail invitations, sign-in codes and missed messages through your SMTP relay.",
		Example: "  edge-node email show --app demo",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.setupCommand(), a.testCommand(), a.showCommand(), a.deleteCommand())
	for _, c := range cmd.Commands() {
		c.Flags().StringVar(&a.name, "app", "", "name of the app (default: the context's app)")
		cli.Must(c.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
		c.PreRunE = a.chooseApp
	}
	return []*cobra.Command{cmd}
}

func (a *app) chooseApp(*cobra.Command, []string) error {
	if a.name != "" {
		return nil
	}
	mesh, err := a.LoadContext()
	if err != nil {
		return err
	}
	a.name = mesh.App
	if a.name == "" {
		return cli.Usagef("pass --app APP")
	}
	return nil
}

func (a *app) addSiteFlag(cmd *cobra.Command, usage string) {
	cmd.Flags().StringVar(&a.site, "site", "", usage)
	cli.Must(cmd.RegisterFlagCompletionFunc("site", cobra.NoFileCompletions))
}

func (a *app) showCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show", Aliases: []string{"list"}, Short: "Show an app's relays",
		Long:    "Show the relay of an app, and those of its sites, without their passwords.",
		Example: "  edge-node email show --app demo",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			relays, err := cli.CallOp(cmd.Context(), a.App, admin.Email, admin.EmailArgs{App: a.name})
			if err != nil {
				return err
			}
			if len(relays) == 0 {
				return a.report(relays, fmt.Sprintf("app %q has no relay: add one with `%s`",
					a.name, shellcmd.Format("edge-node email setup --app %s", a.name)))
			}
			return a.printRelays(relays)
		},
	}
}

func (a *app) printRelays(relays []admin.EmailRelay) error {
	for _, r := range relays {
		if r.Revoked {
			a.Warn(fmt.Sprintf("the relay %s is off, because an operator key has leaked or a site was stolen: "+
				"change its password, and set it up again", cli.Printable(r.Relay)))
		}
	}
	if a.JSON {
		return a.PrintJSON(relays)
	}
	return cli.PrintTable(a.App, relays, "SITE\tRELAY\tSECURITY\tLOGIN\tFROM\tURL\tDELAY", func(r admin.EmailRelay) []any {
		login := cmp.Or(r.User, "-")
		if r.TokenURL != "" {
			login += " (XOAUTH2)"
		}
		return []any{
			cmp.Or(r.Site, "-"), cli.Printable(r.Relay), r.Security, cli.Printable(login), cli.Printable(r.From),
			cli.Printable(r.URL), time.Duration(r.DelaySeconds) * time.Second,
		}
	})
}

func (a *app) testCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "test ADDRESS", Short: "Send a test mail",
		Long:    "Send a test mail to ADDRESS. If that fails, show the step and the relay's answer.",
		Example: "  edge-node email test ops@example.com --app demo",
		Args:    cli.RequireArgs("ADDRESS"),
		RunE: func(cmd *cobra.Command, args []string) error {
			request := admin.TestEmailArgs{App: a.name, To: args[0], Site: a.site}
			if _, err := cli.CallOp(cmd.Context(), a.App, admin.TestEmail, request); err != nil {
				return err
			}
			return a.report(map[string]bool{"sent": true}, "sent a test mail to "+cli.Printable(args[0]))
		},
	}
	a.addSiteFlag(cmd, "send from a node of this site")
	return cmd
}

func (a *app) deleteCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "delete", Aliases: []string{"remove"}, Short: "Remove a relay",
		Long:    "Remove a relay and its password. Users keep their verified addresses.",
		Example: "  edge-node email delete --app demo",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			request := admin.DeleteEmailArgs{App: a.name, Site: a.site}
			if _, err := cli.CallOp(cmd.Context(), a.App, admin.DeleteEmail, request); err != nil {
				return err
			}
			return a.report(map[string]bool{"deleted": true}, "the relay is removed")
		},
	}
	a.addSiteFlag(cmd, "remove this site's own relay")
	return cmd
}

// report prints a result as JSON or as a line of text.
func (a *app) report(result any, line string) error {
	if a.JSON {
		return a.PrintJSON(result)
	}
	_, err := fmt.Fprintln(a.Stdout, line)
	return err
}
