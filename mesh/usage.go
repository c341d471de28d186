package mesh

import "sync/atomic"

// udpHeaders is the size of a packet's IPv4 and UDP headers, in bytes.
const udpHeaders = 28

var usageKinds = [...]string{"chat", "copies", "history", "files", "calls"}

// usageCalls is the index in usageKinds of datagrams.
const usageCalls = 4

// UplinkUsage is the traffic of one kind on a site node's uplinks since [New], in bytes.
type UplinkUsage struct {
	// Kind is chat, copies, history, files, calls or overhead. Chat includes all requests between nodes.
	// Overhead is the rest of the QUIC packets, with UDP and IPv4 headers.
	Kind           string
	Sent, Received uint64
}

type byteCounts struct{ sent, received atomic.Uint64 }

// usage counts the traffic of a leaf.
type usage struct {
	kinds  [len(usageKinds)]byteCounts
	closed UplinkUsage // all packets of earlier uplinks; guarded by leaf.mu
}

// of returns the counters for a kind of stream, or nil. u may be nil.
func (u *usage) of(kind byte) *byteCounts {
	i, ok := usageIndex[kind]
	if u == nil || !ok {
		return nil
	}
	return &u.kinds[i]
}

var usageIndex = map[byte]int{StreamRelay: 0, StreamRaft: 1, StreamSnapshot: 1, StreamHistory: 2, StreamFiles: 3}

func (l *link) addPacketsTo(u *UplinkUsage) {
	s := l.conn.ConnectionStats()
	u.Sent += s.BytesSent + udpHeaders*s.PacketsSent
	u.Received += s.BytesReceived + udpHeaders*s.PacketsReceived
}

// Uplink returns the ordinary node to which this site node is connected, or "", and its traffic.
// The traffic is nil if the node has never had an uplink.
func (m *Mesh) Uplink() (hub string, traffic []UplinkUsage) {
	f := &m.leaf
	f.mu.Lock()
	defer f.mu.Unlock()
	rest := f.usage.closed
	if f.hub != nil {
		hub = f.hub.node
		f.hub.addPacketsTo(&rest)
	}
	if rest.Sent == 0 {
		return hub, nil
	}
	for i, kind := range usageKinds {
		u := UplinkUsage{kind, f.usage.kinds[i].sent.Load(), f.usage.kinds[i].received.Load()}
		traffic = append(traffic, u)
		rest = UplinkUsage{"overhead", rest.Sent - min(rest.Sent, u.Sent), rest.Received - min(rest.Received, u.Received)}
	}
	return hub, append(traffic, rest)
}
