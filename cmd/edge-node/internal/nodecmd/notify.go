package nodecmd

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// notifyInterval is the longest pause between checks of the state to report to systemd.
const notifyInterval = time.Second

// A unit is the node whose state is reported to systemd.
type unit interface {
	Stats() starling.Stats
	Check() error
}

// notify reports a node's readiness, status and watchdog pings to systemd until ctx ends. The
// pings stop if the node hangs or is inconsistent, so systemd restarts it after WatchdogSec.
// Without systemd, notify does nothing.
func notify(ctx context.Context, n unit, log *slog.Logger) {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return
	}
	pause := notifyInterval
	watchdog, err := daemon.SdWatchdogEnabled(false)
	if err != nil {
		log.Warn("cannot read the systemd watchdog settings; watchdog notifications are disabled", "err", err)
	}
	if watchdog > 0 {
		pause = min(pause, watchdog/3)
	}
	tick := time.NewTicker(pause)
	defer tick.Stop()
	var said string
	for alive := time.Now(); ctx.Err() == nil; {
		if state := unitState(n.Stats()); state != said && sendToSystemd(state) {
			said = state
		}
		if watchdog > 0 && time.Since(alive) >= watchdog/3 {
			if err := n.Check(); err != nil {
				log.Error("consistency check failed, please report this bug; systemd restarts the node if the failure persists", "err", err)
			} else if sendToSystemd(daemon.SdNotifyWatchdog) {
				alive = time.Now()
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	sendToSystemd(daemon.SdNotifyStopping + "\nSTATUS=stopping")
}

// sendToSystemd reports whether systemd received the state. If not, the next check tries again.
func sendToSystemd(state string) bool {
	told, _ := daemon.SdNotify(false, state)
	return told
}

// unitState returns the status that systemd shows. A draining node is not reported as stopping:
// systemd would kill it after its timeout, even if rooms still depend on it.
func unitState(s starling.Stats) string {
	switch {
	case s.Draining:
		return fmt.Sprintf("STATUS=draining: %s left", cli.PluralIs(s.Sessions, "client"))
	case !s.Ready:
		return "STATUS=waiting for the cluster directory; a quorum of the founding nodes must be running"
	}
	return fmt.Sprintf("%s\nSTATUS=serving %s", daemon.SdNotifyReady, cli.Plural(s.Sessions, "client"))
}
