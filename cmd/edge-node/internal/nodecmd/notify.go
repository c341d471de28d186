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

// notifyLook is the longest pause between two looks at what systemd is to know.
const notifyLook = time.Second

// A unit is what systemd is told of.
type unit interface {
	Stats() starling.Stats
	Check() error
}

// notify tells systemd how a node is until ctx ends: that it is ready once it takes clients,
// in a few words what it does, and that it is alive. One that hangs, or that is not consistent
// for as long as the unit's WatchdogSec, gives no more signs of life: then systemd starts it
// again, from its disk. Where no systemd has started the process nobody is told anything.
func notify(ctx context.Context, n unit, log *slog.Logger) {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return
	}
	pause := notifyLook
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
		if state := unitState(n.Stats()); state != said && tellSystemd(state) {
			said = state
		}
		if watchdog > 0 && time.Since(alive) >= watchdog/3 {
			if err := n.Check(); err != nil {
				log.Error("consistency check failed, please report this bug; systemd restarts the node if the failure persists", "err", err)
			} else if tellSystemd(daemon.SdNotifyWatchdog) {
				alive = time.Now()
			}
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
		}
	}
	tellSystemd(daemon.SdNotifyStopping + "\nSTATUS=stopping")
}

// tellSystemd reports whether systemd was told something; if not, the next look tries again.
func tellSystemd(state string) bool {
	told, _ := daemon.SdNotify(false, state)
	return told
}

// unitState is what systemd shows of a node. One that drains is not stopping yet for it: it
// would kill the node when its patience is over, though rooms may stand still without it.
func unitState(s starling.Stats) string {
	switch {
	case s.Draining:
		return fmt.Sprintf("STATUS=draining: %s left", cli.PluralIs(s.Sessions, "client"))
	case !s.Ready:
		return "STATUS=waiting for the cluster directory; a quorum of the founding nodes must be running"
	}
	return fmt.Sprintf("%s\nSTATUS=serving %s", daemon.SdNotifyReady, cli.Plural(s.Sessions, "client"))
}
