package httpserver

import (
	"bytes"
	"io"
	"net"

	"github.com/starling-im/starling/internal/connlimit"
)

// tcpListener returns the TCP port's listener, with its limits and the diversion of TURN.
func (s *Server) tcpListener() net.Listener {
	limited := s.limiter.Listener(s.cfg.Listener)
	if s.cfg.ServeTURN == nil {
		return limited
	}
	return sharedListener{limited, s.cfg.ServeTURN}
}

type sharedListener struct {
	net.Listener
	serveTURN func(net.Conn, func())
}

func (l sharedListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &sharedConn{connlimit.Find(c), l.serveTURN}, nil
}

// sharedConn carries TLS, which starts with the byte 22, or TURN, which starts with 0. The TLS
// handshake's first Read decides, so sorting needs no goroutine, deadline or system call of its own.
type sharedConn struct {
	*connlimit.Conn
	serveTURN func(net.Conn, func()) // nil after the first byte
}

// NetConn returns the connection below.
func (c *sharedConn) NetConn() net.Conn { return c.Conn }

// Read serves a TURN client until it leaves, and then returns io.EOF.
func (c *sharedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && c.serveTURN != nil {
		if p[0] == 0 {
			c.divert(p[:n])
			return 0, io.EOF
		}
		c.serveTURN = nil
	}
	return n, err
}

func (c *sharedConn) divert(first []byte) {
	defer c.End()
	if c.Begin(false) == nil {
		c.serveTURN(rewoundConn{c.Conn, io.MultiReader(bytes.NewReader(first), c.Conn)}, c.Authenticate)
	}
}

// rewoundConn reads a connection from its start again.
type rewoundConn struct {
	net.Conn
	in io.Reader
}

func (c rewoundConn) Read(p []byte) (int, error) { return c.in.Read(p) }
