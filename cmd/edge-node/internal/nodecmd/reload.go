package nodecmd

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/starling-im/starling"
)

// catchHangups keeps SIGHUP from ending the process. One that arrives during startup waits in the
// channel. Only commands that serve call it: the others should end with their terminal.
func catchHangups() (hangups <-chan os.Signal, stop func()) {
	c := make(chan os.Signal, 1)
	signal.Notify(c, syscall.SIGHUP)
	return c, func() { signal.Stop(c) }
}

// reloadOn reloads a node's certificates and keys after each signal, until ctx ends.
func reloadOn(ctx context.Context, hangups <-chan os.Signal, n *starling.Node, log *slog.Logger) {
	for {
		select {
		case <-hangups:
		case <-ctx.Done():
			return
		}
		if err := n.Reload(ctx); err != nil {
			log.Error("SIGHUP: cannot reload some certificates or keys; keeping their previous versions", "err", err)
		} else {
			log.Info("SIGHUP: reloaded the certificates and keys; other settings need a restart")
		}
	}
}
