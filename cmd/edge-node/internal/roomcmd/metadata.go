package roomcmd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/room"
)

// metadataFlag is the value of --metadata: a compact JSON object, or nil without the flag.
type metadataFlag []byte

func (m *metadataFlag) String() string { return string(*m) }
func (*metadataFlag) Type() string     { return "json" }

func (m *metadataFlag) Set(text string) error {
	var compact bytes.Buffer
	switch err := json.Compact(&compact, []byte(text)); {
	case err != nil:
		return fmt.Errorf(`must be a JSON object such as '{"order":42}': %w`, err)
	case compact.Bytes()[0] != '{':
		return errors.New(`must be a JSON object such as '{"order":42}'`)
	case compact.Len() > room.MetadataBytes:
		return fmt.Errorf("it has %d bytes, the limit is %d", compact.Len(), room.MetadataBytes)
	}
	*m = compact.Bytes()
	return nil
}

func (a *app) setMemberCommand() *cobra.Command {
	var metadata metadataFlag
	cmd := a.actionCommand(action{
		use: "set-member ROOM USER", short: "Set the metadata of a room member", kind: client.KindDescribe, args: []string{"USER"},
		long: `Replace your app's data about a member, such as a nickname for this room. Members can set
their own metadata, and admins that of any member. Everyone who can read the room sees it
with "edge-node rooms show". It is deleted when the member leaves.`,
		example: `  edge-node rooms set-member team bob --metadata '{"nickname":"Bobby"}' --as bob
  edge-node rooms set-member team bob --metadata '{}'`,
		fill: func(m *client.Message, args []string) error {
			if metadata == nil {
				return cli.Usagef("--metadata is required: give a JSON object, or '{}' to remove the metadata")
			}
			if m.Detail.Subject = args[0]; string(metadata) != "{}" {
				m.Content = string(metadata)
			}
			return nil
		},
	})
	cmd.Flags().Var(&metadata, "metadata", "a JSON object of at most 4 KiB; '{}' removes the metadata")
	return cmd
}
