package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/starling-im/starling/bench/internal/talk"
)

const neighborsLong = `Measure what users wait for in the smallest mesh: Frankfurt, Virginia and
Singapore, as processes with simulated distances between them.

Each PoP has a room and a sender, who sends one message at a time. The room has
a reader at every PoP, who asks for early copies. A row is the time until the
sender's ack, or until a reader first sees the text.`

// neighborRegions are the PoPs of the production guide's smallest mesh.
var neighborRegions = []string{"fra", "iad", "sin"}

const (
	// neighborPause follows each message, as in a chat.
	neighborPause = 50 * time.Millisecond
	// neighborWarmUp lets the nodes measure their distances and settle on leaders.
	neighborWarmUp = 5 * time.Second
	// maxNeighborMessages ends a conversation before its silent readers would need a heartbeat.
	maxNeighborMessages = 60
)

type neighborOptions struct {
	rounds, messages   int
	warmUp             time.Duration
	edgeNode, baseline string
}

func neighborsCommand() *cobra.Command {
	o := neighborOptions{warmUp: neighborWarmUp}
	cmd := &cobra.Command{
		Use: "neighbors", Short: "Measure deliveries within and between three distant PoPs", Long: neighborsLong,
		Example: "  go run . neighbors\n  go run . neighbors --rounds 1 --baseline ./old-edge-node", Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case o.rounds < 1 || o.rounds > maxRounds:
				return fmt.Errorf("--rounds is %d, not 1 to %d", o.rounds, maxRounds)
			case o.messages < 1 || o.messages > maxNeighborMessages:
				return fmt.Errorf("--messages is %d, not 1 to %d", o.messages, maxNeighborMessages)
			}
			rows, err := neighbors(cmd.Context(), o, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			return printTable(cmd.OutOrStdout(), waitColumns, byWorkload(rows))
		},
	}
	f := cmd.Flags()
	f.IntVar(&o.rounds, "rounds", 3, "turns of each build")
	f.IntVar(&o.messages, "messages", 30, "messages of each PoP in a turn")
	f.StringVar(&o.edgeNode, "edge-node", "", "measure this program (default: build the one in the folder above)")
	f.StringVar(&o.baseline, "baseline", "", baselineHelp)
	return cmd
}

// neighbors measures the builds in turn.
func neighbors(ctx context.Context, o neighborOptions, progress io.Writer) (all []row, err error) {
	m, err := newMachine(ctx, "", o.edgeNode, true, progress)
	if err != nil {
		return nil, err
	}
	defer m.clean()
	m.baseline = o.baseline
	builds := withBaselines([]string{starlingName}, o.baseline)
	for round := range o.rounds {
		for i := range builds {
			system := builds[(round+i)%len(builds)]
			build, _ := m.of(system)
			waits, err := build.neighborsTurn(ctx, filepath.Join(m.dir, fmt.Sprint(round, "-", i)), o)
			if err != nil {
				return nil, fmt.Errorf("%s: %w", system, err)
			}
			for name, samples := range waits {
				r := row{System: system, Workload: name, Round: round + 1, Messages: len(samples)}
				r.P50, r.P99 = percentiles(samples)
				all = append(all, r)
			}
			fmt.Fprintf(progress, "bench: round %d of %s is done\n", round+1, system)
		}
	}
	return all, nil
}

// neighborsTurn starts a mesh, and returns the milliseconds that each kind of wait took.
func (m *machine) neighborsTurn(ctx context.Context, dir string, o neighborOptions) (map[string][]float64, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	s, err := m.startMesh(ctx, dir, meshPlan{nodes: 1, limits: limitsProfile, distant: neighborRegions})
	if err != nil {
		return nil, err
	}
	defer s.stop()
	if err := pause(ctx, o.warmUp); err != nil {
		return nil, err
	}
	waits := map[string][]float64{}
	for _, region := range neighborRegions {
		c := &conversation{mesh: s, region: region, room: "~" + region + "/neighbors", waits: waits}
		if err := c.run(ctx, o.messages); err != nil {
			return nil, fmt.Errorf("in %s: %w", region, err)
		}
	}
	return waits, nil
}

// A conversation is one PoP's room, with its sender and readers.
type conversation struct {
	mesh         *mesh
	region, room string
	waits        map[string][]float64
	arrivals     chan arrival
	sender       talk.Conn
}

// An arrival is the ack of a message, or its text at a reader.
type arrival struct {
	wait   string
	number uint64
	at     time.Time
	err    error
}

func (c *conversation) run(ctx context.Context, messages int) (err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	c.arrivals = make(chan arrival, 4*len(neighborRegions))
	acks := &talk.Handler{Acked: func(id uint64, err error) { c.arrive(ctx, "ack", id, err) }}
	if c.sender, err = c.connect(ctx, "sender", c.region, nil, acks); err != nil {
		return err
	}
	if _, err := c.say(ctx, 0, 1); err != nil { // creates the room
		return err
	}
	for _, region := range neighborRegions {
		texts := &talk.Handler{Message: func(content []byte, _ uint64) {
			s, err := readStamp(content)
			c.arrive(ctx, "reader in "+region, s.number, err)
		}}
		if _, err := c.connect(ctx, "reader-"+region, region, []string{c.room}, texts); err != nil {
			return err
		}
	}
	for i := range messages {
		took, err := c.say(ctx, uint64(i+1), 1+len(neighborRegions))
		if err != nil {
			return err
		}
		for wait, ms := range took {
			name := c.region + ": " + wait
			c.waits[name] = append(c.waits[name], ms)
		}
	}
	return nil
}

func (c *conversation) arrive(ctx context.Context, wait string, number uint64, err error) {
	select {
	case c.arrivals <- arrival{wait, number, time.Now(), err}:
	case <-ctx.Done():
	}
}

// connect signs a user in at a PoP, and reads from it until ctx ends.
func (c *conversation) connect(ctx context.Context, user, region string, rooms []string, h *talk.Handler) (talk.Conn, error) {
	targets, nodes, err := c.mesh.readContext(ctx, talk.StarlingWS)
	if err != nil {
		return nil, err
	}
	token, err := c.mesh.ask(ctx, "token", user)
	if err != nil {
		return nil, err
	}
	target := targets[slices.Index(nodes, region+"-1")]
	target.Token, target.Early = strings.TrimSpace(string(token)), true
	dialer, err := talk.NewDialer(target)
	if err != nil {
		return nil, err
	}
	conn, err := dialer.Dial(ctx, user, nil)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, conn.Close)
	if err := conn.Follow(rooms, 0, h); err != nil {
		return nil, err
	}
	go func() { c.arrive(ctx, user, 0, conn.Read(h)) }()
	return conn, nil
}

// say sends a message, and returns the milliseconds until the first arrival of each expected kind.
func (c *conversation) say(ctx context.Context, number uint64, kinds int) (map[string]float64, error) {
	began, took := time.Now(), map[string]float64{}
	if err := errors.Join(c.sender.Publish(number, 0, c.room, stamp{number: number}.write(0)), c.sender.Flush()); err != nil {
		return nil, err
	}
	for timeout := time.After(stopWithin); len(took) < kinds; {
		select {
		case a := <-c.arrivals:
			if a.err != nil {
				return nil, fmt.Errorf("%s: %w", a.wait, a.err)
			}
			if a.number == number {
				took[a.wait] = cmp.Or(took[a.wait], a.at.Sub(began).Seconds()*1000)
			}
		case <-timeout:
			return nil, fmt.Errorf("message %d has only arrived as %v", number, took)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return took, pause(ctx, neighborPause)
}
