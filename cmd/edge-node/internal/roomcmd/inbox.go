package roomcmd

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) inboxCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "inbox", Short: "Show a user's conversations, and mark them", GroupID: cli.GroupChat,
		Long: `Show the conversations of a user with what there is to be read, and mark them as read,
pinned, archived or muted. All devices of the user see that.`,
		Example: "  edge-node inbox list --as bob\n  edge-node inbox read team --as bob",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.listInboxCommand(), a.readCommand(), a.clearCommand(), a.muteConversationCommand(), a.seenCommand(),
		a.flagCommand("unread", "Show a conversation as unread", client.MarkUnread, func(c *client.Conversation) *bool { return &c.MarkedUnread }),
		a.flagCommand("pin", "Pin a conversation", client.MarkPinned, func(c *client.Conversation) *bool { return &c.Pinned }),
		a.flagCommand("archive", "Archive a conversation", client.MarkArchived, func(c *client.Conversation) *bool { return &c.Archived }))
	return cmd
}

func (a *app) listInboxCommand() *cobra.Command {
	u, in := cli.UserFlags{}, client.Range{Newest: true, Limit: 100}
	cmd := &cobra.Command{
		Use: "list", Short: "List a user's conversations, those first where something was said last", Args: cobra.NoArgs,
		Long:    "List a user's conversations: how much there is to be read, how much of it is for the user\nin particular, and the last message.",
		Example: "  edge-node inbox list --as bob\n  edge-node inbox list --as bob --before 120 --json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			page, err := c.Messages(cmd.Context(), client.InboxRoom(u.Name), in, client.Linearizable())
			if err != nil {
				return err
			}
			if err := a.printInbox(page.Events); err != nil {
				return err
			}
			if page.First > 1 && len(page.Events) > 0 {
				fmt.Fprintf(a.Stderr, "edge-node: there may be more: --before %d\n", page.First)
			}
			return nil
		},
	}
	u.AddOwnerFlags(a.App, cmd)
	cmd.Flags().Uint64Var(&in.Before, "before", 0, "go on before this number, which the page before has named")
	cmd.Flags().BoolVar(&in.Pinned, "pinned", false, "only those that are pinned")
	cmd.Flags().IntVar(&in.Limit, "limit", in.Limit, "how many, at most 200")
	return cmd
}

// printInbox prints what the events of an inbox say, the last one first.
func (a *app) printInbox(events []client.Event) error {
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
	if !a.JSON {
		fmt.Fprintln(w, "ROOM\tUNREAD\tFOR YOU\tLAST MESSAGE\tIS")
	}
	slices.SortStableFunc(events, func(a, b client.Event) int { return client.LastAt(&a).Compare(client.LastAt(&b)) })
	for i := range events {
		e := events[len(events)-1-i]
		c := e.Detail.Conversation
		if a.JSON {
			is := cli.ExportConversation(c)
			if e.Kind == client.KindLater {
				is.User, is.Text, is.Later = e.User, e.Content, e.Detail.Until.UnixMilli()
			}
			if err := json.NewEncoder(a.Stdout).Encode(is); err != nil {
				return err
			}
			continue
		}
		if e.Kind == client.KindLater {
			fmt.Fprintf(w, "%s\t\t\t%s: %s\tto be sent at %s, number %d\n", cli.Printable(c.Room), cli.Printable(e.User), cli.Printable(e.Content), e.Detail.Until.Local().Format("2006-01-02 15:04:05"), e.Seq)
			continue
		}
		last := ""
		if c.Last != nil && c.Role != client.RoleInvited {
			last = c.Last.User + ": " + c.Last.Text
			if c.Last.Type == client.TypeFile {
				last = c.Last.User + ": [file]"
			}
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\n", cli.Printable(c.Room), c.Unread, len(c.Mentions), cli.Printable(last), marksOf(c))
	}
	return w.Flush()
}

// marksOf says in a few words what is special about a conversation.
func marksOf(c *client.Conversation) string {
	var all []string
	if c.Role == client.RoleInvited {
		all = append(all, "an invitation")
		if c.Last != nil {
			all[0] += " of " + cli.Printable(c.Last.User)
		}
	}
	for _, x := range []struct {
		is   bool
		what string
	}{
		{c.MarkedUnread, "unread"}, {c.Pinned, "pinned"}, {c.Archived, "archived"},
		{time.Now().Before(c.MutedUntil), "muted"},
	} {
		if x.is {
			all = append(all, x.what)
		}
	}
	return strings.Join(all, ", ")
}

func (a *app) readCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "read ROOM [SEQ]", Short: "Say that a user has read a room", Args: cobra.RangeArgs(1, 2), ValidArgsFunction: a.CompleteRoom,
		Long:    "Say that a user has read a room, up to a message or all of it.",
		Example: "  edge-node inbox read team --as bob\n  edge-node inbox read team 12 --as bob",
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			upto := uint64(0)
			if len(args) > 1 {
				if upto, err = parseSeq(args[1]); err != nil {
					return err
				}
			}
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			e, err := c.Said(cmd.Context(), args[0], upto)
			if err != nil {
				return err
			}
			ack, err := c.Read(cmd.Context(), u.Name, e)
			return a.acked(ack, err)
		},
	}
	u.AddOwnerFlags(a.App, cmd)
	return cmd
}

