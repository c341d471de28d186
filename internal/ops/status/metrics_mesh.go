package status

import (
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/mesh"
)

var (
	metricMembers           = metric.New("members", "Nodes of the mesh as this one sees them, by state.", "state")
	metricLinkRTT           = metric.New("link_rtt_seconds", "The smoothed round trip of a link.", "peer")
	metricLinkMinRTT        = metric.New("link_min_rtt_seconds", "The shortest round trip of a link.", "peer")
	metricLinks             = metric.New("links", "Links to other nodes that are up, by how they go.", "path")
	metricLinkBytes         = metric.New("link_bytes_total", "Bytes to and from other nodes.", "peer", "class", "direction")
	metricLinkMessages      = metric.New("link_messages_total", "Frames and packets to and from other nodes.", "peer", "class", "direction")
	metricLinkBulkRateBytes = metric.New("link_bulk_rate_bytes", "How much bulk may be written to a link in a second; 0 if none was lately.", "peer")
	metricLinkPackets       = metric.New("link_packets_total", "Packets sent to other nodes over links that are up.", "peer")
	metricLinkPacketsLost   = metric.New("link_packets_lost_total", "Those of them that were lost on the way.", "peer")
	metricHandshakes        = metric.New("handshakes", "Handshakes in progress, and strangers who ask something.")
	metricHandshakesRefused = metric.New("handshakes_refused_total", "Handshakes refused because there were too many.", "reason")
	metricPeersRefused      = metric.New("peers_refused_total", "Peers refused for their certificate, their key or what they said.")
	metricGossipDropped     = metric.New("gossip_dropped_total", "Packets of gossip that were lost on this node.", "reason")
	metricTunnelDropped     = metric.New("tunnel_dropped_total", "Packets of tunnels that came faster than they could be passed on.")
)

// pathTunnel is the label of all links that go through another node.
const pathTunnel = "tunnel"

// collectMembers reports the other nodes and the links to them.
func (r *Reporter) collectMembers(out metric.Sink) {
	states := map[string]int{"unknown": 0, "alive": 0, "draining": 0, "leaving": 0, "left": 0, "failed": 0, "revoked": 0}
	for _, m := range r.cluster.Members() {
		states[m.State]++
	}
	for state, n := range states {
		out.Gauge(metricMembers, float64(n), state)
	}
	paths := map[string]int{mesh.PathUDP: 0, mesh.PathTCP: 0, pathTunnel: 0}
	for _, m := range r.cluster.View().Members {
		if !m.Linked {
			continue
		}
		if m.Path == mesh.PathUDP || m.Path == mesh.PathTCP {
			paths[m.Path]++
		} else {
			paths[pathTunnel]++
		}
		out.Gauge(metricLinkRTT, m.RTT.Seconds(), m.ID)
		out.Gauge(metricLinkMinRTT, m.MinRTT.Seconds(), m.ID)
	}
	for path, n := range paths {
		out.Gauge(metricLinks, float64(n), path)
	}
}

// collectTraffic reports the traffic between nodes, and what was refused or dropped.
func (r *Reporter) collectTraffic(out metric.Sink) {
	stats := r.cfg.Mesh.Stats()
	for _, t := range stats.Traffic {
		class := t.Class.String()
		out.Counter(metricLinkBytes, t.Sent.Bytes, t.Peer, class, "sent")
		out.Counter(metricLinkBytes, t.Received.Bytes, t.Peer, class, "received")
		out.Counter(metricLinkMessages, t.Sent.Messages, t.Peer, class, "sent")
		out.Counter(metricLinkMessages, t.Received.Messages, t.Peer, class, "received")
	}
	for _, l := range stats.Links {
		out.Gauge(metricLinkBulkRateBytes, l.Bulk, l.Peer)
		out.Counter(metricLinkPackets, l.Sent, l.Peer)
		out.Counter(metricLinkPacketsLost, l.Lost, l.Peer)
	}
	out.Gauge(metricHandshakes, float64(stats.Handshakes))
	out.Counter(metricHandshakesRefused, stats.RefusedByLimit, "limit")
	out.Counter(metricHandshakesRefused, stats.RefusedByQueue, "queue")
	out.Counter(metricPeersRefused, stats.PeersRefused)
	out.Counter(metricGossipDropped, stats.GossipDropped, "queue")
	out.Counter(metricGossipDropped, stats.GossipUnsent, "unsent")
	out.Counter(metricTunnelDropped, stats.TunnelDropped)
}
