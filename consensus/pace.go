package consensus

import (
	"slices"
	"time"
)

const (
	// maxInFlight bounds a group's in-flight entries. It equals the capacity of the pipeline to a
	// peer.
	maxInFlight = maxPipelined
	// pacingMinRTT is the quorum RTT from which a group may have more than Config.Depth entries in
	// flight. Below it, disk and CPU dominate the commit time, and more, smaller entries would add
	// to both.
	pacingMinRTT = 10 * time.Millisecond
	// rttCacheTTL is how long the quorum RTT is cached.
	rttCacheTTL = time.Second
)

// rttSample is a cached round-trip time to the nearest quorum. It is the network RTT rather than
// the commit latency, which also rises when the CPU or disk is overloaded.
type rttSample struct {
	value     time.Duration
	sampledAt time.Time
}

// quorumRTT returns the cached quorum RTT, refreshing it if necessary. The caller holds mu.
func (l *proposer) quorumRTT() time.Duration {
	if h := l.g.h; h.cfg.RTT != nil && time.Since(l.rtt.sampledAt) >= rttCacheTTL {
		l.rtt = rttSample{quorumRTT(l.g.voters(), h.cfg.Node, h.cfg.RTT), time.Now()}
	}
	return l.rtt.value
}

// quorumRTT returns the RTT to the farthest voter of the nearest quorum.
func quorumRTT(voters []string, self string, rtt func(node string) time.Duration) time.Duration {
	if len(voters) < 2 {
		return 0
	}
	rtts := make([]time.Duration, 0, len(voters))
	for _, v := range voters {
		if v != self {
			rtts = append(rtts, rtt(v))
		}
	}
	slices.Sort(rtts)
	return rtts[len(voters)/2-1]
}

// nextWorker returns the function of an additional worker, or nil if none should start. The caller
// holds mu.
func (l *proposer) nextWorker() func() {
	switch {
	case l.paused:
		return nil
	case l.running < l.g.h.cfg.Depth:
		return l.run
	case l.pacing || l.newest == nil || l.running >= maxInFlight || l.quorumRTT() < pacingMinRTT:
		return nil
	}
	l.pacing = true
	// Spread entries evenly over the round trip, so that a command waits at most RTT/maxInFlight.
	pause := l.quorumRTT()/maxInFlight - time.Since(l.newest.start)
	return func() {
		wait := time.NewTimer(pause)
		defer wait.Stop()
		select {
		case <-wait.C:
		case <-l.g.h.ctx.Done():
		}
		l.mu.Lock()
		l.pacing = false
		l.mu.Unlock()
		l.run()
	}
}
