package functioncmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// longTimeout bounds a deployment, which uploads and compiles, and each round of a replay.
const longTimeout = 5 * time.Minute

const deployLong = `Deploy a function, or a new version of it. FILE is JavaScript or TypeScript, which is
bundled with its imports, or a WASI module (.wasm). Types are not checked.

A node builds and loads the code first. If that fails, the previous version keeps running.
When the command returns, every reachable node has the new version.

The flags that you omit keep their values, and state and secrets remain.

If beforeSend fails, the message is refused, unless you set --fail-open. In an app with sites,
a new beforeSend with --allow-host needs --fail-closed, --fail-open-at-sites or --fail-open.

--watch deploys again whenever FILE or one of its imports changes, and prints the
function's log. It reports errors and continues until you interrupt it.`

// failureFlags choose what a failure of beforeSend does.
var failureFlags = []string{"fail-closed", "fail-open", "fail-open-at-sites"}

func (a *app) deployCommand() *cobra.Command {
	var (
		spec    admin.FunctionSpec
		secrets []string
		watch   bool
		keeper  *cli.Keeper
	)
	cmd := &cobra.Command{
		Use: "deploy APP NAME FILE", Short: "Deploy a function", Long: deployLong,
		Example: `  edge-node functions deploy demo poll poll.ts --watch
  edge-node functions deploy demo filter filter.js --room-prefix public/
  edge-node functions deploy demo weather weather.wasm --allow-host api.example.com --secret-file API_KEY=key.txt`,
		Args: cli.RequireArgs("APP", "NAME", "FILE"),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			if spec.Secrets, err = a.readSecrets(secrets); err != nil {
				return err
			}
			for i, host := range spec.Hosts {
				spec.Hosts[i] = strings.ToLower(strings.TrimSpace(host))
			}
			spec.Filename = filepath.Base(args[2])
			request := admin.DeployFunctionArgs{App: args[0], Name: args[1], Spec: spec}
			if watch {
				return a.watch(cmd.Context(), keeper, request, args[2])
			}
			built, err := load(args[2])
			if a.warnAll(built.Warnings); err != nil {
				return err
			}
			c, err := a.dial(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			if err := a.keepStored(cmd.Context(), c, keeper, &request); err != nil {
				return err
			}
			return a.deploy(cmd.Context(), c, request, built.Code)
		},
	}
	flags := cmd.Flags()
	flags.StringSliceVar(&spec.Hosts, "allow-host", nil, "let ctx.fetch call this HOST, HOST:PORT or *.DOMAIN; repeatable (default: none)")
	flags.StringArrayVar(&spec.Rooms, "room-prefix", nil,
		"run only for rooms whose names start with this, except on a schedule; repeatable; "+
			"'*' = all, which is the default unless the function receives HTTP requests")
	flags.BoolVar(&spec.FailClosed, "fail-closed", false, "refuse a send if beforeSend fails, also at sites")
	flags.BoolVar(&spec.FailOpen, "fail-open", false, "allow a send if beforeSend fails")
	flags.BoolVar(&spec.FailOpenAtSites, "fail-open-at-sites", false, "like --fail-open, but only at sites")
	keeper = cli.NewKeeper(cmd, append([]string{"allow-host", "room-prefix"}, failureFlags...)...)
	flags.StringArrayVar(&secrets, "secret-file", nil, `set a secret together with the code, as SECRET=FILE; "-" is standard input; repeatable`)
	flags.BoolVar(&watch, "watch", false, "deploy again after each change, and print the log")
	return cmd
}

// keepStored fills in the flags that the command omits from the function's active version.
func (a *app) keepStored(ctx context.Context, c admin.Caller, k *cli.Keeper, request *admin.DeployFunctionArgs) error {
	ctx, cancel := withTimeout(ctx, cli.QueryTimeout)
	defer cancel()
	f, err := cli.Stored(admin.ShowFunction.Call(ctx, c, admin.FunctionArgs{App: request.App, Name: request.Name}))
	if f == nil {
		return err
	}
	spec := &request.Spec
	cli.Keep(k, "allow-host", &spec.Hosts, f.Hosts)
	cli.Keep(k, "room-prefix", &spec.Rooms, f.Rooms)
	cli.KeepChoice(k, failureFlags, []*bool{&spec.FailClosed, &spec.FailOpen, &spec.FailOpenAtSites},
		f.FailClosed, f.FailOpen, f.FailOpenAtSites)
	k.Report(a.App)
	return nil
}

func (a *app) readSecrets(args []string) (secrets map[string]string, err error) {
	secrets = map[string]string{}
	for _, arg := range args {
		// The errors do not repeat the argument, which may be a value given by mistake.
		name, file, _ := strings.Cut(arg, "=")
		if name == "" || file == "" {
			return nil, cli.Usagef("invalid --secret-file: must be SECRET=FILE")
		}
		if secrets[name], err = a.readSecret(name, file); err != nil {
			if e, ok := errors.AsType[*fs.PathError](err); ok {
				err = e.Err
			}
			return nil, fmt.Errorf("cannot read the file of secret %q: %w", name, err)
		}
	}
	return secrets, nil
}

// dial connects as an operator, for a command that may run longer than cli.QueryTimeout.
func (a *app) dial(ctx context.Context) (*client.Client, error) {
	ctx, cancel := withTimeout(ctx, cli.QueryTimeout)
	defer cancel()
	return a.DialOperator(ctx)
}

func withTimeout(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, d, fmt.Errorf("timed out after %v", d))
}

// deploy uploads and activates code, and prints the result.
func (a *app) deploy(ctx context.Context, c admin.Caller, request admin.DeployFunctionArgs, code []byte) error {
	ctx, cancel := withTimeout(ctx, longTimeout)
	defer cancel()
	request.Spec.Source = code
	result, err := admin.Deploy(ctx, c, request)
	if err != nil {
		return err
	}
	a.warnAll(result.Warnings)
	f := result.Function
	details := detailsOf(request.App, f.Function)
	if result.Unchanged {
		return a.report(result, "%s is unchanged at version %d (%s)", f.Name, f.Version, details)
	}
	return a.report(result, "deployed %s version %d (%s)", f.Name, f.Version, details)
}

// detailsOf describes what triggers a function and what it may do.
func detailsOf(appName string, f admin.Function) string {
	details := strings.Join(f.Exports, ", ") + "; rooms: " + roomsText(f.Rooms)
	if len(f.Hosts) > 0 {
		details += "; hosts: " + strings.Join(f.Hosts, ",")
	}
	for i, chosen := range []bool{f.FailClosed, f.FailOpen, f.FailOpenAtSites} {
		if chosen {
			details += "; " + failureFlags[i]
		}
	}
	if f.Has(admin.ExportFetch) {
		details += "; path: " + requestPath(appName, f.Name)
	}
	return details
}
