package appcmd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) usersListCommand() *cobra.Command {
	var u cli.UserFlags
	var limit int
	var suspended bool
	cmd := &cobra.Command{
		Use: "list [QUERY]", Short: "List or search the users of an app",
		Long: `List the users of an app who have a profile or an inbox, sorted by ID. Each line has a
user ID and, after a tab, the display name if there is one. With --json, each line is a
profile.

Each word of QUERY must begin a word of the user's ID or name, whatever its case and
accents. In Chinese, Japanese, Korean and Thai it may be anywhere. Users whose ID begins
with QUERY come first.

Starling has no user accounts: your backend defines users by signing their tokens. A user
gets an inbox with their first conversation.`,
		Example: "  edge-node users list\n  edge-node users list 'ann sm' --as bob\n  edge-node users list --app demo --json",
		Args:    cli.AtMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			if limit < 0 {
				return cli.Usagef("invalid --limit %d: must not be negative", limit)
			}
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			return a.listUsers(cmd.Context(), c, client.UserQuery{Text: append(args, "")[0], Suspended: suspended}, limit)
		},
	}
	u.AddActorFlags(a.App, cmd)
	cmd.Flags().IntVar(&limit, "limit", 0, "maximum number of users (0 lists all)")
	cmd.Flags().BoolVar(&suspended, "suspended", false, "list only suspended users")
	return cmd
}

func (a *app) listUsers(ctx context.Context, c *client.Client, q client.UserQuery, limit int) (incomplete error) {
	q.Limit = admin.MaxUserPage
	for printed := 0; ; {
		if limit > 0 {
			q.Limit = min(limit-printed, admin.MaxUserPage)
		}
		pageCtx, cancel := context.WithTimeout(ctx, cli.QueryTimeout)
		page, err := c.ListUsers(pageCtx, q)
		cancel()
		if err != nil {
			return err
		}
		if page.Incomplete {
			incomplete = errors.New("the list is incomplete: some groups did not respond; see edge-node groups")
		}
		for _, p := range page.Users {
			if err := a.printUserLine(p); err != nil {
				return err
			}
		}
		if q.Cursor, printed = page.Cursor, printed+len(page.Users); q.Cursor == "" || limit > 0 && printed >= limit {
			return incomplete
		}
	}
}

func (a *app) printUserLine(p client.Profile) error {
	if a.JSON {
		return a.PrintJSON(p)
	}
	line := cli.Printable(p.User)
	if p.Name != "" {
		line += "\t" + cli.Printable(p.Name)
	}
	_, err := fmt.Fprintln(a.Stdout, line)
	return err
}

// shownUser is the output of "users show" and "users set".
type shownUser struct {
	User     string `json:"user"`
	Sessions *int   `json:"sessions,omitempty"` // only the backend may count them
	Known    bool   `json:"known"`
	client.Profile
}

func (a *app) usersShowCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "show USER", Short: "Show a user's profile and number of sessions",
		Long: `Show a user's profile, and how many sessions the user has open in the whole cluster.
"known" is false if the user has neither a profile nor an inbox. With --as, the sessions
are not shown. For the user's conversations, run edge-node inbox list --as USER.`,
		Example: "  edge-node users show bob --app demo\n  edge-node users show bob --as alice --json",
		Args:    cli.RequireArgs("USER"),
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			ctx, cancel := context.WithTimeout(cmd.Context(), cli.QueryTimeout)
			defer cancel()
			shown := shownUser{User: args[0]}
			shown.Profile, err = c.Profile(ctx, args[0])
			if shown.Known = err == nil; err != nil && !errors.Is(err, client.ErrNotFound) {
				return err
			}
			if u.Name == "" {
				sessions, err := admin.UserOnline.Call(ctx, c, admin.ConnectionsArgs{User: args[0]})
				if err != nil && !errors.Is(err, client.ErrForbidden) { // --token may be a user's
					return err
				}
				if err == nil {
					shown.Sessions = &sessions
				}
			}
			return a.printUser(shown)
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}

func (a *app) printUser(u shownUser) error {
	if a.JSON {
		return a.PrintJSON(u)
	}
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	row := func(key, value string) {
		if value != "" {
			fmt.Fprintf(w, "%s\t%s\n", cli.Printable(key), cli.Printable(value))
		}
	}
	row("user", u.User)
	row("known", yesNo(u.Known))
	if u.Deactivated {
		row("suspended", "yes")
	}
	row("name", u.Name)
	row("avatar", u.Avatar)
	for _, key := range slices.Sorted(maps.Keys(u.Fields)) {
		row("field "+key, u.Fields[key])
	}
	if u.Restricted {
		row("restricted", "a residency rule keeps the profile out of this node's region")
	}
	if u.Sessions != nil {
		row("sessions", fmt.Sprint(*u.Sessions))
	}
	return w.Flush()
}
