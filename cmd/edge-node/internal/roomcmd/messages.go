package roomcmd

import (
	"bufio"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

func (a *app) messagesCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "messages", Short: "List, send and change messages", GroupID: cli.GroupChat,
		Long: `List, send and change the messages of a room. Each has a number, its seq. What is changed
is changed for everyone, and each change is an event of the room, which export shows.`,
		Example: "  edge-node messages list lobby\n  edge-node messages edit lobby 12 'hello all' --as alice",
		Args:    cli.NoSubcommand,
		RunE:    func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(
		a.listMessagesCommand(), a.sendMessageCommand(),
		a.act(act{
			use: "edit ROOM SEQ TEXT", short: "Give a message another text", kind: client.KindEdit, args: []string{"SEQ", "TEXT"},
			long: "Give a message another text. Who said it may do so.", example: "  edge-node messages edit lobby 12 'hello all' --as alice",
			says: about(func(m *client.Message, rest []string) { m.Content = rest[0] }),
		}),
		a.recallCommand(), a.hideCommand(),
		a.act(act{
			use: "react ROOM SEQ REACTION", short: "React to a message", kind: client.KindReact, args: []string{"SEQ", "REACTION"}, undo: "take the reaction back",
			long: "React to a message, with an emoji or any short word, each once.", example: "  edge-node messages react lobby 12 👍 --as bob\n  edge-node messages react lobby 12 👍 --as bob --undo",
			says: about(func(m *client.Message, rest []string) { m.Detail.Key = rest[0] }),
		}),
		a.act(act{
			use: "pin ROOM SEQ", short: "Pin a message", kind: client.KindPin, args: []string{"SEQ"}, undo: "unpin it",
			long: "Pin a message, so that people find it.", example: "  edge-node messages pin lobby 12", says: about(nil),
		}),
		a.versionsCommand(), a.reactionsCommand(),
	)
	return cmd
}

func (a *app) recallCommand() *cobra.Command {
	upto := uint64(0)
	cmd := a.act(act{
		use: "recall ROOM SEQ", short: "Take a message back", kind: client.KindRecall, args: []string{"SEQ"},
		long: `Take a message back: its text is gone, for everyone. Who said it may do so within two
minutes, moderators at any time. With --upto all messages of a range are taken back, or
none if one of them may not be.`,
		example: "  edge-node messages recall lobby 12 --as alice\n  edge-node messages recall lobby 12 --upto 40",
		says:    about(func(m *client.Message, _ []string) { m.Detail.Upto = upto }),
	})
	cmd.Flags().Uint64Var(&upto, "upto", 0, "the last message of a range")
	return cmd
}

func (a *app) hideCommand() *cobra.Command {
	u, upto := cli.UserFlags{}, uint64(0)
	cmd := &cobra.Command{
		Use: "hide ROOM SEQ", Short: "Delete a message for one user", Args: cli.RequireArgs("ROOM", "SEQ"), ValidArgsFunction: a.CompleteRoom,
		Long: `Delete a message for one user, who sees it no more on any device; or with --upto all messages
of a range. Others see them as before: recall takes a message back for everyone.`,
		Example: "  edge-node messages hide lobby 12 --as bob\n  edge-node messages hide lobby 12 --upto 40 --as bob",
		RunE: func(cmd *cobra.Command, args []string) error {
			seq, err := parseSeq(args[1])
			if err != nil {
				return err
			}
			if upto != 0 && upto < seq {
				return cli.Usagef("--upto %d is before %d", upto, seq)
			}
			return a.hide(cmd, &u, args[0], seq, max(seq, upto))
		},
	}
	u.AddOwnerFlags(a.App, cmd)
	cmd.Flags().Uint64Var(&upto, "upto", 0, "the last message of a range")
	return cmd
}

