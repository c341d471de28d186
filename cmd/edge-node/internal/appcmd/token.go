package appcmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/wire"
)

// maxTokenLife is the longest token lifetime that any node accepts.
const maxTokenLife = 24 * time.Hour

func (a *app) tokenCommand() *cobra.Command {
	var as, app, name, picture string
	var rooms map[string]string
	var expires time.Duration
	var actAs, isOperator, isBot bool
	cmd := &cobra.Command{
		Use: "token USER", Short: "Create a token for a user", GroupID: cli.GroupChat,
		Long: `Create a token for a user, signed with the app key in the context. Anyone with the token
can act as that user until the token expires or is revoked.

--act-as-any lets the token act as any user of the app. --operator creates a token for
the system app, which gives operator access to the cluster.

--room limits the token to specific rooms and scopes (read, send, manage). A trailing *
matches all rooms with that prefix.`,
		Example: `  edge-node token alice
  edge-node token alice --room 'team/*=read+send' --room news=read
  edge-node token carol --expires 15m --json
  edge-node chat lobby --as carol --token "$(edge-node token carol)"`,
		Args: cli.AtMostOne,
		RunE: func(cmd *cobra.Command, args []string) error {
			as, err := tokenUser(args, as)
			if err != nil {
				return err
			}
			if expires <= 0 || expires > maxTokenLife {
				return cli.Usagef("invalid --expires %v: must be greater than 0 and at most %v", expires, maxTokenLife)
			}
			claims := edge.Claims{User: as, Name: name, Picture: picture, Bot: isBot, Expires: time.Now().Add(expires)}
			if isOperator {
				claims.Role, app = edge.Operator, directory.SystemApp
			}
			if claims.Rooms, err = roomGrants(rooms); err != nil {
				return err
			}
			mesh, err := a.LoadContextFor(cmd.Context(), &cli.UserFlags{App: app})
			if err != nil {
				return err
			}
			app = cmp.Or(app, mesh.App)
			if actAs {
				claims.ActAs = "*"
			}
			k, ok := mesh.Keys[app]
			if !ok {
				return fmt.Errorf("context %q has no key for app %q", mesh.Name, app)
			}
			token, err := edge.Mint(edge.Key{ID: k.ID, App: app, Secret: k.Secret}, claims)
			if err != nil {
				return err
			}
			return a.showToken(token, app, claims)
		},
	}
	f := cmd.Flags()
	f.StringVar(&as, "as", "", "user of the token (alternative to USER)")
	f.StringVar(&app, "app", "", "app of the user (default: the context's app)")
	f.DurationVar(&expires, "expires", wire.TokenLife, "token lifetime, at most 24h; nodes with production limits accept at most 1h")
	cli.Must(cmd.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
	f.StringToStringVar(&rooms, "room", nil, "room or prefix, with the allowed scopes, such as 'team/*=read+send' (repeatable)")
	f.StringVar(&name, "name", "", "name claim, which becomes the user's display name")
	f.StringVar(&picture, "picture", "", "picture claim: the https URL of the user's avatar")
	f.BoolVar(&actAs, "act-as-any", false, "let the token act as any user of the app")
	f.BoolVar(&isBot, "bot", false, "let the token have the user ID of a built-in bot, or of a deleted one")
	f.BoolVar(&isOperator, "operator", false, "create an operator token (app "+directory.SystemApp+")")
	return cmd
}

// tokenUser returns the user that the argument or --as names.
func tokenUser(args []string, as string) (string, error) {
	switch {
	case len(args) == 1 && as != "" && as != args[0]:
		return "", cli.Usagef("conflicting users %q and %q: pass either USER or --as", args[0], as)
	case len(args) == 1:
		return args[0], nil
	case as == "":
		return "", cli.Usagef("missing USER; usage: edge-node token USER")
	}
	return as, nil
}

func (a *app) showToken(token, app string, claims edge.Claims) error {
	if a.JSON {
		return a.PrintJSON(struct {
			Token   string `json:"token"`
			App     string `json:"app"`
			User    string `json:"user"`
			Expires int64  `json:"expires"`
		}{token, app, claims.User, claims.Expires.Unix()})
	}
	_, err := fmt.Fprintln(a.Stdout, token)
	return err
}

// roomGrants parses a token's per-room permissions. It returns nil if there are none.
func roomGrants(rooms map[string]string) (map[string][]string, error) {
	var all map[string][]string
	for pattern, text := range rooms {
		scopes := strings.Split(text, "+")
		for _, s := range scopes {
			if !slices.Contains(grant.Scopes, s) {
				return nil, cli.Usagef("invalid --room %s=%s: unknown scope %q; valid scopes: %s", pattern, text, s, strings.Join(grant.Scopes, ", "))
			}
		}
		if all == nil {
			all = map[string][]string{}
		}
		all[pattern] = scopes
	}
	return all, nil
}
