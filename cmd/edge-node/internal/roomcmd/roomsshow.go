package roomcmd

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/shellcmd"
)

func (a *app) showRoomCommand() *cobra.Command {
	u, after := cli.UserFlags{}, ""
	cmd := &cobra.Command{
		Use: "show ROOM", Short: "Show a room's members, settings and pinned messages", Args: cli.RequireArgs("ROOM"), ValidArgsFunction: a.CompleteRoom,
		Long: `Show a room's members with their roles and metadata, its settings and its pinned messages.
The command lists up to 200 users; use --after for the next page.`,
		Example: "  edge-node rooms show team\n  edge-node rooms show team --after mia --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			answer, err := cli.SendQuery(cmd.Context(), c, admin.ShowRoom.Query(admin.ShowRoomArgs{Room: args[0], After: after}))
			if err != nil {
				return err
			}
			if a.JSON {
				return a.PrintJSON(json.RawMessage(answer))
			}
			r, err := admin.ShowRoom.Decode(answer)
			if err != nil {
				return fmt.Errorf("invalid room details from node: %w", err)
			}
			return a.printRoom(&r)
		},
	}
	u.AddActorFlags(a.App, cmd)
	cmd.Flags().StringVar(&after, "after", "", "list the users after this user")
	return cmd
}

func (a *app) readersCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "readers ROOM", Short: "Show the read receipts of a room", Args: cli.RequireArgs("ROOM"), ValidArgsFunction: a.CompleteRoom,
		Long: `Show the last message that each member has read and the last message delivered to the
member's devices. Read receipts are available in rooms with up to 1,000 members, unless
the "receipts" setting is off.`,
		Example: "  edge-node rooms readers team --as alice",
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			readers, err := c.Readers(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if a.JSON {
				return json.NewEncoder(a.Stdout).Encode(readers)
			}
			w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
			fmt.Fprintln(w, "USER\tREAD\tDELIVERED")
			for _, r := range readers {
				fmt.Fprintf(w, "%s\t%d\t%d\n", cli.Printable(r.User), r.Read, r.Delivered)
			}
			return w.Flush()
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}

func (a *app) printRoom(r *admin.RoomShown) error {
	fmt.Fprintf(a.Stdout, "%s (%s): %s, %s\n", cli.Printable(r.Room), r.Access, cli.Plural(int(r.Messages), "message"), cli.Plural(int(r.Members), "member"))
	if r.Encrypted {
		fmt.Fprintln(a.Stdout, "  end-to-end encrypted")
	}
	if r.Archived {
		fmt.Fprintln(a.Stdout, "  archived for everyone")
	}
	for _, s := range r.Settings {
		fmt.Fprintf(a.Stdout, "  %s = %s\n", cli.Printable(s.Name), cli.Printable(s.Value))
		if s.Name == "history_visibility" && s.Value != "all" && !r.HidesHistory {
			a.Warn(s.Name + " has no effect, because an earlier release stored it: set it again after the upgrade")
		}
	}
	if len(r.Pinned) > 0 {
		fmt.Fprintf(a.Stdout, "  pinned: %s\n", strings.Trim(fmt.Sprint(r.Pinned), "[]"))
	}
	if len(r.People) == 0 {
		return nil
	}
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
	header := "USER\tROLE\tMUTED UNTIL"
	hasMetadata := slices.ContainsFunc(r.People, func(p admin.PersonInfo) bool { return p.Metadata != "" })
	if hasMetadata {
		header += "\tMETADATA"
	}
	fmt.Fprintln(w, header)
	for _, p := range r.People {
		muted := ""
		if until := time.UnixMilli(p.Muted); time.Now().Before(until) {
			muted = until.Local().Format("2006-01-02 15:04")
		}
		fmt.Fprintf(w, "%s\t%s\t%s", cli.Printable(p.User), p.Role, muted)
		if hasMetadata {
			fmt.Fprint(w, "\t", cli.Printable(string(p.Metadata)))
		}
		fmt.Fprintln(w)
	}
	if r.More {
		fmt.Fprintf(a.Stderr, "edge-node: more results are available: use %s\n",
			shellcmd.Format("--after %s", r.People[len(r.People)-1].User))
	}
	return w.Flush()
}
