package meshcmd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/trace"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/room"
)

const (
	// hopsPollInterval is the pause between queries for hops. The queries stop when two results are
	// equal, or after traceAsks.
	hopsPollInterval = 50 * time.Millisecond
	traceAsks        = 20
	// traceType is both the type and the content of trace messages.
	traceType = "trace"
)

const traceLong = `Send a message to a room and show the latency of each hop. The trace covers the sender's
node, the group leader, the quorum write, the relays and the receiving clients. The
command needs operator keys.

It subscribes to the room on up to 16 nodes, starting with one node per region. It then
sends two messages of type "trace", which stay in the room. The first message sets up
the routes, and the second is traced. The room must exist unless you pass --create.

Each line shows the duration of a step and the time since the send, in milliseconds.
Times are corrected for clock offsets between nodes.

--within applies separately to subscribing and to each of the two messages. The exit
status is 1 if any subscriber does not receive the message, or its node does not
respond.

With --id, the command sends nothing and shows an earlier trace from an app or from this
command. Nodes keep recent traces in memory. These times start when the first node
receives the message, and end when the nodes write it to their clients.

--otlp also exports the steps to an OpenTelemetry collector (OTLP/HTTP, JSON) with the
same trace ID.`

// traceOptions are the flags of trace.
type traceOptions struct {
	cli.UserFlags
	from    string
	regions []string
	create  bool
	id      string
	otlp    string
	within  time.Duration
}

func (a *app) traceCommand() *cobra.Command {
	o := traceOptions{}
	cmd := &cobra.Command{
		Use: "trace {ROOM | --id HEX}", Short: "Trace a message and show the latency of each hop", GroupID: cli.GroupMesh,
		Long: traceLong,
		Example: `  edge-node trace lobby
  edge-node trace drill --create
  edge-node trace lobby --from sin --region fra,iad
  edge-node trace --id 0af7651916cd43dd8448eb211c80319c
  edge-node trace lobby --json
  edge-node trace lobby --otlp http://127.0.0.1:4318`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("id") {
				return cli.NoArgs(cmd, args)
			}
			return cli.RequireArgs("ROOM")(cmd, args)
		},
		ValidArgsFunction: a.CompleteRoom,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := o.check(cmd.Flags().Changed); err != nil {
				return err
			}
			if len(args) == 0 {
				return a.showStoredTrace(cmd.Context(), &o)
			}
			return a.trace(cmd.Context(), &o, args[0])
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.App, "app", "", "app to use (default: the context's app)")
	f.StringVar(&o.Name, "as", traceType, "user who sends and subscribes")
	f.StringVar(&o.from, "from", "", "send only from this region (default: any region; the region of the context's first node is tried first)")
	f.StringSliceVar(&o.regions, "region", nil, "subscribe only in these regions")
	f.BoolVar(&o.create, "create", false, "create the room if it does not exist")
	f.StringVar(&o.id, "id", "", "show the trace with this ID (32 hex digits) instead of sending a message")
	f.StringVar(&o.otlp, "otlp", "", "also export the trace to this OpenTelemetry collector, as http[s]://host:port")
	f.DurationVar(&o.within, "within", 10*time.Second, "timeout for each phase: subscribing, the first message and the second message")
	for _, flag := range []string{"from", "region"} {
		cli.Must(cmd.RegisterFlagCompletionFunc(flag, a.CompleteFromContext((*home.Context).Regions)))
	}
	cli.Must(cmd.RegisterFlagCompletionFunc("app", a.CompleteFromContext(cli.AppsOf)))
	return cmd
}

