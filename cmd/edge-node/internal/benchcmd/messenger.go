package benchcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/benchcmd/messenger"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/edge"
)

const messengerLong = `Find the highest message rate that the cluster sustains for a chat app.

The benchmark creates users and rooms. Each entry of --mix gives the members of a room,
the share of the messages that go to such rooms, and how many of them a user is in. Rooms
of 2 are direct. The defaults give 30,000 direct rooms, 2,000 groups of 20, 200 of 100 and
10 of 1,000.

Connected users watch their conversation list, have one room open, and mark it as read at
most twice a second. Each message has 128 bytes and comes from a random member of a random
room. Three backend sessions send for the members who are not connected.

A rate holds if the p99 is under 0.5 s for acknowledgements and deliveries, 1.5 s for list
updates and 5 s for pushes. Short probes find the rate to within a tenth, and it must then
hold for --duration. A failed send, a missing update or a wrong unread count ends the run
with status 1.

With few users, the pushes of a high rate merge, and a short run ends before nodes start
to index. Use --realistic to size a cluster. --users, --connected, --devices and --mix then
describe one community, and the benchmark adds communities until there are 100 users for
each message per second. It warms up for 2m15s, once, so that indexing runs. A push after
10 s of silence in its room must have a p99 under 1 s, and all pushes under 10 s. The last
step is repeated with silent messages, which gives the CPU time of a push.

CPU times come from the nodes' metrics, and are left out unless all nodes of the context
show them to this machine.

With --hosts, other machines generate the load, and this one merges their histograms.
--remote starts the same version of edge-node on each. The hosts share the rate, and each
has its own --users, --connected and --devices. They get the app's key on standard input,
and their clocks need not agree. Their mock devices need the hosts' network in the nodes'
hook_networks.

The users and rooms stay in the cluster, so use a test cluster with the "bench" limits.
` + mockDevicesHelp

const mockDevicesHelp = `Mock devices need "edge-node push setup webpush". On this machine they listen on loopback,
so they need local nodes, such as those of "edge-node dev".`

const (
	maxMessengerUsers = messenger.MaxUsers
	// realisticWarmUp ends after nodes have begun to index, two minutes after the first message.
	realisticWarmUp = 135 * time.Second
	// metricsTimeout and maxMetricsBytes limit one reading of a node's metrics.
	metricsTimeout, maxMetricsBytes = 5 * time.Second, 16 << 20
	// messengerWindow limits the unacknowledged sends of each backend session.
	messengerWindow      = 1024
	messengerDialTimeout = time.Minute
)

// messengerOptions are the flags of bench messenger and bench broadcast.
type messengerOptions struct {
	messenger.Config
	user           cli.UserFlags
	mix            string
	heartbeat      time.Duration
	remote, output string
}

// A messengerTarget has what a load generator needs to open sessions.
type messengerTarget struct {
	Context                *home.Context
	App, Region, Transport string
	Heartbeat              time.Duration
}

