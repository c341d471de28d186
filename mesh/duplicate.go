package mesh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

const (
	// pingSilence, plus three round trips, is how long a pinged link must be silent for its process
	// to count as dead. A crashed node that returns at another address waits that long.
	pingSilence, maxPingSilence = 250 * time.Millisecond, 2 * time.Second
	// duplicateMemory is how long a refused process is reported.
	duplicateMemory = time.Hour
)

// errUndecided refuses a connection without stopping its process, which then dials again.
var errUndecided = errors.New("mesh: another process of the node may still be running")

// A Duplicate is a process that was refused because an older one runs with the same node identity,
// as on a cloned machine.
type Duplicate struct {
	Node string
	// Kept and Refused are the addresses that the two processes connected from.
	Kept, Refused string
	At            time.Time
}

// Duplicates returns the latest duplicate of each node that this node refused within an hour.
func (m *Mesh) Duplicates() []Duplicate {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.duplicates, func(_ string, d Duplicate) bool { return time.Since(d.At) > duplicateMemory })
	return slices.SortedFunc(maps.Values(m.duplicates), func(a, b Duplicate) int { return cmp.Compare(a.Node, b.Node) })
}

// admitConn applies admitProcess to a new connection, and closes it if it is refused.
func (m *Mesh) admitConn(ctx context.Context, node string, conn *quic.Conn) error {
	err := m.admitProcess(ctx, node, m.processOf(conn), conn.RemoteAddr())
	if errors.Is(err, ErrSameNode) {
		_ = conn.CloseWithError(closeDuplicate, "an older process has this node's identity")
	} else if err != nil {
		_ = conn.CloseWithError(wire.CloseNormal, err.Error())
	}
	return err
}

// admitProcess decides between a process that connects and the one that has the node's link. If
// both are running, the older one wins. A refusal with ErrSameNode stops a process, so it requires
// proof that the two ran at the same time.
func (m *Mesh) admitProcess(ctx context.Context, node string, p process, from net.Addr) error {
	l := m.table.to(node)
	if l == nil || l.process.id == p.id || l.successor.Load() == p.id {
		return nil
	}
	if _, udp := from.(*net.UDPAddr); udp && from.String() == l.conn.RemoteAddr().String() {
		return nil // it has taken over the socket
	}
	running, err := l.ping(ctx)
	switch {
	case err != nil:
		return err
	case !running:
		l.successor.Store(p.id)
		return nil
	case !p.olderThan(l.process):
		return m.reportDuplicate(node, l.conn.RemoteAddr(), from)
	case !p.alive.After(l.since): // it may be the delayed handshake of a predecessor
		return errUndecided
	}
	_ = m.reportDuplicate(node, from, l.conn.RemoteAddr())
	_ = l.conn.CloseWithError(closeDuplicate, "an older process has this node's identity")
	return nil
}

// ping reports whether the link's process answers. It keeps waiting while other packets arrive.
func (l *link) ping(ctx context.Context) (answered bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	answer := make(chan error, 1)
	go func() {
		s, err := openStream(ctx, l, streamPing)
		if err == nil {
			context.AfterFunc(ctx, func() { _ = s.Close() })
			_, err = s.Read(make([]byte, 1))
		}
		answer <- err
	}()
	for {
		received := l.conn.ConnectionStats().PacketsReceived
		select {
		case err := <-answer:
			if ctx.Err() != nil {
				return false, errUndecided
			}
			return err == io.EOF || errors.Is(err, ErrUnknownKind), nil // the latter from an older release
		case <-time.After(min(pingSilence+3*l.rtt(), maxPingSilence)):
			if l.conn.ConnectionStats().PacketsReceived == received {
				return false, nil
			}
		}
	}
}

// servePing answers by closing the stream.
func servePing(context.Context, string, *Stream) {}

func (m *Mesh) reportDuplicate(node string, kept, refused net.Addr) error {
	origin := func(addr net.Addr) string {
		if _, tunnelled := addr.(nodeAddr); !tunnelled {
			return addr.String()
		}
		if c := m.tunnels.carrierTo(node); c != nil {
			return c.conn.RemoteAddr().String()
		}
		return "a relayed address"
	}
	d := Duplicate{Node: node, Kept: origin(kept), Refused: origin(refused), At: time.Now()}
	m.mu.Lock()
	m.duplicates[node] = d
	m.mu.Unlock()
	err := fmt.Errorf("%w: %s already runs at %s", ErrSameNode, node, d.Kept)
	m.reportRejection(stringAddr(d.Refused), err)
	return err
}

// watchRefusal calls yield if the peer closes conn because this process is a duplicate.
func (m *Mesh) watchRefusal(conn *quic.Conn) {
	by, _ := identity.NameOf(conn.ConnectionState().TLS.PeerCertificates[0], m.cfg.Cluster) // the handshake has verified it
	context.AfterFunc(conn.Context(), func() {
		var app *quic.ApplicationError
		if errors.As(context.Cause(conn.Context()), &app) && app.Remote && app.ErrorCode == closeDuplicate {
			m.yield(by)
		}
	})
}

// yield ends Run, because a peer has refused this process as a duplicate. A site's node is believed
// only within its site.
func (m *Mesh) yield(by identity.Name) {
	if by.Site && by.Region != m.cfg.Region {
		return
	}
	m.stop(fmt.Errorf("%w: %s reports that an older process runs as node %s",
		ErrSameNode, by.Node, m.cfg.Node))
}

// yielded reports whether yield has ended ctx. The node lives on elsewhere, so this process must
// not announce its departure.
func yielded(ctx context.Context) bool { return errors.Is(context.Cause(ctx), ErrSameNode) }