// check validates the flags without contacting the cluster.
func (o *traceOptions) check(changed func(flag string) bool) error {
	for _, flag := range []string{"app", "as", "from", "region", "create", "within"} {
		if changed("id") && changed(flag) {
			return cli.Usagef("cannot use --id with --%s: that flag is for a new message, and --id traces an existing one", flag)
		}
	}
	switch id, err := hex.DecodeString(o.id); {
	case changed("id") && (err != nil || len(id) != room.TraceBytes):
		return cli.Usagef("invalid --id %q: must be %d hex digits", o.id, 2*room.TraceBytes)
	case o.within <= 0:
		return cli.Usagef("invalid --within %v: must be greater than 0", o.within)
	case o.otlp == "":
		return nil
	}
	addr, err := trace.OTLPAddr(o.otlp)
	if err != nil {
		return cli.Usagef("--otlp: %v", err)
	}
	o.otlp = addr
	return nil
}

// trace sends a traced message, and prints and exports its trace.
func (a *app) trace(ctx context.Context, o *traceOptions, room string) error {
	mesh, err := a.LoadContextFor(ctx, &o.UserFlags)
	if err != nil {
		return err
	}
	m, err := a.traceDelivery(ctx, mesh, o, room)
	if err != nil {
		return err
	}
	if m.Hops, err = a.hopsOf(ctx, m.Trace); err != nil {
		return err
	}
	if err := a.showTrace(ctx, m, o.otlp); err != nil {
		return err
	}
	var lack []string
	for _, c := range m.Clients {
		if c.Got == 0 {
			lack = append(lack, c.Node)
		}
	}
	if len(lack) > 0 {
		return fmt.Errorf("the message did not reach the test clients on these nodes: %s", strings.Join(lack, ", "))
	}
	return nil
}

// showStoredTrace prints what the nodes have stored for a trace ID, oldest message first.
func (a *app) showStoredTrace(ctx context.Context, o *traceOptions) error {
	mesh, err := a.LoadContext()
	if err != nil {
		return err
	}
	clocks := a.clocks(ctx, mesh)
	hops, err := a.hopsOf(ctx, strings.ToLower(o.id))
	if err != nil {
		return err
	}
	if len(hops) == 0 {
		return fmt.Errorf("trace %s not found: nodes keep only recent traces in memory", o.id)
	}
	known := <-clocks
	for _, m := range trace.Remembered(strings.ToLower(o.id), hops, known) {
		if err := a.showTrace(ctx, m, o.otlp); err != nil {
			return err
		}
	}
	return nil
}

// showTrace prints a trace, and exports it to a collector if there is one.
func (a *app) showTrace(ctx context.Context, m *trace.Message, otlp string) error {
	err := a.printTrace(m)
	if err == nil && otlp != "" {
		err = m.Export(ctx, otlp)
	}
	return err
}

func (a *app) printTrace(m *trace.Message) error {
	if !a.JSON {
		shown := *m
		shown.Room, shown.User = cli.Printable(m.Room), cli.Printable(m.User)
		shown.Hops = slices.Clone(m.Hops)
		for i := range shown.Hops {
			shown.Hops[i].User = cli.Printable(shown.Hops[i].User)
		}
		return shown.Draw(a.Stdout)
	}
	return a.PrintJSON(struct {
		*trace.Message
		Total float64     `json:"total_ms"`
		Tree  *trace.Step `json:"tree"`
	}{m, m.Total(), m.Tree()})
}

// traceDelivery sends a traced message and waits until the subscribers receive it.
func (a *app) traceDelivery(ctx context.Context, mesh *home.Context, o *traceOptions, room string) (*trace.Message, error) {
	token, err := cli.TokenSource(mesh, o.AppOf(mesh), edge.Claims{User: o.Name})
	if err != nil {
		return nil, err
	}
	looking, cancel := context.WithTimeout(ctx, o.within)
	defer cancel()
	clocks := a.clocks(looking, mesh)
	sender, readers, err := a.traceClients(ctx, mesh, o, room, token)
	defer closeReaders(readers)
	if err != nil {
		return nil, err
	}
	defer sender.Close()
	m := &trace.Message{Room: room, User: o.Name, Clients: make([]trace.Client, len(readers))}
	for i, r := range readers {
		m.Clients[i] = trace.Client{Node: r.name(), Region: r.node.Region}
	}
	if err := a.sendTraced(ctx, sender, readers, o.within, &trace.Message{Room: room, Clients: slices.Clone(m.Clients)}); err != nil {
		return nil, err
	}
	id := [16]byte{}
	_, _ = rand.Read(id[:]) // never fails
	m.Trace = hex.EncodeToString(id[:])
	err = a.sendTraced(ctx, sender, readers, o.within, m)
	m.Clocks = <-clocks
	return m, err
}