func (a *app) messengerCommand() *cobra.Command {
	var o messengerOptions
	cmd := &cobra.Command{
		Use: "messenger", Short: "Find the highest message rate for a chat app with groups and lists", Long: messengerLong,
		Example: `  edge-node bench messenger
  edge-node bench messenger --realistic --users 5000 --connected 500 --devices 500
  edge-node bench messenger --rate 500 --duration 20s --json
  edge-node bench messenger --users 10000 --mix 20:100:1
  edge-node bench messenger --hosts load1,load2 --rate 1000 --output run.jsonl`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Realistic && !cmd.Flags().Changed("warm-up") {
				o.WarmUp = realisticWarmUp
			}
			if err := o.check(); err != nil {
				return err
			}
			return runMessenger(cmd.Context(), a, &o, messenger.Run, a.printMessenger)
		},
	}
	o.addUserFlags(a, cmd)
	f := cmd.Flags()
	f.StringVar(&o.Name, "name", "", "run name, from which all IDs and messages derive (default: random)")
	f.IntVar(&o.Users, "users", 20_000, "number of users")
	f.IntVar(&o.Connected, "connected", 2000, "number of connected users")
	f.IntVar(&o.Devices, "devices", 0, "number of users with a mock push device")
	f.BoolVar(&o.Realistic, "realistic", false, "add users as the rate rises, include indexing and limit first pushes")
	f.StringVar(&o.mix, "mix", messenger.DefaultMix, "rooms, as a list of MEMBERS:SHARE:ROOMS_PER_USER")
	f.Float64Var(&o.Rate, "rate", 0, "messages per second (0 searches for the highest rate)")
	f.Float64Var(&o.StartRate, "start-rate", 200, "first rate of the search")
	f.DurationVar(&o.Hold, "duration", time.Minute, "time for which the rate must hold")
	f.DurationVar(&o.Probe, "probe", 5*time.Second, "duration of each probe of the search")
	f.DurationVar(&o.WarmUp, "warm-up", 2*time.Second, "time to send before the measurement starts")
	f.DurationVar(&o.heartbeat, "heartbeat", 0, "interval of idle users' pings (0 leaves only the SDK's ping every 10 s)")
	f.StringVar(&o.Check, "check", messenger.CheckAll, "users whose unread counts are checked: all, connected or none")
	f.BoolVar(&o.Reconnect, "reconnect", false, "also time a simultaneous reconnect of all connected users")
	f.BoolVar(&o.PopulateOnly, "populate-only", false, "create the users and rooms, and stop")
	f.BoolVar(&o.Populated, "populated", false, "use the unchanged data of --populate-only with the same name, users and mix")
	f.BoolVar(&o.ConnectedSenders, "connected-senders", false, "send as a member who has the room open, if there is one")
	f.BoolVar(&o.NoLists, "no-lists", false, "do not watch conversation lists")
	f.BoolVar(&o.NoMarks, "no-marks", false, "do not mark rooms as read")
	f.BoolVar(&o.NoMembers, "no-members", false, "use open rooms without members, lists or read marks")
	f.IntVar(&o.MaxLiveMembers, "max-live-members", 0, "do not time list updates and pushes of larger rooms; use 30 below feature level 4")
	f.StringSliceVar(&o.Hosts, "hosts", nil, "machines that generate the load, each as HOST or HOST=REGION")
	f.StringVar(&o.remote, "remote", defaultRemote, "command that runs edge-node on {host}; it is split at spaces")
	f.StringVar(&o.output, "output", "", "new file for the settings and the raw results of each step, as JSON lines")
	cli.Must(cmd.MarkFlagFilename("output", "jsonl"))
	return cmd
}

// addUserFlags hides --token, because one token cannot sign in many users.
func (o *messengerOptions) addUserFlags(a *app, cmd *cobra.Command) {
	o.user.AddFlags(a.App, cmd)
	cli.Must(cmd.Flags().MarkHidden("token"))
}

