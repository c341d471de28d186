package attachment

import (
	"context"
	"encoding/hex"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/starling-im/starling/consensus"
)

const (
	// dialTimeout limits the wait for a node that may be offline, while a client waits.
	dialTimeout = 5 * time.Second
	// readHeaderTimeout limits the wait for the header of another node's request.
	readHeaderTimeout = 10 * time.Second
	// idleStreamLife is short, because a new stream costs no round trip.
	idleStreamLife = 2 * time.Second
)

// peerTransport carries HTTP between nodes. It is the net.Listener of its own server.
type peerTransport struct {
	client   *http.Transport
	incoming chan net.Conn
	closed   chan struct{}
	close    func()
}

func newPeerTransport(dial func(ctx context.Context, node string) (net.Conn, error)) *peerTransport {
	t := &peerTransport{incoming: make(chan net.Conn), closed: make(chan struct{})}
	t.close = sync.OnceFunc(func() { close(t.closed) })
	t.client = &http.Transport{
		MaxIdleConnsPerHost: 4, IdleConnTimeout: idleStreamLife, DisableCompression: true,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			host, _, _ := net.SplitHostPort(addr)
			node, err := hex.DecodeString(host)
			if err != nil {
				return nil, err
			}
			ctx, cancel := context.WithTimeout(ctx, dialTimeout)
			defer cancel()
			return dial(ctx, string(node))
		},
	}
	return t
}

// nodeHost encodes a node's name as a valid URL host.
func nodeHost(node string) string { return hex.EncodeToString([]byte(node)) }

// serve serves the accepted connections until ctx ends.
func (t *peerTransport) serve(ctx context.Context, handler http.Handler) {
	server := &http.Server{Handler: handler, ConnContext: withSite, ReadHeaderTimeout: readHeaderTimeout, IdleTimeout: 2 * time.Minute}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	_ = server.Serve(t) // it fails only when closed
	t.client.CloseIdleConnections()
}

// accept passes a connection to the server, and waits until the server closes it.
func (t *peerTransport) accept(ctx context.Context, conn net.Conn) {
	done := make(chan struct{})
	select {
	case t.incoming <- &notifyingConn{conn, sync.OnceFunc(func() { close(done) })}:
	case <-t.closed:
		return
	case <-ctx.Done():
		return
	}
	select {
	case <-done:
	case <-ctx.Done():
	}
}

// Accept implements net.Listener.
func (t *peerTransport) Accept() (net.Conn, error) {
	select {
	case conn := <-t.incoming:
		return conn, nil
	case <-t.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (t *peerTransport) Close() error {
	t.close()
	return nil
}

// Addr implements net.Listener.
func (t *peerTransport) Addr() net.Addr { return meshAddr{} }

// notifyingConn calls onClose when it is closed.
type notifyingConn struct {
	net.Conn
	onClose func()
}

func (c *notifyingConn) Close() error {
	c.onClose()
	return c.Conn.Close()
}

// streamConn adapts a mesh stream to net.Conn.
type streamConn struct{ consensus.Stream }

func (streamConn) LocalAddr() net.Addr  { return meshAddr{} }
func (streamConn) RemoteAddr() net.Addr { return meshAddr{} }

func (c streamConn) SetDeadline(t time.Time) error {
	if err := c.SetReadDeadline(t); err != nil {
		return err
	}
	return c.SetWriteDeadline(t)
}

// meshAddr is the placeholder address of a mesh stream.
type meshAddr struct{}

func (meshAddr) Network() string { return "mesh" }
func (meshAddr) String() string  { return "link" }
