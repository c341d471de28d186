package cli

import (
	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
)

// ServerUser is the user name of the app's server, which acts when --as is not set.
const ServerUser = "server"

// AddActorFlags adds the flags of a command that acts for a user, or for the app.
func (u *UserFlags) AddActorFlags(a *App, cmd *cobra.Command) {
	u.AddFlags(a, cmd)
	cmd.Flags().StringVar(&u.Name, "as", "", "act as this user, with the user's permissions (default: the app's backend, which has all permissions)")
}

// DialActor connects as the user of --as, or as the app's server.
func (a *App) DialActor(cmd *cobra.Command, u *UserFlags) (*client.Client, error) {
	claims := edge.Claims{User: u.Name}
	if u.Name == "" {
		claims = edge.Claims{User: ServerUser, ActAs: "*"}
	}
	return a.DialUser(cmd.Context(), u, claims)
}

// AddOwnerFlags adds the flags of a command about a user's own inbox.
func (u *UserFlags) AddOwnerFlags(a *App, cmd *cobra.Command) {
	u.AddFlags(a, cmd)
	cmd.Flags().StringVar(&u.Name, "as", "", "user who owns the inbox")
	Must(cmd.MarkFlagRequired("as"))
}
