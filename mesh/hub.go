package mesh

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
)

// maxVisitStreams limits a leaf's streams to one node of another site, so that it cannot use up
// that node's uplinkStreams.
const maxVisitStreams = 32

// A hub serves the uplink of one leaf on an ordinary node.
type hub struct {
	m       *Mesh
	leaf    *link
	proxies sync.Map // *link by ordinary node
	visits  sync.Map // semaphore by node of another site
	spares  semaphore
	flows   *hubFlows
}

// serveHub serves an accepted uplink until it ends.
func (m *Mesh) serveHub(ctx context.Context, node string, conn *quic.Conn) {
	control, err := acceptControl(ctx, conn)
	if err != nil {
		_ = conn.CloseWithError(closeMoved, "no control stream")
		return
	}
	h := &hub{m: m, leaf: m.newLink(node, conn), spares: make(semaphore, uplinkStreams/2), flows: newHubFlows()}
	h.leaf.hub, h.leaf.datagrams = h, newDatagramSender(conn, &m.meter, uplinkMediaRate)
	h.leaf.uplink, h.leaf.routed = newUplink(conn, control), h.fromLeaf
	up, cancel := during(ctx, conn)
	defer cancel()
	m.wg.Go(func() { h.leaf.uplink.receive(func(kind byte, body []byte) { h.handle(up, kind, body) }) })
	m.wg.Go(func() { m.closeWhenCut(h.leaf) })
	m.wg.Go(func() { h.maintainProxies(up) })
	m.wg.Go(func() { h.announceSelf(up) })
	m.wg.Go(func() { readDatagrams(up, conn, h.datagramFromLeaf) })
	m.serveLink(ctx, h.leaf)
}

func (h *hub) handle(ctx context.Context, kind byte, body []byte) {
	switch kind {
	case controlCap:
		rate, _ := binary.Uvarint(body)
		h.leaf.uplink.window.setCap(int(min(rate, math.MaxInt32)))
	case controlFlow:
		h.setFlow(body)
	case controlSpare:
		select {
		case h.spares <- struct{}{}:
			h.m.wg.Go(func() { h.serveSpare(ctx) })
		default: // the leaf asks again
		}
	}
}

// serveSpare opens a stream, and serves it as if the leaf had opened it.
func (h *hub) serveSpare(ctx context.Context) {
	defer h.spares.release()
	if s, err := h.leaf.conn.OpenStreamSync(ctx); err == nil {
		_, _ = s.Write([]byte{streamVersion, streamSpare}) // after an error, dispatch fails too
		h.m.dispatch(ctx, h.leaf, h.m.handlers, s)
	}
}

// maintainProxies keeps a proxy connection beside each link to an ordinary node.
func (h *hub) maintainProxies(ctx context.Context) {
	started := map[string]bool{}
	for {
		core := h.m.table.core.Load()
		for id := range core.nodes {
			if !started[id] {
				started[id] = true
				h.m.wg.Go(func() { h.maintainProxy(ctx, id) })
			}
		}
		select {
		case <-core.next:
		case <-ctx.Done():
			return
		}
	}
}

// announceSelf sends the leaf this node's metadata, and each change to it.
func (h *hub) announceSelf(ctx context.Context) {
	h.m.awaitSite(ctx, h.leaf.node)
	for own := []byte(nil); ctx.Err() == nil; {
		core := h.m.table.core.Load()
		if body := h.m.gossip.body(); !bytes.Equal(body, own) {
			own = body
			h.announce(Alive, 0, appendMember(nil, h.m.cfg.Node, h.m.gossip.NodeMeta(0)))
		}
		select {
		case <-core.next:
		case <-ctx.Done():
		}
	}
}

func (m *Mesh) awaitSite(ctx context.Context, node string) {
	if m.cfg.AwaitSite != nil {
		m.cfg.AwaitSite(ctx, node)
	}
}

// announce sends the leaf a hubRoute.
func (h *hub) announce(state State, rtt time.Duration, record []byte) {
	h.leaf.uplink.send(controlRoute, append(binary.BigEndian.AppendUint32([]byte{byte(state)}, uint32(rtt.Microseconds())), record...))
}

// sitePrefix marks the source of a routed stream as a site's node. No node's name contains it.
const sitePrefix = "/"

// visitKinds are the only kinds of streams between two sites.
var visitKinds = []byte{streamVisit, StreamRelay, StreamHistory, StreamFiles}

// fromLeaf passes a stream of the leaf on to an ordinary node, or to the leaf of another site.
func (h *hub) fromLeaf(ctx context.Context, to string, kind byte, s *Stream) {
	if proxy, ok := h.proxies.Load(to); ok {
		splice(ctx, s, proxy.(*link), kind, "")
	} else if l := h.m.table.to(to); l != nil && l != h.leaf && l.leaf() && slices.Contains(visitKinds, kind) {
		h.toOtherSite(ctx, s, l, kind)
	} else {
		s.reset(resetNoRoute)
	}
}

// toOtherSite continues s on the link to another leaf, once it is within maxVisitStreams.
func (h *hub) toOtherSite(ctx context.Context, s *Stream, to *link, kind byte) {
	stored, _ := h.visits.LoadOrStore(to.node, make(semaphore, maxVisitStreams))
	slots := stored.(semaphore)
	waiting, cancel := context.WithTimeout(ctx, slowTimeout)
	defer cancel()
	if slots.acquire(waiting) != nil {
		s.reset(resetNoRoute)
		return
	}
	defer slots.release()
	splice(ctx, s, to, kind, sitePrefix+h.leaf.node)
}

// splice continues s on a new stream of l, in the name of the node from, until both directions end.
func splice(ctx context.Context, s *Stream, l *link, kind byte, from string) {
	opening, cancel := context.WithTimeout(ctx, slowTimeout)
	next, err := openRouted(opening, l, kind, from)
	cancel()
	if err != nil {
		s.reset(resetNoRoute)
		return
	}
	size := 2 * windowPacket
	if classOf(kind) == Bulk {
		size = maxWindowChunk
	}
	var back sync.WaitGroup
	back.Go(func() { copyStream(s, next, size) })
	copyStream(next, s, size)
	back.Wait()
}

// copyStream copies one direction. It passes resets on, so that truncated data never ends with io.EOF.
func copyStream(to, from *Stream, buffer int) {
	defer context.AfterFunc(to.Context(), func() { from.s.CancelRead(resetCode(context.Cause(to.Context()))) })()
	if _, err := io.CopyBuffer(to, from, make([]byte, buffer)); err != nil {
		to.s.CancelWrite(resetCode(err))
		from.s.CancelRead(resetCode(err))
	}
	_ = to.s.Close()
}

func resetCode(err error) quic.StreamErrorCode {
	if reset, ok := errors.AsType[*quic.StreamError](err); ok {
		return reset.ErrorCode
	}
	return resetNoRoute
}
