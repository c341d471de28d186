package appcmd

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/hook"
)

const webhooksPutLong = `Add or change a webhook, and print its signing secret. An existing webhook keeps its secret
and the values of the flags that you omit. A new one receives only later events.

The command warns if a node cannot call the URL. It also resumes a webhook that is
disabled after 410 Gone, or paused by Retry-After.

With --before-send, the hook is called before each message is committed. It can accept,
reject or rewrite the message. While the hook fails or does not respond in time, messages
wait, unless you set --fail-open. A cut-off site may not reach the hook, so a new hook of an
app with sites needs --closed, --fail-open-at-sites or --fail-open.`

// failureFlags choose what a failure of a pre-send hook does.
var failureFlags = []string{"closed", "fail-open", "fail-open-at-sites"}

// hookFlags are the flags of webhooks put.
type hookFlags struct {
	hook    directory.Hook
	before  bool
	within  time.Duration
	keeper  *cli.Keeper
	changed func(flag string) bool
}

func (a *app) webhooksPutCommand() *cobra.Command {
	var p hookFlags
	cmd := &cobra.Command{
		Use: "put APP NAME URL", Short: "Add or change a webhook", Long: webhooksPutLong,
		Example: `  edge-node webhooks put demo crm https://crm.example.com/starling --events message,edit,recall
  edge-node webhooks put demo moderation https://crm.example.com/moderate --before-send --within 2s`,
		Args: cli.RequireArgs("APP", "NAME", "URL"),
		RunE: func(cmd *cobra.Command, args []string) error {
			p.hook.Name, p.hook.URL = args[1], args[2]
			return a.putWebhook(cmd.Context(), args[0], &p)
		},
	}
	f, h := cmd.Flags(), &p.hook
	f.StringSliceVar(&h.Events, "events", nil,
		"event kinds to deliver, such as message,edit; offline only if listed (default all)")
	f.IntVar(&h.Batch, "batch", 0,
		"deliver JSON arrays of up to this many events, at most 100 (default: one event per request, not in an array)")
	f.BoolVar(&p.before, "before-send", false, "call the hook before each message is committed")
	f.DurationVar(&p.within, "within", admin.DefaultHookWithinMs*time.Millisecond,
		"timeout of the pre-send hook (at most 5s)")
	f.BoolVar(&h.Closed, "closed", false, "make messages wait while the pre-send hook fails, also at sites")
	f.BoolVar(&h.FailOpen, "fail-open", false, "accept messages unchecked while the pre-send hook fails")
	f.BoolVar(&h.FailOpenAtSites, "fail-open-at-sites", false, "like --fail-open, but only at sites")
	p.changed = f.Changed
	p.keeper = cli.NewKeeper(cmd, append([]string{"events", "batch", "before-send", "within"}, failureFlags...)...)
	kinds := cobra.FixedCompletions(hook.Kinds(), cobra.ShellCompDirectiveNoFileComp)
	cli.Must(cmd.RegisterFlagCompletionFunc("events", kinds))
	return cmd
}

// build returns the hook that the flags make of the stored one, which is zero if there is none.
func (p *hookFlags) build(stored directory.Hook) (directory.Hook, error) {
	h, k := p.hook, p.keeper
	cli.Keep(k, "before-send", &p.before, stored.Kind == directory.BeforeSend)
	if !p.before {
		if p.changed("within") || slices.ContainsFunc(failureFlags, p.changed) {
			return h, cli.Usagef("--within, --closed, --fail-open and --fail-open-at-sites require --before-send")
		}
		cli.Keep(k, "events", &h.Events, stored.Events)
		cli.Keep(k, "batch", &h.Batch, stored.Batch)
		h.Kind = directory.Webhook
		return h, nil
	}
	if len(h.Events) > 0 || h.Batch > 0 {
		return h, cli.Usagef("cannot use --events or --batch with --before-send")
	}
	if p.within < time.Millisecond {
		return h, cli.Usagef("invalid --within %v: must be between 1ms and 5s", p.within)
	}
	h.Kind, h.WithinMs = directory.BeforeSend, int(p.within.Milliseconds())
	if stored.Kind == directory.BeforeSend {
		cli.Keep(k, "within", &h.WithinMs, stored.WithinMs)
		cli.KeepChoice(k, failureFlags, []*bool{&h.Closed, &h.FailOpen, &h.FailOpenAtSites},
			stored.Closed, stored.FailOpen, stored.FailOpenAtSites)
	}
	return h, nil
}

// putWebhook stores a webhook, with a new secret if it has none. It always prints the secret, so
// that repeating the command does not empty a file that receives the output.
func (a *app) putWebhook(ctx context.Context, app string, p *hookFlags) error {
	is, err := a.FindApp(ctx, app)
	if err != nil {
		return err
	}
	stored, exists := is.Hook(p.hook.Name)
	h, err := p.build(stored)
	if err != nil {
		return err
	}
	p.keeper.Report(a.App)
	secret := newSecret()
	if len(stored.Secrets) > 0 {
		secret = stored.Secrets[0]
	} else {
		h.Secrets = [][]byte{secret}
	}
	hooks, err := cli.CallOp(ctx, a.App, admin.PutHook, admin.PutHookArgs{ID: rand.Text(), App: app, Hook: h})
	if err != nil {
		return err
	}
	for _, info := range hooks {
		if exists && info.Name == h.Name {
			fmt.Fprintf(a.Stderr, "edge-node: the events of %s: %s\n", cli.Printable(h.Name), eventsText(info.Hook))
		}
		if info.Warning != "" {
			a.Warn(cli.Printable(info.Warning))
		}
	}
	return a.showSecret(secret)
}
