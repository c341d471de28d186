package roomcmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// act is a command that says one thing to a room, other than a text to read.
type act struct {
	use, short, long, example string
	kind                      client.Kind
	args                      []string
	undo                      string // what --undo does; "" = there is none
	// says fills a message from the arguments after the room.
	says func(m *client.Message, args []string) error
}

// command makes the command of an act. Without --as it is done by the app's server, which may
// do anything in its rooms.
func (a *app) act(x act) *cobra.Command {
	u, undo := cli.UserFlags{}, false
	cmd := &cobra.Command{
		Use: x.use, Short: x.short, Long: x.long, Example: x.example, Args: cli.RequireArgs(append([]string{"ROOM"}, x.args...)...), ValidArgsFunction: a.CompleteRoom,
		RunE: func(cmd *cobra.Command, args []string) error {
			m := client.Message{Room: args[0], Kind: x.kind, Detail: &client.Detail{Undo: undo}}
			if x.says != nil {
				if err := x.says(&m, args[1:]); err != nil {
					return err
				}
			}
			return a.publish(cmd, &u, m)
		},
	}
	u.AddActorFlags(a.App, cmd)
	if x.undo != "" {
		cmd.Flags().BoolVar(&undo, "undo", false, x.undo)
	}
	return cmd
}

// publish says something and prints where it stands.
func (a *app) publish(cmd *cobra.Command, u *cli.UserFlags, m client.Message) error {
	c, err := a.DialActor(cmd, u)
	if err != nil {
		return err
	}
	defer c.Close()
	return a.say(cmd, c, u, m)
}

func (a *app) say(cmd *cobra.Command, c *client.Client, u *cli.UserFlags, m client.Message) error {
	if u.Token != "" { // which says who it is, and whether they may speak for others
		m.ActAs = u.Name
	}
	ack, err := c.Publish(cmd.Context(), m)
	return a.acked(ack, err)
}

func (a *app) acked(ack client.Ack, err error) error {
	var rejected *client.Rejected
	switch {
	case errors.As(err, &rejected):
		return rejected.Err
	case err != nil:
		return err
	case !a.JSON:
		fmt.Fprintf(a.Stdout, "seq %d\n", ack.Seq)
		return nil
	}
	return json.NewEncoder(a.Stdout).Encode(struct {
		Seq  uint64 `json:"seq"`
		Msg  string `json:"msg_id"`
		TS   int64  `json:"ts"`
		Same bool   `json:"duplicate,omitempty"`
	}{ack.Seq, ack.MsgID, ack.Time.UnixMilli(), ack.Duplicate})
}

// parseSeq reads the number of a message.
func parseSeq(text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 53)
	if err != nil || n == 0 {
		return 0, cli.Usagef("SEQ is %q, not the number of a message such as 12", text)
	}
	return n, nil
}

// about is for acts on one message.
func about(then func(m *client.Message, rest []string)) func(*client.Message, []string) error {
	return func(m *client.Message, args []string) (err error) {
		if m.Detail.Target, err = parseSeq(args[0]); err == nil && then != nil {
			then(m, args[1:])
		}
		return err
	}
}

// to is for acts on one user.
func to(m *client.Message, args []string) error {
	m.Detail.Subject = args[0]
	return nil
}

// peopleCommands are those of "rooms" by which rooms are made and looked after.
func (a *app) peopleCommands() []*cobra.Command {
	return []*cobra.Command{
		a.createRoomCommand(),
		a.act(act{
			use: "join ROOM", short: "Have a user join a room", kind: client.KindJoin,
			long:    "Have a user join a room. A group takes those who were invited.",
			example: "  edge-node rooms join team --as bob",
		}),
		a.act(act{
			use: "leave ROOM", short: "Have a user leave a room", kind: client.KindLeave,
			long: "Have a user leave a room.", example: "  edge-node rooms leave team --as bob",
		}),
		a.act(act{
			use: "invite ROOM USER", short: "Invite a user to a room", kind: client.KindInvite, args: []string{"USER"}, says: to,
			long: "Invite a user, who may join then.", example: "  edge-node rooms invite team bob --as alice",
		}),
		a.act(act{
			use: "kick ROOM USER", short: "Put a user out of a room", kind: client.KindKick, args: []string{"USER"}, says: to,
			long: "Put a user out of a room. They may come again as anyone may.", example: "  edge-node rooms kick team bob",
		}),
		a.act(act{
			use: "ban ROOM USER", short: "Keep a user out of a room", kind: client.KindBan, args: []string{"USER"}, says: to, undo: "let the user come again",
			long: "Put a user out of a room, whoever invites them, until the ban is lifted.", example: "  edge-node rooms ban team bob\n  edge-node rooms ban team bob --undo",
		}),
		a.muteCommand(),
		a.act(act{
			use: "appoint ROOM USER ROLE", short: "Give a member of a room a role", kind: client.KindAppoint, args: []string{"USER", "ROLE"},
			long:    "Give a member of a room a role: member, moderator, admin or owner. Nobody can give\nmore than they have, nor take from who has as much.",
			example: "  edge-node rooms appoint team bob moderator",
			says: func(m *client.Message, args []string) (err error) {
				m.Detail.Subject = args[0]
				if m.Detail.Role, err = client.ParseRole(args[1]); err != nil {
					return cli.Usagef("ROLE is %q, not member, moderator, admin or owner", args[1])
				}
				return nil
			},
		}),
		a.setRoomCommand(),
		a.deleteRoomCommand(),
	}
}

