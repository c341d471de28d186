package mesh

import (
	"errors"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

const (
	// tcpMax limits the connections to the TCP port, unless Config.Sockets is lower. One in
	// tcpReserveRatio is reserved for members. tcpFrom limits the connections from any other IPv4
	// address or IPv6 /64.
	tcpMax          = 4096
	tcpReserveRatio = 4
	tcpFrom         = 64
)

// LimitTCP wraps l to limit concurrent connections, in total and per source address. Excess
// connections are closed immediately.
//
// Deprecated: a node limits its TCP port in its HTTP server, which knows which connections are idle
// or authenticated.
func (m *Mesh) LimitTCP(l net.Listener) net.Listener {
	limit := tcpMax
	if m.cfg.Sockets > 0 {
		limit = min(limit, m.cfg.Sockets)
	}
	return &tcpLimit{Listener: l, m: m, limit: limit, from: make(map[netip.Prefix]int)}
}

type tcpLimit struct {
	net.Listener
	m     *Mesh
	limit int

	mu   sync.Mutex
	all  int
	from map[netip.Prefix]int // has no zero entries
}

func (l *tcpLimit) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		from := origin(c.RemoteAddr())
		if l.begin(from, l.m.IsMemberHost(c.RemoteAddr())) {
			return &tcpConn{Conn: c, end: sync.OnceFunc(func() { l.end(from) })}, nil
		}
		l.m.meter.limit.Add(1)
		_ = c.Close()
	}
}

func (l *tcpLimit) begin(from netip.Prefix, member bool) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all >= l.limit || !member && (l.all >= l.limit-l.limit/tcpReserveRatio || l.from[from] >= tcpFrom) {
		return false
	}
	l.all++
	l.from[from]++
	return true
}

func (l *tcpLimit) end(from netip.Prefix) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all--
	if l.from[from]--; l.from[from] == 0 {
		delete(l.from, from)
	}
}

// tcpConn counts toward the limits until it is closed or released.
type tcpConn struct {
	net.Conn
	end func()
}

// Released stops counting the connection, because another limit now covers it.
func (c *tcpConn) Released() { c.end() }

// SyscallConn implements syscall.Conn.
func (c *tcpConn) SyscallConn() (syscall.RawConn, error) {
	s, ok := c.Conn.(syscall.Conn)
	if !ok {
		return nil, errors.ErrUnsupported
	}
	return s.SyscallConn()
}

func (c *tcpConn) Close() error {
	c.end()
	return c.Conn.Close()
}

// IsMemberHost reports whether a member advertises the host of addr. The port is
// ignored, because a node dials TCP from any port.
func (m *Mesh) IsMemberHost(addr net.Addr) bool {
	host := addrPort(addr).Addr()
	for _, p := range m.View().Members {
		if p.State.Here() && m.resolver.cached(p.Addr).Addr() == host {
			return true
		}
	}
	return false
}
