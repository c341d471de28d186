// Command edge-node is Starling's only binary. It runs a node, starts a development cluster, and
// is the client for users, operators and tests.
//
// The exit status is 0 for success, 1 for failure, 2 for a usage error, 3 if a cluster
// refuses to admit the node and 4 if the doctor command finds a problem. Standard output has only
// the requested result. An error is one line on standard error, with the next step if that is
// known.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/doctorcmd"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
)

// The exit statuses.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
	// exitRefused means that a cluster refused to admit this node.
	exitRefused = 3
	// exitProblems means that edge-node doctor found a problem.
	exitProblems = 4
)

func main() {
	if nodecmd.IsFunctionWorker(os.Args) { // before anything reads the configuration or keys
		if err := starling.ServeFunctions(os.Stdin, os.Stdout); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(exitFailed)
		}
		os.Exit(exitOK)
	}
	nodecmd.EnableFunctionWorker()
	nodecmd.OwnProcess()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	os.Exit(run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// run executes a command line and returns the exit status.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	app := &app{&cli.App{Stdin: stdin, Stdout: stdout, Stderr: stderr, StopProfile: func() {}}}
	root := app.root()
	root.SetArgs(cli.ProtectDashArgs(root, args))
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	app.StopProfile()
	if err == nil {
		return exitOK
	}
	var word string
	if n, _ := fmt.Sscanf(err.Error(), "unknown command %q", &word); n == 1 && cmd == root { // cobra has no type for this error
		err = cli.UnknownCommand(root, word)
	}
	fmt.Fprintln(stderr, "edge-node:", cli.ErrorLine(err))
	var usage *cli.UsageError
	missing := strings.HasPrefix(err.Error(), "required flag(s)") // cobra checks them late and has no error type for this
	if !app.Started || missing || errors.As(err, &usage) {
		fmt.Fprintln(stderr, `Run "edge-node --help" or "edge-node COMMAND --help" for usage.`)
		return exitUsage
	}
	var refused *nodecmd.RefusedError
	if errors.As(err, &refused) {
		return exitRefused
	}
	if problems := new(doctorcmd.ProblemsError); errors.As(err, &problems) {
		return exitProblems
	}
	return exitFailed
}
