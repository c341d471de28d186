package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/starling-im/starling/wire"
)

// waitHandler is a log handler that also reports why a client is waiting for capacity.
type waitHandler struct {
	slog.Handler
	tell func(why string)
}

// Enabled implements slog.Handler. The client logs failed connections at the info level.
func (t waitHandler) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelInfo || t.Handler.Enabled(ctx, level)
}

// Handle implements slog.Handler.
func (t waitHandler) Handle(ctx context.Context, r slog.Record) error {
	if why := WaitReason(r); why != "" {
		t.tell(why)
	}
	if !t.Handler.Enabled(ctx, r.Level) {
		return nil
	}
	return t.Handler.Handle(ctx, r)
}

// WaitReason returns the reason from a client's log record that all nodes are full. For other
// records it returns "".
func WaitReason(r slog.Record) (why string) {
	full := false
	r.Attrs(func(at slog.Attr) bool {
		switch v := at.Value.Any().(type) {
		case bool:
			full = full || at.Key == "full" && v
		case error:
			var said *wire.Error
			if why = joinLines(v.Error()); errors.As(v, &said) {
				why = said.Error() // all nodes return nearly the same error
			}
		}
		return true
	})
	if !full {
		return ""
	}
	return why
}

// ReportWait prints why the command is waiting, once for all its clients.
func (a *App) ReportWait(why string) {
	a.waits.Do(func() { fmt.Fprintln(a.Stderr, "edge-node: waiting:", why) })
}
