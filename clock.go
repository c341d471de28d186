package starling

import (
	"time"

	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/internal/ops/timesync"
)

func (a *assembly) newClock() *clock.Source {
	if a.hooks.ReadClocks != nil {
		return clock.New(a.hooks.ReadClocks)
	}
	return clock.New(func() (system, monotonic time.Time) { return a.env.Now(), time.Now() })
}

func (a *assembly) buildTimeSync() {
	a.timeSync = add(a, timesync.New(timesync.Config{
		Cluster: a.cluster, Log: a.log, Mesh: a.getMesh, DataDir: a.cfg.Data, NoSync: a.cfg.NoSync || a.env.FS != nil,
		Founded: func() time.Time { return a.pki.Root().NotBefore },
	}))
}

// systemClock is what this node answers when another asks for its clock.
func (a *assembly) systemClock() (time.Time, string) {
	now, doubt := a.cluster.Clock.System()
	return now, string(doubt)
}
