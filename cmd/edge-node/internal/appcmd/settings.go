package appcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/internal/textfile"
	"github.com/starling-im/starling/wire"
)

func (a *app) appsShowCommand() *cobra.Command {
	return &cobra.Command{
		Use: "show [APP]", Short: "Show app settings",
		Long: `Show the settings of one app or all apps: the time limits for edits and deletions,
message retention, guest access and device limits.`,
		Example: "  edge-node apps show\n  edge-node apps show demo --json",
		Args:    cli.AtMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			answer, err := a.appSettings(cmd.Context(), args)
			if err != nil {
				return err
			}
			return a.showSettings(answer)
		},
	}
}

const appsSetLong = `Change the settings of an app. Settings that you omit keep their values. Changes take
effect almost immediately.

--edit and --recall limit how long users can edit and delete their messages, for example
15m or forever. Moderators can always delete messages. The app's backend can always edit
and delete them.

--keep and --keep-messages set the message retention. The room settings keep_s and
keep_messages override them. A room with the "hold" setting keeps all messages.

Restricting --guests or --origins ends the sessions that are no longer allowed. A new
--devices limit makes all users reconnect once.

--devices limits the connected devices of a user. "one" allows a single device. "kind"
allows one device of each kind, where the kind is the part of the device name before the
colon. The newest connection replaces the older one.

--guests allows connections without a token. Each guest gets a new name that starts with
"guest-". Guests can read and send in rooms that allow non-members to do so. They cannot
join or create rooms.

--guest-search says which rooms a guest's search covers: only the rooms that it has
"named", which is the default, or "all" open and live rooms.

--origins restricts browser access to the given origins. Pass '' to allow all origins.
https://*.example.org matches all subdomains. Hybrid apps have origins such as
capacitor://localhost.

--stream-unchecked applies to an app with a before_send hook, which checks only the final
text of a streamed message. By default, readers see nothing until then. With this flag
they see the text as it grows, even if the hook rejects it in the end.

--user-search says who can list and search the app's users, and read the custom fields of
their profiles: "users", only the "backend", or "auto", which means users while the app
is a team chat with its chat page on, and otherwise the backend.

--early-delivery=false shows messages only once they are committed. By default, the chat
page and the React kit show them sooner if the commit waits for a distant node. After a
failure, a reader can then have seen a message that is never stored.

--reserved-rooms with the pattern dm/* lets only the backend start direct conversations.

--sealed requires encryption at rest. A node without a content key for the app rejects
the app's messages; see "edge-node apps content-key". The app's first active key turns it
on. With --sealed=false it stays off, and nodes without a key store plain text.`

