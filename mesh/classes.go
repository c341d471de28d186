package mesh

import (
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// Class is the traffic class of a stream, which sets its priority on a link. Lower values are sent
// first, except that Tunnel and Events have equal priority.
type Class uint8

const (
	// Gossip is membership traffic. It comes first because it is small and drives failure
	// detection.
	Gossip Class = iota
	// Raft is heartbeats and log entries.
	Raft
	// Events is the traffic of sessions between nodes: live events, sends and their responses.
	Events
	// Tunnel is the packets of other links that are relayed over this one. It has the same priority
	// as Events, because the endpoints of those links have already prioritized the content.
	Tunnel
	// Bulk is history, snapshots and files. It has the lowest priority, and is also throttled when
	// the network path is congested.
	Bulk
	// classMedia is datagrams and screens. It only counts them: neither is a stream of the link.
	classMedia
	classes
)

func (c Class) String() string {
	return [...]string{"gossip", "raft", "events", "tunnel", "bulk", "media"}[c]
}

// urgency returns the QUIC stream priority of the class.
func (c Class) urgency() int8 {
	if c == Tunnel {
		c = Events
	}
	return int8(c)
}

// classOf returns the class of the streams of a kind.
func classOf(kind byte) Class {
	switch kind {
	case StreamGossip, StreamKeys, streamMembers, streamPing, streamVisit, streamClock:
		return Gossip
	case StreamRaft:
		return Raft
	case StreamTunnel:
		return Tunnel
	case StreamSnapshot, StreamHistory, StreamFiles:
		return Bulk
	case StreamScreen:
		return classMedia
	}
	return Events
}

// newStream wraps a QUIC stream and sets its priority from its kind. QUIC sends lower urgencies
// first, and streams of equal urgency round-robin.
func newStream(l *link, kind byte, qs *quic.Stream) *Stream {
	class := classOf(kind)
	s := &Stream{s: qs, leaf: l.leaf()}
	if l.traffic != nil {
		s.out, s.in = newTally(kind, &l.traffic[class].sent), newTally(kind, &l.traffic[class].received)
	}
	qs.SetPriority(class.urgency(), true)
	if class == Bulk {
		s.pacer = &l.pacer
		s.conn = l.conn
	}
	if l.uplink != nil {
		s.useUplink(l.uplink, kind)
	}
	return s
}

// pacer spreads the writes of all bulk streams of a link over time. Its zero value is
// ready.
type pacer struct {
	mu   sync.Mutex
	s    ledbat
	next time.Time // earliest time of the next write
}

// reserve returns how many of the given bytes may be written next, and how long to wait first.
func (p *pacer) reserve(conn *quic.Conn, bytes int) (int, time.Duration) {
	stats := conn.ConnectionStats()
	sample := pathSample{rtt: stats.LatestRTT, sent: int64(stats.PacketsSent), lost: int64(stats.PacketsLost), window: int(stats.CongestionWindow)}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	p.s.update(now, sample)
	bytes = min(bytes, p.s.chunk())
	p.s.wrote(now, bytes)
	if burst := now.Add(-p.sendTime(sample.burst())); p.next.Before(burst) {
		p.next = burst
	}
	delay := p.next.Sub(now)
	p.next = p.next.Add(p.sendTime(bytes))
	return bytes, delay
}

// currentRate returns the bulk rate limit, or 0 if there was no recent bulk traffic.
func (p *pacer) currentRate() float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if time.Since(p.s.active) > ledbatIdle {
		return 0
	}
	return p.s.rate
}

func (p *pacer) sendTime(bytes int) time.Duration {
	return time.Duration(float64(bytes) / p.s.rate * float64(time.Second))
}

// shortPause is the shortest wait that timers can honor. Shorter waits carry over to later writes.
const shortPause = 200 * time.Microsecond

// writePaced is Write for bulk.
func (s *Stream) writePaced(b []byte) (int, error) {
	written := 0
	for written < len(b) {
		bytes, pause := s.pacer.reserve(s.conn, len(b)-written)
		if pause > shortPause {
			t := time.NewTimer(pause)
			select {
			case <-t.C:
			case <-s.s.Context().Done(): // the write below returns the error
				t.Stop()
			}
		}
		n, err := s.s.Write(b[written : written+bytes])
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}
