package peer

import (
	"context"
	"maps"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// The limits of a link are high because a node acts for many clients.
const (
	maxLinkSubscriptions = 1 << 20
	maxLinkInFlight      = 1 << 14
	maxLinkRequests      = 1024
	maxUnsentBytes       = 8 << 20
	linkWriteTimeout     = 10 * time.Second
	// bulkWriteTimeout is long because bulk traffic yields to all other traffic.
	bulkWriteTimeout = time.Minute
)

// longPolls wait up to cluster.LongPollTimeout.
var longPolls = []string{peerop.SiteDirectory.Name, peerop.AwaitChanges.Name}

// LinkLimits returns the limits with which another node's link is served.
func LinkLimits() relay.Limits {
	return relay.Limits{
		Follows: maxLinkSubscriptions, InFlight: maxLinkInFlight, SendsPerSecond: -1,
		UnsentBytes: maxUnsentBytes, WriteStall: linkWriteTimeout, Asks: maxLinkRequests,
	}
}

func bulkLimits() relay.Limits {
	return relay.Limits{Follows: 1, InFlight: 1, UnsentBytes: maxUnsentBytes, WriteStall: bulkWriteTimeout, Asks: 2 * maxBulkRequests}
}

// sessionHandler returns a handler that serves another node as a relay client.
func (p *Peers) sessionHandler(limits relay.Limits) StreamHandler {
	return func(ctx context.Context, node string, s consensus.Stream) {
		defer s.Close()
		cfg := p.cfg.Session()
		if p.cfg.Gate.Confined(node) {
			p.cfg.Gate.Limit(node, &cfg)
			cfg.Backend = containedBackend{cfg.Backend, p.cfg.Log}
		}
		cfg.Peer, cfg.Limits, cfg.Packer = relay.Peer{Node: node}, limits, p.packer(node)
		cfg.RelaysEarly = func() bool { return p.isNeighbor(node) }
		stream := p.watched(node, s)
		cfg.Frames, cfg.Replies, cfg.LongPolls = wire.NewReader(stream, wire.NodeFrame), stream, longPolls
		cfg.Stamp, cfg.CheckStamp = p.stamp, func(f *wire.Frame) error { return p.admit(node, f) }
		cfg.Sent = func(events, unsent int) {
			p.countSent(node, events)
			if p.cfg.OnEventsWritten != nil {
				p.cfg.OnEventsWritten(node, unsent-wire.Headroom)
			}
		}
		err := relay.NewSession(cfg).Run(ctx)
		p.cfg.Log.Debug("relay stream ended", "peer", node, "err", err)
	}
}

// isNeighbor reports whether a node is in this node's region. A site counts as a region.
func (p *Peers) isNeighbor(node string) bool {
	member, known := p.cfg.Cluster.View().Member(node)
	return known && member.Region == p.cfg.Cluster.Region && !p.cfg.Gate.Confined(node)
}

func (p *Peers) countSent(node string, events int) {
	p.sentMu.Lock()
	defer p.sentMu.Unlock()
	p.sent[node] += uint64(events)
}

// EventsSent returns the number of events relayed to each node since the start.
func (p *Peers) EventsSent() map[string]uint64 {
	p.sentMu.Lock()
	defer p.sentMu.Unlock()
	return maps.Clone(p.sent)
}
