package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/wire"
)

// dialTimeout limits the wait for the first connection.
const dialTimeout = 10 * time.Second

// ErrNoAnswer means that no node responded before the timeout.
var ErrNoAnswer = errors.New("no response")

// UserFlags identify the user and the app for which a command acts.
type UserFlags struct {
	App    string
	Name   string
	Token  string
	Region string
}

// AddFlags adds --app, --token and --region.
func (u *UserFlags) AddFlags(a *App, cmd *cobra.Command) {
	cmd.Flags().StringVar(&u.App, "app", "", "app to use (default: the context's app)")
	cmd.Flags().Var((*tokenFlag)(&u.Token), "token", "use this token instead of creating one with the context's key")
	cmd.Flags().StringVar(&u.Region, "region", "", "preferred region to connect to (default: the region of the context's first node)")
	Must(cmd.RegisterFlagCompletionFunc("region", a.CompleteFromContext((*home.Context).Regions)))
	Must(cmd.RegisterFlagCompletionFunc("app", a.CompleteFromContext(AppsOf)))
}

// tokenFlag rejects an empty token. Otherwise an unset shell variable would give the command the
// permissions of the app's server.
type tokenFlag string

func (t *tokenFlag) String() string { return string(*t) }

func (t *tokenFlag) Type() string { return "string" }

func (t *tokenFlag) Set(text string) error {
	if text == "" {
		return errors.New("must not be empty")
	}
	*t = tokenFlag(text)
	return nil
}

// AppsOf returns the apps for which a context has keys.
func AppsOf(mesh *home.Context) []string { return slices.Sorted(maps.Keys(mesh.Keys)) }

// CompleteFromContext completes a flag with names from the context.
func (a *App) CompleteFromContext(names func(*home.Context) []string) cobra.CompletionFunc {
	return func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		mesh, err := home.Load(a.HomeOrDefault(), a.Context)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		return names(mesh), cobra.ShellCompDirectiveNoFileComp
	}
}

// LoadContext loads the context that --data or --context selects.
func (a *App) LoadContext() (*home.Context, error) {
	if a.Data != "" {
		return loadLocalContext(a.Data)
	}
	return home.Load(a.Home, a.Context)
}

// LoadContextFor loads the context for a command that acts as a user. If the context lacks the
// app's key, it fetches the key from the cluster as an operator.
func (a *App) LoadContextFor(ctx context.Context, u *UserFlags) (*home.Context, error) {
	mesh, err := a.LoadContext()
	if err != nil || u.Token != "" {
		return mesh, err
	}
	name := u.AppOf(mesh)
	_, known := mesh.Keys[name]
	if _, operates := mesh.Keys[directory.SystemApp]; known || !operates || name == "" {
		return mesh, nil // TokenSource reports a missing key
	}
	is, err := a.FindApp(ctx, name)
	if err != nil {
		return nil, err
	}
	if len(is.Keys) == 0 {
		return nil, fmt.Errorf("app %q has no signing key; create one with: %s", name,
			shellcmd.Format("edge-node apps keys create %s %s", name, KeyName(name)))
	}
	mesh.Keys[name] = KeyOf(is)
	return mesh, nil
}

// AppOf returns the app of --app, or else the context's app.
func (u *UserFlags) AppOf(mesh *home.Context) string {
	if u.App != "" {
		return u.App
	}
	return mesh.App
}

// TokenSource returns a function that signs a new token for each connection.
func TokenSource(mesh *home.Context, app string, claims edge.Claims) (func(context.Context) (string, error), error) {
	k, ok := mesh.Keys[app]
	if !ok {
		return nil, fmt.Errorf("context %q has no key for app %q; it has keys for %s", mesh.Name, app, strings.Join(AppsOf(mesh), ", "))
	}
	return func(context.Context) (string, error) {
		claims := claims
		claims.Bot = true // the key's holder has chosen the user, and the token goes to nobody else
		claims.Expires = time.Now().Add(wire.TokenLife)
		return edge.Mint(edge.Key{ID: k.ID, App: app, Secret: k.Secret}, claims)
	}, nil
}

// Tokens returns the command's token source: --token, or else the context's key.
func (u *UserFlags) Tokens(mesh *home.Context, claims edge.Claims) (func(context.Context) (string, error), error) {
	if u.Token != "" {
		if err := ReadToken(u.Token).Check("", u.App, time.Now()); err != nil {
			return nil, err
		}
		return func(context.Context) (string, error) { return u.Token, nil }, nil
	}
	tokens, err := TokenSource(mesh, u.AppOf(mesh), claims)
	if err != nil {
		return nil, fmt.Errorf("%w: use one of these apps, or pass --token", err)
	}
	return tokens, nil
}

