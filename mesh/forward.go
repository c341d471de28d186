package mesh

import (
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"hash"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
)

// forwarder routes client packets to the node that owns their connection. A UDP load balancer picks
// a node by address, and may switch in mid-connection when the set of nodes or the client's address
// changes. Each node's connection IDs start with its tag (as in draft-ietf-quic-load-balancers), so
// any receiver can identify the owner. Replies return through the forwarding node, because only the
// node that the balancer picked can reach the client.
//
// A forwarded packet is not QUIC. It consists of a kind byte, a MAC under a cluster key, the
// sending node's tag, the client's address, and the packet from or to the client.
type forwarder struct {
	m    *Mesh
	tag  tag
	macs atomic.Pointer[[]*sync.Pool] // of hash.Hash, one for each secret; the first signs
	// writeClient sends from this node's port, and writeNode to another node; see socket and open.
	writeClient, writeNode func(p []byte, to netip.AddrPort)
	owners                 atomic.Pointer[owners]
	paths                  returnPaths
	diverter               *diverter // set by socket
	buffers                sync.Pool // of *[]byte
}

const (
	tagBytes          = 3
	connectionIDBytes = 8
	macBytes          = 8
	// The kinds of forwarded packets: to the connection's owner, or back to the client. The value
	// is one higher for an IPv6 client. No QUIC packet starts with these bytes (RFC 9443).
	toOwner, toClient = 0x10, 0x12
)

type tag [tagBytes]byte

// owners caches the members' addresses by tag, for one View.
type owners struct {
	view *View
	addr map[tag]string
}

func newForwarder(m *Mesh) *forwarder {
	f := &forwarder{m: m, tag: tagOf(m.cfg.Node), buffers: sync.Pool{New: func() any { return new([]byte) }}}
	f.setSecrets([][]byte{m.cfg.Secret})
	return f
}

func tagOf(node string) tag {
	sum := sha256.Sum256([]byte(node))
	return tag(sum[:tagBytes])
}

// GenerateConnectionID implements quic.ConnectionIDGenerator.
func (f *forwarder) GenerateConnectionID() (quic.ConnectionID, error) {
	var id [connectionIDBytes]byte
	copy(id[:], f.tag[:])
	_, _ = rand.Read(id[tagBytes:])
	return quic.ConnectionIDFromBytes(id[:]), nil
}

// ConnectionIDLen implements quic.ConnectionIDGenerator.
func (f *forwarder) ConnectionIDLen() int { return connectionIDBytes }

// addrOf returns the address of the node with tag t, if it is a live, dialable peer.
func (f *forwarder) addrOf(t tag) (netip.AddrPort, bool) {
	view, known := f.m.View(), f.owners.Load()
	if known == nil || known.view != view {
		known = &owners{view, map[tag]string{}}
		for _, m := range view.Members {
			if m.State.Here() && !m.Outbound && m.ID != f.m.cfg.Node {
				known.addr[tagOf(m.ID)] = m.Addr
			}
		}
		f.owners.Store(known)
	}
	at := f.m.resolver.cached(known.addr[t])
	return at, at.IsValid()
}

// inbound processes a received packet. If it is for this node, inbound unwraps it in place if
// necessary, and returns its length and original sender. Otherwise it forwards the packet and
// returns 0.
func (f *forwarder) inbound(p []byte, from netip.AddrPort) (int, netip.AddrPort) {
	if s := f.m.leaf.search.Load(); s != nil {
		s.received(from)
	}
	switch {
	case len(p) <= connectionIDBytes:
	case p[0]&0xc0 == 0x40: // short header; handshake packets belong to the node that receives them
		if t := tag(p[1:]); t != f.tag {
			if owner, ok := f.addrOf(t); ok {
				f.forward(toOwner, p, from, owner)
				return 0, from
			}
		}
		f.paths.direct(from)
	case p[0]&0xfc == toOwner:
		if kind, over, client, packet, ok := f.unwrap(p); ok && kind == toOwner {
			f.paths.learn(client, over)
			return copy(p, packet), client
		} else if ok {
			f.writeClient(packet, client)
			return 0, from
		}
	}
	return len(p), from
}

