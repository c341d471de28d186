package mesh

import (
	"math/rand/v2"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/wire"
)

const (
	// accepters is how many goroutines accept connections: quic-go queues only
	// 32 and refuses the others, which a storm of reconnecting clients fills at once.
	accepters = 16
	// handshakesRetry is the number of concurrent handshakes above which new clients must validate
	// their address. At handshakesMax they are rejected.
	handshakesRetry = 256
	handshakesMax   = 1024
	// handshakesFromRetry and handshakesFrom are the same for one IPv4 address
	// or IPv6 /64.
	handshakesFromRetry = 32
	handshakesFrom      = 64
	// Below handshakesShared in total, a verified address may exceed handshakesFrom. An office or a
	// carrier's NAT has thousands of clients, and each refusal costs one of them a key exchange.
	handshakesShared = 256
	// maxRefusals limits the refused sockets that a node remembers. It then forgets them all.
	maxRefusals = 8192
	// handshakeIdle is the idle timeout of a handshake, and dialTimeout limits a whole dial.
	handshakeIdle = 3 * time.Second
	dialTimeout   = 5 * time.Second
	// linkKeepAlive and linkIdle detect a dead peer. Only the dialer sends keep-alives.
	linkKeepAlive = 5 * time.Second
	linkIdle      = 10 * time.Second
	// headerTimeout limits the wait for a new stream's header.
	headerTimeout = 5 * time.Second
	// backoffMin and backoffMax bound the wait before a link is dialled again.
	backoffMin = 50 * time.Millisecond
	backoffMax = 2 * time.Second
	// joinPause and joinPauseMax bound the wait between attempts to join.
	joinPause    = 500 * time.Millisecond
	joinPauseMax = 5 * time.Second
	// maxJoinTargets limits the nodes contacted in one attempt to join.
	maxJoinTargets = 3
	// leaveTimeout limits the departure broadcast at shutdown.
	leaveTimeout = 500 * time.Millisecond
	// broadcastTimeout limits the wait for all retransmissions of a metadata update: twelve with
	// 200 nodes.
	broadcastTimeout = time.Second
	// measureInterval is how often round-trip times are checked for changes.
	measureInterval = 2 * time.Second
	// maxDeparted limits the failed and departed nodes that are remembered.
	maxDeparted = 256
	// nameMax bounds the names of cluster, nodes, regions and versions, in bytes:
	// they are labels of DNS names in certificates.
	nameMax = 63
	// quicPacket is the maximum size of a QUIC packet, in bytes. With the headers of IPv6, UDP and the
	// forwarder it fits an MTU of 1,280, as on many VPNs, which quic-go's default does not. It limits
	// only what this node sends.
	quicPacket = 1200
	// gossipPacket is the maximum size of a gossip packet, in bytes.
	gossipPacket = 1200
	// gossipOverrun is how far memberlist 0.7.0 exceeds its UDPBufferSize: it does not count the
	// checksum, nor the length of a probe that carries broadcasts.
	gossipOverrun = 5 + 2
	// gossipInterval is how often a node sends updates, if it has any, to gossipNodes peers. After
	// a partition, each node must refute its reported death, in 250 bytes, before peers drop it.
	// With 200 nodes, many were too late at memberlist's defaults of 200 ms and three peers.
	gossipInterval = 100 * time.Millisecond
	gossipNodes    = 5
	// pushPullInterval is how often a node exchanges its full state with one peer, which repairs
	// lost updates. memberlist multiplies it by four at 200 nodes.
	pushPullInterval = 15 * time.Second
	// gossipQueue limits the received gossip packets that wait for memberlist.
	gossipQueue = 256
	// stableAfter is how long a link must last to reset the dial backoff.
	stableAfter = 5 * time.Second
)

// The flow control windows, in bytes. The listener must choose them before it knows the peer, so
// they start small, and only those of links may grow.
const (
	clientStreamWindow = 64 << 10
	clientWindow       = 128 << 10
	linkStreamStart    = 1 << 20
	linkStart          = 2 << 20
	linkStreamWindow   = 2 * wire.NodeFrame
	linkWindow         = 4 * wire.NodeFrame
	clientStreams      = 32  // concurrent streams opened by the dialer, whether client or node
	webStreams         = 8   // unidirectional ones, of which HTTP/3 has three; other protocols accept none
	linkStreams        = 128 // concurrent streams opened by the accepting node
)

// listenConfig is the QUIC configuration of accepted connections.
func listenConfig(isLink func(*quic.Conn) bool) *quic.Config {
	return &quic.Config{
		HandshakeIdleTimeout:           handshakeIdle,
		MaxIdleTimeout:                 wire.IdleTimeout,
		InitialStreamReceiveWindow:     clientStreamWindow,
		InitialConnectionReceiveWindow: clientWindow,
		MaxStreamReceiveWindow:         linkStreamWindow,
		MaxConnectionReceiveWindow:     linkWindow,
		AllowConnectionWindowIncrease:  func(c *quic.Conn, _ uint64) bool { return isLink(c) },
		MaxIncomingStreams:             clientStreams,
		MaxIncomingUniStreams:          webStreams,
		InitialPacketSize:              quicPacket,
		DisablePathMTUDiscovery:        true,
		// WebTransport needs these. quic-go buffers at most 128 unread datagrams. The last one makes the
		// peer of every protocol run out of streams unless each accepted stream is released.
		EnableDatagrams:                  true,
		EnableStreamResetPartialDelivery: true,
		RequireStreamCreditRelease:       true,
	}
}

// dialConfig is the QUIC configuration of dialled connections; the idle
// timeout of a connection is the smaller one of its two ends.
func dialConfig() *quic.Config {
	return &quic.Config{
		HandshakeIdleTimeout:           handshakeIdle,
		MaxIdleTimeout:                 linkIdle,
		KeepAlivePeriod:                linkKeepAlive,
		InitialStreamReceiveWindow:     linkStreamStart,
		InitialConnectionReceiveWindow: linkStart,
		MaxStreamReceiveWindow:         linkStreamWindow,
		MaxConnectionReceiveWindow:     linkWindow,
		MaxIncomingStreams:             linkStreams,
		MaxIncomingUniStreams:          1, // the welcome
		EnableDatagrams:                true,
		InitialPacketSize:              quicPacket,
		DisablePathMTUDiscovery:        true,
	}
}

// backoff returns the wait after the nth consecutive failure, counted from 0. It doubles from
// shortest up to longest, less a random jitter of up to half.
func backoff(n int, shortest, longest time.Duration) time.Duration {
	d := longest
	if n < 16 {
		d = min(longest, shortest<<n)
	}
	return d/2 + rand.N(d/2+1)
}
