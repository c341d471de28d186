package appcmd

import (
	"cmp"
	"net"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/directory"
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
	return append(settings, "chat_page=yes", "calls=yes", "recall=0", "user_search="+directory.SearchByUsers, "team_domain="+domain), err
}
