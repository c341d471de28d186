package appcmd

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// teamFlags are the flags of "apps set" for a team that uses the chat page.
type teamFlags struct {
	defaults, userInvites bool
	defaultRooms          string
}

func (f *teamFlags) add(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&f.defaults, "team", false, `apply the defaults of "setup --chat": the chat page, calls, Web Push, user search, and deleting messages at any time`)
	cmd.Flags().BoolVar(&f.userInvites, "user-invites", false, "let users of the chat page invite colleagues")
	cmd.Flags().StringVar(&f.defaultRooms, "default-rooms", "", "public channels that newcomers join, such as general,random")
}

// teamSettings returns the settings for the flags. They come first, so that other flags override --team.
func (a *app) teamSettings(cmd *cobra.Command, f teamFlags) (settings []string, _ error) {
	if cmd.Flags().Changed("user-invites") {
		settings = append(settings, "user_invites="+yesNo(f.userInvites))
	}
	if cmd.Flags().Changed("default-rooms") {
		settings = append(settings, "default_rooms="+f.defaultRooms)
	}
	if !f.defaults {
		return settings, nil
	}
	mesh, err := a.LoadContext()
	if err != nil {
		return nil, err
	}
	domain, _, err := net.SplitHostPort(cmp.Or(mesh.ClientAddr, mesh.Nodes[0].Addr))
	return append(settings, "chat_page=yes", "calls=yes", "recall=0", "user_search="+admin.UserSearchAuto, "team_domain="+domain), err
}

// warnOfDefaultRooms names the listed rooms that newcomers cannot join. They may be created later.
func (a *app) warnOfDefaultRooms(ctx context.Context, app, list string) error {
	if list == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cli.QueryTimeout)
	defer cancel()
	c, err := a.DialUser(ctx, &cli.UserFlags{App: app}, edge.Claims{User: cli.ServerUser, ActAs: "*"})
	if err != nil {
		return err
	}
	defer c.Close()
	for name := range strings.SplitSeq(list, ",") {
		name = strings.TrimSpace(name)
		switch r, err := admin.ShowRoom.Call(ctx, c, admin.ShowRoomArgs{Room: name}); {
		case wire.Code(err) == wire.CodeNotFound, wire.Code(err) == wire.CodeDeleted:
			a.Warn(fmt.Sprintf("the default room %q does not exist: for the IDs of channels, see %s", name,
				shellcmd.Format("edge-node rooms channels --app %s", app)))
		case err != nil:
			return err
		case r.Access == room.Group.String(), r.Access == room.Live.String():
			a.Warn(fmt.Sprintf("newcomers cannot join the default room %q, because it is a %s room", name, r.Access))
		}
	}
	return nil
}
