package benchcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/load"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

const benchLong = `Measure the cluster's message throughput and latency in rooms without members. For the
load of a chat app, use "edge-node bench messenger".

The benchmark keeps --window messages in flight, divided evenly among --sessions. The
sessions are spread over the nodes of one region, and each room belongs to one session.
--rate limits the number of sends per second after the rooms are created.

The benchmark first creates the rooms and runs for the --warm-up time. Then it measures
for --seconds, or until --messages are acknowledged. Any failed send stops the run.

The messages stay in the cluster, in rooms whose names start with bench/ followed by the
run's --name. Runs with the same name use the same rooms. The "production" limits allow 20
sends per second per session; "edge-node dev" uses the "bench" limits by default.

Latency is the time from a send to its acknowledgement, which means that a quorum has
the message on disk. CLIENT µS is the CPU time that this command uses per message.`

// benchOptions are the flags of bench.
type benchOptions struct {
	cli.UserFlags
	run      string
	rooms    int
	sessions int
	window   int
	size     int
	seconds  float64
	messages int
	rate     float64
	warmUp   time.Duration
}

// The limits of bench.
const (
	maxBenchRooms   = 1 << 20
	maxBenchSeconds = 24 * 60 * 60
	minBenchRate    = 0.01
	maxBenchRate    = 1_000_000
	maxBenchName    = 64
)

func (a *app) benchCommand() *cobra.Command {
	var o benchOptions
	cmd := &cobra.Command{
		Use: "bench", Short: "Measure message throughput and latency", GroupID: cli.GroupMesh,
		Long: benchLong,
		Example: `  edge-node bench
  edge-node bench --rooms 1 --window 1 --seconds 5
  edge-node bench --sessions 12 --window 4096 --size 1000 --region fra
  edge-node bench --messages 100000 --json`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := o.check(cmd.Flags().Changed); err != nil {
				return err
			}
			return a.bench(cmd.Context(), &o)
		},
	}
	cmd.AddCommand(a.messengerCommand(), a.broadcastCommand(), a.hostCommand())
	o.AddFlags(a.App, cmd)
	f := cmd.Flags()
	f.StringVar(&o.run, "name", "", "run name, used in the room names (default: random)")
	f.IntVar(&o.rooms, "rooms", 200, "number of rooms to send to")
	f.IntVar(&o.sessions, "sessions", 3, "number of sending sessions (at most --window)")
	f.IntVar(&o.window, "window", 256, "maximum unacknowledged messages, across all sessions")
	f.IntVar(&o.size, "size", 128, "message size in bytes")
	f.Float64Var(&o.seconds, "seconds", 10, "measurement duration in seconds")
	f.IntVar(&o.messages, "messages", 0, "stop after this many acknowledged messages, instead of after --seconds")
	f.Float64Var(&o.rate, "rate", 0, "sends per second (0 means limited only by --window)")
	f.DurationVar(&o.warmUp, "warm-up", 2*time.Second, "time to send before the measurement starts")
	return cmd
}

func (o *benchOptions) check(asked func(flag string) bool) error {
	switch {
	case o.rooms < 1 || o.rooms > maxBenchRooms:
		return cli.Usagef("invalid --rooms %d: must be between 1 and %d", o.rooms, maxBenchRooms)
	case o.sessions < 1 || o.sessions > cli.MaxSessions:
		return cli.Usagef("invalid --sessions %d: must be between 1 and %d", o.sessions, cli.MaxSessions)
	case o.window < 1 || o.window > cli.MaxWindow:
		return cli.Usagef("invalid --window %d: must be between 1 and %d", o.window, cli.MaxWindow)
	case o.size < 1 || o.size > wire.Content:
		return cli.Usagef("invalid --size %d: must be between 1 and %d", o.size, wire.Content)
	case !(o.seconds > 0 && o.seconds <= maxBenchSeconds):
		return cli.Usagef("invalid --seconds %v: must be greater than 0 and at most %d", o.seconds, maxBenchSeconds)
	case o.messages < 0 || o.messages == 0 && asked("messages"):
		return cli.Usagef("invalid --messages %d: must be at least 1", o.messages)
	case o.messages > 0 && asked("seconds"):
		return cli.Usagef("cannot use --seconds with --messages")
	case o.rate != 0 && !(o.rate >= minBenchRate && o.rate <= maxBenchRate):
		return cli.Usagef("invalid --rate %v: must be 0, or between %v and %d", o.rate, minBenchRate, maxBenchRate)
	case len(o.run) > maxBenchName || o.run != cli.Printable(o.run) || asked("name") && o.run == "":
		return cli.Usagef("invalid --name %q: must be 1 to %d bytes without control characters", o.run, maxBenchName)
	case o.warmUp < 0:
		return cli.Usagef("invalid --warm-up %v: must not be negative", o.warmUp)
	}
	o.sessions = min(o.sessions, o.window, o.rooms)
	return nil
}