func (a *app) appsSetCommand() *cobra.Command {
	var devices, origins, reserved, userSearch, guestSearch, turnURLs, turnSecretFile string
	var guests, sealed, chatPage, streamUnchecked, lockProfiles, ignoreClaims, linkPreviews, calls, e2ee, early bool
	var messages uint32
	var team teamFlags
	cmd := &cobra.Command{
		Use: "set APP", Short: "Change app settings",
		Long:    appsSetLong,
		Example: "  edge-node apps set demo --edit 15m --recall forever\n  edge-node apps set demo --guests\n  edge-node apps set demo --guests=false",
		Args:    cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			settings, err := a.teamSettings(cmd, team)
			if err == nil {
				settings, err = withDurations(settings, cmd, "edit", "recall", "keep")
			}
			if err != nil {
				return err
			}
			for _, f := range []struct{ name, arg string }{
				{"keep-messages", fmt.Sprintf("keep_messages=%d", messages)}, {"guests", "guests=" + yesNo(guests)},
				{"sealed", "sealed=" + yesNo(sealed)}, {"devices", "devices=" + devices}, {"origins", "origins=" + origins},
				{"chat-page", "chat_page=" + yesNo(chatPage)}, {"reserved-rooms", "reserved_rooms=" + reserved},
				{"stream-unchecked", "stream_unchecked=" + yesNo(streamUnchecked)}, {"user-search", "user_search=" + userSearch},
				{"lock-profiles", "lock_profiles=" + yesNo(lockProfiles)}, {"ignore-profile-claims", "ignore_profile_claims=" + yesNo(ignoreClaims)},
				{"link-previews", "link_previews=" + yesNo(linkPreviews)}, {"calls", "calls=" + yesNo(calls)}, {"turn-urls", "turn_urls=" + turnURLs},
				{"e2ee", "e2ee=" + yesNo(e2ee)}, {"guest-search", "guest_search=" + guestSearch}, {"early-delivery", "no_early_delivery=" + yesNo(!early)},
			} {
				if cmd.Flags().Changed(f.name) {
					settings = append(settings, f.arg)
				}
			}
			if settings, err = withTURNSecret(settings, turnSecretFile); err != nil {
				return err
			}
			if len(settings) == 0 {
				return cli.Usagef("no setting given: pass --edit, --recall, --keep, --keep-messages, --devices, --guests, --guest-search, --origins, --reserved-rooms, --chat-page, --stream-unchecked, --user-search, --lock-profiles, --ignore-profile-claims, --link-previews, --calls, --e2ee, --early-delivery, --team, --default-rooms, --user-invites, --turn-urls or --sealed")
			}
			answer, err := a.Query(cmd.Context(), admin.SetApp.Query(admin.SetAppArgs{ID: rand.Text(), App: args[0], Settings: settings}))
			if err != nil {
				return err
			}
			if err := a.warnOfDefaultRooms(cmd.Context(), args[0], team.defaultRooms); err != nil {
				a.Warn("the settings are saved, but the default rooms cannot be checked: " + cli.ErrorLine(err))
			}
			return a.showSettings(answer)
		},
	}
	cmd.Flags().String("edit", forever, "how long after sending a user can edit a message")
	cmd.Flags().String("recall", "2m", "how long after sending a user can delete a message")
	cmd.Flags().String("keep", forever, "how long messages are kept")
	cmd.Flags().Uint32Var(&messages, "keep-messages", 0, "number of recent messages to keep per room (0 keeps all)")
	cmd.Flags().StringVar(&devices, "devices", "any", "connected devices allowed per user: any, kind (one of each kind) or one")
	cmd.Flags().StringVar(&origins, "origins", "", "allowed browser origins, such as https://app.example.org,http://localhost:3000 (default: all)")
	cmd.Flags().StringVar(&reserved, "reserved-rooms", "", "rooms that only the app's backend can create and delete, such as 'order-*,support'; '*' reserves all but direct rooms, and 'dm/*' those")
	cmd.Flags().BoolVar(&chatPage, "chat-page", false, "serve the chat page for this app at /chat/APP/ on every node")
	cmd.Flags().StringVar(&userSearch, "user-search", admin.UserSearchAuto, "who can list and search users: auto, users or backend")
	cmd.Flags().BoolVar(&lockProfiles, "lock-profiles", false, "forbid users to change their own profiles")
	cmd.Flags().BoolVar(&ignoreClaims, "ignore-profile-claims", false, "do not copy the name and picture claims of tokens into profiles, and ignore an issuer's home claim")
	cmd.Flags().BoolVar(&linkPreviews, "link-previews", false, "let nodes fetch the pages that messages link to, and show previews of them")
	cmd.Flags().BoolVar(&e2ee, "e2ee", false, "let users create end-to-end encrypted rooms (experimental); existing ones stay encrypted without it")
	cmd.Flags().BoolVar(&calls, "calls", false, "let users make voice and video calls")
	cmd.Flags().StringVar(&turnURLs, "turn-urls", "", "relay calls through this TURN server instead of the nodes, such as turn:turn.example.org:3478")
	cmd.Flags().StringVar(&turnSecretFile, "turn-secret-file", "", "file with the shared secret of that server")
	cmd.Flags().BoolVar(&sealed, "sealed", false, "reject messages on nodes that have no content key for the app")
	addDeliveryFlags(cmd, &early, &streamUnchecked)
	addGuestFlags(cmd, &guests, &guestSearch)
	team.add(cmd)
	completeSettings(cmd)
	return cmd
}

// addDeliveryFlags adds the flags that let readers see text before it is final.
func addDeliveryFlags(cmd *cobra.Command, early, streamUnchecked *bool) {
	cmd.Flags().BoolVar(early, "early-delivery", true, "show messages before their commit to the readers that ask for it")
	cmd.Flags().BoolVar(streamUnchecked, "stream-unchecked", false, "show streamed messages as they grow, before the app's before_send hook has checked them")
}

func addGuestFlags(cmd *cobra.Command, guests *bool, search *string) {
	cmd.Flags().BoolVar(guests, "guests", false, "allow users without a token, with the permissions of non-members")
	cmd.Flags().StringVar(search, "guest-search", "named", "the rooms that a guest's search covers: named or all")
}

// completeSettings lets shells complete the flags that have fixed values.
func completeSettings(cmd *cobra.Command) {
	guestSearch := cobra.FixedCompletions([]string{"named", "all"}, cobra.ShellCompDirectiveNoFileComp)
	cli.Must(cmd.RegisterFlagCompletionFunc("guest-search", guestSearch))
	cli.Must(cmd.RegisterFlagCompletionFunc("devices", cobra.FixedCompletions([]string{"any", "kind", "one"}, cobra.ShellCompDirectiveNoFileComp)))
	cli.Must(cmd.RegisterFlagCompletionFunc("user-search", cobra.FixedCompletions([]string{"auto", "users", "backend"}, cobra.ShellCompDirectiveNoFileComp)))
}

