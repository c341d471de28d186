package appcmd

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/wire"
)

func (a *app) appsShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show [APP]", Short: "Show what apps have set for their people",
		Long: `Show what an app has set for its people, or all apps: for how long they may edit and take
back what they have said, for how long that is kept, and who may come in with how many devices.`,
		Example: "  edge-node apps show\n  edge-node apps show demo --json",
		Args:    cli.AtMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			answer, err := a.settingsOf(cmd.Context(), args)
			if err != nil {
				return err
			}
			return a.showSettings(answer)
		},
	}
}

const appsSetLong = `Set what an app wants of its people. What no flag names stays as it is. Nodes hear of it
within moments.

--edit and --recall are for how long people may edit and take back what they have said,
such as 15m, or forever. Moderators take back at any time, and servers do both.

--keep is for how long what is said is kept, and --keep-messages how many of the last messages
of a room are; a room may say otherwise by its settings keep_s and keep_messages, and keeps
everything while it has the setting hold.

With --devices kind a user has one phone, one browser and so on, by how the name of the
device begins, up to a colon; with one a single device. The one that came last stays.

With --guests who has no token may come in. Guests are called guest- and something new
each time. They read and speak in rooms where outsiders may, and nothing else: they
join no rooms and make none.

With --origins only web pages of these may come in as the app's; '' lets in all again.

With --sealed what is said has to be encrypted on all disks: a node that has no content
key of the app takes none of it, and says so. See edge-node apps content-key.`

func (a *app) appsSetCommand() *cobra.Command {
	var edit, recall, keep, devices, origins string
	var guests, sealed, chatPage bool
	var messages uint32
	cmd := &cobra.Command{
		Use: "set APP", Short: "Set what people of an app may do, and for how long what they say is kept",
		Long:    appsSetLong,
		Example: "  edge-node apps set demo --edit 15m --recall forever\n  edge-node apps set demo --guests\n  edge-node apps set demo --guests=false",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var settings []string
			for _, f := range []struct{ name, value string }{{"edit", edit}, {"recall", recall}, {"keep", keep}} {
				if !cmd.Flags().Changed(f.name) {
					continue
				}
				seconds, err := secondsOf(f.value)
				if err != nil {
					return cli.Usagef("--%s is %q: %v", f.name, f.value, err)
				}
				settings = append(settings, fmt.Sprintf("%s=%d", f.name, seconds))
			}
			for _, f := range []struct{ name, arg string }{
				{"keep-messages", fmt.Sprintf("keep_messages=%d", messages)}, {"guests", "guests=" + yesNo(guests)},
				{"sealed", "sealed=" + yesNo(sealed)}, {"devices", "devices=" + devices}, {"origins", "origins=" + origins},
				{"chat-page", "chat_page=" + yesNo(chatPage)},
			} {
				if cmd.Flags().Changed(f.name) {
					settings = append(settings, f.arg)
				}
			}
			if len(settings) == 0 {
				return cli.Usagef("what is to be set? Name --edit, --recall, --keep, --keep-messages, --devices, --guests, --origins or --sealed")
			}
			answer, err := a.Query(cmd.Context(), admin.SetApp.Query(admin.SetAppArgs{ID: rand.Text(), App: args[0], Settings: settings}))
			if err != nil {
				return err
			}
			return a.showSettings(answer)
		},
	}
	cmd.Flags().StringVar(&edit, "edit", forever, "for how long people may edit what they have said")
	cmd.Flags().StringVar(&recall, "recall", "2m", "for how long they may take it back")
	cmd.Flags().StringVar(&keep, "keep", forever, "for how long what is said is kept")
	cmd.Flags().Uint32Var(&messages, "keep-messages", 0, "how many of the last messages of a room are kept; 0 = all")
	cmd.Flags().StringVar(&devices, "devices", "any", "how many devices of a user may be connected: any, one of a kind, or one")
	cli.Must(cmd.RegisterFlagCompletionFunc("devices", cobra.FixedCompletions([]string{"any", "kind", "one"}, cobra.ShellCompDirectiveNoFileComp)))
	cmd.Flags().StringVar(&origins, "origins", "", "web pages that may come in, such as https://app.example.org,http://localhost:3000; default all")
	cmd.Flags().BoolVar(&chatPage, "chat-page", false, "serve the chat page for this app at /chat/APP/ on every node")
	cmd.Flags().BoolVar(&sealed, "sealed", false, "refuse what is said at nodes that have no key to encrypt it with")
	cmd.Flags().BoolVar(&guests, "guests", false, "let in who has no token, with the rights of an outsider")
	return cmd
}

// forever is how people say it; the mesh says 0.
const forever = "forever"

