package functioncmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

const (
	// pollInterval is how often files and logs are checked.
	pollInterval = 300 * time.Millisecond
	// retryInterval is the pause after a failure that may end without a change to a known file,
	// such as a missing package or an unreachable cluster.
	retryInterval = 2 * time.Second
)

// A watcher deploys a file whenever it changes, and prints the function's log in between.
type watcher struct {
	*app
	caller  admin.Caller
	request admin.DeployFunctionArgs
	file    string

	stamps  map[string]stamp // of the inputs, from before they were last read
	retry   time.Time        // when to try again without a change, or zero
	sent    []byte           // the last code that the cluster accepted or refused
	failure string           // the last error, which a retry does not print again
}

// A stamp changes when a file does. It is zero for a missing file.
type stamp struct{ size, modified int64 }

func stampOf(file string) stamp {
	info, err := os.Stat(file)
	if err != nil {
		return stamp{}
	}
	return stamp{info.Size(), info.ModTime().UnixNano()}
}

func (a *app) watch(ctx context.Context, keeper *cli.Keeper, request admin.DeployFunctionArgs, file string) error {
	if _, err := os.Stat(file); err != nil {
		return err
	}
	c, err := a.dial(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := a.keepStored(ctx, c, keeper, &request); err != nil {
		return err
	}
	return (&watcher{app: a, caller: c, request: request, file: file}).run(ctx)
}

// run returns when ctx ends, or after an error that no change to the file can fix.
func (w *watcher) run(ctx context.Context) error {
	log := &logReader{app: w.app, caller: w.caller, args: admin.FunctionLogsArgs{App: w.request.App, Name: w.request.Name}}
	_ = log.read(ctx, func(admin.FunctionLog) error { return nil }) // skips old entries; the deployment reports any error
	fmt.Fprintf(w.Stderr, "watching %s; press Ctrl-C to stop\n", cli.Printable(w.file))
	ticker := time.NewTicker(pollInterval)
	defer ticker.Stop()
	for {
		if changed := w.changed(); changed || !w.retry.IsZero() && !time.Now().Before(w.retry) {
			if err := w.update(ctx, changed); err != nil {
				return err
			}
		}
		if err := log.poll(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
	}
}

// changed reports whether an input has changed, and renews the stamps.
func (w *watcher) changed() bool {
	changed := w.stamps == nil
	for file, old := range w.stamps {
		w.stamps[file] = stampOf(file)
		changed = changed || w.stamps[file] != old
	}
	return changed
}

// update builds and deploys the file, and reports the outcome.
func (w *watcher) update(ctx context.Context, changed bool) error {
	built, err := load(w.file)
	// A new input is stamped and then read once more, in case it changed during the build.
	stamps, newInputs := map[string]stamp{}, false
	for _, file := range built.Inputs {
		old, known := w.stamps[file]
		stamps[file], newInputs = old, newInputs || !known
	}
	w.stamps, w.retry = stamps, time.Time{}
	if newInputs && w.changed() {
		return w.update(ctx, true)
	}
	switch {
	case err != nil:
		w.sent, w.retry = nil, time.Now().Add(retryInterval)
	case bytes.Equal(built.Code, w.sent):
		return nil
	default:
		w.warnAll(built.Warnings)
		err = w.deploy(ctx, w.caller, w.request, built.Code)
		if w.sent = built.Code; err != nil && wire.Code(err) != wire.CodeBadRequest && wire.Code(err) != wire.CodeTooLarge {
			w.sent, w.retry = nil, time.Now().Add(retryInterval)
		}
	}
	_, usage := errors.AsType[*cli.UsageError](err)
	switch {
	case err == nil || ctx.Err() != nil:
		w.failure = ""
	case usage || wire.Code(err) == wire.CodeForbidden:
		return err
	case changed || err.Error() != w.failure:
		w.failure = err.Error()
		fmt.Fprintln(w.Stderr, "edge-node: not deployed:", indented(w.failure))
	}
	return nil
}
