package roomcmd

import (
	"context"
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
		Use: "inbox", Short: "Show and manage a user's conversations", GroupID: cli.GroupChat,
		Long: `Show a user's conversations with unread counts, and mark them as read, pinned, archived
or muted. Changes apply to all devices of the user.`,
		Example: "  edge-node inbox list --as bob\n  edge-node inbox read team --as bob",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(a.listInboxCommand(), a.readCommand(), a.clearCommand(), a.muteConversationCommand(), a.notifyCommand(), a.seenCommand(),
		a.flagCommand("unread", "Mark a conversation as unread", client.MarkUnread, func(c *client.Conversation) *bool { return &c.MarkedUnread }),
		a.flagCommand("pin", "Pin a conversation", client.MarkPinned, func(c *client.Conversation) *bool { return &c.Pinned }),
		a.flagCommand("archive", "Archive a conversation", client.MarkArchived, func(c *client.Conversation) *bool { return &c.Archived }))
	return cmd
}

func (a *app) listInboxCommand() *cobra.Command {
	u, in := cli.UserFlags{}, client.Range{Newest: true, Limit: 100}
	cmd := &cobra.Command{
		Use: "list", Short: "List a user's conversations, most recent first", Args: cobra.NoArgs,
		Long:    "List a user's conversations with their unread count, mention count and last message.",
		Example: "  edge-node inbox list --as bob\n  edge-node inbox list --as bob --before 120 --json",
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			page, err := c.Messages(cmd.Context(), client.InboxRoom(u.Name), in, client.Linearizable(), client.Derived())
			if err != nil {
				return err
			}
			if page.Stale {
				a.Warn("the inbox is unreachable, so conversations and recent changes may be missing")
			}
			for _, e := range page.Events {
				if c := e.Detail.Conversation; c != nil && c.Stale {
					a.Warn(fmt.Sprintf("room %q is unreachable, so its entry may be outdated", c.Room))
				}
			}
			if err := a.printInbox(page.Events); err != nil {
				return err
			}
			if page.First > 1 && len(page.Events) > 0 {
				fmt.Fprintf(a.Stderr, "edge-node: more results may be available: use --before %d\n", page.First)
			}
			return nil
		},
	}
	u.AddOwnerFlags(a.App, cmd)
	cmd.Flags().Uint64Var(&in.Before, "before", 0, "show the next page, using the cursor that the previous page printed")
	cmd.Flags().BoolVar(&in.Pinned, "pinned", false, "list only pinned conversations")
	cmd.Flags().IntVar(&in.Limit, "limit", in.Limit, "maximum number of conversations (at most 200)")
	return cmd
}

// printInbox prints the conversations of an inbox, newest first.
func (a *app) printInbox(events []client.Event) error {
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
	if !a.JSON {
		fmt.Fprintln(w, "ROOM\tUNREAD\tMENTIONS\tLAST MESSAGE\tSTATE")
	}
	slices.SortStableFunc(events, func(a, b client.Event) int { return client.LastAt(&a).Compare(client.LastAt(&b)) })
	for i := range events {
		e := events[len(events)-1-i]
		c := e.Detail.Conversation
		if a.JSON {
			is := cli.ExportConversation(c)
			if e.Kind == client.KindLater {
				is.User, is.Text, is.Preview, is.Later = e.User, e.Content, e.Preview(), e.Detail.Until.UnixMilli()
				is.Seq = e.Seq
				if e.Detail.Undo {
					is.Refusal = e.Detail.Key
				}
			}
			if err := json.NewEncoder(a.Stdout).Encode(is); err != nil {
				return err
			}
			continue
		}
		if e.Kind == client.KindLater {
			state := "scheduled for " + e.Detail.Until.Local().Format(time.DateTime)
			if e.Detail.Undo {
				state = fmt.Sprintf("not sent (%s), was %s", cli.Printable(e.Detail.Key), state)
			}
			fmt.Fprintf(w, "%s\t\t\t%s: %s\t%s, seq %d\n",
				cli.Printable(c.Room), cli.Printable(e.User), cli.Printable(e.Preview()), state, e.Seq)
			continue
		}
		last := ""
		if c.Last != nil && c.Role != client.RoleInvited {
			last = c.Last.User + ": " + c.Last.Preview
		}
		fmt.Fprintf(w, "%s\t%d\t%d\t%s\t%s\n", cli.Printable(c.Room), c.Unread, len(c.Mentions), cli.Printable(last), conversationFlags(c))
	}
	return w.Flush()
}

