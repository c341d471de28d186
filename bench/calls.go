package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/bench/internal/talk"
)

var turnComparison = harm{
	"turn", "Compare CPU per relayed packet: coturn (A) and Starling (B)",
	`The --clients are in audio calls of two. The node's CPU includes the calls' heartbeats.`,
	harmOptions{rounds: 3, clients: 100, rate: 1, seconds: 5}, beginTURN,
}

// A callNode is one node with the tokens of an even number of users.
type callNode struct {
	*harmMesh
	users []talk.Target
}

func callUser(i int) string { return fmt.Sprintf("user%06d", i) }

func (m *machine) startCallNode(ctx context.Context, dir string, o harmOptions) (*callNode, error) {
	h, err := m.startHarm(ctx, dir, o.protocol, meshPlan{nodes: 1, limits: limitsProfile})
	if err != nil {
		return nil, err
	}
	n := &callNode{h, slices.Repeat(h.targets[:1], o.clients&^1)}
	for i := range n.users {
		token, err := h.ask(ctx, "token", callUser(i), "--expires", "24h")
		if err != nil {
			h.stop()
			return nil, err
		}
		n.users[i].Token = strings.TrimSpace(string(token))
	}
	return n, nil
}

// A callDevice is one side of a call.
type callDevice struct {
	conn     talk.Querier
	room, id string
	state    struct {
		Call    struct{ Seq uint64 }
		Version string
		Relays  []turnCredentials
	}
}

func (d *callDevice) sync(action string) error {
	request, _ := json.Marshal(map[string]any{"action": action, "device": d.id, "seq": d.state.Call.Seq, "version": d.state.Version})
	return d.conn.Query(&d.state, "calls.sync", d.room, string(request))
}

// call connects a user until ctx ends and starts a call, which for the second user of a pair answers it.
func (n *callNode) call(ctx context.Context, user int) (*callDevice, error) {
	dialer, err := talk.NewDialer(n.users[user])
	if err != nil {
		return nil, err
	}
	conn, err := dialer.Dial(ctx, callUser(user), nil)
	if err != nil {
		return nil, err
	}
	first, second := callUser(user&^1), callUser(user|1)
	d := &callDevice{conn: conn.(talk.Querier), id: rand.Text(), room: fmt.Sprintf("dm/%d/%s/%s", len(first), first, second)}
	context.AfterFunc(ctx, conn.Close)
	return d, d.sync("start")
}

// heartbeatInterval is how long the node holds a wait. Calls start spread over it, because real ones
// do not send their heartbeats at the same instant.
const heartbeatInterval = 2 * time.Second

