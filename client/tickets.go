package client

import (
	"crypto/tls"
	"sync/atomic"
)

// maxTicketFailures is how many handshakes in a row may fail before a TLS session ticket is dropped,
// in case it is the cause.
const maxTicketFailures = 16

// A ticketCache keeps a TLS session ticket when a handshake fails. crypto/tls would drop it even if a
// busy node only closed the connection, so that a reconnect storm would consist of full handshakes.
type ticketCache struct {
	tls.ClientSessionCache
	failures atomic.Int32
}

// Put implements tls.ClientSessionCache.
func (c *ticketCache) Put(name string, ticket *tls.ClientSessionState) {
	if ticket == nil && c.failures.Add(1) < maxTicketFailures {
		return
	}
	c.failures.Store(0)
	c.ClientSessionCache.Put(name, ticket)
}