// bench runs the measurement and prints the result.
func (a *app) bench(ctx context.Context, o *benchOptions) error {
	mesh, err := a.LoadContextFor(ctx, &o.UserFlags)
	if err != nil {
		return err
	}
	clients, err := a.benchClients(ctx, mesh, o)
	defer func() {
		for _, c := range clients {
			_ = c.Close()
		}
	}()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cfg := load.Config{Targets: o.rooms, Window: o.window, Rate: o.rate, WarmUp: o.warmUp, Messages: o.messages}
	if o.messages == 0 {
		cfg.For = time.Duration(o.seconds * float64(time.Second))
	}
	names := roomNames(cmp.Or(o.run, rand.Text()), o.rooms)
	content := strings.Repeat("x", o.size)
	for _, c := range clients {
		cfg.Senders = append(cfg.Senders, func(room int, done func(error)) {
			c.Send(ctx, client.Message{Room: names[room], Content: content}, func(_ client.Ack, err error) { done(err) })
		})
	}
	var used cpuMeter
	cfg.Say = func(p load.Progress) {
		used.phase(p.Phase)
		a.reportBenchProgress(o, p)
	}
	measured, err := load.Run(ctx, cfg)
	switch {
	case errors.Is(err, context.Canceled):
		return errors.New("benchmark interrupted")
	case err != nil:
		return fmt.Errorf("benchmark failed: %w", err)
	}
	return a.printBench(benchOutcome(o, measured, used))
}

// benchClients connects the sessions, spread over the region's nodes.
func (a *app) benchClients(ctx context.Context, mesh *home.Context, o *benchOptions) (clients []*client.Client, err error) {
	token, err := o.Tokens(mesh, edge.Claims{User: "bench"})
	if err != nil {
		return nil, err
	}
	for i := range o.sessions {
		addrs, err := mesh.AllAddrs(o.Region, i)
		if err != nil {
			return clients, err
		}
		c, err := a.Dial(ctx, mesh, cli.DialOptions{Addrs: addrs, Token: token, InFlight: o.window})
		if err != nil {
			return clients, err
		}
		clients = append(clients, c)
	}
	return clients, nil
}

// roomNames names the rooms of one run.
func roomNames(run string, n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprintf("bench/%s/%d", run, i)
	}
	return names
}

// reportBenchProgress prints the phase and its progress. Monitoring scripts wait for these lines.
func (a *app) reportBenchProgress(o *benchOptions, p load.Progress) {
	text := ""
	switch {
	case p.Phase == load.Making:
		text = fmt.Sprintf("%.1f s, %d of %s created", p.Took.Seconds(), p.Messages, cli.Plural(o.rooms, "room"))
	case p.Phase == load.WarmingUp:
		text = fmt.Sprintf("%s created in %.1f s, warming up for %v", cli.Plural(o.rooms, "room"), p.Took.Seconds(), o.warmUp)
	case p.Phase == load.Done:
		text = "done counting"
	case p.Took == 0:
		text = "counting"
	default:
		text = fmt.Sprintf("%.1f s, %d messages, %.0f per second", p.Took.Seconds(), p.Messages, float64(p.Messages)/p.Took.Seconds())
	}
	fmt.Fprintln(a.Stderr, "bench:", text)
}

// cpuMeter measures this process's CPU time during the measured phase.
type cpuMeter struct {
	from, used time.Duration
	known      bool
}

func (m *cpuMeter) phase(p load.Phase) {
	now, ok := cli.ProcessorTime()
	switch {
	case p == load.Done:
		m.used, m.known = now-m.from, ok
	case m.from == 0 && p == load.Counting:
		m.from = now
	}
}

// Result is the result of bench. Acknowledgment latencies are in ms.
type Result struct {
	PerSecond float64 `json:"per_s"`
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	Longest   float64 `json:"longest_ms"`
	Messages  int     `json:"messages"`
	Seconds   float64 `json:"seconds"`
	// Made is the time until every room had its first message, in seconds.
	Made float64 `json:"made_s"`
	// CPU is this process's CPU time in seconds, or nil if it is unknown.
	CPU      *float64 `json:"client_cpu_s,omitempty"`
	Size     int      `json:"size"`
	Rooms    int      `json:"rooms"`
	Sessions int      `json:"sessions"`
	Window   int      `json:"window"`
}

func benchOutcome(o *benchOptions, m load.Result, used cpuMeter) Result {
	ms := func(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
	r := Result{
		PerSecond: float64(m.Messages) / m.Took.Seconds(), Messages: m.Messages, Seconds: m.Took.Seconds(),
		P50: ms(m.Times.Within(0.5)), P99: ms(m.Times.Within(0.99)), Longest: ms(m.Times.Longest()),
		Made: m.Made.Seconds(), Size: o.size, Rooms: o.rooms, Sessions: o.sessions, Window: o.window,
	}
	if used.known {
		s := used.used.Seconds()
		r.CPU = &s
	}
	return r
}

// printBench writes a table, or one object.
func (a *app) printBench(r Result) error {
	if a.JSON {
		return a.PrintJSON(r)
	}
	cpu := "-"
	if r.CPU != nil && r.Messages > 0 {
		cpu = fmt.Sprintf("%.1f", *r.CPU*1e6/float64(r.Messages))
	}
	fmt.Fprintf(a.Stdout, "%s of %d bytes to %s in %.1f s, %d in flight over %s\n\n",
		cli.Plural(r.Messages, "message"), r.Size, cli.Plural(r.Rooms, "room"), r.Seconds, r.Window, cli.Plural(r.Sessions, "session"))
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 3, ' ', 0)
	fmt.Fprintln(w, "PER SECOND\tP50 MS\tP99 MS\tLONGEST MS\tCLIENT µS")
	fmt.Fprintf(w, "%.0f\t%.2f\t%.2f\t%.2f\t%s\n", r.PerSecond, r.P50, r.P99, r.Longest, cpu)
	return w.Flush()
}
