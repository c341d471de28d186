package mesh

import (
	"context"
	"time"
)

const (
	// watchInterval is how often a link is checked for silence, and a suspect one is probed.
	watchInterval = 250 * time.Millisecond
	// A link is probed after overdueAfter without an answer to its packets. One that has carried
	// events within busyMemory is also probed after quietAfter without any packet, because its
	// subscribers only listen. quietAfter exceeds the interval of Raft's pings, so that an idle
	// cluster sends no probes.
	overdueAfter = 500 * time.Millisecond
	quietAfter   = 1250 * time.Millisecond
	busyMemory   = time.Minute
	// A link is silent once its probes are unanswered for minSilence or silenceRTTs, whichever is longer.
	minSilence  = 750 * time.Millisecond
	silenceRTTs = 2
	// relayRetryDelay is the pause after a search for a relay, in which a new one can take effect.
	relayRetryDelay = 2 * time.Second

	// qualityInterval is how often the loss and delay of a link are judged.
	qualityInterval = 10 * time.Second
	// A direct path is poor if it has lost poorLoss of its packets in at least poorWindows intervals,
	// or if its round trip has stayed above twice the least one plus poorDelay.
	poorLoss    = 0.025
	poorWindows = 3
	poorDelay   = 100 * time.Millisecond
	// A link leaves a path that works only for one that costs less than this share of it.
	clearlyCheaper = 0.7
)

// A pathWatcher notices when the path of one link fails, and moves the link. Both ends run one,
// because a failure in one direction is visible only at one of them.
type pathWatcher struct {
	m      *Mesh
	l      *link
	echoes chan echoed

	heard          time.Time // when the last packet or echo arrived
	received, sent uint64    // the link's packet counts at that time
	firstProbe     time.Time // the first probe since then, or zero
	eventBytes     uint64
	busy           time.Time // when eventBytes last changed
	searched       time.Time // when the last search for a relay ended

	judged             time.Time // when the last lossWindow ended
	sentThen, lostThen uint64    // the link's packet counts at that time
	bytesThen          uint64
	direct             directPath
}

// watchPath runs a pathWatcher until the link or ctx ends.
func (m *Mesh) watchPath(ctx context.Context, l *link) {
	ctx, cancel := during(ctx, l.conn)
	defer cancel()
	w := &pathWatcher{m: m, l: l, echoes: make(chan echoed, 1), heard: time.Now(), judged: time.Now()}
	ticker := time.NewTicker(watchInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			w.check(ctx)
		case <-w.echoes:
			w.hear(time.Now())
		case <-ctx.Done():
			return
		}
	}
}

func (w *pathWatcher) check(ctx context.Context) {
	if !w.m.mayDetour(w.l.node) {
		return
	}
	silent := w.checkSilence(ctx)
	if w.l.state.setSilent(silent) {
		w.noteSilence(silent)
	}
	relay := w.relay()
	if relay != "" {
		w.checkReturn(ctx)
	}
	switch p, _ := w.m.View().Member(relay); {
	case silent, relay != "" && !w.m.mayRelay(p):
		w.replacePath(ctx)
	case time.Since(w.judged) >= qualityInterval:
		w.checkQuality(ctx)
	}
}

// noteSilence publishes that the link has fallen silent, or works again.
func (w *pathWatcher) noteSilence(silent bool) {
	w.m.table.detours.update(w.l.node, func(d *detour) {
		if !silent {
			d.endSilence(w.l)
		} else if !d.active() {
			d.silentProcess = w.l.process.id
		}
	})
	w.m.table.republish()
}

// relay returns the node through which the link takes a detour, or "".
func (w *pathWatcher) relay() string {
	if !w.l.tunnelled() || !w.m.tunnels.onDetour(w.l.node) {
		return ""
	}
	return w.m.tunnels.firstHop(w.l.node)
}

func (w *pathWatcher) hear(at time.Time) {
	if at.After(w.heard) {
		w.heard, w.sent, w.firstProbe = at, w.l.conn.ConnectionStats().PacketsSent, time.Time{}
	}
}

