package mesh

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"math"
	"net"
	"sync"
	"time"
)

// Path messages test the paths between two nodes, and agree on a relay. They travel beside the link's
// QUIC packets, because they must get through when those do not, and must not be retransmitted.

// pathPacket is the first byte of a path message. It differs from that of gossip and of QUIC.
const pathPacket = 2

// The kinds of path messages.
const (
	pathProbe  byte = 1 + iota // asks for a pathEcho over the same path
	pathSilent                 // a pathProbe whose sender has not heard the receiver for too long
	pathEcho
	// pathBroken and pathPoor ask the receiver to use the relay that the message came through.
	pathBroken
	pathPoor
)

const (
	pathMessageBytes = 1 + 1 + 8 + 2
	pathTagBytes     = 12
	// direct stands for UDP where a path is named by its first hop.
	direct = ""
	// unknownSpare stands for the spare rate of a relay that does not report it, as in release 0.7.0.
	unknownSpare = math.MaxUint32
)

type pathMessage struct {
	kind byte
	// id pairs a probe and its echo. It rises with each message of a process.
	id uint64
	// loss sums the shares of lost packets on the legs of a way through a relay. Only the sender on each
	// leg can measure that. An echo has the loss of the worse direction.
	loss float64
}

func (p pathMessage) encode() []byte {
	b := binary.BigEndian.AppendUint64([]byte{pathPacket, p.kind}, p.id)
	return binary.BigEndian.AppendUint16(b, uint16(min(p.loss, 1)*math.MaxUint16))
}

func decodePathMessage(b []byte) (p pathMessage, rest []byte, ok bool) {
	if len(b) < pathMessageBytes || b[0] != pathPacket {
		return p, nil, false
	}
	loss := float64(binary.BigEndian.Uint16(b[10:])) / math.MaxUint16
	return pathMessage{b[1], binary.BigEndian.Uint64(b[2:]), loss}, b[pathMessageBytes:], true
}

// echoed is the answer to a probe.
type echoed struct {
	via   string
	rtt   time.Duration
	loss  float64 // as in pathMessage
	spare uint32  // see forwardLimit.spare
}

// probeTable holds the probes that wait for their echoes.
type probeTable struct {
	mu      sync.Mutex
	lastID  uint64
	pending map[uint64]pendingProbe
}

type pendingProbe struct {
	node   string
	sent   time.Time
	echoes chan<- echoed
}

// add returns the ID of a new message. If echoes is not nil, it receives the echo, unless it is full.
func (p *probeTable) add(node string, echoes chan<- echoed) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.lastID++; echoes == nil {
		return p.lastID
	}
	if p.pending == nil {
		p.pending = map[uint64]pendingProbe{}
	}
	p.pending[p.lastID] = pendingProbe{node, time.Now(), echoes}
	return p.lastID
}

func (p *probeTable) answer(node, via string, echo pathMessage, spare uint32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	probe, ok := p.pending[echo.id]
	if !ok || probe.node != node {
		return
	}
	delete(p.pending, echo.id)
	select {
	case probe.echoes <- echoed{via, time.Since(probe.sent), echo.loss, spare}:
	default:
	}
}

// prune forgets the probes that are lost.
func (p *probeTable) prune() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for id, probe := range p.pending {
		if time.Since(probe.sent) > dialTimeout {
			delete(p.pending, id)
		}
	}
}

// sendPathMessage sends a message to a node through a neighbor, which may be the node itself.
func (t *tunnels) sendPathMessage(node, via string, p pathMessage) {
	if pipe := t.pipe(via); pipe != nil {
		pipe.put(packet{hops: detourHops, to: node, from: t.m.cfg.Node, data: p.encode()})
	}
}

// annotate returns an encoded path message as this relay forwards it to node: with the loss of that
// leg added, and followed by the relay's spare rate, which release 0.7.0 ignores.
func (t *tunnels) annotate(b []byte, node string) []byte {
	p, _, ok := decodePathMessage(b)
	if !ok {
		return b
	}
	p.loss += t.m.lossTo(node)
	return binary.BigEndian.AppendUint32(p.encode(), t.limit.spare())
}

// decodeSpare reads what follows a relayed path message.
func decodeSpare(rest []byte) uint32 {
	if len(rest) < 4 {
		return unknownSpare
	}
	return binary.BigEndian.Uint32(rest)
}

// sendDirect sends a message to the other end of l over UDP. Anybody can send such a packet, so it
// names its sender and is signed with a key of the link.
func (m *Mesh) sendDirect(l *link, to net.Addr, p pathMessage) {
	b := append(append(p.encode(), byte(len(m.cfg.Node))), m.cfg.Node...)
	b = append(b, l.pathTag(b)...)
	if _, err := m.transport.WriteTo(b, to); err == nil {
		m.meter.gossip(l.node).add(len(b), 1)
	}
}

// probeDirect sends a probe over UDP, also if l uses a tunnel.
func (m *Mesh) probeDirect(ctx context.Context, l *link, kind byte, echoes chan<- echoed) {
	to := l.conn.RemoteAddr()
	if l.tunnelled() {
		resolved, err := m.resolver.resolve(ctx, m.addrOf(l.node))
		if err != nil {
			return
		}
		to = resolved
	}
	m.sendDirect(l, to, pathMessage{kind: kind, id: m.pendingProbes.add(l.node, echoes)})
}

func (l *link) pathTag(message []byte) []byte {
	state := l.conn.ConnectionState().TLS
	key, _ := state.ExportKeyingMaterial("starling path messages", nil, sha256.Size) // it cannot fail in TLS 1.3
	mac := hmac.New(sha256.New, key)
	mac.Write(message)
	return mac.Sum(nil)[:pathTagBytes]
}

// receiveDirect handles a path message that has arrived over UDP.
func (m *Mesh) receiveDirect(b []byte, from net.Addr) {
	p, rest, _ := decodePathMessage(b)
	node, tag, ok := cutString(rest)
	if !ok {
		return
	}
	l := m.table.to(node)
	if l == nil || l.site || !hmac.Equal(tag, l.pathTag(bytes.TrimSuffix(b, tag))) {
		return
	}
	switch p.kind {
	case pathProbe, pathSilent:
		if !l.state.isNewProbe(p) {
			return
		}
		if !l.tunnelled() {
			l.state.noteProbe(p, l.rtt())
		}
		m.sendDirect(l, from, pathMessage{kind: pathEcho, id: p.id})
	case pathEcho:
		m.pendingProbes.answer(node, direct, p, unknownSpare)
	}
}

// receivePathMessage handles a path message from node that the neighbor via has delivered.
func (t *tunnels) receivePathMessage(node, via string, b []byte) {
	m := t.m
	p, rest, ok := decodePathMessage(b)
	if !ok || !m.mayDetour(node) || m.Site(via) != "" {
		return
	}
	switch p.kind {
	case pathProbe, pathSilent:
		if l := m.table.to(node); l != nil && l.tunnelled() && via == t.firstHop(node) {
			l.state.noteProbe(p, l.rtt())
		}
		t.sendPathMessage(node, via, pathMessage{kind: pathEcho, id: p.id, loss: max(p.loss, m.lossTo(via))})
	case pathEcho:
		m.pendingProbes.answer(node, via, p, decodeSpare(rest))
	case pathBroken, pathPoor:
		m.followDetour(node, via, p.kind)
	}
}
