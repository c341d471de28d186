package cli

import (
	"bytes"
	"errors"
	"fmt"
	"log/slog"
	"testing"

	"github.com/starling-im/starling/wire"
)

// noSession is the client's log record for two nodes that are full or unreachable.
func noSession(log *slog.Logger, full bool) {
	err := errors.New("a:1 is away")
	if full {
		said := wire.Errorf(wire.CodeTooMany, "user %q already has 16 connections", "many")
		err = errors.Join(fmt.Errorf("a:1: %w", said), fmt.Errorf("b:1: %w", said))
	}
	log.Info("cannot open a session", "err", err, "full", full)
}

// The reason for a refused connection is reported once. Other records follow the log level.
func TestWaitsAreTold(t *testing.T) {
	var out bytes.Buffer
	a := &App{Stderr: &out, LogLevel: "warn"}
	log := slog.New(waitHandler{a.Logger().Handler(), a.ReportWait})
	noSession(log, false)
	noSession(log, true)
	noSession(log, true)
	if want := "edge-node: waiting: too_many: user \"many\" already has 16 connections\n"; out.String() != want {
		t.Errorf("said %q, want %q", out.String(), want)
	}
}
