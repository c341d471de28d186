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

const chatLong = `Talk in a room. A room comes to be when something is first said in it.

On a terminal it shows what was said last and what is being said; what you type
stands there as pending until the room's order is known. Type /me waves for an
action, /join, /leave, /help, and /quit (or press Ctrl-D) to go: it waits up to 10 s
for what is pending. Ctrl-C and Esc go at once. What is marked as kept is on your node's
disk, which cannot reach the room now: it is sent once that is possible, also if you have
gone. So you see what others at your node say meanwhile.
// at the start of a line stands for a / that is part of the text. A paste keeps
its lines and tabs, which the input shows as ␤ and ␉. Long messages are shown in
part; export has them whole.

The status line has who you are, your node, that you come to it over WebSocket if not
over QUIC, and how many users are here: "3 here" counts those who chat on a terminal or with --live, and not those
whose chat is a script without it.

Without a terminal, on one that is dumb ($TERM), or with --json, each line of standard input is sent as it is
(save /me, /join, /leave and /quit; empty lines are passed over), and events are
printed as they come. At the end of input it leaves once everything is
acknowledged; after /quit it gives up what is not within 10 s. A line that cannot be
sent is reported with its number; the others are sent all the same, and the exit
status is 1. With the limits of production a node takes 20 lines a second; it is said
once on standard error that the others wait.

With --ack accepted a line is done once a node has it on its disk, though it cannot reach the
room now: it is sent later, also if you have gone, and standard error says how many lines are kept so.

With --live what you type is said live, as comments beside a broadcast: those who are in
the room with --live just now hear it, if not too much is said, and nobody keeps it. What others say
so is shown beside the messages, with "… and 214 more" for what was left out.
/me, /join and /leave are sent as without it. Ten lines a second are said of a script.
With --json a line that was said live has "live":true, "user", "text" and "ts" (Unix
milliseconds), and no "seq"; a row with "live":true and "left_out":31 stands for 31 lines
that are not shown.`

func (a *app) chatCommand() *cobra.Command {
	var u cli.UserFlags
	var live bool
	ack := client.LevelCommitted.String()
	cmd := &cobra.Command{
		Use: "chat ROOM", Short: "Talk in a room", GroupID: cli.GroupChat,
		Long: chatLong,
		Example: `  edge-node chat lobby --as alice
  edge-node chat lobby --as bob --region iad
  echo "hello from a script" | edge-node chat lobby --as robot
  edge-node chat lobby --as robot --json < lines.txt
  edge-node chat final --as alice --live`,
		Args:              cli.RequireArgs("ROOM"),
		ValidArgsFunction: a.CompleteRoom,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("as") && strings.TrimSpace(u.Name) == "" {
				return cli.Usagef("--as is %q, no name", u.Name)
			}
			level, err := client.ParseLevel(ack)
			if err != nil {
				return cli.Usagef("--ack is %q, not committed, accepted or geo", ack)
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
	cmd.Flags().StringVar(&u.Name, "as", "", "the user who talks (default: that of --token, else your name on this system)")
	cmd.Flags().BoolVar(&live, "live", false, "say what is typed live, and show what others say so: it is not kept")
	cmd.Flags().StringVar(&ack, "ack", ack, "what a line of a script must be: committed, accepted by a node that may not reach the room now, or geo: in a second region too")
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
		_ = c.Present(client.Presence{Own: client.Online}) // it fails only for who watches too many
		return a.chatScreen(ctx, c, state, u.Name, room, live)
	}
	return a.chatLines(ctx, &lineChat{app: a, c: c, room: room, live: live, level: level})
}

// utterance is what a typed line means.
type utterance struct {
	kind client.Kind
	text string
	quit bool
	// unknown is a command that there is none of.
	unknown bool
}

// understand tells commands from text.
func understand(line string) utterance {
	word, rest, _ := strings.Cut(line, " ")
	switch word {
	case "/me":
		return utterance{kind: client.KindAction, text: rest}
	case "/join":
		return utterance{kind: client.KindJoin, text: rest}
	case "/leave":
		return utterance{kind: client.KindLeave, text: rest}
	case "/quit":
		return utterance{quit: true}
	}
	return utterance{kind: client.KindMessage, text: line, unknown: strings.HasPrefix(line, "/")}
}
