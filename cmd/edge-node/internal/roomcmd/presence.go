package roomcmd

import (
	"cmp"
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// seenCommand sets or shows who may see a user's presence.
func (a *app) seenCommand() *cobra.Command {
	var u cli.UserFlags
	cmd := &cobra.Command{
		Use: "seen [BY]", Short: "Show or set who can see a user's presence",
		Long: `Set who can see a user's presence and last-seen time. BY is "everyone", "rooms" (users
who share a room with the user) or "nobody". To all others, and to blocked users, the user
appears to have never been online. Without BY, the command shows the current setting.`,
		Example: "  edge-node inbox seen --as bob\n  edge-node inbox seen nobody --as bob",
		Args:    cli.AtMostOne, ValidArgs: []string{client.SeenByEveryone, client.SeenByRooms, client.SeenByNobody},
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				return a.publish(cmd, &u, client.SeenBy(u.Name, args[0]))
			}
			return a.showSeen(cmd, &u)
		},
	}
	u.AddOwnerFlags(a.App, cmd)
	return cmd
}

func (a *app) showSeen(cmd *cobra.Command, u *cli.UserFlags) error {
	c, err := a.DialActor(cmd, u)
	if err != nil {
		return err
	}
	defer c.Close()
	page, err := c.History(cmd.Context(), client.InboxRoom(u.Name), 0, 1, client.Linearizable(), client.Derived())
	if err != nil {
		return err
	}
	by, last := cmp.Or(page.SeenBy, client.SeenByEveryone), int64(0)
	if !page.LastSeen.IsZero() {
		last = page.LastSeen.UnixMilli()
	}
	if a.JSON {
		return json.NewEncoder(a.Stdout).Encode(struct {
			By   string `json:"seen_by"`
			Last int64  `json:"last_seen_ms,omitempty"`
		}{by, last})
	}
	when := "never"
	if last > 0 {
		when = page.LastSeen.Local().Format("2006-01-02 15:04:05")
	}
	if by == client.SeenByRooms {
		by = "users who share a room"
	}
	fmt.Fprintf(a.Stdout, "visible to %s, last seen: %s\n", by, when)
	return nil
}
