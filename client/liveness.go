package client

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/starling-im/starling/wire"
)

// A killed node does not close its QUIC connections. It shows only when the client sends something:
// by an ICMP error, by the reset of its next process, or by silence. See
// docs/adr/0050-dead-nodes-over-quic.md.
const (
	// A node is suspect if it acknowledges nothing for silentPTOs of QUIC's probe timeouts (PTO), and
	// at least minSilence.
	silentPTOs, minSilence = 3, 300 * time.Millisecond
	// maxAckDelay is the default of RFC 9000, section 18.2.
	maxAckDelay = 25 * time.Millisecond
	// A Ping may take pingPTOs, which allows for lost packets in both directions.
	pingPTOs = 5
	// minProgressBytes is more than a Ping and the ACKs of a node whose session hangs.
	minProgressBytes = 1000
)

// pathStats describes the network path of a QUIC connection.
type pathStats struct {
	packets uint64        // received
	pto     time.Duration // RFC 9002, section 6.2.1
	bytes   uint64        // sent and received
}

// A standby is a connection to the next node, without a session.
type standby struct {
	addr string
	*conn
}

// probe ends the link unless its node responds to a Ping in time, or sends anything else: on a slow
// link, the Pong is behind other data.
func (l *link) probe() {
	progressed := l.watchProgress()
	if errors.Is(l.ping(), context.DeadlineExceeded) && !progressed() {
		l.end(errSilent)
	}
}

// currentPath returns zeros unless the link uses QUIC.
func (l *link) currentPath() pathStats {
	if l.path == nil {
		return pathStats{}
	}
	return l.path()
}

func pingTimeout(p pathStats) time.Duration { return max(probeTimeout, pingPTOs*p.pto) }

// watchProgress returns a function that reports whether the link has carried data since this call.
func (l *link) watchProgress() func() bool {
	switch {
	case l.path != nil:
		before := l.path()
		return func() bool {
			now := l.path()
			return now.packets != before.packets && now.bytes-before.bytes >= minProgressBytes
		}
	case l.tcp != nil:
		before := l.tcp.bytesRead.Load()
		// Within a frame, TCP may be repeating a lost segment. The idle timeout still applies.
		return func() bool { return l.tcp.bytesRead.Load() != before || l.session.midFrame.Load() }
	}
	return func() bool { return false }
}

// arrivals sets Session.midFrame and Session.lastRead.
type arrivals struct {
	io.Reader
	session *Session
}

func (a arrivals) Read(p []byte) (int, error) {
	n, err := a.Reader.Read(p)
	if n > 0 {
		a.session.midFrame.Store(true)
		a.session.lastRead.setNow()
	}
	return n, err
}

// check is like probe, but keeps a node that is only slow, or that no other node can replace.
func (l *link) check() { _ = l.ping() }

// pingFrame returns a Ping whose packet is long enough that a node which has forgotten the
// connection answers it with a reset (RFC 9000, section 10.3).
func pingFrame() *wire.Frame {
	return &wire.Frame{Body: &wire.Frame_Ping{Ping: &wire.Ping{Padding: make([]byte, 24)}}}
}

// ping waits for the response to a Ping, and looks for another node if not even an ACK comes. An
// error frame counts as a response, because older releases do not know Ping.
func (l *link) ping() error {
	before := l.currentPath()
	ctx, cancel := context.WithTimeout(l.ctx, pingTimeout(before))
	defer cancel()
	if l.path != nil {
		suspect := time.AfterFunc(silenceOf(before), func() { l.c.spawn(func() { l.failOver(ctx, before) }) })
		defer suspect.Stop()
	}
	_, err := l.session.Ask(ctx, pingFrame())
	return err
}

func silenceOf(p pathStats) time.Duration { return max(minSilence, silentPTOs*p.pto) }

// failOver connects to the next node while the link is still open. It ends the link only if that
// works and the link's node stays silent afterwards. Otherwise the client's own network was at fault.
func (l *link) failOver(ctx context.Context, before pathStats) {
	silent := func() bool { return ctx.Err() == nil && l.path().packets == before.packets }
	if !l.failingOver.CompareAndSwap(false, true) {
		return
	}
	defer l.failingOver.Store(false)
	for _, addr := range slices.DeleteFunc(l.c.known.order(), func(a string) bool { return a == l.addr }) {
		if !silent() {
			return
		}
		dialing, cancel := context.WithTimeout(ctx, silenceOf(before))
		next, err := l.c.connect(dialing, addr)
		if cancel(); err != nil {
			continue
		}
		l.session.Call(pingFrame(), nil) // QUIC's own retransmissions have backed off by now
		pause(ctx, silenceOf(before)/2)
		if !silent() || !l.handOver(&standby{addr, next}, errSilent) {
			next.close()
		}
		return
	}
}

// handOver ends the link in favor of s. It returns false if the link has ended already.
func (l *link) handOver(s *standby, reason error) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil {
		return false
	}
	l.standby = s
	l.end(reason)
	return true
}

// takeOver opens a session on the standby of a link that has ended, if there is one.
func (c *Client) takeOver(old *link) *link {
	old.mu.Lock()
	s := old.standby
	old.mu.Unlock()
	if s == nil {
		return nil
	}
	c.cfg.Log.Info("cannot open a session", "err", context.Cause(old.ctx), "next", s.addr)
	c.standby = s.conn
	l, err := c.authenticate(s.addr, dialTimeout)
	if c.standby != nil { // there was no token
		c.standby.close()
		c.standby = nil
	}
	if err != nil {
		c.cfg.Log.Info("cannot move the session", "addr", s.addr, "err", err)
	}
	return l
}

// slowAfter returns how long a send may be unanswered before the link is checked.
func (l *link) slowAfter() time.Duration {
	if l.path == nil {
		return probeAfter
	}
	return min(probeAfter, silenceOf(l.path()))
}

// onStall checks in the background that the node of s still responds.
func (c *Client) onStall(s *Session, overdue bool) {
	switch l := c.current(); {
	case l == nil || l.session != s:
	case overdue:
		c.spawn(l.probe)
	default:
		c.spawn(l.check)
	}
}
