package chatcmd

import (
	"cmp"
	"context"
	"os"
	"os/user"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
)

const chatLong = `Chat in a room. In an open app, the first message creates the room.

On a terminal, the chat shows recent and new messages. Your message is pending until the
room commits it. A message marked "queued" is on your node's disk because the node
cannot reach the room. Other users on that node see the message, and the node sends it
later, even if you quit.

  /me TEXT        send an action
  /join, /leave   join or leave the room
  /stop [SEQ]     stop a message that is being written, such as a bot's answer
  /approve [SEQ]  allow a bot's tool call; /deny refuses it
  /help           show the chat commands
  /quit, Ctrl-D   quit; waits up to 10 seconds for pending messages
  Ctrl-C, Esc     quit immediately

Write @NAME to mention a user or a bot. A streamed message grows in place; script mode
prints it when it ends, or with --json as its events.

Start a message with // to send a leading /. Pasted line breaks and tabs are kept and
appear as ␤ and ␉. Long messages are truncated on screen; "edge-node export" shows the
full text. The status line shows your user, your node, and the transport if it is
WebSocket. It also shows the number of users in the room, such as "3 here". Scripts
are counted only if they use --live.

Chat uses script mode if there is no terminal, TERM is dumb or --json is set. Each non-empty
input line is one message, except for /me, /join, /leave and /quit. Events are printed
as they arrive. At the end of the input, the command waits for all acknowledgements;
after /quit, it waits up to 10 seconds. If a line fails, the command reports the line
number, sends the other lines and exits with status 1. The "production" limits allow 20
lines per second. With --ack accepted, a line is done when the node has queued it on
disk.

With --live, messages are ephemeral, like comments on a live stream. They are not
stored, and only users who are connected with --live receive them. Under load, some messages are dropped.
A line such as "… and 214 more" shows how many. /me, /join and /leave work as usual. Script mode
sends 10 live messages per second. With --json, a live message has "live":true, "user",
"text" and "ts" (Unix milliseconds), but no "seq". A row with "left_out":31 means that
31 live messages were dropped.`

func (a *app) chatCommand() *cobra.Command {
	var u cli.UserFlags
	var live bool
	ack := client.LevelCommitted.String()
	cmd := &cobra.Command{
		Use: "chat ROOM", Short: "Chat in a room", GroupID: cli.GroupChat,
		Long: chatLong,
		Example: `  edge-node chat lobby --as alice
  edge-node chat lobby --as bob --region iad
  echo "hello from a script" | edge-node chat lobby --as robot
  edge-node chat lobby --as robot --json < lines.txt
  edge-node chat final --as alice --live`,
		Args:              cli.RequireArgs("ROOM"),
		ValidArgsFunction: a.CompleteRoom,
		RunE: func(cmd *cobra.Command, args []string) error {
			level, err := client.ParseLevel(ack)
			if err != nil {
				return cli.Usagef("invalid --ack %q: must be committed, accepted or geo", ack)
			}
			said := cli.ReadToken(u.Token)
			if err := said.Check(u.Name, "", time.Now()); err != nil {
				return err
			}
			u.Name = cmp.Or(u.Name, said.User)
			if u.Name == "" {
				u.Name = systemUser()
			}
			return a.chat(cmd.Context(), &u, args[0], live, level)
		},
	}
	u.AddFlags(a.App, cmd)
	cmd.Flags().StringVar(&u.Name, "as", "", "user to chat as (default: the user of --token, or your system user name)")
	cmd.Flags().BoolVar(&live, "live", false, "send and show ephemeral live messages, which are not stored")
	cmd.Flags().StringVar(&ack, "ack", ack, "acknowledgement level in script mode: committed, accepted (queued on the node) or geo (also stored in a second region)")
	cli.Must(cmd.RegisterFlagCompletionFunc("ack", cobra.FixedCompletions([]string{"committed", "accepted", "geo"}, cobra.ShellCompDirectiveNoFileComp)))
	return cmd
}

func systemUser() string {
	u, err := user.Current()
	if err != nil {
		return "guest"
	}
	return u.Username
}

func (a *app) chat(ctx context.Context, u *cli.UserFlags, room string, live bool, level client.Level) error {
	_, in := cli.Terminal(a.Stdin)
	_, out := cli.Terminal(a.Stdout)
	onTerminal := in && out && !a.JSON && os.Getenv("TERM") != "dumb"
	state := &linkState{early: a.ReportWait}
	mesh, with, err := a.UserConnection(ctx, u, edge.Claims{User: u.Name})
	if err != nil {
		return err
	}
	if onTerminal {
		with.Log = state.logger()
	}
	c, err := a.Dial(ctx, mesh, with)
	if err != nil {
		return err
	}
	defer c.Close()
	if onTerminal {
		_ = c.Present(client.Presence{Own: client.Online}) // fails only when watching too many users
		return a.chatScreen(ctx, c, state, u.Name, room, live)
	}
	return a.chatLines(ctx, &lineChat{app: a, c: c, room: room, live: live, level: level})
}

// chatInput is a parsed input line.
type chatInput struct {
	kind client.Kind
	text string
	quit bool
	// unknown marks an unrecognized slash command.
	unknown bool
}

// parseInput distinguishes slash commands from text.
func parseInput(line string) chatInput {
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case "/me":
		return chatInput{kind: client.KindAction, text: rest}
	case "/join":
		return chatInput{kind: client.KindJoin, text: rest}
	case "/leave":
		return chatInput{kind: client.KindLeave, text: rest}
	case "/quit":
		return chatInput{quit: true}
	}
	return chatInput{kind: client.KindMessage, text: line, unknown: strings.HasPrefix(line, "/")}
}
