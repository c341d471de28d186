// Command driver runs the conformance transcripts through an SDK's adapter, against a cluster of
// real node processes. See ../README.md.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
)

type options struct {
	folder    string
	run, skip string
	released  string
	verbose   bool
	exec      bool
	command   []string
}

func main() {
	var o options
	flag.StringVar(&o.folder, "transcripts", "sdk/conformance", "folder with the transcripts")
	flag.StringVar(&o.run, "run", "", "run only the transcripts whose names match this regular expression")
	flag.StringVar(&o.skip, "skip", "", "leave out the transcripts whose names match this regular expression")
	flag.StringVar(&o.released, "released", "", "shell command of the last release's adapter; transcripts with a crash or a key rotation also run with it, up to the crash")
	flag.BoolVar(&o.verbose, "v", false, "log every request, response and frame")
	flag.BoolVar(&o.exec, "exec", false, "run the command beside a fresh cluster instead of using it as an adapter")
	flag.Parse()
	if o.command = flag.Args(); len(o.command) == 0 || os.Getenv("STARLING_BIN") == "" {
		fmt.Fprintln(os.Stderr, "usage: STARLING_BIN=edge-node driver [flags] COMMAND...")
		flag.PrintDefaults()
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := run(ctx, o)
	stop()
	if err == nil {
		return
	}
	fmt.Fprintln(os.Stderr, "conformance:", err)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && o.exec {
		os.Exit(max(1, exit.ExitCode()))
	}
	os.Exit(1)
}

func run(ctx context.Context, o options) error {
	transcripts, err := o.selected()
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "conformance-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	c, err := startCluster(ctx, os.Getenv("STARLING_BIN"), work, oneRegion)
	if err != nil {
		return err
	}
	defer c.stop()
	if o.exec {
		return runBeside(ctx, c, o.command)
	}
	return runSuite(ctx, o, c, work, transcripts)
}

// selected loads the transcripts that the flags choose.
func (o options) selected() ([]*transcript, error) {
	if o.exec {
		return nil, nil
	}
	run, err := regexp.Compile(o.run)
	if err != nil {
		return nil, fmt.Errorf("invalid -run: %w", err)
	}
	skip, err := regexp.Compile(o.skip)
	if err != nil {
		return nil, fmt.Errorf("invalid -skip: %w", err)
	}
	transcripts, err := loadTranscripts(o.folder, func(name string) bool {
		return run.MatchString(name) && (o.skip == "" || !skip.MatchString(name))
	})
	if o.released != "" {
		transcripts = withUpgrades(transcripts)
	}
	return transcripts, err
}

// runBeside runs a command that uses the cluster directly.
func runBeside(ctx context.Context, c *cluster, command []string) error {
	var pages []string
	for _, n := range c.nodes {
		pages = append(pages, n.Page)
	}
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = append(os.Environ(), "STARLING_CONTEXT="+c.contextFile, "STARLING_HOME="+c.home,
		"STARLING_BIN="+c.binary, "STARLING_HTTP="+strings.Join(pages, ","))
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	return cmd.Run()
}
