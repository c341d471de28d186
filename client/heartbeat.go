package client

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/wire"
)

const (
	// Every link is pinged after keepAlive without data from its node, and ends pongTimeout later.
	// These Pings replace the transports' own keep-alives, and hold NAT bindings open.
	keepAlive, pongTimeout = 10 * time.Second, 5 * time.Second
	// Config.Heartbeat can lengthen keepAlive to maxKeepAlive, which is within a node's idle timeout.
	maxKeepAlive = wire.IdleTimeout * 3 / 4
	// maxSendPause is the heartbeat_ms of Welcome. A node closes a WebSocket that only receives.
	maxSendPause = wire.IdleTimeout / 3
	// heartbeat is the interval at which a busy link is watched.
	heartbeat = 2 * time.Second
	// heartbeatPings is how many Pings in a row a node may acknowledge without a response in time.
	heartbeatPings = 4
	// More events are expected after steadyIntervals in a row with frames.
	steadyIntervals = 2
	// They are also expected after busyFrames within one interval. A QUIC link is then checked after
	// busyPause without a frame.
	busyFrames, busyPause = 16, 150 * time.Millisecond
)

// keepAliveInterval and idleTimeout return the times that follow from Config.Heartbeat.
func keepAliveInterval(set time.Duration) time.Duration {
	return min(max(set, keepAlive), maxKeepAlive)
}
func idleTimeout(set time.Duration) time.Duration { return keepAliveInterval(set) + pongTimeout }

// An instant is a reading of the monotonic clock that is safe for concurrent use.
type instant struct {
	origin time.Time
	offset atomic.Int64
}

func (i *instant) setNow()            { i.offset.Store(int64(time.Since(i.origin))) }
func (i *instant) age() time.Duration { return time.Since(i.origin) - time.Duration(i.offset.Load()) }

// notifyBusy wakes the heartbeatLoop of the session's link, if it has one.
func (s *Session) notifyBusy() {
	select {
	case s.busy <- struct{}{}:
	default:
	}
}

// awaiting reports whether a call is unanswered.
func (s *Session) awaiting() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.open) > 0
}

// keepAliveLoop pings the node when the link has been silent. Its timer is the only one of an idle link.
func (l *link) keepAliveLoop() {
	var pinged time.Time // spaces out Pings that fail at once, as with a full send buffer
	interval := keepAliveInterval(l.c.cfg.Heartbeat)
	silence := interval
	if l.path != nil {
		// Over QUIC, only a Ping shows that the node was killed. Clients that have received the same
		// message would otherwise all learn it late, and reconnect in the same instant.
		silence -= rand.N(interval - heartbeat)
	}
	for l.ctx.Err() == nil {
		untilSilent := silence - l.session.lastRead.age()
		due := untilSilent
		if l.path == nil { // over QUIC, the node receives the ACKs of what it sends
			due = min(due, maxSendPause-l.session.lastCall.age())
		}
		switch wait := max(due, time.Until(pinged.Add(interval))); {
		case wait > 0:
			pause(l.ctx, wait)
		case untilSilent > 0:
			l.session.Call(pingFrame(), nil)
		default:
			pinged = time.Now()
			l.heartbeat(pongTimeout)
		}
	}
}

// heartbeatLoop watches the link from each request or event until it is idle again.
func (l *link) heartbeatLoop() {
	for {
		select {
		case <-l.session.busy:
			l.watchWhileBusy()
		case <-l.ctx.Done():
			return
		}
	}
}

// watchWhileBusy pings the node after each interval without a frame. It returns when nothing more
// is expected from the node.
func (l *link) watchWhileBusy() {
	tick := time.NewTicker(cmp.Or(l.c.cfg.Heartbeat, heartbeat))
	defer tick.Stop()
	var soon <-chan time.Time // set while a QUIC link receives busyFrames per interval
	received, polled, streak := l.session.framesRead.Load(), uint64(0), 0
	for {
		select {
		case <-tick.C:
			frames := l.session.framesRead.Load() - received
			soon = nil
			switch {
			case frames >= busyFrames:
				streak = steadyIntervals
				if l.path != nil && l.follows() {
					soon = time.After(busyPause)
				}
			case frames > 0:
				streak++
			case l.pingIfExpecting(streak >= steadyIntervals):
				streak = 0
			default:
				return
			}
			received = l.session.framesRead.Load()
			polled = received
		case <-soon:
			if now := l.session.framesRead.Load(); now != polled {
				polled, soon = now, time.After(busyPause)
			} else {
				l.c.spawn(l.check)
			}
		case <-l.ctx.Done():
			return
		}
	}
}

// pingIfExpecting checks a node that owes a response, or whose steady events have stopped. It
// reports whether it did. With a Config.Heartbeat below keepAlive, a subscriber always expects events.
func (l *link) pingIfExpecting(steady bool) bool {
	select {
	case <-l.session.busy: // from before this silent interval
	default:
	}
	follows, awaiting := l.follows(), l.session.awaiting()
	eager := l.c.cfg.Heartbeat > 0 && l.c.cfg.Heartbeat < keepAlive
	switch {
	case follows && (awaiting || steady || eager):
		l.heartbeat(probeTimeout)
	case awaiting: // it misses no events meanwhile, and a reconnect would repeat its requests
		l.heartbeat(pongTimeout)
	default:
		return false
	}
	return true
}

func (l *link) follows() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.subs) > 0
}

// heartbeat is probe for a link without overdue sends. Nearly all links are such, and their handshakes
// would turn a node's short stall into a long overload. So it dials no other node early, and gives one
// that still acknowledges packets more time. So does a client that was stalled itself, because the
// response may be waiting in its socket.
func (l *link) heartbeat(timeout time.Duration) {
	for range heartbeatPings {
		before, progressed := l.currentPath(), l.watchProgress()
		deadline := time.Now().Add(max(timeout, pingTimeout(before)))
		ctx, cancel := context.WithDeadline(l.ctx, deadline)
		_, err := l.session.Ask(ctx, pingFrame())
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) || progressed() {
			return
		}
		if l.currentPath().packets == before.packets && time.Since(deadline) <= maxTimerDelay {
			break
		}
	}
	l.end(errSilent)
}
