// Package consolecmd implements the command console, which signs people in to the admin console.
package consolecmd

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/gateway/console"
)

// app adds the commands of this package to the shared state.
type app struct{ *cli.App }

// Commands returns the top-level commands of this package.
func Commands(shared *cli.App) []*cobra.Command {
	a := &app{shared}
	cmd := a.linkCommand()
	cmd.AddCommand(a.revokeCommand())
	return []*cobra.Command{cmd}
}

func (a *app) linkCommand() *cobra.Command {
	var args admin.ConsoleLinkArgs
	var base string
	roles := []string{admin.ConsoleRoleAdmin, admin.ConsoleRoleModerator, admin.ConsoleRoleReadOnly}
	cmd := &cobra.Command{
		Use: "console", GroupID: cli.GroupMesh, Short: "Print a link that signs in to the admin console",
		Long: `Print a link that signs in to the admin console. It works once, within 10 minutes, at
any node of the cluster. The session ends after 12 hours, or after an hour without use.

Without --app, the session is an operator's: it can change everything. With --app, it
can only administer that app. --role limits it further: a moderator reads the app's
rooms and reports, deletes messages, and mutes, removes, bans and suspends users. A
read-only session sees the same pages as an administrator, and changes nothing.`,
		Example: "  edge-node console --data ./node\n  edge-node console --app shop --name maria --role moderator --url https://chat.example.com",
		Args:    cli.NoSubcommand,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if u, err := url.Parse(base); base != "" && (err != nil || u.Scheme != "https" || u.Host == "" || strings.Trim(u.Path, "/") != "") {
				return cli.Usagef("invalid --url %q: use https://HOST or https://HOST:PORT", base)
			}
			if cmd.Flags().Changed("role") && !slices.Contains(roles, args.Role) {
				return cli.Usagef("invalid --role %q: use one of %s", args.Role, strings.Join(roles, ", "))
			}
			if args.Role == admin.ConsoleRoleModerator && args.App == "" {
				return cli.Usagef("--role moderator requires --app")
			}
			args.Name = cmp.Or(args.Name, os.Getenv("USER"), os.Getenv("USERNAME"), "operator")
			return a.printLink(cmd.Context(), strings.TrimRight(base, "/"), args)
		},
	}
	cmd.Flags().StringVar(&args.App, "app", "", "limit the session to this app")
	cmd.Flags().StringVar(&args.Name, "name", "", "name of the person in the audit log (default: your login name)")
	cmd.Flags().StringVar(&base, "url", "", "URL at which browsers reach the cluster (default: the address that a node advertises to clients)")
	cmd.Flags().StringVar(&args.Role, "role", "", "admin, moderator or read-only (default: admin)")
	cli.Must(cmd.RegisterFlagCompletionFunc("role", cobra.FixedCompletions(roles, cobra.ShellCompDirectiveNoFileComp)))
	cli.Must(cmd.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
	cli.Must(cmd.RegisterFlagCompletionFunc("name", cobra.NoFileCompletions))
	cli.Must(cmd.RegisterFlagCompletionFunc("url", cobra.NoFileCompletions))
	return cmd
}

// printLink puts the code in the fragment, which browsers do not send to servers or proxies.
func (a *app) printLink(ctx context.Context, base string, args admin.ConsoleLinkArgs) error {
	link, err := cli.CallOp(ctx, a.App, admin.ConsoleLink, args)
	if err != nil {
		return err
	}
	if base == "" {
		mesh, err := a.LoadContext()
		if err != nil {
			return err
		}
		base = cli.HTTPSURL(cmp.Or(mesh.ClientAddr, mesh.Nodes[0].Addr))
	}
	address := base + console.Path + "#code=" + link.Code
	if a.JSON {
		return a.PrintJSON(map[string]any{"url": address, "name": args.Name, "expires": time.UnixMilli(link.Expires).Unix()})
	}
	_, err = fmt.Fprintln(a.Stdout, address)
	return err
}

func (a *app) revokeCommand() *cobra.Command {
	return &cobra.Command{
		Use: "revoke NAME", Short: "End a person's console sessions",
		Long:    "End all console sessions with this name, and invalidate its unused links.",
		Example: "  edge-node console revoke maria",
		Args:    cli.RequireArgs("NAME"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if _, err := cli.CallOp(cmd.Context(), a.App, admin.ConsoleRevoke, admin.ConsoleRevokeArgs{Name: args[0]}); err != nil {
				return err
			}
			if a.JSON {
				return a.PrintJSON(map[string]string{"revoked": args[0]})
			}
			_, err := fmt.Fprintf(a.Stdout, "ended the console sessions of %s\n", cli.Printable(args[0]))
			return err
		},
	}
}
