// Command canary brings a release to one region, asks Prometheus whether the mesh keeps its objectives
// with it, and then brings it to the other regions, or takes it back.
//
//	go run ./deploy/canary --deploy COMMAND --rollback COMMAND REGION [OTHER...]
//
// Commands find the region in $REGION. The exit status is 0 if all regions have the release.
// Pipelines give the flags by variables: $PROMETHEUS, $DEPLOY and $ROLLBACK.
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"syscall"
	"time"
)

// rollout is what is to be done, and how much has to be seen before others follow.
type rollout struct {
	prometheus       prometheus
	deploy, rollback string
	window           time.Duration
	sends            float64
}

// outcome is what became of a release.
type outcome struct {
	Outcome string `json:"outcome"`
	Region  string `json:"region"`
	Why     string `json:"why,omitempty"`
	Look    *look  `json:"seen,omitempty"` // the last one
}

// What becomes of a release.
const (
	done       = "done"        // all regions have it
	notBegun   = "not begun"   // none has it
	rolledBack = "rolled back" // the region has the one before again, and later ones have never had another
	stuck      = "stuck"       // the region could not be taken back: somebody has to look
)

func main() {
	var r rollout
	flag.StringVar(&r.prometheus.url, "prometheus", cmp.Or(os.Getenv("PROMETHEUS"), "http://127.0.0.1:9090"), "URL of a Prometheus that has the rules from deploy/observability")
	flag.StringVar(&r.prometheus.job, "job", "starling", "Prometheus job name of the cluster")
	flag.StringVar(&r.deploy, "deploy", os.Getenv("DEPLOY"), "command that deploys the release to $REGION and returns when its nodes are ready")
	flag.StringVar(&r.rollback, "rollback", os.Getenv("ROLLBACK"), "command that rolls back $REGION")
	flag.DurationVar(&r.window, "window", 10*time.Minute, "how long to watch the canary region")
	flag.Float64Var(&r.sends, "sends", 1000, "minimum number of messages that the canary region must handle")
	asJSON := flag.Bool("json", false, "write the outcome as JSON")
	flag.Parse()
	if r.deploy == "" || r.rollback == "" || r.window < 10*time.Second || flag.NArg() == 0 {
		fmt.Fprintln(os.Stderr, "usage: canary --deploy COMMAND --rollback COMMAND CANARY_REGION [REGION...]\n--window must be at least 10s")
		os.Exit(2)
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	o := r.run(ctx, flag.Args())
	if *asJSON {
		_ = json.NewEncoder(os.Stdout).Encode(o)
	} else {
		fmt.Printf("%s: %s %s\n", o.Region, o.Outcome, o.Why)
	}
	if o.Outcome != done {
		os.Exit(1)
	}
}

// run brings the release to all regions, if the first one does well with it.
func (r *rollout) run(ctx context.Context, regions []string) outcome {
	first := regions[0]
	before, err := r.prometheus.look(ctx, first, r.window, r.window)
	if err == nil && before.Nodes == 0 {
		err = fmt.Errorf("no node of region %s found in the Prometheus job %q", first, r.prometheus.job)
	}
	if err == nil {
		err = before.lost(1)
	}
	if err != nil {
		return outcome{notBegun, first, err.Error(), before}
	}
	var last *look
	for _, region := range regions {
		err := r.command(r.deploy, region)
		if err == nil && region == first {
			last, err = r.watch(ctx, first, before.Nodes)
		}
		if err = errors.Join(err, ctx.Err()); err == nil {
			continue
		}
		fmt.Fprintf(os.Stderr, "rolling back %s: %v\n", region, err)
		if failed := r.command(r.rollback, region); failed != nil {
			return outcome{stuck, region, errors.Join(err, failed).Error(), last}
		}
		return outcome{rolledBack, region, err.Error(), last}
	}
	return outcome{done, first, "", last}
}

// command has a shell do something to a region.
func (r *rollout) command(text, region string) error {
	fmt.Fprintf(os.Stderr, "%s: %s\n", region, text)
	c := exec.Command("sh", "-c", text)
	c.Env = append(os.Environ(), "REGION="+region)
	c.Stdout, c.Stderr = os.Stderr, os.Stderr
	if err := c.Run(); err != nil {
		return fmt.Errorf("%s: %w", text, err)
	}
	return nil
}

// patience is how many windows a region may take until enough was seen.
const patience = 3

// watch returns nil once the region has done well for a window, with as many nodes as before. SLOs count
// from the first tick, because replacing nodes causes errors with any release. Crashes count from the start.
func (r *rollout) watch(ctx context.Context, region string, nodes int) (last *look, err error) {
	again := time.NewTicker(r.window / 10)
	defer again.Stop()
	deployed := time.Now()
	var began time.Time
	for {
		select {
		case <-ctx.Done():
			return last, ctx.Err()
		case <-again.C:
		}
		if began.IsZero() {
			began = time.Now()
			continue
		}
		since := time.Since(began).Round(time.Second)
		now, err := r.prometheus.look(ctx, region, since, time.Since(deployed))
		if err == nil {
			last = now
			fmt.Fprintf(os.Stderr, "%s after %v: %v\n", region, since, now)
			var enough bool
			if enough, err = now.judge(nodes, r.sends, since >= r.window); enough {
				return last, err
			}
		}
		if since > patience*r.window {
			return last, fmt.Errorf("not enough data after %v: %w", since, err)
		}
	}
}
