package connlimit

import (
	"net/netip"
	"time"
)

const (
	// maxProbers limits the remembered sources of health probes.
	maxProbers = 32
	// maxPriority limits the connections of one such source that have priority at once.
	maxPriority = 4
)

// prober is an address that has sent a health probe. A server sees the path of a request
// only after the TLS handshake, so the address is what gets the next probe past a crowd.
type prober struct {
	last     time.Time
	priority int
}

// NoteProbe gives priority to the next connections from the address of c.
func (c *Conn) NoteProbe() {
	l := c.limiter
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.probers[c.ip] == nil {
		if len(l.probers) >= maxProbers && !l.forgetOldestProber() {
			return
		}
		l.probers[c.ip] = new(prober)
	}
	l.probers[c.ip].last = time.Now()
}

// HasPriority reports whether c probably carries a health probe, and so must not wait.
func (c *Conn) HasPriority() bool {
	c.limiter.mu.Lock()
	defer c.limiter.mu.Unlock()
	return c.prober != nil
}

func (l *Limiter) forgetOldestProber() bool {
	var oldest *prober
	var key netip.Addr
	for ip, p := range l.probers {
		if p.priority == 0 && (oldest == nil || p.last.Before(oldest.last)) {
			oldest, key = p, ip
		}
	}
	if oldest != nil {
		delete(l.probers, key)
	}
	return oldest != nil
}

func (l *Limiter) prioritize(c *Conn) {
	if p := l.probers[c.ip]; p != nil && p.priority < maxPriority {
		p.priority++
		c.prober = p
	}
}

func (l *Limiter) unprioritize(c *Conn) {
	if c.prober != nil {
		c.prober.priority--
		c.prober = nil
	}
}
