package roomcmd

import (
	"bufio"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

func (a *app) versionsCommand() *cobra.Command {
	return a.messageQueryCommand("versions", "Show the edit history of a message", `Show the edit history of a message: the original text, the current text and up to 50 of
the most recent versions between them.`, func(cmd *cobra.Command, c *client.Client, room string, seq uint64) error {
		versions, err := c.Versions(cmd.Context(), room, seq)
		if err != nil {
			return err
		}
		out := bufio.NewWriter(a.Stdout)
		write := a.EventWriter(out)
		for _, e := range versions {
			if err := write(e); err != nil {
				return err
			}
		}
		return out.Flush()
	})
}

func (a *app) reactionsCommand() *cobra.Command {
	return a.messageQueryCommand("reactions", "List the reactions to a message", "List the reactions to a message, sorted by user.",
		func(cmd *cobra.Command, c *client.Client, room string, seq uint64) error {
			for last := (client.UserReaction{}); ; {
				page, err := c.Reactions(cmd.Context(), room, seq, last)
				if err != nil || len(page) == 0 {
					return err
				}
				for _, last = range page {
					if a.JSON {
						err = json.NewEncoder(a.Stdout).Encode(last)
					} else {
						_, err = fmt.Fprintf(a.Stdout, "%s %s\n", cli.Printable(last.User), cli.Printable(last.Key))
					}
					if err != nil {
						return err
					}
				}
			}
		})
}

// messageQueryCommand builds a command that queries one message.
func (a *app) messageQueryCommand(verb, short, long string, show func(cmd *cobra.Command, c *client.Client, room string, seq uint64) error) *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: verb + " ROOM SEQ", Short: short, Long: long, Args: cli.RequireArgs("ROOM", "SEQ"), ValidArgsFunction: a.CompleteRoom,
		Example: "  edge-node messages " + verb + " lobby 12 --as alice",
		RunE: func(cmd *cobra.Command, args []string) error {
			seq, err := parseSeq(args[1])
			if err != nil {
				return err
			}
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			return show(cmd, c, args[0], seq)
		},
	}
	u.AddActorFlags(a.App, cmd)
	return cmd
}