// outbound sends a packet to a client through the node that forwards the client's packets. It
// returns false if they arrive directly.
func (f *forwarder) outbound(p []byte, client netip.AddrPort) bool {
	over, ok := f.paths.find(client)
	if !ok {
		return false
	}
	if to, ok := f.addrOf(over); ok {
		f.forward(toClient, p, client, to)
	}
	return true
}

// forward wraps a packet and sends it to another node.
func (f *forwarder) forward(kind byte, p []byte, client, to netip.AddrPort) {
	b := f.buffers.Get().(*[]byte)
	defer f.buffers.Put(b)
	if client.Addr().Is6() {
		kind++
	}
	*b = append(append((*b)[:0], kind), make([]byte, macBytes)...)
	*b = append(*b, f.tag[:]...)
	*b = binary.BigEndian.AppendUint16(append(*b, client.Addr().AsSlice()...), client.Port())
	*b = append(*b, p...)
	copy((*b)[1:], packetMAC((*f.macs.Load())[0], *b))
	f.writeNode(*b, to)
}

// unwrap decodes a forwarded packet. ok is false if it is truncated or its MAC is wrong.
func (f *forwarder) unwrap(p []byte) (kind byte, over tag, client netip.AddrPort, packet []byte, ok bool) {
	kind, size := p[0]&^1, 4
	if kind != p[0] {
		size = 16
	}
	const head = 1 + macBytes
	signed := func(macs *sync.Pool) bool { return subtle.ConstantTimeCompare(p[1:head], packetMAC(macs, p)) == 1 }
	if len(p) < head+tagBytes+size+2 || !slices.ContainsFunc(*f.macs.Load(), signed) {
		return kind, over, client, nil, false
	}
	over, p = tag(p[head:]), p[head+tagBytes:]
	addr, _ := netip.AddrFromSlice(p[:size])
	return kind, over, netip.AddrPortFrom(addr, binary.BigEndian.Uint16(p[size:])), p[size+2:], true
}

// packetMAC computes the MAC of a forwarded packet, excluding the MAC field.
func packetMAC(macs *sync.Pool, p []byte) []byte {
	h := macs.Get().(hash.Hash)
	defer macs.Put(h)
	h.Reset()
	_, _ = h.Write(p[:1])
	_, _ = h.Write(p[1+macBytes:])
	return h.Sum(nil)[:macBytes]
}

// returnPaths records which node forwards each client's packets. It has two generations: when young
// is full it replaces old, which evicts idle clients. So spoofed addresses can fill the table but
// not grow it.
type returnPaths struct {
	nonEmpty   atomic.Bool // avoids the lock on most nodes, which never have an entry
	mu         sync.Mutex
	young, old map[netip.AddrPort]returnPath
}

type returnPath struct {
	via    tag
	used   time.Time // last packet forwarded by that node
	direct time.Time // last packet received directly
}

const (
	// maxReturnPaths limits the clients in one generation.
	maxReturnPaths = 1 << 15
	// directFor is how long replies stay direct after a direct packet, so that replaying a packet
	// to another node cannot divert the client's traffic.
	directFor = 100 * time.Millisecond
)

func (w *returnPaths) learn(client netip.AddrPort, over tag) {
	w.mu.Lock()
	defer w.mu.Unlock()
	is, _ := w.get(client)
	is.via, is.used = over, time.Now()
	w.put(client, is)
	w.nonEmpty.Store(true)
}

// direct records that a client's packet arrived directly.
func (w *returnPaths) direct(client netip.AddrPort) {
	if !w.nonEmpty.Load() {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if is, ok := w.get(client); ok {
		is.direct = time.Now()
		w.put(client, is)
	}
}

func (w *returnPaths) find(client netip.AddrPort) (over tag, ok bool) {
	if !w.nonEmpty.Load() {
		return over, false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	is, ok := w.get(client)
	return is.via, ok && is.used.After(is.direct) && time.Since(is.direct) >= directFor
}

// get and put are called with mu held.
func (w *returnPaths) get(client netip.AddrPort) (is returnPath, ok bool) {
	if is, ok = w.young[client]; !ok {
		is, ok = w.old[client]
	}
	return is, ok
}

func (w *returnPaths) put(client netip.AddrPort, is returnPath) {
	if _, ok := w.young[client]; !ok && len(w.young) >= maxReturnPaths || w.young == nil {
		w.young, w.old = map[netip.AddrPort]returnPath{}, w.young
	}
	w.young[client] = is
}
