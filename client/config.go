package client

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/netip"
	"time"

	"github.com/quic-go/quic-go"
)

// Config holds a Client's node addresses, credentials and options. Addrs is required, and so is
// either Token or GuestOf.
type Config struct {
	// Addrs are nodes as host:port, the preferred one first. Each time that
	// the client connects it tries them in this order. It races the addresses of a name (RFC 8305),
	// unless Dial or DialTCP is set: those get the name.
	Addrs []string
	// Nearest makes the client learn the cluster's other addresses, and move to its nearest healthy node
	// in the background. With Storage, a later client starts there. Behind a proxy it stays on Addrs.
	Nearest bool
	// Token returns an access token for the user. The client calls it for the first connection,
	// shortly before the current token expires, and when it cannot resume its session after a
	// reconnect. Calls may overlap. After the first connection, an error or a result that is not a JWT
	// is retried, and a token of another user ends the client with ErrForbidden.
	Token func(context.Context) (string, error)
	// GuestOf is the app to connect to as an anonymous guest. It is used only if Token is nil.
	GuestOf string
	// RootCAs verifies the nodes' certificates. If it is nil, the system's roots are used.
	RootCAs *x509.CertPool
	// ServerName is the name expected in the nodes' certificates (default: the host being dialed).
	ServerName string
	// Device distinguishes the devices of one user. It may be empty.
	Device string
	// Agent is the program's name and version, for the nodes' logs.
	Agent string
	// InFlight limits the number of unacknowledged sends (default wire.InFlight). If the node's
	// limit is lower, that one applies.
	InFlight int
	// MaxFrame is the size limit in bytes for frames in both directions (default wire.ClientFrame).
	MaxFrame int
	// Heartbeat is how long a client with subscriptions or unanswered requests may receive nothing
	// before it pings its node. By default that is 2 s, and applies only while a response is awaited
	// or after steady events. A negative value disables these pings. In any case, a client pings
	// after 10 s of silence, and so notices a dead node within 15 s. A longer Heartbeat replaces those
	// 10 s, up to 45 s.
	Heartbeat time.Duration
	// Transport is QUIC (the default) or WebSocket.
	Transport string
	// Dial opens a QUIC connection. If it is nil, each connection uses a new UDP socket.
	Dial func(ctx context.Context, addr string, t *tls.Config, q *quic.Config) (*quic.Conn, error)
	// DialTCP opens the TCP connections for WebSocket and file transfers. It may be nil.
	DialTCP func(ctx context.Context, addr string) (net.Conn, error)
	// FailFast makes Dial return an error that wraps ErrConnectionRefused as soon as
	// every address has refused the connection. Dial still waits for a node that is slow
	// or silent, and a client that has connected once still reconnects.
	FailFast bool
	// Log records connects and disconnects. If it is nil, nothing is logged.
	Log *slog.Logger
	// Storage keeps unacknowledged sends across restarts; nil keeps them only in memory. Dial queues
	// the user's stored sends before any new one, and each still takes effect once. A send stays stored
	// if the client is closed or ends, and then reports *Unknown. It is removed if its own context ends.
	Storage Storage
	// OnRestored is called with the outcome of each send that Dial found in Storage, possibly before
	// Dial returns. It must not block, and may be nil.
	OnRestored func(room string, ack Ack, err error)

	// TLS session tickets and QUIC address validation tokens speed up the next connection to any
	// node.
	tickets       tls.ClientSessionCache
	addressTokens quic.TokenStore
	// lookup replaces the system's resolver in tests.
	lookup func(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// resumptionCacheSize limits the server names in both caches, and the address tokens per name.
const resumptionCacheSize = 16

// Values for Config.Transport.
const (
	QUIC      = "quic"
	WebSocket = "websocket"
)

func (c Config) check() error {
	if len(c.Addrs) == 0 {
		return &ConfigError{"Addrs", "must name at least one node"}
	}
	for _, a := range c.Addrs {
		if _, port, err := net.SplitHostPort(a); err != nil || port == "" {
			return &ConfigError{"Addrs", "must be host:port, not " + a}
		}
	}
	switch {
	case c.Token == nil && c.GuestOf == "":
		return &ConfigError{"Token", "must be set"}
	case c.Transport != "" && c.Transport != QUIC && c.Transport != WebSocket:
		return &ConfigError{"Transport", "must be quic or websocket, not " + c.Transport}
	case c.Storage != nil && c.Token == nil:
		return &ConfigError{"Storage", "needs Token: a guest gets a new name after a restart"}
	case c.InFlight < 0:
		return &ConfigError{"InFlight", "must not be negative"}
	}
	return nil
}

func (c *Config) setDefaults() {
	if c.Log == nil {
		c.Log = slog.New(slog.DiscardHandler)
	}
	c.tickets = &ticketCache{ClientSessionCache: tls.NewLRUClientSessionCache(resumptionCacheSize)}
	c.addressTokens = quic.NewLRUTokenStore(resumptionCacheSize, resumptionCacheSize)
	if c.Agent == "" {
		c.Agent = "starling-go"
	}
}

// Timeouts and retry delays.
const (
	dialTimeout    = 3 * time.Second
	maxDialTimeout = 6 * time.Second // after an attempt on all nodes has failed
	helloTimeout   = 5 * time.Second
	// If a send has no response for probeAfter, the client pings the node, which must respond
	// within probeTimeout, or later on a slow QUIC path.
	probeAfter   = 3 * time.Second
	probeTimeout = 1500 * time.Millisecond

	// avoidFor is how long an unresponsive node is skipped while other nodes respond, even if only
	// with a refusal. Finding out that it is still down would cost dialTimeout.
	avoidFor = 10 * time.Second

	reconnectMin, reconnectMax = 50 * time.Millisecond, 2 * time.Second
	// A node that refuses the handshake is in a reconnect storm, which each attempt makes worse.
	busyMin, busyMax = 4 * time.Second, 16 * time.Second
	// At a connection limit, the client must wait until another session of the user or node ends.
	fullMin, fullMax   = time.Second, 16 * time.Second
	retryMin, retryMax = 20 * time.Millisecond, time.Second
)

// doubled returns low doubled n times, at most high.
func doubled(n int, low, high time.Duration) time.Duration {
	if n > 16 { // enough for any pair in use, and no overflow
		return high
	}
	return min(low<<n, high)
}

// fullJitter returns a random delay of up to doubled, to spread out the reconnects of a failed
// node's clients.
func fullJitter(n int, low, high time.Duration) time.Duration {
	return rand.N(doubled(n, low, high)) + 1
}

// halfJitter returns a random delay between half of doubled and all of it.
func halfJitter(n int, low, high time.Duration) time.Duration {
	d := doubled(n, low, high)
	return d/2 + rand.N(d/2) + 1
}
