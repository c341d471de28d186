package relay

import (
	"time"

	"github.com/starling-im/starling/wire"
)

// live adds a local client's ephemeral message to its room's batch.
func (x *Signals) live(about Subject, is *wire.Line) {
	x.mu.Lock()
	defer x.mu.Unlock()
	g := x.getOrCreate(about, classLive, true)
	if g == nil {
		return
	}
	t := &g.state.batch
	was := t.bytes
	// Use the monotonic clock: other nodes ignore a numbering whose start time has gone backwards.
	began := x.began.Add(time.Since(x.began)).UnixMilli()
	x.accountLive(g, was, t.addLocal(is, time.Now(), began, x.liveCapacity(g)))
	x.wake(g, 0)
}

// clean validates an ephemeral message and applies the app's filter.
func (x *Signals) clean(app, line string) (string, error) {
	if err := wire.CheckLine(line); err != nil || line == "" || x.cfg.Clean == nil {
		return line, err
	}
	return x.cfg.Clean(app, line)
}

// receiveLive merges ephemeral messages from another node. It reports whether they were dropped
// because the room has too many source nodes.
func (x *Signals) receiveLive(g *subjectState, node string, fromParent bool, is *wire.Talk) (full bool) {
	t := &g.state.batch
	was := t.bytes
	lost, full := t.merge(node, fromParent, is, time.Now(), x.liveCapacity(g))
	x.accountLive(g, was, lost)
	return full
}

// liveCapacity returns how many bytes the room's batch may hold.
func (x *Signals) liveCapacity(g *subjectState) int {
	return min(maxBatchBytes, max(0, x.liveBytes.left(g.about.App)+g.state.batch.bytes))
}

// accountLive updates the byte budget and the drop counter after a batch has changed.
func (x *Signals) accountLive(g *subjectState, was, lost int) {
	x.liveBytes.add(g.about.App, -was)
	x.liveBytes.add(g.about.App, g.state.batch.bytes)
	x.stats.Dropped[classLive.drop(dropLive)] += uint64(lost)
}