// conversationFlags summarizes a conversation's state, such as pinned or muted.
func conversationFlags(c *client.Conversation) string {
	var all []string
	if c.Role == client.RoleInvited {
		all = append(all, "invited")
		if c.Last != nil {
			all[0] += " by " + cli.Printable(c.Last.User)
		}
	}
	for _, x := range []struct {
		is   bool
		what string
	}{
		{c.MarkedUnread, "unread"}, {c.Pinned, "pinned"}, {c.Archived, "archived"},
		{c.UnreadReplies > 0, fmt.Sprint(c.UnreadReplies, " unread in threads")},
		{time.Now().Before(c.MutedUntil), "muted"}, {c.Notify != "", "notify " + cli.Printable(c.Notify)},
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
		Use: "read ROOM [SEQ]", Short: "Mark a room as read", Args: cobra.RangeArgs(1, 2), ValidArgsFunction: a.CompleteRoom,
		Long:    "Mark a room as read for a user, up to message SEQ or up to the latest message.",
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
			e, err := eventOrHead(cmd.Context(), c, args[0], upto)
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
		Use: "clear ROOM", Short: "Clear a conversation for one user", Args: cli.RequireArgs("ROOM"), ValidArgsFunction: a.CompleteRoom,
		Long: `Hide all current messages of a room from one user. Other users still see the messages.
To hide only some messages, use "edge-node messages hide".`,
		Example: "  edge-node inbox clear team --as bob",
		RunE:    func(cmd *cobra.Command, args []string) error { return a.hide(cmd, &u, args[0], 1, 0) },
	}
	u.AddOwnerFlags(a.App, cmd)
	return cmd
}

// hide hides a range of messages from one user. If upto is 0, the range ends at the room's head.
func (a *app) hide(cmd *cobra.Command, u *cli.UserFlags, room string, from, upto uint64) error {
	c, err := a.DialActor(cmd, u)
	if err != nil {
		return err
	}
	defer c.Close()
	last, err := eventOrHead(cmd.Context(), c, room, upto)
	if err != nil {
		return err
	}
	return a.say(cmd, c, u, client.Hiding(u.Name, from, last))
}

// eventOrHead returns an event of a room, or its last one if seq is 0. The last event can be in a
// thread, or change an earlier message.
func eventOrHead(ctx context.Context, c *client.Client, room string, seq uint64) (client.Event, error) {
	if seq == 0 {
		page, err := c.History(ctx, room, 0, 1, client.Linearizable())
		if err != nil {
			return client.Event{}, err
		}
		seq = max(1, page.Head)
	}
	return c.Said(ctx, room, seq)
}

// flagCommand builds a command that sets or clears a flag of a conversation.
func (a *app) flagCommand(verb, short, key string, flag func(*client.Conversation) *bool) *cobra.Command {
	undo := false
	cmd := a.markCommand(verb, short, key, func(c *client.Conversation) { *flag(c) = !undo })
	cmd.Flags().BoolVar(&undo, "undo", false, "remove the mark")
	return cmd
}

func (a *app) muteConversationCommand() *cobra.Command {
	within := 8 * time.Hour
	cmd := a.markCommand("mute", "Mute a conversation's notifications", client.MarkMuted, func(c *client.Conversation) {
		if within > 0 {
			c.MutedUntil = time.Now().Add(within)
		}
	})
	cmd.Flags().DurationVar(&within, "for", within, "duration of the mute (0 unmutes)")
	return cmd
}

func (a *app) notifyCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "notify ROOM LEVEL", Short: "Choose which messages of a conversation notify", Args: cli.RequireArgs("ROOM", "LEVEL"), ValidArgsFunction: a.CompleteRoom,
		Long: `Set a user's notification level for one conversation: all, mentions or none. The level
default follows "edge-node push preferences". A mute overrides every level.`,
		Example: "  edge-node inbox notify team mentions --as bob",
		RunE: func(cmd *cobra.Command, args []string) error {
			c := client.Conversation{Room: args[0]}
			switch args[1] {
			case client.NotifyAll, client.NotifyMentions, client.NotifyNone:
				c.Notify = args[1]
			case "default":
			default:
				return cli.Usagef("unknown level %q: use all, mentions, none or default", args[1])
			}
			return a.publish(cmd, &u, client.Marking(u.Name, client.MarkNotify, c))
		},
	}
	u.AddOwnerFlags(a.App, cmd)
	return cmd
}

func (a *app) markCommand(verb, short, key string, fill func(*client.Conversation)) *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: verb + " ROOM", Short: short, Long: short + ". The change affects only this user.", Args: cli.RequireArgs("ROOM"), ValidArgsFunction: a.CompleteRoom,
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
