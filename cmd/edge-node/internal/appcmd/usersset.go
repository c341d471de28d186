package appcmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/textfile"
)

// avatarTimeout allows for scaling down a large photo.
const avatarTimeout = time.Minute

const usersSetLong = `Change parts of a user's profile, and create it if necessary. What you omit keeps its
value.

--avatar takes an https URL or a JPEG, PNG, GIF or WebP file ("-" reads standard input).
A file is cropped to a square, scaled down to 256 pixels and stored in the cluster
without its metadata.

A name or avatar that you set, even an empty one, takes precedence over the name and
picture claims of the user's tokens. --clear removes everything that was set, so that the
claims apply again.`

func (a *app) usersSetCommand() *cobra.Command {
	var u cli.UserFlags
	var name, avatar string
	var fields []string
	var update client.ProfileUpdate
	cmd := &cobra.Command{
		Use: "set USER", Short: "Change a user's name, avatar or custom fields", Long: usersSetLong,
		Example: `  edge-node users set bob --name 'Bob Smith'
  edge-node users set bob --avatar photo.jpg --field team=support --field desk=
  edge-node users set bob --as bob --avatar https://example.org/bob.png`,
		Args: cli.RequireArgs("USER"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if update.Fields, err = parseFields(fields); err != nil {
				return err
			}
			if cmd.Flags().Changed("name") {
				update.Name = &name
			}
			var image io.Reader
			switch {
			case !cmd.Flags().Changed("avatar"):
			case avatar == "" || strings.Contains(avatar, "://"):
				update.Avatar = &avatar
			case avatar == "-":
				image = a.Stdin
			default:
				file, err := textfile.Open(avatar)
				if err != nil {
					return fmt.Errorf("cannot read the avatar: %w", err)
				}
				defer file.Close()
				image = file
			}
			if image == nil && isEmpty(update) {
				return cli.Usagef("nothing to change: pass --name, --avatar, --field or --clear")
			}
			c, err := a.DialActor(cmd, &u)
			if err != nil {
				return err
			}
			defer c.Close()
			p, err := setProfile(cmd.Context(), c, args[0], update, image)
			if err != nil {
				return err
			}
			return a.printUser(shownUser{User: p.User, Known: true, Profile: p})
		},
	}
	u.AddActorFlags(a.App, cmd)
	f := cmd.Flags()
	f.StringVar(&name, "name", "", "display name ('' for none)")
	f.StringVar(&avatar, "avatar", "", "image file or https URL ('' for none)")
	f.StringArrayVar(&fields, "field", nil, "custom field as KEY=VALUE; KEY= removes it (repeatable)")
	f.BoolVar(&update.Clear, "clear", false, "first remove the name, avatar and fields that were set before")
	return cmd
}

func parseFields(flags []string) (map[string]string, error) {
	fields := map[string]string{}
	for _, flag := range flags {
		key, value, ok := strings.Cut(flag, "=")
		if !ok || key == "" {
			return nil, cli.Usagef("invalid --field %q: must be KEY=VALUE", flag)
		}
		fields[key] = value
	}
	return fields, nil
}

func isEmpty(u client.ProfileUpdate) bool {
	return u.Name == nil && u.Avatar == nil && len(u.Fields) == 0 && !u.Clear
}

// setProfile uploads an image, which may be nil, and applies an update. The image comes first, so
// that an unreadable one changes nothing, unless the update would remove it again.
func setProfile(ctx context.Context, c *client.Client, user string, update client.ProfileUpdate, image io.Reader) (p client.Profile, err error) {
	timeout := cli.QueryTimeout
	if image != nil {
		timeout = avatarTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if image != nil && !update.Clear {
		if p, err = c.SetAvatar(ctx, user, image); err != nil || isEmpty(update) {
			return p, err
		}
	}
	if p, err = c.SetProfile(ctx, user, update); err != nil || image == nil || !update.Clear {
		return p, err
	}
	return c.SetAvatar(ctx, user, image)
}