// secondsOf reads for how long something may be done.
func secondsOf(text string) (uint32, error) {
	if text == forever {
		return 0, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < time.Second || d/time.Second >= 1<<32-1 {
		return 0, fmt.Errorf("say a time of at least 1s, such as 15m, or %s", forever)
	}
	return uint32(d / time.Second), nil
}

func orAll(messages uint32) any {
	if messages == 0 {
		return "all"
	}
	return messages
}

func yesNo(yes bool) string {
	if yes {
		return "yes"
	}
	return "no"
}

// settingsOf asks what an app has set, or all apps.
func (a *app) settingsOf(ctx context.Context, apps []string) ([]byte, error) {
	return ofApps(ctx, a, admin.ShowApps, func(last admin.AppInfo) admin.ShowAppsArgs {
		return admin.ShowAppsArgs{App: strings.Join(apps, ""), After: last.App}
	})
}

// ofApps asks something about an app, or about all, page after page. after returns the
// arguments for the page that follows a row; for the first page the row is zero.
func ofApps[A, T any](ctx context.Context, a *app, op admin.Op[A, []T], after func(last T) A) ([]byte, error) {
	all := []T{}
	err := a.AsOperator(ctx, func(ctx context.Context, c *client.Client) error {
		for last := *new(T); ; last = all[len(all)-1] {
			answer, err := cli.SendQuery(ctx, c, op.Query(after(last)))
			if err != nil {
				return err
			}
			page, err := op.Decode(answer)
			if err != nil {
				return fmt.Errorf("the node's answer is no list of apps: %w", err)
			}
			all = append(all, page...)
			if len(answer) < wire.ClientFrame/2 || len(page) == 0 {
				return nil // a page that others follow is full
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return json.Marshal(all)
}

// showSettings shows what apps have set.
func (a *app) showSettings(answer []byte) error {
	long := func(seconds uint32) string {
		if seconds == 0 {
			return forever
		}
		return (time.Duration(seconds) * time.Second).String()
	}
	return cli.ShowTable(a.App, answer, "APP OPEN EDIT RECALL GUESTS KEEP MESSAGES DEVICES", func(i starling.AppInfo) []any {
		return []any{i.App, yesNo(i.Open), long(i.EditS), long(i.RecallS), yesNo(i.Guests), long(i.KeepS), orAll(i.KeepMessages), i.Devices}
	})
}

func (a *app) keysOfAppCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "keys", Short: "Keys that sign the tokens of an app, and what these may do",
		Long: `Keys sign the tokens of an app. What a key has no scope for, none of its tokens may do,
whatever it says: so give a server a key that can do no more than it has to.

  read     follow and read rooms
  send     say something, and change what was said
  manage   make rooms, and say who is in them with which role
  act_as   speak for any user of the app

A key of the app starling with the scope read alone lets a program look at the mesh, and
change nothing.`,
		Example: "  edge-node apps keys list demo\n  edge-node apps keys create demo search-indexer --scopes read,act_as",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	list := &cobra.Command{
		Use: "list APP", Short: "List the keys of an app", Long: "List the keys of an app with their scopes. Their secrets are told to nobody again.",
		Example: "  edge-node apps keys list demo", Args: cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.keys(cmd.Context(), admin.AppKeys.Query(admin.AppArgs{App: args[0]}))
		},
	}
	var scopes []string
	create := &cobra.Command{
		Use: "create APP KEY", Short: "Make a key, and show its secret this once",
		Long: `Make a key, and show its secret this once: a text that signs tokens as it is. KEY is its name, unique in the
mesh: the kid in the header of the tokens that it signs.`,
		Example: "  edge-node apps keys create demo backend\n  edge-node apps keys create demo search-indexer --scopes read,act_as --json",
		Args:    cli.RequireArgs("APP", "KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.keys(cmd.Context(), admin.PutAppKey.Query(admin.PutAppKeyArgs{ID: rand.Text(), App: args[0], Key: args[1], Scopes: scopes}))
		},
	}
	create.Flags().StringSliceVar(&scopes, "scopes", nil, "what its tokens may do at most: "+strings.Join(grant.Scopes, ", ")+" (default: all)")
	cli.Must(create.RegisterFlagCompletionFunc("scopes", cobra.FixedCompletions(grant.Scopes, cobra.ShellCompDirectiveNoFileComp)))
	remove := &cobra.Command{
		Use: "delete APP KEY", Short: "Take a key from an app",
		Long: `Take a key from an app. Its tokens let in nobody any more; sessions that are open go on
until their tokens expire.`,
		Example: "  edge-node apps keys delete demo search-indexer", Args: cli.RequireArgs("APP", "KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.keys(cmd.Context(), admin.DeleteAppKey.Query(admin.DeleteAppKeyArgs{ID: rand.Text(), App: args[0], Key: args[1]}))
		},
	}
	cmd.AddCommand(list, create, remove)
	return cmd
}

// keys asks something whose answer is keys of an app, and shows them.
func (a *app) keys(ctx context.Context, q *wire.Query) error {
	answer, err := a.Query(ctx, q)
	if err != nil {
		return err
	}
	return cli.ShowTable(a.App, answer, "KEY SCOPES SECRET", func(k starling.KeyInfo) []any {
		secret := k.Secret
		if secret == "" {
			secret = "(not shown again)"
		}
		return []any{k.ID, strings.Join(k.Scopes, ","), secret}
	})
}
