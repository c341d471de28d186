// Command edge-node is the one binary of Starling: it runs a node of the mesh,
// starts a whole mesh on one machine for trying things out, and talks to
// meshes as a user, an operator or a test would.
//
// It promises that a program can rely on its exit status (0 = done, 1 = it
// failed, 2 = it was called wrongly, in a way that can be told without asking a
// mesh), that standard output carries only what
// was asked for, and that an error is one line on standard error which says
// what to do next, where that is known.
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

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
)

// The exit statuses.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
	// exitRefused: a cluster did not let this machine in.
	exitRefused = 3
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	os.Exit(run(ctx, os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// run is the program without its process.
func run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	app := &app{&cli.App{Stdin: stdin, Stdout: stdout, Stderr: stderr, StopProfile: func() {}}}
	root := app.root()
	root.SetArgs(args)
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
	missing := strings.HasPrefix(err.Error(), "required flag(s)") // cobra looks for them late, and has no type for it
	if !app.Started || missing || errors.As(err, &usage) {
		fmt.Fprintln(stderr, `Run "edge-node --help" or "edge-node COMMAND --help" for usage.`)
		return exitUsage
	}
	var refused *nodecmd.RefusedError
	if errors.As(err, &refused) {
		return exitRefused
	}
	return exitFailed
}
