package roomcmd

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/shellcmd"
)

func (a *app) channelsCommand() *cobra.Command {
	var u cli.UserFlags
	var cursor string
	cmd := &cobra.Command{
		Use: "channels [QUERY]", Short: "List or find public channels",
		Long: `List the rooms that any user may read and join, by name. With QUERY, the name must
contain each of its words.`,
		Example: "  edge-node rooms channels\n  edge-node rooms channels gen --as alice",
		Args:    cli.AtMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			page, err := callAsActor(cmd, a, &u, admin.Channels, admin.ChannelsArgs{Query: strings.Join(args, ""), Cursor: cursor, Limit: admin.MaxChannelPage})
			if err != nil {
				return err
			}
			if a.JSON {
				return a.PrintJSON(page)
			}
			if page.Incomplete {
				a.Warn("channels may be missing, because a group did not list all of its own")
			}
			if page.Cursor != "" {
				a.Warn("there are more channels: continue with " + shellcmd.Format("--cursor %s", page.Cursor))
			}
			return cli.PrintTable(a.App, page.Channels, "ROOM TITLE MEMBERS TOPIC", func(c admin.Channel) []any {
				topic := cli.Printable(c.Topic)
				if c.Archived {
					topic = strings.TrimSpace("(archived) " + topic)
				}
				return []any{cli.Printable(c.Room), cli.Printable(c.Title), c.Members, topic}
			})
		},
	}
	u.AddActorFlags(a.App, cmd)
	cmd.Flags().StringVar(&cursor, "cursor", "", "continue after an earlier page")
	return cmd
}
