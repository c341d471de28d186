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
	// maxRemembered limits the linked processes, and the refused ones, that are remembered of each node.
	maxRemembered = 8
)

var (
	// errUndecided refuses a connection without stopping its process, which then dials again.
	errUndecided = errors.New("mesh: another process of the node may still be running")
	// errCopy refuses a process that is proven to be a clone.
	errCopy = fmt.Errorf("%w: the data folder is a copy of a running node's", ErrSameNode)
	// errContested refuses a process that may be the clone or the original.
	errContested = fmt.Errorf("%w: another process connected as this node first", ErrSameNode)
)

// processLog lists some processes of each node, oldest first.
type processLog map[string][]string

func (l processLog) add(node, key string) {
	if keys := l[node]; key != "" && !slices.Contains(keys, key) {
		l[node] = append(keys[max(0, len(keys)+1-maxRemembered):], key)
	}
}

// A Duplicate is a process that was refused because another one runs with the same node identity,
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
	all := slices.SortedFunc(maps.Values(m.duplicates), func(a, b Duplicate) int { return cmp.Compare(a.Node, b.Node) })
	return slices.DeleteFunc(all, func(d Duplicate) bool { return time.Since(d.At) > duplicateMemory })
}

// admitConn applies admitProcess to a new connection, and closes it if it is refused.
func (m *Mesh) admitConn(ctx context.Context, node string, conn *quic.Conn) error {
	err := m.admitProcess(ctx, node, m.processOf(conn), conn.RemoteAddr())
	if err != nil {
		closeRefused(conn, err)
	}
	return err
}

func closeRefused(conn *quic.Conn, reason error) {
	var code quic.ApplicationErrorCode = wire.CloseNormal
	if errors.Is(reason, errCopy) {
		code = closeDuplicate
	} else if errors.Is(reason, errContested) {
		code = closeContested
	}
	_ = conn.CloseWithError(code, reason.Error())
}

// admitProcess decides between a process that connects and the one that has the node's link. If
// both are running, a proven copy loses, or else the one that this node was linked to later.
func (m *Mesh) admitProcess(ctx context.Context, node string, p process, from net.Addr) error {
	if m.refuseAgain(node, p) {
		return errContested
	}
	l := m.table.to(node)
	if l == nil || l.shared != nil || l.process.id == p.id || l.successor.Load() == p.id {
		return nil
	}
	if _, udp := from.(*net.UDPAddr); udp && from.String() == l.addr().String() {
		return nil // it has taken over the socket
	}
	running, err := l.ping(ctx)
	switch {
	case err != nil:
		return err
	case !running:
		l.successor.Store(p.id)
		return nil
	case p.follows(l.process):
		m.reportDuplicate(node, l.addr(), from, "")
		return errCopy
	case !p.alive.After(l.since): // it may be the delayed handshake of a predecessor
		return errUndecided
	case l.process.follows(p):
		m.reportDuplicate(node, from, l.addr(), "")
		closeRefused(l.conn, errCopy)
		return nil
	case m.linkedBefore(l, p, from):
		m.reportDuplicate(node, from, l.addr(), l.process.id)
		closeRefused(l.conn, errContested)
		return nil
	}
	m.reportDuplicate(node, l.addr(), from, p.id)
	return errContested
}

// refuseAgain reports whether p was refused before. It must not take over while the other restarts.
func (m *Mesh) refuseAgain(node string, p process) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !slices.Contains(m.contested[node], p.id) {
		return false
	}
	d := m.duplicates[node]
	d.At = time.Now()
	m.duplicates[node] = d
	return true
}

// recordLink must be called before l answers a ping: once another process may have been refused in
// favor of this one, only proof stops this one.
func (m *Mesh) recordLink(l *link) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.newcomer = false
	m.linked.add(l.node, l.process.key(l.addr()))
}

// key identifies a process, by its address if it has no ID.
func (p process) key(addr net.Addr) string { return cmp.Or(p.id, addr.String()) }

// linkedBefore reports whether p had a link to this node before the process of l had one.
func (m *Mesh) linkedBefore(l *link, p process, from net.Addr) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	i := slices.Index(m.linked[l.node], p.key(from))
	return i >= 0 && i < slices.Index(m.linked[l.node], l.process.key(l.addr()))
}

// ping reports whether the link's process answers. It keeps waiting while other packets arrive.
func (l *link) ping(ctx context.Context) (answered bool, _ error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	answer := make(chan error, 1)
	go func() { answer <- l.exchangePing(ctx) }()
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

// exchangePing returns io.EOF once the link's process has answered. The caller must end ctx.
func (l *link) exchangePing(ctx context.Context) error {
	s, err := openStream(ctx, l, streamPing)
	if err == nil {
		context.AfterFunc(ctx, func() { _ = s.Close() })
		_, err = s.Read(make([]byte, 1))
	}
	return err
}

// servePing answers by closing the stream.
func servePing(context.Context, string, *Stream) {}

// reportDuplicate records a refusal. contested is the ID of the refused process if it may keep running.
func (m *Mesh) reportDuplicate(node string, kept, refused net.Addr, contested string) {
	d := Duplicate{Node: node, Kept: m.origin(node, kept), Refused: m.origin(node, refused), At: time.Now()}
	m.mu.Lock()
	m.duplicates[node] = d
	m.contested.add(node, contested)
	m.mu.Unlock()
	m.reportRejection(stringAddr(d.Refused), fmt.Errorf("%w: %s already runs at %s", ErrSameNode, node, d.Kept))
}

// origin describes where a connection of a node comes from.
func (m *Mesh) origin(node string, addr net.Addr) string {
	if _, tunnelled := addr.(nodeAddr); !tunnelled {
		return addr.String()
	}
	if c := m.tunnels.carrierTo(node); c != nil {
		return c.conn.RemoteAddr().String()
	}
	return "a relayed address"
}

// watchRefusal calls yield if the peer closes conn because this process is a duplicate.
func (m *Mesh) watchRefusal(conn *quic.Conn) {
	by, _ := identity.NameOf(conn.ConnectionState().TLS.PeerCertificates[0], m.cfg.Cluster) // the handshake has verified it
	context.AfterFunc(conn.Context(), func() {
		var app *quic.ApplicationError
		if errors.As(context.Cause(conn.Context()), &app) && app.Remote && (app.ErrorCode == closeDuplicate || app.ErrorCode == closeContested) {
			m.yield(by, app.ErrorCode == closeDuplicate)
		}
	})
}

// yield handles a peer's refusal of this process as a duplicate. It ends Run if the peer has proof,
// or this process is a newcomer. A site's node is believed only within its site.
func (m *Mesh) yield(by identity.Name, proven bool) {
	if by.Site && by.Region != m.cfg.Region {
		return
	}
	err := fmt.Errorf("%w: %s reports that another process runs as node %s", ErrSameNode, by.Node, m.cfg.Node)
	m.mu.Lock()
	if proven || m.newcomer {
		m.stop(err)
	}
	m.mu.Unlock()
	m.reportRejection(stringAddr(by.Node), err)
}

// yielded reports whether yield has ended ctx. The node lives on elsewhere, so this process must
// not announce its departure.
func yielded(ctx context.Context) bool { return errors.Is(context.Cause(ctx), ErrSameNode) }
