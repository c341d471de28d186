package mesh

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/starling-im/starling/identity"
)

// alpnCarrier is the protocol of carriers, over TLS.
const alpnCarrier = "carrier/1"

const (
	// carrierWriteTimeout and carrierReadTimeout detect a dead carrier, which takes TCP itself
	// about 15 minutes. A link over a carrier sends packets at least every linkKeepAlive.
	carrierWriteTimeout = linkIdle
	carrierReadTimeout  = 4 * linkKeepAlive
)

// A carrier is a TLS-over-TCP connection that transports tunneled packets to a neighbor when UDP is
// blocked.
type carrier struct {
	conn *tls.Conn
	name identity.Name
}

// dialCarrier ensures that a carrier to node exists, and returns the node's ID. If node is empty,
// it accepts any node at addr.
func (t *tunnels) dialCarrier(ctx context.Context, addr, node string) (string, error) {
	if t.carrierTo(node) != nil {
		return node, nil
	}
	raw, err := t.m.cfg.DialTCP(ctx, addr)
	if err != nil {
		return "", err
	}
	return t.startCarrier(ctx, raw, node)
}

// startCarrier is dialCarrier for an open TCP connection.
func (t *tunnels) startCarrier(ctx context.Context, raw net.Conn, node string) (string, error) {
	c := &carrier{conn: tls.Client(raw, t.m.dialTLS(alpnCarrier, node))}
	if err := c.handshake(ctx, t.m.cfg.Cluster); err != nil {
		_ = raw.Close()
		return "", err
	}
	if t.carrierTo(c.name.Node) != nil {
		_ = raw.Close()
		return c.name.Node, nil
	}
	if err := t.announce(ctx, c); err != nil {
		_ = raw.Close()
		return "", err
	}
	p := t.add(c)
	if !t.m.spawn(func(ctx context.Context) { t.carry(ctx, p) }) {
		t.drop(p)
		_ = raw.Close()
		return "", net.ErrClosed
	}
	return c.name.Node, nil
}

// announce names this process on a new carrier. It gives up when ctx ends, because a peer that is
// shutting down reads nothing.
func (t *tunnels) announce(ctx context.Context, c *carrier) error {
	stop := context.AfterFunc(ctx, func() { _ = c.conn.NetConn().Close() })
	_, err := t.timed(c).Write(t.m.notice(t.m.process.announce()).append(nil))
	if !stop() {
		return ctx.Err()
	}
	return err
}

// handshake completes the TLS handshake and records the peer's identity.
func (c *carrier) handshake(ctx context.Context, cluster string) error {
	err := c.conn.HandshakeContext(ctx)
	if err != nil {
		return err
	}
	// In TLS 1.3 the dialer finishes before the peer has verified its certificate. The QUIC
	// handshake over the carrier reveals whether it was accepted.
	state := c.conn.ConnectionState()
	if state.NegotiatedProtocol != alpnCarrier || len(state.PeerCertificates) == 0 {
		return fmt.Errorf("mesh: no carrier at %s", c.conn.RemoteAddr())
	}
	c.name, err = identity.NameOf(state.PeerCertificates[0], cluster)
	return err
}

// serveCarrier serves an accepted carrier until it closes.
func (m *Mesh) serveCarrier(conn *tls.Conn) {
	defer conn.Close()
	c := &carrier{conn: conn}
	ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
	defer cancel()
	if err := c.handshake(ctx, m.cfg.Cluster); err != nil {
		return
	}
	done := make(chan struct{})
	if m.spawn(func(ctx context.Context) { defer close(done); m.tunnels.serveAdmitted(ctx, c) }) {
		<-done
	}
}

// carry transfers packets in both directions until the carrier fails or is idle, or ctx ends.
func (t *tunnels) carry(ctx context.Context, p *pipe) {
	c := p.carrier
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(ctx, func() { _ = c.conn.Close() })()
	t.m.checkCarrier(c) // the peer may have been revoked since the handshake
	t.m.log.Info("carrier up", "peer", p.node, "addr", c.conn.RemoteAddr().String())
	t.m.wg.Go(func() {
		defer cancel()
		p.write(ctx, t.timed(c), pipeIdle+t.timed(c).extra)
	})
	t.read(p.node, p, t.timed(c))
	cancel()
	t.drop(p)
	t.m.log.Info("carrier down", "peer", p.node)
}

// add makes c the preferred pipe to its node. There can be several, because both sides may dial at
// once.
func (t *tunnels) add(c *carrier) *pipe {
	t.m.recordSite(c.name)
	p := newPipe(c.name.Node, c)
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pipes[p.node] = append([]*pipe{p}, t.pipes[p.node]...)
	return p
}

// prefer makes p, on which a packet just arrived, the pipe for sending. Otherwise, after both sides
// dialed at once, each could send on one carrier and receive on the other, and close the first as
// idle.
func (t *tunnels) prefer(p *pipe) {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := t.pipes[p.node]
	if i := slices.Index(all, p); i > 0 {
		copy(all[1:], all[:i])
		all[0] = p
	}
}

// carrierTo returns a carrier to a node, nil if there is none.
func (t *tunnels) carrierTo(node string) *carrier {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, p := range t.pipes[node] {
		if p.carrier != nil {
			return p.carrier
		}
	}
	return nil
}

// carriers returns all open carriers.
func (t *tunnels) carriers() (all []*carrier) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, pipes := range t.pipes {
		for _, p := range pipes {
			if p.carrier != nil {
				all = append(all, p.carrier)
			}
		}
	}
	return all
}

// closeCarriers closes the carriers to a node, when they are stalled or no longer needed. It skips
// the TLS close_notify alert, which would wait for a blocked writer.
func (t *tunnels) closeCarriers(node string) {
	t.mu.Lock()
	pipes := slices.Clone(t.pipes[node])
	t.mu.Unlock()
	for _, p := range pipes {
		if p.carrier != nil {
			_ = p.carrier.conn.NetConn().Close()
		}
	}
}

// timeoutConn sets a deadline for each read and write.
type timeoutConn struct {
	net.Conn
	extra time.Duration
}

// timed gives more time to the carrier of a site, which may be slow and has rare keep-alives.
func (t *tunnels) timed(c *carrier) timeoutConn {
	if t.m.site != c.name.Site {
		return timeoutConn{c.conn, slowTimeout}
	}
	return timeoutConn{c.conn, 0}
}

func (c timeoutConn) Read(b []byte) (int, error) {
	_ = c.SetReadDeadline(time.Now().Add(carrierReadTimeout + c.extra))
	return c.Conn.Read(b)
}

func (c timeoutConn) Write(b []byte) (int, error) {
	_ = c.SetWriteDeadline(time.Now().Add(carrierWriteTimeout + c.extra))
	return c.Conn.Write(b)
}
