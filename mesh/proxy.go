package mesh

import (
	"bufio"
	"context"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

// A proxy connection leads from a hub to another ordinary node, which uses it as its link to one leaf.

const (
	// maxProxyDials limits a hub's concurrent handshakes with one node. It is below handshakesFromRetry.
	maxProxyDials = 16
	// proxyStreamStart is the initial window of a stream, in bytes. It is small, so that a sender
	// sees the progress of a slow uplink.
	proxyStreamStart = 32 << 10
)

// A voucher is what a hub says about a leaf. It is repeated when the round trip or Stalled changes.
type voucher struct {
	Cert    []byte `json:"cert"`
	Process string `json:"process"`
	farSide
}

// farSide describes the part of a link that lies beyond the hub.
type farSide struct {
	Addr    string        `json:"addr"`
	Path    string        `json:"path"`
	RTT     time.Duration `json:"rtt"`
	MinRTT  time.Duration `json:"min_rtt"`
	Stalled bool          `json:"stalled,omitzero"`
}

// StalledAtHub reports whether a site's node has stopped answering its hub. ok is false unless that
// hub is another node, in which case PacketsFrom counts the hub's packets and not the site's.
func (m *Mesh) StalledAtHub(node string) (stalled, ok bool) {
	if l := m.table.to(node); l != nil && !m.site {
		if far := l.far.Load(); far != nil {
			return far.Stalled, true
		}
	}
	return false, false
}

func (h *hub) vouch(stalled bool) []byte {
	l, stats := h.leaf, h.leaf.stats()
	b, _ := json.Marshal(voucher{l.cert.Raw, l.process.announce(), farSide{h.m.origin(l.node, l.addr()), l.path(), stats.SmoothedRTT, stats.MinRTT, stalled}}) // no field can fail
	return b
}

func readVoucher(r *bufio.Reader) (v voucher, _ error) {
	for {
		kind, body, err := readControl(r)
		if err != nil {
			return v, err
		}
		if kind == controlVouch {
			err = json.Unmarshal(body, &v)
			return v, err
		}
	}
}

// maintainProxy keeps a proxy connection to a node whenever this one is linked to it.
func (h *hub) maintainProxy(ctx context.Context, id string) {
	for failures := 0; ctx.Err() == nil; failures++ {
		core, began := h.m.table.core.Load(), time.Now()
		var retry <-chan time.Time
		if to, ok := core.nodes[id]; ok {
			if err := h.runProxy(ctx, to.link); err != nil {
				h.m.log.Debug("cannot pass a site's link on", "site_node", h.leaf.node, "peer", id, "err", err)
			} else if time.Since(began) > stableAfter {
				failures = 0
			}
			retry = time.After(backoff(failures, backoffMin, joinPauseMax))
		}
		select {
		case <-retry:
		case <-core.next:
			failures = 0
		case <-ctx.Done():
		}
	}
}

// dialProxy connects over the same path as the link to.
func (m *Mesh) dialProxy(ctx context.Context, to *link) (*quic.Conn, error) {
	if err := to.proxyDials.acquire(ctx); err != nil {
		return nil, err
	}
	defer to.proxyDials.release()
	over, addr := m.pathBeside(to)
	config := uplinkConfig()
	config.HandshakeIdleTimeout, config.InitialStreamReceiveWindow, config.MaxStreamReceiveWindow = handshakeIdle, proxyStreamStart, linkStart
	return over.Dial(ctx, addr, m.dialTLS(alpnProxy, to.node), config)
}

// runProxy serves one proxy connection, which ends with the uplink or with the link to.
func (h *hub) runProxy(ctx context.Context, to *link) error {
	ctx, cancel := during(ctx, to.conn)
	defer cancel()
	conn, err := h.m.dialProxy(ctx, to)
	if err != nil {
		return err
	}
	proxy := &link{node: to.node, conn: conn, site: true, traffic: to.traffic}
	proxy.datagrams = newDatagramSender(conn, &h.m.meter, datagramRate)
	proxy.routed = func(ctx context.Context, from string, kind byte, s *Stream) { splice(ctx, s, h.leaf, kind, from) }
	h.m.wg.Go(func() { h.toLeaf(ctx, proxy) })
	h.m.wg.Go(func() { h.passDatagrams(ctx, proxy) })
	stalled := h.leaf.uplink.stall.Load()
	control, err := openControl(conn, controlVouch, h.vouch(stalled.on))
	if err == nil {
		_, err = io.ReadFull(control, make([]byte, 1))
	}
	if err != nil {
		return err
	}
	h.proxies.Store(to.node, proxy)
	defer h.proxies.Delete(to.node)
	record, rtt := "", h.leaf.rtt()
	for tick := time.Tick(uplinkKeepAlive); conn.Context().Err() == nil; {
		core := h.m.table.core.Load()
		if n, ok := core.nodes[to.node]; ok && n.record != record {
			record = n.record
			h.announce(Alive, to.stats().MinRTT, []byte(record))
		}
		select {
		case <-core.next:
		case <-conn.Context().Done():
		case <-stalled.next:
			stalled, rtt = h.leaf.uplink.stall.Load(), h.leaf.rtt()
			_, _ = control.Write(appendControl(nil, controlVouch, h.vouch(stalled.on))) // fails only with conn
		case <-tick:
			if now := h.leaf.rtt(); changed(now, rtt) {
				rtt = now
				_, _ = control.Write(appendControl(nil, controlVouch, h.vouch(stalled.on))) // fails only with conn
			}
		}
	}
	state := Failed
	if closedWith(conn, wire.CloseShuttingDown) || closedWith(to.conn, wire.CloseShuttingDown) {
		state = Left
	}
	h.announce(state, 0, []byte(record))
	return nil
}

// toLeaf passes the streams of a proxy connection on to the leaf, and closes it when ctx ends.
func (h *hub) toLeaf(ctx context.Context, proxy *link) {
	handlers := map[byte]Handler{}
	for _, kind := range siteKinds {
		handlers[kind] = func(ctx context.Context, from string, s *Stream) { proxy.routed(ctx, from, kind, s) }
	}
	h.m.acceptStreams(ctx, proxy, handlers)
	if closedWith(proxy.conn, closeDuplicate) {
		closeRefused(h.leaf.conn, errCopy)
	}
	code := closeMoved
	if closedWith(h.leaf.conn, wire.CloseShuttingDown) {
		code = wire.CloseShuttingDown
	}
	_ = proxy.conn.CloseWithError(code, "the site's uplink ended")
}

// serveProxy serves a proxy connection from an ordinary node as the link to its leaf.
func (m *Mesh) serveProxy(ctx context.Context, from string, conn *quic.Conn) error {
	via := m.table.to(from)
	if via == nil {
		return ErrNoLink
	}
	defer context.AfterFunc(via.conn.Context(), func() { _ = conn.CloseWithError(closeMoved, "the link to the hub ended") })()
	control, err := acceptControl(ctx, conn)
	if err != nil {
		return err
	}
	r := bufio.NewReaderSize(control, 16)
	v, err := readVoucher(r)
	if err != nil {
		return err
	}
	l, err := m.admitVouched(ctx, conn, v)
	if err != nil {
		return err
	}
	m.wg.Go(func() {
		m.awaitSite(conn.Context(), l.node)
		_, _ = control.Write([]byte{streamVersion}) // the acceptance; it fails only with conn
		for {
			v, err := readVoucher(r)
			if err != nil {
				return
			}
			l.far.Store(&v.farSide)
		}
	})
	m.serveLink(ctx, l)
	return nil
}

// admitVouched checks a leaf against this node's own admission list, and returns its link.
func (m *Mesh) admitVouched(ctx context.Context, conn *quic.Conn, v voucher) (*link, error) {
	cert, err := x509.ParseCertificate(v.Cert)
	if err != nil {
		return nil, err
	}
	name, err := identity.NameOf(cert, m.cfg.Cluster)
	if err != nil || !name.Site {
		return nil, errors.Join(errBadControl, err)
	}
	if err := m.admitted.Load().check(name, cert.PublicKey); err != nil {
		return nil, err
	}
	m.recordSite(name)
	l := &link{node: name.Node, conn: conn, cert: cert, traffic: m.meter.of(name.Node), site: true, since: time.Now(), process: parseProcess(v.Process, time.Time{})}
	l.datagrams = newDatagramSender(conn, &m.meter, datagramRate)
	l.far.Store(&v.farSide)
	if m.table.to(l.node) != nil { // a former hub may not know yet that its uplink is dead
		pinging, cancel := context.WithTimeout(ctx, slowTimeout)
		defer cancel()
		if l.process.alive = time.Now(); l.exchangePing(pinging) != io.EOF {
			return nil, errUndecided
		}
	}
	return l, m.admitProcess(ctx, l.node, l.process, l.addr())
}
