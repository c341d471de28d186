package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/bench/internal/talk"
)

// The workloads whose clients are the systems' own SDKs.
const (
	kindSessions = "sessions"
	kindRestart  = "restart"
)

const maxSDKClients = 200_000

const sdkClientsHelp = `

The clients are one process, and use the Go SDK with its default options. Each is a
different user, dials from its own loopback address, and subscribes to its group of 20.
Above 16,000, QUIC clients share sockets. This needs Linux.`

func sessionsCommand() *cobra.Command {
	o := &relayOptions{kind: kindSessions}
	cmd := sdkCommand(o, []int{10_000}, "Measure the CPU and memory of idle, subscribed sessions",
		`Measure one node with --clients idle sessions: its cores during --seconds, and the growth of
its memory per session. Then send one message to each room, and count the sessions that get it.`)
	f := cmd.Flags()
	f.Float64Var(&o.seconds, "seconds", 20, "how long to count CPU time")
	f.DurationVar(&o.warmUp, "warm-up", 20*time.Second, "idle time before each reading, in which a node frees memory")
	f.BoolVar(&o.sdk.NoHeap, "no-heap", false, "do not wait for the two collections that the heap figure needs")
	return cmd
}

func restartCommand() *cobra.Command {
	return sdkCommand(&relayOptions{kind: kindRestart}, []int{4000, 8000},
		"Measure how soon SDK clients are back after kill -9",
		`Kill the server and start it again at once. Measure the time until all --clients are back, and
count their dials. A Starling client is back when it has a message that was sent after the kill.
Centrifuge keeps no history here, so its client is back when it has subscribed again.`)
}

func sdkCommand(o *relayOptions, sizes []int, short, long string) *cobra.Command {
	systems := []string{starlingWSName, starlingQUICName}
	if o.kind == kindRestart {
		systems = append(systems, centrifugeName)
	}
	cmd := &cobra.Command{
		Use: o.kind, Short: short, Long: long + sdkClientsHelp, Args: cobra.NoArgs,
		Example: fmt.Sprintf("  go run . %s --rounds 1 --peers starling-ws --clients 1000,2000", o.kind),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := errors.Join(checkPeers(o.peers, systems), o.checkSDK()); err != nil {
				return err
			}
			return relay(cmd.Context(), *o, cmd.OutOrStdout(), cmd.ErrOrStderr())
		},
	}
	o.addFlags(cmd, systems)
	f := cmd.Flags()
	f.IntSliceVar(&o.sizes, "clients", sizes, "numbers of clients, each measured in its own turn")
	f.DurationVar(&o.sdk.Limit, "limit", 2*time.Minute, "how long to wait for the last client")
	f.IntVar(&o.sdk.Addresses, "addresses", maxSDKClients, "how many source addresses the clients share")
	f.DurationVar(&o.sdk.Heartbeat, "heartbeat", 0, "the clients' Config.Heartbeat (default: the SDK's)")
	f.StringVar(&o.sdk.Profiles, "profiles", "", "folder for the node's CPU and heap profiles")
	f.StringVar(&o.sdkClients, "sdk", "", "run this build of ../test/sdkclients (default: build it)")
	f.StringVar(&o.baselineSDK, "baseline-sdk", "", "the build of ../test/sdkclients for --baseline (default: as --sdk)")
	return cmd
}

// sdkWork has the options of the workloads with SDK clients.
type sdkWork struct {
	Limit, Heartbeat time.Duration
	Addresses        int
	NoHeap           bool
	Profiles         string
}

func (o *relayOptions) checkSDK() error {
	switch {
	case o.rounds < 1 || o.rounds > maxRounds:
		return fmt.Errorf("invalid --rounds %d: must be between 1 and %d", o.rounds, maxRounds)
	case len(o.sizes) == 0 || slices.Min(o.sizes) < 1 || slices.Max(o.sizes) > maxSDKClients:
		return fmt.Errorf("invalid --clients %v: each must be between 1 and %d", o.sizes, maxSDKClients)
	case o.sdk.Addresses < 1:
		return fmt.Errorf("invalid --addresses %d: must be at least 1", o.sdk.Addresses)
	case o.sdk.Limit <= 0:
		return fmt.Errorf("invalid --limit %v: must be greater than 0", o.sdk.Limit)
	case o.kind == kindSessions && !(o.seconds >= 0.1 && o.seconds <= 3600):
		return fmt.Errorf("invalid --seconds %v: must be between 0.1 and 3600", o.seconds)
	case o.warmUp < 0:
		return fmt.Errorf("invalid --warm-up %v: must not be negative", o.warmUp)
	case o.baselineSDK != "" && o.baseline == "":
		return errors.New("--baseline-sdk needs --baseline")
	}
	return nil
}