// DialOptions configure App.Dial.
type DialOptions struct {
	Addrs    []string
	Token    func(context.Context) (string, error)
	InFlight int
	Log      *slog.Logger
	Timeout  time.Duration // default dialTimeout
	// FailFast ends the wait as soon as every address has refused the connection.
	FailFast bool
	maxFrame int // default wire.ClientFrame
}

// Dial connects to one of the nodes.
func (a *App) Dial(ctx context.Context, mesh *home.Context, with DialOptions) (*client.Client, error) {
	roots, err := mesh.Roots()
	if err != nil {
		return nil, err
	}
	if with.Timeout == 0 {
		with.Timeout = dialTimeout
	}
	if with.Log == nil {
		with.Log = slog.New(waitHandler{a.Logger().Handler(), a.ReportWait})
	}
	late := fmt.Errorf("%w within %v", ErrNoAnswer, with.Timeout)
	ctx, cancel := context.WithTimeoutCause(ctx, with.Timeout, late)
	defer cancel()
	c, err := client.Dial(ctx, client.Config{
		Addrs: with.Addrs, Token: with.Token, RootCAs: roots, ServerName: mesh.ServerName,
		Agent: "edge-node " + BuildInfo().Version, InFlight: with.InFlight, Log: with.Log, Transport: a.Transport, MaxFrame: with.maxFrame,
		FailFast: with.FailFast,
	})
	if errors.Is(err, client.ErrConnectionRefused) {
		return nil, a.refusedError(mesh, with.Addrs)
	}
	if errors.Is(err, late) {
		return nil, a.timeoutError(mesh, with, late, err)
	}
	return c, err
}

// refusedError explains that nothing listens at any of the addresses.
func (a *App) refusedError(mesh *home.Context, addrs []string) error {
	hint := ""
	if a.Transport != client.WebSocket {
		hint = ". If it is running, a firewall may reject UDP: try --transport websocket"
	}
	return fmt.Errorf("connection refused at %s: check that the cluster of context %q is running%s", strings.Join(addrs, ", "), mesh.Name, hint)
}

// timeoutError explains a connection timeout with a node's refusal, or else with likely causes.
func (a *App) timeoutError(mesh *home.Context, with DialOptions, late, err error) error {
	at := strings.Join(with.Addrs, ", ")
	var said *wire.Error
	if errors.As(err, &said) {
		return fmt.Errorf("no node at %s accepted the connection within %v: %w", at, with.Timeout, said)
	}
	hint := ""
	if a.Transport != client.WebSocket {
		hint = " If it is, UDP may be blocked: try --transport websocket"
	}
	return fmt.Errorf("cannot connect to %s: %w: is the cluster of context %q running?%s", at, late, mesh.Name, hint)
}

// UserConnection returns the context and the options for connecting as a user. The nodes of
// --region come first.
func (a *App) UserConnection(ctx context.Context, u *UserFlags, claims edge.Claims) (*home.Context, DialOptions, error) {
	mesh, err := a.LoadContextFor(ctx, u)
	if err != nil {
		return nil, DialOptions{}, err
	}
	addrs, err := mesh.AllAddrs(u.Region, 0)
	if err != nil {
		return nil, DialOptions{}, err
	}
	token, err := u.Tokens(mesh, claims)
	return mesh, DialOptions{Addrs: addrs, Token: token, FailFast: true}, err
}

// DialUser connects as a user.
func (a *App) DialUser(ctx context.Context, u *UserFlags, claims edge.Claims) (*client.Client, error) {
	mesh, with, err := a.UserConnection(ctx, u, claims)
	if err != nil {
		return nil, err
	}
	return a.Dial(ctx, mesh, with)
}

// OperatorClaims are the token claims of a cluster operator.
var OperatorClaims = edge.Claims{User: "operator", Role: edge.Operator}

// DialOperator connects as an operator, to any node of the context's mesh.
func (a *App) DialOperator(ctx context.Context) (*client.Client, error) {
	mesh, err := a.LoadContext()
	if err != nil {
		return nil, err
	}
	addrs, err := mesh.AllAddrs("", 0)
	if err != nil {
		return nil, err
	}
	if a.LocalOnly {
		addrs = addrs[:1]
	}
	token, err := TokenSource(mesh, directory.SystemApp, OperatorClaims)
	if err != nil {
		return nil, err
	}
	return a.Dial(ctx, mesh, DialOptions{Addrs: addrs, Token: token, FailFast: true, maxFrame: wire.BulkFrame})
}

// SlowAfter is how long a message may be unacknowledged before a command reports the delay.
const SlowAfter = 2 * time.Second

// Limits of the commands that send a file of messages.
const (
	MaxSessions = 64      // sessions
	MaxWindow   = 1 << 16 // unacknowledged messages
)
