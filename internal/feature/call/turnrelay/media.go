package turnrelay

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/pion/stun/v4"
)

// minPacketCost is the least number of bytes that a packet counts for against MaxBitRate, which
// thus also limits the packet rate.
const minPacketCost = 250

var buffers = sync.Pool{New: func() any { return new([]byte) }}

// ServePacket is mesh.Config.Divert. It handles a UDP packet if it is TURN, and otherwise returns
// false. It does not block, and neither changes nor keeps the packet.
func (r *Relay) ServePacket(packet []byte, from netip.AddrPort, replier func() func([]byte) bool) bool {
	return r.receive(packet, source{addr: from}, replier)
}

func (r *Relay) receive(p []byte, from source, replier func() sendFunc) bool {
	switch {
	case len(p) > maxPacketBytes:
		return false
	case mayBeChannelData(p):
		return r.forward(from, channel{number: messageType(p)}, p[channelHeader:][:bodyLength(p)])
	case !isSTUN(p):
		return false
	case messageType(p) != sendIndication:
		r.receiveRequest(p, from, replier())
	default:
		if payload := attribute(p, stun.AttrData); payload != nil {
			r.forward(from, channel{peer: peerAddress(p)}, payload)
		}
	}
	return true
}

// forward relays a payload to a peer, of which to holds the channel number or the address. It
// returns false if the sender has no allocation.
func (r *Relay) forward(from source, to channel, payload []byte) bool {
	r.mu.Lock()
	sender := r.allocations[from]
	receiver := r.route(sender, to, len(payload))
	if receiver == nil {
		r.mu.Unlock()
		return sender != nil
	}
	back := receiver.complete(channel{peer: sender.relayed})
	r.mu.Unlock()

	if !receiver.deliver(back, payload) {
		r.mu.Lock()
		r.stats.Dropped++
		r.mu.Unlock()
	}
	return true
}

// deliver sends a peer's payload to the client, or returns false. It does not wait.
func (c *client) deliver(from channel, payload []byte) bool {
	if c.from.endpoint != nil {
		return c.from.endpoint.deliver(from.peer, payload)
	}
	b := buffers.Get().(*[]byte)
	defer buffers.Put(b)
	if from.number != 0 {
		*b = appendValue((*b)[:0], from.number, payload)
	} else {
		*b = appendDataIndication((*b)[:0], from.peer, payload)
	}
	return c.send(*b)
}

// route returns the receiver of a payload and counts it, or returns nil. It requires r.mu.
func (r *Relay) route(sender *client, to channel, size int) *client {
	if sender == nil {
		return nil
	}
	peer := sender.complete(to).peer
	receiver := r.ports[peer.Port()]
	if receiver == nil || receiver.relayed != peer || receiver.grant.App != sender.grant.App || receiver.grant.Call != sender.grant.Call {
		return nil
	}
	if !slices.Contains(sender.permissions, r.ip) || !slices.Contains(receiver.permissions, r.ip) {
		return nil
	}
	if !sender.bandwidth.AllowN(time.Now(), max(size, minPacketCost)) {
		r.stats.Dropped++
		return nil
	}
	r.stats.Packets++
	r.stats.Bytes += uint64(size)
	sender.unreported += int64(size)
	return receiver
}

// complete fills in a channel's number or peer, if the client has bound it. It requires Relay.mu.
func (c *client) complete(half channel) channel {
	for _, bound := range c.channels {
		if half.number != 0 && bound.number == half.number || bound.peer == half.peer {
			return bound
		}
	}
	return half
}
