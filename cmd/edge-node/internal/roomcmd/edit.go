package roomcmd

import (
	"encoding/json"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
)

func (a *app) editCommand() *cobra.Command {
	var cmd *cobra.Command
	var mentions []string
	var metadata metadataFlag
	cmd = a.actionCommand(action{
		use: "edit ROOM SEQ TEXT", short: "Change the text of a message", kind: client.KindEdit, args: []string{"SEQ", "TEXT"},
		long:    "Change the text of a message. Only its author can edit it. The message keeps its\nmentions unless you give --mention, and its metadata unless you give --metadata.",
		example: "  edge-node messages edit lobby 12 'hello all' --as alice\n  edge-node messages edit lobby 12 'hello' --mention '' --as alice",
		fill: targetMessage(func(m *client.Message, rest []string) {
			m.Content, m.Detail.Metadata = rest[0], json.RawMessage(metadata)
			if cmd.Flags().Changed("mention") {
				m.Detail.Mentions = append([]string{}, mentions...) // not nil, so that an empty list clears them
			}
		}),
	})
	cmd.Flags().StringSliceVar(&mentions, "mention", nil, "replace the mentioned users; '' removes all mentions")
	cmd.Flags().Var(&metadata, "metadata", "replace the message's metadata with a JSON object; '{}' clears it")
	return cmd
}