// checkSilence probes the link's path if it is suspect, and reports whether it has failed in either
// direction.
func (w *pathWatcher) checkSilence(ctx context.Context) bool {
	now, stats := time.Now(), w.l.conn.ConnectionStats()
	if stats.PacketsReceived != w.received {
		w.received = stats.PacketsReceived
		w.hear(now)
	}
	probed, unheard, _ := w.l.state.times()
	w.hear(probed)
	events := &w.l.traffic[Events]
	if bytes := events.sent.bytes.Load() + events.received.bytes.Load(); bytes != w.eventBytes {
		w.eventBytes, w.busy = bytes, now
	}

	quiet, limit := now.Sub(w.heard), max(minSilence, silenceRTTs*stats.SmoothedRTT)
	overdue := stats.PacketsSent >= w.sent+stallPackets && quiet >= overdueAfter
	if w.firstProbe.IsZero() && (overdue || quiet >= quietAfter && now.Sub(w.busy) < busyMemory) {
		w.firstProbe = now
	}
	if w.firstProbe.IsZero() {
		return now.Sub(unheard) < limit
	}
	silent := now.Sub(w.firstProbe) >= limit
	w.probe(ctx, silent)
	return silent || now.Sub(unheard) < limit
}

// probe sends a probe over the link's current path.
func (w *pathWatcher) probe(ctx context.Context, silent bool) {
	m, node, kind := w.m, w.l.node, pathProbe
	if silent {
		kind = pathSilent
	}
	if w.l.tunnelled() {
		m.tunnels.sendPathMessage(node, m.tunnels.firstHop(node), pathMessage{kind: kind, id: m.pendingProbes.add(node, w.echoes)})
	} else {
		m.probeDirect(ctx, w.l, kind, w.echoes)
	}
}

// replacePath moves the link to the best relay. A detoured link returns instead if the direct path is
// good, or works and no relay does. A peer that has only paused answers over both paths at once, and
// keeps its link.
func (w *pathWatcher) replacePath(ctx context.Context) {
	mayReturn := w.relay() != "" && w.direct.isWorthTrying()
	if mayReturn && w.direct.isGood(w.m.table.detours.get(w.l.node)) {
		w.returnEarly()
		return
	}
	_, _, changed := w.l.state.times()
	if time.Since(w.searched) < relayRetryDelay || time.Since(changed) < relayRetryDelay {
		return
	}
	relay := w.relay()
	offers := w.m.findRelays(ctx, w.l.node, "")
	w.searched = time.Now()
	if _, _, now := w.l.state.times(); now != changed { // the peer has chosen meanwhile
		return
	}
	if len(offers) == 0 {
		if mayReturn {
			w.returnEarly()
		}
		return
	}
	select {
	case <-w.echoes:
		w.hear(time.Now())
	default:
	}
	p, _ := w.m.View().Member(relay)
	if w.checkSilence(ctx) || relay != "" && !w.m.mayRelay(p) {
		w.m.chooseRelay(w.l.node, offers[0].via, pathBroken)
	}
}

// checkQuality ends a lossWindow, and moves the link if a relay is clearly better than its path.
func (w *pathWatcher) checkQuality(ctx context.Context) {
	sent, lost := w.l.packets()
	stats := w.l.stats()
	bytes := stats.BytesSent + stats.BytesReceived
	rate := float64(bytes-w.bytesThen) / time.Since(w.judged).Seconds()
	w.l.state.addWindow(lossWindow{sent - w.sentThen, lost - w.lostThen, stats.SmoothedRTT}, rate)
	w.judged, w.sentThen, w.lostThen, w.bytesThen = time.Now(), sent, lost, bytes

	if relay := w.relay(); relay != "" {
		w.compareRelays(ctx, relay)
		return
	}
	q := w.l.state.quality()
	lossy := q.lossyWindows >= poorWindows && q.certainLoss() >= poorLoss
	slow := q.windows >= poorWindows && q.leastRTT > 2*stats.MinRTT+poorDelay
	if !lossy && !slow {
		return
	}
	offers := w.m.findRelays(ctx, w.l.node, "")
	if len(offers) > 0 && isClearlyCheaper(offers[0].cost, pathCost(q.leastRTT, w.l.state.recentLoss())) {
		w.m.chooseRelay(w.l.node, offers[0].via, pathPoor)
	}
}

func isClearlyCheaper(cost, than time.Duration) bool {
	return float64(cost) < clearlyCheaper*float64(than) && than-cost > minLossDelay
}