func (a *app) sendMessageCommand() *cobra.Command {
	var u cli.UserFlags
	var d client.Detail
	var everyone string
	kind, in := "", time.Duration(0)
	cmd := &cobra.Command{
		Use: "send ROOM TEXT", Short: "Send a message", Args: cli.RequireArgs("ROOM", "TEXT"), ValidArgsFunction: a.CompleteRoom,
		Long:    "Send one message. What is typed goes better by edge-node chat.",
		Example: "  edge-node messages send lobby 'hello' --as alice\n  edge-node messages send lobby 'look' --mention bob,carol --reply-to 12\n  edge-node messages send lobby 'lunch?' --in 2h --as alice",
		RunE: func(cmd *cobra.Command, args []string) error {
			if everyone != "" {
				role, err := client.ParseRole(everyone)
				if err != nil {
					return cli.Usagef("--everyone is %q, not outsider, member, moderator, admin or owner", everyone)
				}
				d.Everyone = role
			}
			if d.TTL%time.Second != 0 || d.TTL < 0 {
				return cli.Usagef("--ttl is %v, not in whole seconds", d.TTL)
			}
			m := client.Message{Room: args[0], Type: kind, Content: args[1], Detail: &d}
			if in > 0 {
				if u.Name == "" {
					return cli.Usagef("a message waits in the inbox of its user: say who that is with --as")
				}
				m = client.Later(u.Name, m, time.Now().Add(in))
			}
			return a.publish(cmd, &u, m)
		},
	}
	u.AddActorFlags(a.App, cmd)
	f := cmd.Flags()
	f.StringVar(&kind, "type", "", "what the text is, for your application")
	f.Uint64Var(&d.ReplyTo, "reply-to", 0, "the message that it answers")
	f.Uint64Var(&d.Thread, "thread", 0, "the message under which it stands")
	f.StringSliceVar(&d.Mentions, "mention", nil, "users whom it is for")
	f.StringVar(&everyone, "everyone", "", "it is for all who have this role, or a higher one")
	f.BoolVar(&d.Silent, "silent", false, "alert nobody")
	f.DurationVar(&d.TTL, "ttl", 0, "have its text go after this time")
	f.DurationVar(&in, "in", 0, "send it after this time, whatever happens to this computer; until then it is in the user's inbox")
	return cmd
}

func (a *app) listMessagesCommand() *cobra.Command {
	var u cli.UserFlags
	in, since := client.Range{Limit: 50}, time.Duration(0)
	cmd := &cobra.Command{
		Use: "list ROOM", Short: "List what stands in a room now", Args: cli.RequireArgs("ROOM"), ValidArgsFunction: a.CompleteRoom,
		Long: `List what stands in a room now: messages as they were edited, with their reactions and
threads, and who came and went. It is the newest page, or the one before --before; with
--after it goes on from there. edge-node export shows what was said when.`,
		Example: "  edge-node messages list lobby\n  edge-node messages list lobby --before 120 --limit 20\n  edge-node messages list lobby --since 2h\n  edge-node messages list lobby --thread 12 --json",
		RunE: func(cmd *cobra.Command, args []string) error {
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			if since > 0 {
				in.From = time.Now().Add(-since)
			}
			in.Newest = in.After == 0 && since == 0
			page, err := c.Messages(cmd.Context(), args[0], in, client.Linearizable())
			if err != nil {
				return err
			}
			if page.Head == 0 { // as of one that is not for the user
				return wire.Errorf(wire.CodeNotFound, "room %s does not exist", args[0])
			}
			out := bufio.NewWriter(a.Stdout)
			write := a.EventWriter(out)
			for _, e := range page.Events {
				if err := write(e); err != nil {
					return err
				}
			}
			if in.Newest && page.First > page.Cut+1 && len(page.Events) > 0 {
				fmt.Fprintf(a.Stderr, "edge-node: there is more: --before %d\n", page.First)
			}
			return out.Flush()
		},
	}
	u.AddActorFlags(a.App, cmd)
	f := cmd.Flags()
	f.Uint64Var(&in.Before, "before", 0, "what is before this message")
	f.Uint64Var(&in.After, "after", 0, "what is after this message")
	f.DurationVar(&since, "since", 0, "what was said in this time, from its beginning")
	f.Uint64Var(&in.Thread, "thread", 0, "what stands under this message")
	f.IntVar(&in.Limit, "limit", in.Limit, "how much of it, at most 200")
	return cmd
}