func (o *messengerOptions) check() (err error) {
	const longest = maxBenchSeconds * time.Second
	switch {
	case o.Users < 2 || o.Users > maxMessengerUsers:
		return cli.Usagef("invalid --users %d: must be between 2 and %d", o.Users, maxMessengerUsers)
	case o.Connected < 1 || o.Connected > o.Users:
		return cli.Usagef("invalid --connected %d: must be between 1 and --users (%d)", o.Connected, o.Users)
	case o.Devices < 0 || o.Devices > o.Users:
		return cli.Usagef("invalid --devices %d: must be between 0 and --users (%d)", o.Devices, o.Users)
	case o.Rate != 0 && !(o.Rate >= minBenchRate && o.Rate <= maxBenchRate):
		return cli.Usagef("invalid --rate %v: must be 0, or between %v and %d", o.Rate, minBenchRate, maxBenchRate)
	case !(o.StartRate >= 1 && o.StartRate <= maxBenchRate):
		return cli.Usagef("invalid --start-rate %v: must be between 1 and %d", o.StartRate, maxBenchRate)
	case o.Hold <= 0 || o.Hold > longest:
		return cli.Usagef("invalid --duration %v: must be greater than 0 and at most %v", o.Hold, longest)
	case o.Probe < time.Second || o.Probe > longest:
		return cli.Usagef("invalid --probe %v: must be between 1s and %v", o.Probe, longest)
	case o.WarmUp < 0:
		return cli.Usagef("invalid --warm-up %v: must not be negative", o.WarmUp)
	case o.MaxLiveMembers < 0:
		return cli.Usagef("invalid --max-live-members %d: must not be negative", o.MaxLiveMembers)
	case !slices.Contains([]string{messenger.CheckAll, messenger.CheckConnected, messenger.CheckNone}, o.Check):
		return cli.Usagef("invalid --check %q: must be all, connected or none", o.Check)
	case o.Populated && o.PopulateOnly:
		return cli.Usagef("cannot use --populated with --populate-only")
	case (o.Populated || o.PopulateOnly) && o.Name == "":
		return cli.Usagef("--populate-only and --populated need --name")
	case o.NoMembers && o.Realistic:
		return cli.Usagef("cannot use --realistic with --no-members")
	case o.NoMembers && o.Devices > 0:
		return cli.Usagef("cannot use --devices with --no-members")
	}
	if o.Mix, err = messenger.ParseMix(o.mix, o.Users); err != nil {
		return cli.Usagef("invalid --mix: %v", err)
	}
	rate, maxRate := cmp.Or(o.Rate, o.StartRate), o.MaxRate()*float64(max(1, len(o.Hosts)))
	if o.Realistic && rate > maxRate {
		return cli.Usagef("invalid rate %v for --realistic: must be at most %v", rate, maxRate)
	}
	return o.checkHosts()
}

// runMessenger runs a benchmark of package messenger against the context's cluster, and prints its result.
func runMessenger[R any](ctx context.Context, a *app, o *messengerOptions, run func(context.Context, messenger.Config) (R, error), print func(R) error) error {
	if o.user.Token != "" {
		return cli.Usagef("cannot use --token: the benchmark needs the app's key to sign in its users")
	}
	mesh, err := a.LoadContextFor(ctx, &o.user)
	if err != nil {
		return err
	}
	roots, err := mesh.Roots()
	if err != nil {
		return err
	}
	nodes := &http.Client{Timeout: metricsTimeout, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: mesh.ServerName, MinVersion: tls.VersionTLS13},
	}}
	defer nodes.CloseIdleConnections()
	for _, n := range mesh.Nodes {
		o.Metrics = append(o.Metrics, func(ctx context.Context) ([]byte, error) {
			return readMetrics(ctx, nodes, n.Addr)
		})
	}
	o.Name = cmp.Or(o.Name, rand.Text())
	target := messengerTarget{mesh, o.user.AppOf(mesh), o.user.Region, a.Transport, o.heartbeat}
	if err := a.configureMessenger(&o.Config, target); err != nil {
		return err
	}
	if len(o.Hosts) > 0 {
		a.useHosts(o, target)
	}
	result, err := runAndSave(ctx, o, target, run)
	switch {
	case ctx.Err() != nil:
		return errors.New("benchmark interrupted")
	case err != nil:
		return fmt.Errorf("benchmark failed: %w", err)
	case a.JSON:
		return a.PrintJSON(result)
	}
	return print(result)
}

// runAndSave writes the settings, each step and the result to --output.
func runAndSave[R any](
	ctx context.Context, o *messengerOptions, t messengerTarget, run func(context.Context, messenger.Config) (R, error),
) (result R, err error) {
	raw, err := createRawFile(o.output)
	if err != nil {
		return result, err
	}
	defer func() { err = errors.Join(err, raw.close()) }()
	err = raw.save(map[string]any{
		"version": cli.BuildInfo().Version, "time": time.Now().UTC(), "settings": o.Config,
		"nodes": t.Context.Nodes, "region": t.Region, "transport": t.Transport, "heartbeat_ns": t.Heartbeat,
	})
	if err != nil {
		return result, err
	}
	o.Save = func(r messenger.Record) error { return raw.save(r) }
	if result, err = run(ctx, o.Config); err != nil {
		return result, err
	}
	return result, raw.save(map[string]any{"result": result})
}

