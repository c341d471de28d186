package roomcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// action describes a command that publishes one event other than a text message.
type action struct {
	use, short, long, example string
	kind                      client.Kind
	args                      []string
	undo                      string // help of --undo; "" = no such flag
	// fill fills in the message from the arguments after ROOM.
	fill func(m *client.Message, args []string) error
}

// actionCommand builds the command for an action. Without --as, the app's server performs it.
func (a *app) actionCommand(x action) *cobra.Command {
	u, undo := cli.UserFlags{}, false
	cmd := &cobra.Command{
		Use: x.use, Short: x.short, Long: x.long, Example: x.example, Args: cli.RequireArgs(append([]string{"ROOM"}, x.args...)...), ValidArgsFunction: a.CompleteRoom,
		RunE: func(cmd *cobra.Command, args []string) error {
			m := client.Message{Room: args[0], Kind: x.kind, Detail: &client.Detail{Undo: undo}}
			if x.fill != nil {
				if err := x.fill(&m, args[1:]); err != nil {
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

// publish connects, sends a message and prints its seq.
func (a *app) publish(cmd *cobra.Command, u *cli.UserFlags, m client.Message) error {
	c, err := a.DialActor(cmd, u)
	if err != nil {
		return err
	}
	defer c.Close()
	return a.say(cmd, c, u, m)
}

func (a *app) say(cmd *cobra.Command, c *client.Client, u *cli.UserFlags, m client.Message) error {
	if u.Token != "" { // the token names the user, who may act for others
		m.ActAs = u.Name
	}
	ctx, cancel := context.WithCancelCause(cmd.Context())
	defer cancel(nil)
	if m.Room != client.InboxRoom(u.Name) || m.Kind == client.KindLater { // the site queues marks
		go func() { cancel(awaitCut(ctx, c, m.Room)) }()
	}
	var ack client.Ack
	done := make(chan error, 1)
	c.Send(ctx, m, func(got client.Ack, err error) { ack = got; done <- err })
	for slow := time.After(slowSendAfter); ; {
		select {
		case err := <-done:
			return a.acked(ack, err)
		case <-slow:
			a.Warn("no acknowledgement yet; retrying until Ctrl-C. `edge-node doctor` finds causes such as a full disk")
		}
	}
}

// slowSendAfter is how long a command waits for an acknowledgement before it prints a warning.
const slowSendAfter = 10 * time.Second

// uplinkCheckInterval is how often a command with an unacknowledged send checks the site's uplink.
const uplinkCheckInterval = time.Second

// awaitCut returns an error when ctx ends, or when the node's site is cut off from a room.
func awaitCut(ctx context.Context, c *client.Client, name string) error {
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(uplinkCheckInterval):
		}
		uplink, err := admin.Uplink.Call(ctx, c, admin.UplinkArgs{Rooms: []string{name}})
		if err == nil && uplink.Registered && len(uplink.Waiting) > 0 {
			return fmt.Errorf("site %q is offline, and room %q needs the cloud", uplink.Site, name)
		}
	}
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

// parseSeq parses a SEQ argument.
func parseSeq(text string) (uint64, error) {
	n, err := strconv.ParseUint(text, 10, 53)
	if err != nil || n == 0 {
		return 0, cli.Usagef("invalid SEQ %q: must be a message sequence number, such as 12", text)
	}
	return n, nil
}

// targetMessage returns a fill function for an action whose first argument is a SEQ.
func targetMessage(then func(m *client.Message, rest []string)) func(*client.Message, []string) error {
	return func(m *client.Message, args []string) (err error) {
		if m.Detail.Target, err = parseSeq(args[0]); err == nil && then != nil {
			then(m, args[1:])
		}
		return err
	}
}

// targetUser is the fill function for an action whose first argument is a USER.
func targetUser(m *client.Message, args []string) error {
	m.Detail.Subject = args[0]
	return nil
}

// roomAdminCommands returns the subcommands that create, configure and moderate rooms.
func (a *app) roomAdminCommands() []*cobra.Command {
	return []*cobra.Command{
		a.createRoomCommand(),
		a.addMemberCommand(),
		a.actionCommand(action{
			use: "join ROOM", short: "Join a room as a user", kind: client.KindJoin,
			long:    "Join a room as a user. A room with group access requires an invitation.",
			example: "  edge-node rooms join team --as bob",
		}),
		a.actionCommand(action{
			use: "leave ROOM", short: "Leave a room as a user", kind: client.KindLeave,
			long: "Leave a room as a user.", example: "  edge-node rooms leave team --as bob",
		}),
		a.actionCommand(action{
			use: "invite ROOM USER", short: "Invite a user to a room", kind: client.KindInvite, args: []string{"USER"}, fill: targetUser,
			long: "Invite a user to a room. The user can then join the room.", example: "  edge-node rooms invite team bob --as alice",
		}),
		a.actionCommand(action{
			use: "kick ROOM USER", short: "Remove a user from a room", kind: client.KindKick, args: []string{"USER"}, fill: targetUser,
			long: "Remove a user from a room. The user can rejoin if the room's access mode allows it.", example: "  edge-node rooms kick team bob",
		}),
		a.actionCommand(action{
			use: "ban ROOM USER", short: "Ban a user from a room", kind: client.KindBan, args: []string{"USER"}, fill: targetUser, undo: "lift the ban",
			long: `Remove a user from a room. The user cannot rejoin, even with an invitation, until the
ban is lifted.`, example: "  edge-node rooms ban team bob\n  edge-node rooms ban team bob --undo",
		}),
		a.muteCommand(),
		a.actionCommand(action{
			use: "appoint ROOM USER ROLE", short: "Assign a role to a room member", kind: client.KindAppoint, args: []string{"USER", "ROLE"},
			long: `Assign a role to a room member: member, moderator, admin or owner.

You cannot assign a role above your own. You cannot demote a member whose role is equal
to or above your own.`,
			example: "  edge-node rooms appoint team bob moderator",
			fill: func(m *client.Message, args []string) (err error) {
				m.Detail.Subject = args[0]
				if m.Detail.Role, err = client.ParseRole(args[1]); err != nil {
					return cli.Usagef("invalid ROLE %q: must be member, moderator, admin or owner", args[1])
				}
				return nil
			},
		}),
		a.setRoomCommand(),
		a.setMemberCommand(),
		a.archiveRoomCommand(),
		a.reopenRoomCommand(),
		a.deleteRoomCommand(),
	}
}

func (a *app) deleteRoomCommand() *cobra.Command {
	yes := false
	cmd := a.actionCommand(action{
		use: "delete ROOM", short: "Delete a room and its messages", kind: client.KindDelete,
		long: `Delete a room and its messages. Only the room's owner or the app's backend can do this.
You cannot undo the deletion or reuse the room's ID.

Subscribers are notified, and the messages are unreadable at once. This command does not
wait for the purge from disk, which follows within two hours, or after a week if a webhook
has not received the room's events (see "edge-node webhooks list"). Forwards, reports
and backups keep their copies. A room with the "hold" setting cannot be deleted.`,
		example: "  edge-node rooms delete team --yes",
		fill: func(m *client.Message, _ []string) error {
			if !yes {
				return cli.Usagef("this permanently deletes room %s and all its messages; pass --yes to confirm", m.Room)
			}
			return nil
		},
	})
	cmd.Flags().BoolVar(&yes, "yes", false, "confirm the deletion")
	return cmd
}

func (a *app) createRoomCommand() *cobra.Command {
	u, access := cli.UserFlags{}, client.AccessGroup.String()
	cmd := &cobra.Command{
		Use: "create ROOM", Short: "Create a room",
		Long: `Create a room. The creator becomes the owner. --access sets the access mode:

  open      any user of the app can send; rooms created on first use have this mode
  members   only members can send; anyone can join and read
  group     invitation only; hidden from other users (the default)
  channel   only moderators can send; anyone can read
  live      anyone can send; the room has no members`,
		Example: "  edge-node rooms create team --as alice\n  edge-node rooms create news --access channel --as alice",
		Args:    cli.RequireArgs("ROOM"),
		RunE: func(cmd *cobra.Command, args []string) error {
			is, err := client.ParseAccess(access)
			if err != nil || is == client.AccessDirect {
				return cli.Usagef("invalid --access %q: must be open, members, group, channel or live", access)
			}
			if u.Token != "" && u.Name != "" {
				return cli.Usagef("cannot use --as with --token: the token's user creates the room")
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
	cmd.Flags().StringVar(&access, "access", access, "access mode: open, members, group, channel or live")
	cli.Must(cmd.RegisterFlagCompletionFunc("access", cobra.FixedCompletions([]string{"open", "members", "group", "channel", "live"}, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

func (a *app) muteCommand() *cobra.Command {
	within := time.Hour
	cmd := a.actionCommand(action{
		use: "mute ROOM USER", short: "Mute a user in a room", kind: client.KindMute, args: []string{"USER"},
		long: `Stop a user from sending messages to a room for a limited time. Use --for 0 to unmute
the user.`, example: "  edge-node rooms mute team bob --for 10m\n  edge-node rooms mute team bob --for 0",
		fill: func(m *client.Message, args []string) error {
			if m.Detail.Subject = args[0]; within > 0 {
				m.Detail.Until = time.Now().Add(within)
			}
			return nil
		},
	})
	cmd.Flags().DurationVar(&within, "for", within, "duration of the mute (0 unmutes)")
	return cmd
}

func (a *app) setRoomCommand() *cobra.Command {
	u := cli.UserFlags{}
	cmd := &cobra.Command{
		Use: "set ROOM NAME [VALUE]", Short: "Change a room setting",
		Long: `Change a room setting. Omit VALUE to remove the setting.

NAME can be a name of your own, such as title, topic or picture. The following names
have a special meaning, and a misspelling of one is refused:

  slow_s          minimum number of seconds between two messages from one user
  keep_s          message retention time in seconds
  keep_messages   number of recent messages to keep
  receipts        "off" disables read receipts
  default_notify  "all" or "mentions": the level of members who have chosen none
  hold            any value, such as a reason, blocks the deletion of messages;
                  only the app's backend can change this setting (omit --as)
  history_visibility
                  "joined" hides a group's earlier messages from users who join
                  from now on; the default is "all"
  archived_for_all
                  "true" archives the room; see "edge-node rooms archive"
  needs.KIND      minimum role for an action: read, message, react, join, pin,
                  invite, kick, ban, mute, appoint, set, recall (delete messages
                  of other users) or everyone (mention all members)`,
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