// withDurations adds those of the named flags to settings that were given, in seconds.
func withDurations(settings []string, cmd *cobra.Command, names ...string) ([]string, error) {
	for _, name := range names {
		flag := cmd.Flags().Lookup(name)
		if !flag.Changed {
			continue
		}
		seconds, err := parseSeconds(flag.Value.String())
		if err != nil {
			return nil, cli.Usagef("invalid --%s %q: %v", name, flag.Value, err)
		}
		settings = append(settings, fmt.Sprintf("%s=%d", name, seconds))
	}
	return settings, nil
}

// withTURNSecret adds the secret in a file to settings, unless file is "".
func withTURNSecret(settings []string, file string) ([]string, error) {
	if file == "" {
		return settings, nil
	}
	secret, err := textfile.Read(file)
	if err != nil {
		return nil, fmt.Errorf("cannot read --turn-secret-file: %w", err)
	}
	return append(settings, "turn_secret="+strings.TrimSpace(string(secret))), nil
}

// forever is the flag value for no time limit, which the cluster stores as 0.
const forever = "forever"

// parseSeconds parses a duration or "forever".
func parseSeconds(text string) (uint32, error) {
	if text == forever {
		return 0, nil
	}
	d, err := time.ParseDuration(text)
	if err != nil || d < time.Second || d/time.Second >= 1<<32-1 {
		return 0, fmt.Errorf("must be a duration of at least 1s, such as 15m, or %s", forever)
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

// appSettings returns the settings of one app, or of all apps.
func (a *app) appSettings(ctx context.Context, apps []string) ([]byte, error) {
	return collectPages(ctx, a, admin.ShowApps, func(last admin.AppInfo) admin.ShowAppsArgs {
		return admin.ShowAppsArgs{App: strings.Join(apps, ""), After: last.App}
	})
}

// collectPages fetches all pages of a result about one app or all apps. The function after
// returns the arguments for the page that follows a row; for the first page the row is zero.
func collectPages[A, T any](ctx context.Context, a *app, op admin.Op[A, []T], after func(last T) A) ([]byte, error) {
	all := []T{}
	err := a.AsOperator(ctx, func(ctx context.Context, c *client.Client) error {
		for last := *new(T); ; last = all[len(all)-1] {
			answer, err := cli.SendQuery(ctx, c, op.Query(after(last)))
			if err != nil {
				return err
			}
			page, err := op.Decode(answer)
			if err != nil {
				return fmt.Errorf("invalid app list from node: %w", err)
			}
			all = append(all, page...)
			if len(answer) < wire.ClientFrame/2 || len(page) == 0 {
				return nil // only the last page is not full
			}
		}
	})
	if err != nil {
		return nil, err
	}
	return json.Marshal(all)
}

// showSettings prints the settings of apps.
func (a *app) showSettings(answer []byte) error {
	long := func(seconds uint32) string {
		if seconds == 0 {
			return forever
		}
		return (time.Duration(seconds) * time.Second).String()
	}
	return cli.ShowTable(a.App, answer, "APP OPEN EDIT RECALL GUESTS KEEP MESSAGES DEVICES CHAT-PAGE STREAM-UNCHECKED USER-SEARCH LOCK-PROFILES PROFILE-CLAIMS LINK-PREVIEWS CALLS E2EE USER-INVITES GUEST-SEARCH EARLY-DELIVERY DEFAULT-ROOMS RESERVED", func(i admin.AppInfo) []any {
		if i.Restoring != "" {
			a.Warn("the restore of backup " + cli.Printable(i.Restoring) + " is unfinished: the app's bots, functions and scheduled messages wait")
		}
		return []any{i.App, yesNo(i.Open), long(i.EditS), long(i.RecallS), yesNo(i.Guests), long(i.KeepS), orAll(i.KeepMessages), i.Devices, yesNo(i.ChatPage), yesNo(i.StreamUnchecked),
			cmp.Or(i.UserSearch, admin.UserSearchAuto), yesNo(i.LockProfiles), yesNo(!i.IgnoreProfileClaims), yesNo(i.LinkPreviews), yesNo(i.Calls), yesNo(i.E2EE),
			yesNo(i.UserInvites), cmp.Or(i.GuestSearch, "all"), yesNo(!i.NoEarlyDelivery), cli.Printable(cmp.Or(i.DefaultRooms, "-")), cli.Printable(i.ReservedRooms)}
	})
}

func (a *app) keysOfAppCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "keys", Short: "Manage the keys that sign an app's tokens",
		Long: `Manage the keys that sign an app's tokens. A key's scopes limit all tokens that the key
signs. Give each server a key with only the scopes that it needs.

  read     subscribe to rooms and read their history
  send     send and change messages
  manage   create rooms and manage members and roles
  act_as   act as any user of the app

For read-only monitoring of the cluster, create a key for the app "starling" with only
the read scope.`,
		Example: "  edge-node apps keys list demo\n  edge-node apps keys create demo search-indexer --scopes read,act_as",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	list := &cobra.Command{
		Use: "list APP", Short: "List the keys of an app", Long: "List the keys of an app and their scopes. Secrets are not shown.",
		Example: "  edge-node apps keys list demo", Args: cli.RequireArgs("APP"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.keys(cmd.Context(), admin.AppKeys.Query(admin.AppArgs{App: args[0]}))
		},
	}
	var leaked bool
	remove := &cobra.Command{
		Use: "delete APP KEY", Short: "Delete a signing key",
		Long: `Delete a signing key. Its tokens are refused, and their sessions and calls end with
token_expired within 2 seconds of a node learning of the change. The SDKs then fetch a
new token and resume, so make your backend sign with another key first.

Scheduled messages, accepted sends and push devices of its tokens stay, unless you
pass --leaked. That flag covers the deleted keys with this ID, so it can follow a
deletion. Below feature level 3, it only deletes the key, and the command fails.`,
		Example: "  edge-node apps keys delete demo search-indexer\n  edge-node apps keys delete demo backend --leaked", Args: cli.RequireArgs("APP", "KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			var ended *cli.AccessReport
			if leaked {
				ended = a.BeforeEnding(cmd.Context(), accessend.LeakedKey, args[0])
			}
			err := a.keys(cmd.Context(), admin.DeleteAppKey.Query(admin.DeleteAppKeyArgs{ID: rand.Text(), App: args[0], Key: args[1], Leaked: leaked}))
			if err == nil && leaked {
				ended.Print(cmd.Context())
				a.warnUnknownDevices(args[0])
			}
			return err
		},
	}
	remove.Flags().BoolVar(&leaked, "leaked", false, "also drop the scheduled messages, accepted sends and push devices of the key's tokens")
	cmd.AddCommand(list, a.keysShowCommand(), a.createKeyCommand(), remove)
	return cmd
}

func (a *app) createKeyCommand() *cobra.Command {
	var scopes []string
	create := &cobra.Command{
		Use: "create APP KEY", Short: "Create a signing key",
		Long: `Create a signing key and print its secret. The secret is shown only once. Use it as a
raw string to sign tokens; do not base64-decode it.

KEY is the key ID, which must be unique in the app (below feature level 2, in the
cluster). Put it in the "kid" header of each token.`,
		Example: "  edge-node apps keys create demo backend\n  edge-node apps keys create demo search-indexer --scopes read,act_as --json",
		Args:    cli.RequireArgs("APP", "KEY"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("scopes") && len(scopes) == 0 { // an unset shell variable must not give all scopes
				return cli.Usagef("invalid --scopes: must not be empty; omit the flag for a key with all scopes")
			}
			return a.keys(cmd.Context(), admin.PutAppKey.Query(admin.PutAppKeyArgs{ID: rand.Text(), App: args[0], Key: args[1], Scopes: scopes}))
		},
	}
	create.Flags().StringSliceVar(&scopes, "scopes", nil, "scopes that the key's tokens can have: "+strings.Join(grant.Scopes, ", ")+" (default: all)")
	cli.Must(create.RegisterFlagCompletionFunc("scopes", cobra.FixedCompletions(grant.Scopes, cobra.ShellCompDirectiveNoFileComp)))
	return create
}

// warnUnknownDevices says how to remove the push devices that marking a key as leaked does not end.
func (a *app) warnUnknownDevices(app string) {
	advice := shellcmd.Format("edge-node push prune --unknown-key --app %s", app)
	if app == directory.SystemApp {
		advice = "edge-node push prune --unknown-key --app APP, for each app"
	}
	a.Warn("push devices registered with this key get no more notifications, unless their key is unknown, as for those registered by 0.5.0 or earlier. " +
		"To remove those, first upgrade all nodes, then run with a valid key: " + advice)
}

// keys sends a query that returns an app's keys, and prints them.
func (a *app) keys(ctx context.Context, q *wire.Query) error {
	answer, err := a.Query(ctx, q)
	if err != nil {
		return err
	}
	if left, err := admin.DeleteAppKey.Decode(answer); q.What == admin.DeleteAppKey.Name && err == nil && len(left) == 0 {
		fmt.Fprintln(a.Stderr, `edge-node: that was the app's last key; no backend can sign tokens until you run "edge-node apps keys create"`)
	}
	return cli.ShowTable(a.App, answer, "KEY SCOPES SECRET", func(k admin.KeyInfo) []any {
		secret := k.Secret
		if secret == "" {
			secret = "(not shown again)"
		}
		return []any{k.ID, strings.Join(k.Scopes, ","), secret}
	})
}
