package edge

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/starling-im/starling/wire"
)

// A transport is the protocol of a client connection.
type transport int

const (
	overQUIC transport = iota
	overWebSocket
	overWebTransport
	overSSE
	transports
)

// Stats holds a Door's connection metrics. Counters start when the Door is created.
type Stats struct {
	// QUIC, WebSocket and WebTransport are the numbers of open connections. WebTransport includes
	// HTTP/3 connections that carry only requests.
	QUIC, WebSocket, WebTransport int64
	// ServerSentEvents is the number of open sessions over server-sent events.
	ServerSentEvents int64
	// Opened counts the admitted sessions, and Resumed those of them that used a resume token.
	Opened, Resumed uint64
	// Refused counts rejected clients, and Ended the sessions that the node ended with an error,
	// both by error code. Unexpected codes count as internal.
	Refused, Ended map[string]uint64
	// Limited counts the clients that a limit refused, by its name, such as "open_files".
	Limited map[string]uint64
	// Limits has the number of connections that the node allows if all use one transport, by its name.
	Limits map[string]int
}

// stats holds a Door's counters.
type stats struct {
	open    [transports]atomic.Int64
	opened  atomic.Uint64
	resumed atomic.Uint64
	refused codes
	ended   codes
}

func newStats() *stats {
	return &stats{
		refused: newCodes(wire.CodeOverloaded, wire.CodeTooMany, wire.CodeShuttingDown, wire.CodeUnauthenticated, wire.CodeTokenExpired, wire.CodeIssuerAway, wire.CodeForbidden,
			wire.CodeBadRequest, wire.CodeTooLarge, wire.CodeProtocol, wire.CodeInternal),
		ended: newCodes(wire.CodeSlowReader, wire.CodeShuttingDown, wire.CodeTokenExpired, wire.CodeTooLarge, wire.CodeProtocol,
			wire.CodeBadRequest, wire.CodeForbidden, wire.CodeConflict, wire.CodeInternal),
	}
}

// Stats returns a snapshot of the connection metrics.
func (d *Door) Stats() Stats {
	return Stats{
		QUIC: d.stats.open[overQUIC].Load(), WebSocket: d.stats.open[overWebSocket].Load(), WebTransport: d.stats.open[overWebTransport].Load(), ServerSentEvents: d.stats.open[overSSE].Load(),
		Opened: d.stats.opened.Load(), Resumed: d.stats.resumed.Load(), Refused: d.stats.refused.now(), Ended: d.stats.ended.now(),
		Limited: sumLimitCounts(&d.conns.refused, &d.limiter.refused),
		Limits: map[string]int{
			"quic": d.conns.limit(overQUIC), "websocket": d.conns.limit(overWebSocket),
			"webtransport": d.conns.limit(overWebTransport), "sse": d.conns.limit(overSSE),
		},
	}
}

// codes counts errors by code, for a fixed set of codes.
type codes struct {
	mu sync.Mutex
	of map[string]uint64
}

func newCodes(expected ...string) codes {
	of := make(map[string]uint64)
	for _, code := range expected {
		of[code] = 0
	}
	return codes{of: of}
}

func (c *codes) count(code string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, ok := c.of[code]; !ok {
		code = wire.CodeInternal
	}
	c.of[code]++
}

func (c *codes) now() map[string]uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.of)
}
