package roomcmd

import (
	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/room"
)

func (a *app) archiveRoomCommand() *cobra.Command {
	return a.actionCommand(action{
		use: "archive ROOM", short: "Archive a room for everyone", kind: client.KindSet, fill: setArchived(room.ArchivedValue),
		long: `Archive a room for everyone. Its messages stay readable and searchable, but nobody can
send, edit, react or join until "edge-node rooms reopen". Only the room's admins or the
app's backend can do this.

To put a conversation away for one user, use "edge-node inbox archive".`,
		example: "  edge-node rooms archive launch\n  edge-node rooms archive launch --as alice",
	})
}

func (a *app) reopenRoomCommand() *cobra.Command {
	return a.actionCommand(action{
		use: "reopen ROOM", short: "Reopen an archived room", kind: client.KindSet, fill: setArchived(""),
		long:    "Reopen a room that was archived for everyone. Only the room's admins or the app's backend\ncan do this.",
		example: "  edge-node rooms reopen launch",
	})
}

func setArchived(value string) func(*client.Message, []string) error {
	return func(m *client.Message, _ []string) error {
		m.Detail.Key, m.Content = room.SettingArchived, value
		return nil
	}
}