// configureMessenger sets the functions with which this process generates load.
func (a *app) configureMessenger(cfg *messenger.Config, t messengerTarget) error {
	mesh := t.Context
	roots, err := mesh.Roots()
	if err != nil {
		return err
	}
	backendToken, err := cli.TokenSource(mesh, t.App, edge.Claims{User: "bench", ActAs: "*"})
	if err != nil {
		return err
	}
	cfg.Progress = func(format string, args ...any) { fmt.Fprintf(a.Stderr, "bench: "+format+"\n", args...) }
	cfg.CPUTime = func() time.Duration {
		used, _ := cli.ProcessorTime()
		return used
	}
	cfg.Dial = func(ctx context.Context, user string, n int) (*client.Client, error) {
		addrs, err := mesh.AllAddrs(t.Region, n)
		if err != nil {
			return nil, err
		}
		if user == "" {
			options := cli.DialOptions{Addrs: addrs, Token: backendToken, InFlight: messengerWindow, FailFast: true}
			return a.Dial(ctx, mesh, options)
		}
		token, err := cli.TokenSource(mesh, t.App, edge.Claims{User: user})
		if err != nil {
			return nil, err
		}
		ctx, cancel := context.WithTimeout(ctx, messengerDialTimeout)
		defer cancel()
		return client.Dial(ctx, client.Config{
			Addrs: addrs, Token: token, RootCAs: roots, ServerName: mesh.ServerName,
			Transport: t.Transport, Heartbeat: cmp.Or(t.Heartbeat, -1),
		})
	}
	return nil
}

func readMetrics(ctx context.Context, nodes *http.Client, addr string) ([]byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+addr+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	response, err := nodes.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return nil, errors.New(response.Status)
	}
	return io.ReadAll(io.LimitReader(response.Body, maxMetricsBytes))
}

func (a *app) printMessenger(r messenger.Result) error {
	fmt.Fprintf(a.Stdout, "%d users, %s checked\n", r.Users, cli.Plural(r.Checked, "unread count"))
	if r.Messages == 0 {
		return nil
	}
	if r.ReconnectSeconds > 0 {
		fmt.Fprintf(a.Stdout, "%s reconnected in %.1f s\n", cli.Plural(r.Connected, "user"), r.ReconnectSeconds)
	}
	verdict := "held"
	if !r.Held {
		verdict = "did not hold"
	}
	connected := cli.Plural(r.Connected, "connected user")
	fmt.Fprintf(a.Stdout, "%.0f messages per second %s, with %s\n", r.Rate, verdict, connected)
	if c := r.Cost; c != nil {
		fmt.Fprintf(a.Stdout, "the nodes used %.2f cores, or %.2f ms of CPU per message\n", c.Cores, c.MessageCPU)
	}
	if r.Pushes > 0 {
		fmt.Fprintf(a.Stdout, "%.2f pushes per message", float64(r.Pushes)/float64(r.Messages))
		if r.PushCPU > 0 {
			fmt.Fprintf(a.Stdout, ", at %.2f ms of CPU each", r.PushCPU)
		}
		fmt.Fprintln(a.Stdout)
	}
	if r.Pushes > 0 && r.Rate*messenger.UsersPerRate > float64(r.Users) {
		fmt.Fprintln(a.Stdout, "pushes merge among so few users: use --realistic to size a cluster")
	}
	for _, h := range r.Hosts {
		fmt.Fprintf(a.Stdout, "load host %s used %.2f cores, and began at most %.0f ms late\n",
			h.Host, h.Cores, math.Ceil(h.Lag))
	}
	fmt.Fprintln(a.Stdout)
	names := []string{"ack", "delivery", "list update", "push", "first push", "first page"}
	return a.printLatencies(names, r.Ack, r.Delivery, r.List, r.Push, r.FirstPush, r.FirstPage)
}

func (a *app) printLatencies(names []string, rows ...messenger.Latency) error {
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, "LATENCY\tSAMPLES\tP50 MS\tP99 MS\tLONGEST MS")
	for i, l := range rows {
		if l.Samples > 0 {
			fmt.Fprintf(w, "%s\t%d\t%.1f\t%.1f\t%.1f\n", names[i], l.Samples, l.P50, l.P99, l.Longest)
		}
	}
	return w.Flush()
}
