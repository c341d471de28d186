package devcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/children"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/directory"
)

// runner keeps the nodes of a dev cluster running.
type runner interface {
	// run returns after all nodes have stopped: nil if ctx ended, otherwise the cause.
	run(ctx context.Context) error
	// markReady records that the cluster has started successfully.
	markReady()
	pid(node string) int
}

func (a *app) newRunner(plan *Plan, o Options) runner {
	if !o.processes {
		return &inProcess{app: a, plan: plan}
	}
	return newProcesses(a, plan, o)
}

// inProcess runs all nodes in this process.
type inProcess struct {
	app  *app
	plan *Plan
}

func (r *inProcess) markReady() {}

func (r *inProcess) pid(string) int { return os.Getpid() }

func (r *inProcess) run(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	log := r.app.Logger()
	var work sync.WaitGroup
	for i, cfg := range r.plan.Configs {
		work.Go(func() {
			if err := nodecmd.RunDevNode(ctx, cfg, r.plan.Bound[i], log, r.app.Stderr); err != nil {
				cancel(fmt.Errorf("%s: %w", cfg.Node, err))
			}
		})
	}
	work.Wait()
	if err := context.Cause(ctx); err != nil && !cli.IsCanceled(err) {
		return err
	}
	return nil
}

// Processes runs each node as a child process.
type Processes struct{ *children.Family }

func newProcesses(a *app, plan *Plan, o Options) *Processes {
	cfg := children.Config{RestartAfter: o.restart, Log: a.Stderr}
	path, err := os.Executable()
	if err != nil {
		path = os.Args[0]
	}
	for i, n := range plan.Peers {
		plan.Bound[i].Close()
		cfg.Children = append(cfg.Children, children.Child{
			Name: n.ID, Path: path, Env: OwnEnv(os.Environ()),
			Args: []string{"run", "--config", plan.ConfigFile(i), "--" + nodecmd.PrintMailFlag},
		})
	}
	return &Processes{children.New(cfg)}
}

// OwnEnv returns env without the variables that configure a node. Otherwise STARLING_DATA, for
// example, would give all nodes the same folder.
func OwnEnv(env []string) []string {
	return slices.DeleteFunc(slices.Clone(env), func(v string) bool { return strings.HasPrefix(v, nodecmd.EnvPrefix) })
}

func (p *Processes) run(ctx context.Context) error { return p.Run(ctx) }

func (p *Processes) markReady() { p.Settle() }

func (p *Processes) pid(node string) int { return p.PID(node) }

// WaitReady returns when every group has a leader and has acked a publish, and the feature level
// has risen if it can.
func WaitReady(ctx context.Context, shared *cli.App, c *home.Context) error {
	a := &app{shared}
	token, err := cli.TokenSource(c, directory.SystemApp, cli.OperatorClaims)
	if err != nil {
		return err
	}
	var work sync.WaitGroup
	errs := make([]error, len(c.Regions()))
	for i, region := range c.Regions() {
		work.Go(func() { errs[i] = a.regionReady(ctx, c, region, token) })
	}
	work.Wait()
	return errors.Join(errs...)
}

// readyTimeout limits the start of a cluster.
const readyTimeout = 60 * time.Second

func (a *app) regionReady(ctx context.Context, mesh *home.Context, region string, token func(context.Context) (string, error)) error {
	c, err := a.Dial(ctx, mesh, cli.DialOptions{Addrs: mesh.Addrs(region, 0), Token: token, Timeout: readyTimeout})
	if err != nil {
		return err
	}
	defer c.Close()
	if err := waitForLeaders(ctx, c); err != nil {
		return fmt.Errorf("region %s is not ready: %w", region, err)
	}
	waitForLevel(ctx, c)
	ctx, cancel := context.WithTimeout(ctx, readyTimeout)
	defer cancel()
	for i := 0; i < probes; i += probesAtOnce {
		if err := probe(ctx, c, region, i); err != nil {
			return fmt.Errorf("region %s is not ready: %w", region, err)
		}
		groups, err := cli.ListGroups(ctx, c)
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(groups, func(g admin.GroupInfo) bool { return g.Region == region && g.Rooms == 0 }) {
			return nil
		}
	}
	return nil
}

// probe publishes to rooms in the region to check that it accepts messages.
func probe(ctx context.Context, c *client.Client, region string, first int) error {
	acked := make(chan error, probesAtOnce)
	for i := range probesAtOnce {
		m := client.Message{Room: fmt.Sprintf("~%s/ready/%d", region, first+i), Content: "ready"}
		c.Send(ctx, m, func(_ client.Ack, err error) { acked <- err })
	}
	var err error
	for range probesAtOnce {
		err = errors.Join(err, <-acked)
	}
	return err
}

// probes limits the rooms that are created in a region until each of its groups has accepted a message.
const (
	probes       = 64
	probesAtOnce = 8
)

// waitForLeaders returns when the connected node knows a leader for every group.
func waitForLeaders(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeoutCause(ctx, readyTimeout, fmt.Errorf("some groups have no leader after %v", readyTimeout))
	defer cancel()
	poll := time.NewTicker(cli.ReadyPoll)
	defer poll.Stop()
	for {
		groups, err := cli.ListGroups(ctx, c)
		if err != nil {
			return err
		}
		led := 0
		for _, g := range groups {
			if g.Leader != "" {
				led++
			}
		}
		if led > 0 && led == len(groups) {
			return nil
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// levelTimeout limits the wait for the feature level, which an offline node keeps from rising.
const levelTimeout = 5 * time.Second

// waitForLevel waits until the cluster has the highest feature level, unless a node holds it.
// Before that, newer features are refused and rooms apply older rules.
func waitForLevel(ctx context.Context, c *client.Client) {
	ctx, cancel := context.WithTimeout(ctx, levelTimeout)
	defer cancel()
	poll := time.NewTicker(cli.ReadyPoll)
	defer poll.Stop()
	for {
		info, err := admin.FeatureLevel.Call(ctx, c, admin.NoArgs{})
		if err != nil || info.Level >= info.Supported || slices.ContainsFunc(info.Nodes, func(n admin.NodeLevel) bool { return n.Held }) {
			return
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return
		}
	}
}
