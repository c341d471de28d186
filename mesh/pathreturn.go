package mesh

import (
	"context"
	"slices"
	"time"
)

const (
	// directProbeInterval is how often the dialer of a detoured link probes the direct path.
	directProbeInterval = 500 * time.Millisecond
	// directOutage is the gap between echoes after which the direct path must prove itself anew.
	directOutage = 2500 * time.Millisecond
	// goodLoss is the share of lost packets up to which a direct path counts as repaired.
	goodLoss = 0.015
	// A link also returns to a path that is not repaired, unless its detour costs less than this share.
	// The gap to clearlyCheaper keeps it from moving back and forth.
	stillCheaper = 0.85
	// After udpDeadAfter without an echo, and then at growing intervals, TCP is tried.
	udpDeadAfter = 10 * time.Second
	// betterRelayRounds is how many comparisons in a row another relay must win.
	betterRelayRounds = 3
)

// directPath is what the dialer of a detoured link has measured of the path that it has left.
type directPath struct {
	echoes            chan echoed
	probed, lastEcho  time.Time
	goodSince         time.Time     // the first echo since the last outage; zero during one
	sent, answered    int           // probes since goodSince
	totalRTT          time.Duration // of the answered ones
	triedEarly        time.Time     // see returnEarly
	triedTCP          time.Time
	tcpDelay          time.Duration // until the next try, so that a bad carrier does not keep replacing the relay
	detourCost        time.Duration // of the current relay, at the last comparison
	betterRelayRounds int
}

// checkReturn probes the direct path, and moves the link back once that has been good for long enough.
func (w *pathWatcher) checkReturn(ctx context.Context) {
	m, d, now := w.m, &w.direct, time.Now()
	if p, _ := m.View().Member(w.l.node); !m.dials(p) {
		return
	}
	if d.echoes == nil {
		d.echoes, d.lastEcho = make(chan echoed, 8), now
	}
	if d.collect(now) && !w.l.state.isSilent() {
		m.table.detours.update(w.l.node, func(d *detour) { d.outages++ })
	}
	if now.Sub(d.probed) >= directProbeInterval && !m.cfg.TCPOnly {
		d.probed = now
		d.sent++
		m.probeDirect(ctx, w.l, pathProbe, d.echoes)
	}
	detour := m.table.detours.get(w.l.node)
	switch {
	case !d.goodSince.IsZero() && now.Sub(d.goodSince) >= detour.returnDelay:
		if d.isGood(detour) {
			w.l.state.requestMove()
		}
		d.goodSince = time.Time{}
	case now.Sub(d.lastEcho) >= udpDeadAfter && now.Sub(d.triedTCP) >= d.tcpDelay && m.cfg.DialTCP != nil:
		d.triedTCP, d.tcpDelay = now, min(max(udpRetryInterval, 2*d.tcpDelay), maxReturnDelay)
		m.wg.Go(func() { m.tryCarrier(ctx, w.l) })
	}
}

// isWorthTrying reports whether the direct path has just answered, and has not been tried lately: a path
// may carry probes but no connection, and must not keep the link from another relay.
func (d *directPath) isWorthTrying() bool {
	answers := !d.goodSince.IsZero() && time.Since(d.lastEcho) <= 2*directProbeInterval
	return answers && time.Since(d.triedEarly) >= udpRetryInterval
}

// returnEarly moves a link whose relay has failed to the direct path, without the usual delay.
func (w *pathWatcher) returnEarly() {
	now := time.Now()
	w.direct.triedEarly, w.searched = now, now
	// This counts as a choice, so that a relay which the peer has chosen meanwhile does not undo it.
	w.m.table.detours.update(w.l.node, func(d *detour) { d.chosen = now })
	w.l.state.requestMove()
}

// collect counts the echoes that have arrived, and reports whether an outage has begun.
func (d *directPath) collect(now time.Time) (failed bool) {
	for len(d.echoes) > 0 {
		e := <-d.echoes
		if d.goodSince.IsZero() {
			d.goodSince, d.sent, d.answered, d.totalRTT = now, 1, 0, 0
		}
		d.lastEcho, d.answered, d.totalRTT = now, d.answered+1, d.totalRTT+e.rtt
	}
	if now.Sub(d.lastEcho) <= directOutage || d.goodSince.IsZero() {
		return false
	}
	d.goodSince = time.Time{}
	return true
}

// isGood judges the probes since goodSince.
func (d *directPath) isGood(left detour) bool {
	rtt := d.totalRTT / time.Duration(d.answered)
	missing := max(0, d.sent-d.answered-1) // the last probe is still on its way
	loss := float64(missing) / float64(d.sent)
	// A probe crosses the path twice. But a path that was left for its loss may have all of it in one
	// direction, and would be left again.
	if !left.poor {
		loss /= 2
	}
	repaired := loss <= goodLoss && (left.directRTT == 0 || rtt <= left.directRTT*3/2+poorDelay)
	return repaired || d.detourCost > 0 && float64(d.detourCost) >= stillCheaper*float64(pathCost(rtt, loss))
}

// tryCarrier opens a carrier for a detoured link, whose packets then use it instead of the relay.
// That ends the detour where only UDP is blocked.
func (m *Mesh) tryCarrier(ctx context.Context, l *link) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	host, err := m.resolver.host(ctx, m.addrOf(l.node))
	if err != nil {
		return
	}
	raw, err := m.cfg.DialTCP(ctx, host)
	if err != nil {
		return
	}
	if !m.cfg.TCPOnly && m.answersDirectly(ctx, l) { // the whole path has just returned
		_ = raw.Close()
		return
	}
	if _, err := m.tunnels.startCarrier(ctx, raw, l.node); err == nil {
		m.table.republish()
	}
}

// answersDirectly reports whether one of a few probes over UDP is answered.
func (m *Mesh) answersDirectly(ctx context.Context, l *link) bool {
	echoes := make(chan echoed, 1)
	for began := time.Now(); time.Since(began) < minSilence+l.rtt() && ctx.Err() == nil && len(echoes) == 0; {
		m.probeDirect(ctx, l, pathProbe, echoes)
		sleep(ctx, watchInterval)
	}
	return len(echoes) > 0
}

// compareRelays lets the dialer change to a relay that has been clearly better for some time.
func (w *pathWatcher) compareRelays(ctx context.Context, current string) {
	if p, _ := w.m.View().Member(w.l.node); !w.m.dials(p) {
		return
	}
	d, began := &w.direct, time.Now()
	offers := w.m.findRelays(ctx, w.l.node, current)
	d.lastEcho = d.lastEcho.Add(time.Since(began)) // the direct path was not probed meanwhile
	i := slices.IndexFunc(offers, func(o relayOffer) bool { return o.via == current })
	if i < 0 {
		return // if the relay has failed, the link falls silent
	}
	d.detourCost = offers[i].cost
	if !isClearlyCheaper(offers[0].cost, d.detourCost) {
		d.betterRelayRounds = 0
		return
	}
	d.betterRelayRounds++
	if d.betterRelayRounds >= betterRelayRounds {
		d.betterRelayRounds = 0
		w.m.chooseRelay(w.l.node, offers[0].via, pathPoor)
	}
}
