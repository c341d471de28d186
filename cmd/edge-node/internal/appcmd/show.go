package appcmd

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
)

func (a *app) appsListCommand() *cobra.Command {
	show := a.appsShowCommand() // without an argument, it lists all apps
	return &cobra.Command{
		Use: "list", Short: "List all apps",
		Long:    "List all apps with their main settings.",
		Example: "  edge-node apps list\n  edge-node apps list --json",
		Args:    cli.NoArgs, RunE: show.RunE,
	}
}

// itemCommand describes a show command for one item of an app.
type itemCommand[A, T any] struct {
	kind    string // such as "webhook"
	arg     string // the argument that names the item
	example string
	list    admin.Op[A, []T]
	args    func(app string) A
	match   func(item T, name string) bool
}

func (c itemCommand[A, T]) command(a *app) *cobra.Command {
	return &cobra.Command{
		Use: "show APP " + c.arg, Short: fmt.Sprintf("Show one %s of an app", c.kind),
		Long:    fmt.Sprintf("Show all settings of one %s of an app.", c.kind),
		Example: "  edge-node " + c.example,
		Args:    cli.RequireArgs("APP", c.arg),
		RunE: func(cmd *cobra.Command, args []string) error {
			items, err := cli.CallOp(cmd.Context(), a.App, c.list, c.args(args[0]))
			if err != nil {
				return err
			}
			return cli.PrintMatch(a.App, items, c.kind, args[1], func(item T) bool { return c.match(item, args[1]) })
		},
	}
}

func appArgs(app string) admin.AppArgs { return admin.AppArgs{App: app} }

func (a *app) webhooksShowCommand() *cobra.Command {
	return itemCommand[admin.AppArgs, admin.HookInfo]{
		kind: "webhook", arg: "NAME", example: "webhooks show demo backend", list: admin.Hooks, args: appArgs,
		match: func(h admin.HookInfo, name string) bool { return h.Name == name && h.Kind != directory.Filter },
	}.command(a)
}

func (a *app) filtersShowCommand() *cobra.Command {
	return itemCommand[admin.AppArgs, admin.HookInfo]{
		kind: "filter", arg: "NAME", example: "apps filters show demo spam", list: admin.Hooks, args: appArgs,
		match: func(h admin.HookInfo, name string) bool { return h.Name == name && h.Kind == directory.Filter },
	}.command(a)
}

func (a *app) keysShowCommand() *cobra.Command {
	return itemCommand[admin.AppArgs, admin.KeyInfo]{
		kind: "key", arg: "KEY", example: "apps keys show demo search-indexer", list: admin.AppKeys, args: appArgs,
		match: func(k admin.KeyInfo, id string) bool { return k.ID == id },
	}.command(a)
}

func (a *app) issuersShowCommand() *cobra.Command {
	return itemCommand[admin.IssuersArgs, admin.IssuerInfo]{
		kind: "issuer", arg: "ISSUER", example: "apps issuers show demo https://id.example.org", list: admin.Issuers,
		args:  func(app string) admin.IssuersArgs { return admin.IssuersArgs{App: app} },
		match: func(i admin.IssuerInfo, issuer string) bool { return i.Issuer == issuer },
	}.command(a)
}

func (a *app) rulesShowCommand() *cobra.Command {
	return itemCommand[admin.RulesArgs, admin.RuleInfo]{
		kind: "placement rule", arg: "PATTERN", example: "apps rules show demo 'eu/*'", list: admin.Rules,
		args:  func(app string) admin.RulesArgs { return admin.RulesArgs{App: app} },
		match: func(r admin.RuleInfo, pattern string) bool { return r.Pattern == pattern },
	}.command(a)
}