// sdkFigures are the results of the workloads with SDK clients.
type sdkFigures struct {
	// Reached is the number of clients that got their message, or were back, within the limit.
	Reached     *float64 `json:"reached,omitempty"`
	Dials       *float64 `json:"dials,omitempty"`
	HalfBackS   *float64 `json:"half_back_s,omitempty"`
	Cores       *float64 `json:"cores,omitempty"`
	ClientCores *float64 `json:"client_cores,omitempty"`
	ResidentMiB *float64 `json:"resident_mib,omitempty"`
	ServerCPUS  *float64 `json:"server_cpu_s,omitempty"`
	ClientCPUS  *float64 `json:"client_cpu_s,omitempty"`
}

func sdkRow(p *peer, w relayWork) row {
	r := row{Workload: w.name(), Limits: p.limits}
	r.Connections = w.Clients
	return r
}

// sessions measures idle sessions, and then checks that each gets a message.
func (m *machine) sessions(ctx context.Context, p *peer, w relayWork, profiles profiler) ([]row, error) {
	if w.NoHeap {
		p.heap, p.collect = nil, nil
	}
	if err := m.populate(ctx, p, w); err != nil {
		return nil, err
	}
	before, err := settle(ctx, p, w.WarmUp.Seconds())
	if err != nil {
		return nil, err
	}
	clients, err := m.subscribe(ctx, p, w)
	if err != nil {
		return nil, err
	}
	defer clients.stop()
	clients.reset()
	if err := pause(ctx, w.WarmUp); err != nil {
		return nil, err
	}
	stopProfile := profiles.recordCPU(ctx)
	cores, err := coresOver(ctx, w.Seconds, p.pid, clients.cmd.Process.Pid)
	if err := errors.Join(err, stopProfile()); err != nil {
		return nil, err
	}
	after, err := settle(ctx, p, 0)
	if err := errors.Join(err, profiles.saveHeap(ctx)); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, w.Limit)
	defer cancel()
	got, err := clients.deliver(ctx, p)
	r := sdkRow(p, w)
	r.setMemory(p, before, after)
	r.Seconds, r.Cores, r.ClientCores, r.ResidentMiB = w.Seconds, &cores[0], &cores[1], new(after.residentKiB/1024)
	r.Reached, r.Dials = new(float64(len(got.seconds))), new(float64(got.dials))
	return []row{r}, err
}

// restart kills the server, and measures how its clients come back.
func (m *machine) restart(ctx context.Context, p *peer, w relayWork, profiles profiler) ([]row, error) {
	if err := m.populate(ctx, p, w); err != nil {
		return nil, err
	}
	clients, err := m.subscribe(ctx, p, w)
	if err != nil {
		return nil, err
	}
	defer clients.stop()
	if err := clients.deliverToAll(ctx, p, w); err != nil {
		return nil, err
	}
	clientCPU := stopwatch{pids: []int{clients.cmd.Process.Pid}}
	clientCPU.take(true)
	clients.reset()
	kill(p.pid)
	limited, cancel := context.WithTimeout(ctx, w.Limit)
	defer cancel()
	if err := p.again(ctx); err != nil {
		return nil, err
	}
	stopProfile := profiles.recordCPU(ctx)
	var back tally
	if p.target.Protocol == talk.Centrifuge {
		back, err = clients.await(limited, eventSubscribed)
	} else {
		back, err = clients.deliver(limited, p)
	}
	clientCPU.take(false)
	if p.currentPID != nil {
		p.pid = p.currentPID()
	}
	serverCPU, _ := processorTime([]int{p.pid})
	if err := errors.Join(err, stopProfile(), profiles.saveHeap(ctx)); err != nil {
		return nil, err
	}
	r := sdkRow(p, w)
	r.Reached, r.Dials = new(float64(len(back.seconds))), new(float64(back.dials))
	r.ServerCPUS, r.ClientCPUS = new(serverCPU.Seconds()), new((clientCPU.to - clientCPU.from).Seconds())
	if len(back.seconds) > w.Clients/2 {
		r.HalfBackS = &back.seconds[w.Clients/2]
	}
	if len(back.seconds) == w.Clients {
		r.BackS = &back.seconds[w.Clients-1]
		err = clients.deliverToAll(ctx, p, w)
	}
	return []row{r}, err
}

// deliverToAll fails unless every client gets a new message.
func (c *sdkClients) deliverToAll(ctx context.Context, p *peer, w relayWork) error {
	ctx, cancel := context.WithTimeout(ctx, setUpTimeout(w))
	defer cancel()
	c.reset()
	got, err := c.deliver(ctx, p)
	if err == nil && len(got.seconds) < w.Clients {
		err = fmt.Errorf("only %d of %d subscribed clients got a message", len(got.seconds), w.Clients)
	}
	return err
}