func (a *app) deleteRoomCommand() *cobra.Command {
	yes := false
	cmd := a.act(act{
		use: "delete ROOM", short: "Delete a room for all", kind: client.KindDelete,
		long: `Delete a room for all, as its owner or the app's server may. Nobody finds it any more, those who
are there hear that it is over, and all that was said there goes from the disks of all
nodes, within hours, or a week where a webhook is away. There is no way back, and the name is not
given again. A room with the setting hold stays.`,
		example: "  edge-node rooms delete team --yes",
		says: func(m *client.Message, _ []string) error {
			if !yes {
				return cli.Usagef("this removes room %s with all that was said there, for good. Say --yes if you mean it", m.Room)
			}
			return nil
		},
	})
	cmd.Flags().BoolVar(&yes, "yes", false, "do it")
	return cmd
}

func (a *app) createRoomCommand() *cobra.Command {
	u, access := cli.UserFlags{}, client.AccessMembers.String()
	cmd := &cobra.Command{
		Use: "create ROOM", Short: "Make a room",
		Long: `Make a room. Who makes it is its owner. --access says who may do what there:

  open      anyone of the app speaks; such rooms also come to be by themselves
  members   who has joined speaks; anyone may join, and read
  group     for those who were invited; to others it does not exist
  channel   moderators speak, anyone reads
  live      anyone speaks, and nobody is a member`,
		Example: "  edge-node rooms create team --access group --as alice",
		Args:    cli.RequireArgs("ROOM"),
		RunE: func(cmd *cobra.Command, args []string) error {
			is, err := client.ParseAccess(access)
			if err != nil || is == client.AccessDirect {
				return cli.Usagef("--access is %q, not open, members, group, channel or live", access)
			}
			if u.Token != "" && u.Name != "" {
				return cli.Usagef("--as and --token contradict each other: the token says who makes the room")
			}
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			return a.acked(c.Create(cmd.Context(), args[0], is))
		},
	}
	u.AddActorFlags(a.App, cmd)
	cmd.Flags().StringVar(&access, "access", access, "who may do what: open, members, group, channel or live")
	cli.Must(cmd.RegisterFlagCompletionFunc("access", cobra.FixedCompletions([]string{"open", "members", "group", "channel", "live"}, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

func (a *app) muteCommand() *cobra.Command {
	within := time.Hour
	cmd := a.act(act{
		use: "mute ROOM USER", short: "Keep a user from speaking in a room", kind: client.KindMute, args: []string{"USER"},
		long: "Keep a user from speaking in a room for a while. With --for 0 they may speak again.", example: "  edge-node rooms mute team bob --for 10m\n  edge-node rooms mute team bob --for 0",
		says: func(m *client.Message, args []string) error {
			if m.Detail.Subject = args[0]; within > 0 {
				m.Detail.Until = time.Now().Add(within)
			}
			return nil
		},
	})
	cmd.Flags().DurationVar(&within, "for", within, "how long")
	return cmd
}

func (a *app) setRoomCommand() *cobra.Command {
	u := cli.UserFlags{}
	cmd := &cobra.Command{
		Use: "set ROOM NAME [VALUE]", Short: "Change a setting of a room",
		Long: `Change a setting of a room, or remove it if there is no value. Any name will do, such as
title, topic or picture. These are rules:

  slow_s          seconds between two messages of a user
  keep_s          for how many seconds messages are kept
  keep_messages   how many of the last messages are kept
  receipts        off: nobody is told who has read what
  hold            with any value, such as the reason, nothing that was said may go; without
                  one that ends. Only for the app's server: leave out --as
  needs.KIND      the role that one needs for something: read, message, react, join, recall
                  (what others said), pin, invite, kick, ban, mute, appoint, set,
                  or everyone (to mention all members)`,
		Example:           "  edge-node rooms set team title 'The team'\n  edge-node rooms set team needs.message moderator\n  edge-node rooms set team slow_s 10",
		ValidArgsFunction: a.CompleteRoom,
		Args: func(cmd *cobra.Command, args []string) error {
			return cli.RequireArgs([]string{"ROOM", "NAME", "VALUE"}[:min(3, max(2, len(args)))]...)(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			m := client.Message{Room: args[0], Kind: client.KindSet, Detail: &client.Detail{Key: args[1]}}
			if len(args) > 2 {
				m.Content = args[2]
			}
			return a.publish(cmd, &u, m)
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}