// sendTraced sends a message and records when each reader receives it. A late reader is not an error.
func (a *app) sendTraced(ctx context.Context, sender *client.Client, readers []traceReader, within time.Duration, m *trace.Message) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	id, err := traceMessage(m)
	if err != nil {
		return err
	}
	m.ID = id.ID
	var reading sync.WaitGroup
	for i, r := range readers {
		if r.err != nil {
			continue
		}
		reading.Go(func() {
			for e, err := range r.follow.Events(ctx) {
				if err != nil {
					return
				}
				if e.ID == m.ID {
					m.Clients[i].Got = time.Now().UnixMicro()
					return
				}
			}
		})
	}
	m.Sent = time.Now().UnixMicro()
	ack, err := sender.Publish(ctx, id)
	m.Acked, m.Seq = time.Now().UnixMicro(), ack.Seq
	if err != nil {
		cancel()
	}
	reading.Wait()
	if errors.Is(err, context.DeadlineExceeded) {
		return fmt.Errorf("the message was not acknowledged within %v; try a longer --within", within)
	}
	return err
}

func traceMessage(m *trace.Message) (client.Message, error) {
	is := client.Message{Room: m.Room, ID: "trace-" + rand.Text(), Type: traceType, Content: traceType}
	id, err := hex.DecodeString(m.Trace)
	copy(is.Trace[:], id)
	return is, err
}

// clocks measures the clock offsets of all nodes and sends them once on the channel.
func (a *app) clocks(ctx context.Context, mesh *home.Context) <-chan []trace.Clock {
	nodes := mesh.Nodes[:min(len(mesh.Nodes), netcheckMax)]
	answer := make(chan []trace.Clock, 1)
	go func() {
		var mu sync.Mutex
		var asking sync.WaitGroup
		clocks := []trace.Clock{}
		for _, n := range nodes {
			asking.Go(func() {
				p, err := probeUDP(ctx, n.Addr)
				if err != nil {
					return
				}
				ms := func(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }
				mu.Lock()
				defer mu.Unlock()
				clocks = append(clocks, trace.Clock{Node: p.Node, Ahead: ms(p.Clock), Within: ms(p.RTT/2 + time.Microsecond)})
			})
		}
		asking.Wait()
		slices.SortFunc(clocks, func(x, y trace.Clock) int { return cmp.Compare(x.Node, y.Node) })
		answer <- clocks
	}()
	return answer
}

// hopsOf queries all nodes for a trace's hops until the result is stable.
func (a *app) hopsOf(ctx context.Context, id string) (hops []admin.TraceHop, err error) {
	err = a.AsOperator(ctx, func(ctx context.Context, c *client.Client) error {
		var before []byte
		for range traceAsks {
			answer, err := cli.SendQuery(ctx, c, admin.Trace.Query(admin.TraceArgs{Trace: id}))
			if err != nil {
				return err
			}
			if bytes.Equal(answer, before) {
				break
			}
			before = answer
			select {
			case <-time.After(hopsPollInterval):
			case <-ctx.Done():
				return context.Cause(ctx)
			}
		}
		if err := json.Unmarshal(before, &hops); err != nil {
			return fmt.Errorf("invalid trace from node: %w", err)
		}
		return nil
	})
	return hops, err
}