// withCalls runs measure while all users are in calls, and then ends the calls.
func (n *callNode) withCalls(ctx context.Context, measure func(*audio) ([]figure, error)) (_ []figure, err error) {
	connected, disconnect := context.WithCancel(ctx)
	defer disconnect()
	all := make([]*callDevice, len(n.users))
	began, gap := time.Now(), heartbeatInterval/time.Duration(len(all))
	for i := range all {
		_ = pause(ctx, time.Until(began.Add(time.Duration(i)*gap)))
		if all[i], err = n.call(connected, i); err != nil {
			return nil, err
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	var devices sync.WaitGroup
	credentials, failures := make([]turnCredentials, len(n.users)), make([]error, len(n.users))
	defer func() {
		cancel()
		devices.Wait()
		err = errors.Join(append(failures, err)...)
	}()
	for i, d := range all {
		d.state.Version = "" // for an immediate answer
		if err := d.sync("wait"); err != nil || len(d.state.Relays) == 0 {
			return nil, errors.Join(errors.New("a call got no relay"), err)
		}
		credentials[i] = d.state.Relays[0]
		devices.Go(func() {
			_ = pause(ctx, time.Duration(i)*gap)
			for ctx.Err() == nil && failures[i] == nil {
				failures[i] = d.sync("wait")
			}
			failures[i] = errors.Join(failures[i], d.sync("end"))
		})
	}
	a, err := startAudio(ctx, n.targets[0].Addr, credentials)
	if err != nil {
		return nil, err
	}
	return measure(a)
}

// beginCalls compares the latency of sends without and with calls.
func beginCalls(ctx context.Context, m *machine, dir string, o harmOptions) (*trial, error) {
	n, err := m.startCallNode(ctx, dir, o)
	if err != nil {
		return nil, err
	}
	senders, err := n.join(ctx, max(o.others, 1), 0, "square", false)
	if err != nil {
		n.stop()
		return nil, err
	}
	half := func(ctx context.Context, harmed bool) ([]figure, error) {
		if !harmed {
			return ackLatencies(ctx, o, senders)
		}
		return n.withCalls(ctx, func(a *audio) (figures []figure, _ error) {
			_, percent, err := a.during(func() (err error) {
				figures, err = ackLatencies(ctx, o, senders)
				return err
			})
			return append(figures, figure{"audio_delivered_percent", percent, false}), err
		})
	}
	return &trial{half, n.stop}, nil
}

// ackLatencies measures sends at o.rate.
func ackLatencies(ctx context.Context, o harmOptions, senders []*speaker) ([]figure, error) {
	for _, d := range []time.Duration{warmUp, time.Duration(o.seconds * float64(time.Second))} {
		for _, s := range senders {
			s.count()
		}
		if err := speak(ctx, senders, o.rate/float64(len(senders)), d); err != nil {
			return nil, err
		}
	}
	ms, _, _ := together(senders)
	return []figure{{"ack_p50_ms", ms[0], true}, {"ack_p99_ms", ms[1], true}}, nil
}

// beginTURN sends the same audio through coturn and through a node.
func beginTURN(ctx context.Context, m *machine, dir string, o harmOptions) (*trial, error) {
	coturn, err := installed("coturn", "/usr/bin/turnserver")
	if err != nil {
		return nil, err
	}
	n, err := m.startCallNode(ctx, dir, o)
	if err != nil {
		return nil, err
	}
	half := func(ctx context.Context, starling bool) ([]figure, error) {
		if !starling {
			return measureCoturn(ctx, coturn, dir, o)
		}
		return n.withCalls(ctx, func(a *audio) ([]figure, error) { return packetCost(ctx, o, a, n.pids()) })
	}
	return &trial{half, n.stop}, nil
}

func measureCoturn(ctx context.Context, path, dir string, o harmOptions) ([]figure, error) {
	addrs, err := freeAddrs(1)
	if err != nil {
		return nil, err
	}
	host, port, _ := net.SplitHostPort(addrs[0])
	user := turnCredentials{"bench", rand.Text()}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, path, "-n", "--listening-ip", host, "--relay-ip", host, "--listening-port", port, "--allow-loopback-peers",
		"--no-cli", "--no-tcp", "--no-tls", "--no-dtls", "--lt-cred-mech", "--realm", "bench", "--user", user.Username+":"+user.Credential,
		"--log-file", "stdout", "--pidfile", filepath.Join(dir, "coturn.pid"), "--db", filepath.Join(dir, "coturn.db"))
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	defer func() { cancel(); _ = cmd.Wait() }()
	a, err := startAudio(ctx, addrs[0], slices.Repeat([]turnCredentials{user}, o.clients&^1))
	if err != nil {
		return nil, err
	}
	return packetCost(ctx, o, a, []int{cmd.Process.Pid})
}

func packetCost(ctx context.Context, o harmOptions, a *audio, pids []int) ([]figure, error) {
	if err := pause(ctx, warmUp); err != nil {
		return nil, err
	}
	watch := stopwatch{pids: pids}
	watch.take(true)
	packets, percent, err := a.during(func() error { return pause(ctx, time.Duration(o.seconds*float64(time.Second))) })
	if watch.take(false); watch.unknown {
		return nil, errors.New("the server's CPU time is not available")
	}
	return []figure{{"cpu_us_per_packet", float64((watch.to - watch.from).Microseconds()) / packets, true}, {"delivered_percent", percent, true}}, err
}