func (a *app) clearCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "clear ROOM", Short: "Empty a conversation for its user", Args: cli.RequireArgs("ROOM"), ValidArgsFunction: a.CompleteRoom,
		Long: `Empty a conversation for its user, who sees nothing more of what was said there until now.
Others see it as before. edge-node messages hide does that with some messages.`,
		Example: "  edge-node inbox clear team --as bob",
		RunE:    func(cmd *cobra.Command, args []string) error { return a.hide(cmd, &u, args[0], 1, 0) },
	}
	u.AddOwnerFlags(a.App, cmd)
	return cmd
}

// hide has a user see no more what stands in a room between two events; upto = 0 is the last one.
func (a *app) hide(cmd *cobra.Command, u *cli.UserFlags, room string, from, upto uint64) error {
	c, err := a.DialActor(cmd, u)
	if err != nil {
		return err
	}
	defer c.Close()
	if upto == 0 {
		page, err := c.History(cmd.Context(), room, 0, 1, client.Linearizable())
		if err != nil {
			return err
		}
		upto = max(1, page.Head)
	}
	last, err := c.Said(cmd.Context(), room, upto)
	if err != nil {
		return err
	}
	return a.say(cmd, c, u, client.Hiding(u.Name, from, last))
}

// flagCommand makes the command of what a conversation is or is not.
func (a *app) flagCommand(verb, short, key string, flag func(*client.Conversation) *bool) *cobra.Command {
	undo := false
	cmd := a.markCommand(verb, short, key, func(c *client.Conversation) { *flag(c) = !undo })
	cmd.Flags().BoolVar(&undo, "undo", false, "take it back")
	return cmd
}

func (a *app) muteConversationCommand() *cobra.Command {
	within := 8 * time.Hour
	cmd := a.markCommand("mute", "Have a conversation alert nobody for a while", client.MarkMuted, func(c *client.Conversation) {
		if within > 0 {
			c.MutedUntil = time.Now().Add(within)
		}
	})
	cmd.Flags().DurationVar(&within, "for", within, "how long; 0 = it alerts again")
	return cmd
}

func (a *app) markCommand(verb, short, key string, fill func(*client.Conversation)) *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: verb + " ROOM", Short: short, Long: short + ". Only its user sees that.", Args: cli.RequireArgs("ROOM"), ValidArgsFunction: a.CompleteRoom,
		Example: "  edge-node inbox " + verb + " team --as bob",
		RunE: func(cmd *cobra.Command, args []string) error {
			c := client.Conversation{Room: args[0]}
			fill(&c)
			return a.publish(cmd, &u, client.Marking(u.Name, key, c))
		},
	}
	u.AddOwnerFlags(a.App, cmd)
	return cmd
}
