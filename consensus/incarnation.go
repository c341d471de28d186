package consensus

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/starling-im/starling/wire"
)

// ErrOldDisk is returned by Serve if the peer started with an empty disk or an old copy of its
// disk, as shown by its incarnation (a counter that rises at each start). The stream is rejected
// and the peer is notified. It reconnects, but its replicas must catch up before they vote.
var ErrOldDisk = errors.New("consensus: the node started with an outdated or empty data folder")

// incarnation identifies one run of a node. The number rises at each start and every
// incarnationInterval. The nonce distinguishes runs with the same number.
type incarnation struct{ number, nonce uint64 }

// incarnationInterval bounds the age of a disk copy that can be restored undetected.
const incarnationInterval = 10 * time.Minute

const (
	incarnationVersion = 1
	incarnationBytes   = 1 + 8 + 8
)

// peerIncarnations holds and persists the highest incarnation seen of each peer.
type peerIncarnations struct {
	s *store

	// writeSlot serializes observe. It is a channel because its holder waits for the disk.
	writeSlot chan struct{}
	mu        sync.Mutex
	seen      map[string]incarnation
}

func openIncarnations(s *store) (*peerIncarnations, error) {
	l := &peerIncarnations{s: s, writeSlot: make(chan struct{}, 1), seen: map[string]incarnation{}}
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte{tablePeer}, UpperBound: []byte{tablePeer + 1}})
	if err != nil {
		return nil, s.fail(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		value, err := it.ValueAndErr()
		if err == nil {
			err = checkVersion("node incarnation", value, incarnationVersion)
		}
		if err == nil && len(value) != incarnationBytes {
			err = fmt.Errorf("node incarnation has an invalid length of %d bytes", len(value))
		}
		if err != nil {
			return nil, errors.Join(err, it.Close())
		}
		l.seen[string(it.Key()[1:])] = incarnation{binary.BigEndian.Uint64(value[1:]), binary.BigEndian.Uint64(value[9:])}
	}
	if err := it.Close(); err != nil {
		return nil, s.fail(err)
	}
	return l, nil
}

// get returns the highest incarnation seen of a node.
func (l *peerIncarnations) get(node string) incarnation {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.seen[node]
}

// observe durably records a node's incarnation, or returns ErrOldDisk if it is outdated.
func (l *peerIncarnations) observe(ctx context.Context, node string, now incarnation) error {
	if l.get(node) == now {
		return nil
	}
	select {
	case l.writeSlot <- struct{}{}:
		defer func() { <-l.writeSlot }()
	case <-ctx.Done():
		return errClosed
	}
	last := l.get(node)
	switch {
	case now == last:
		return nil
	case now.number <= last.number:
		return fmt.Errorf("%w: %s has incarnation %d, but incarnation %d was already seen", ErrOldDisk, node, now.number, last.number)
	}
	value := binary.BigEndian.AppendUint64([]byte{incarnationVersion}, now.number)
	value = binary.BigEndian.AppendUint64(value, now.nonce)
	if err := l.s.set(append([]byte{tablePeer}, node...), value); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.seen[node] = now
	return nil
}

// incarnation returns this node's durable incarnation, which is zero with Config.NoSync.
func (h *Host) incarnation() incarnation {
	g := h.s.watermarks
	if g == nil {
		return incarnation{}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return incarnation{g.syncedIncarnation, g.nonce}
}

// handshake returns the first message of a stream to node.
func (h *Host) handshake(node string) *wire.RaftMessage {
	now, seen := h.incarnation(), h.incarnations.get(node)
	return &wire.RaftMessage{Body: &wire.RaftMessage_Life{Life: &wire.NodeLife{
		Life: now.number, Nonce: now.nonce, SeenLife: seen.number, SeenNonce: seen.nonce,
		Dictionaries: wire.Dictionaries(),
	}}}
}

// checkHandshake compares both incarnations in a peer's handshake with the local records. After an
// error, the stream must be closed.
func (h *Host) checkHandshake(p *peer, m *wire.NodeLife) error {
	if m == nil {
		return wire.Errorf(wire.CodeProtocol, "the Raft stream from %s does not start with the node's incarnation", p.node)
	}
	p.packer.Agree(m.Dictionaries)
	if h.s.watermarks == nil {
		return nil
	}
	// A report of an old disk suspends the votes of all groups, so an untrusted node cannot make it.
	trusts, trusted := h.cfg.Trust.Trusts(p.node)
	if now, seen := h.incarnation(), (incarnation{m.SeenLife, m.SeenNonce}); trusts && (seen.number > now.number || seen.number == now.number && seen.nonce != now.nonce) {
		h.markDiskStale(p.node, seen.number)
	}
	if !trusted {
		return nil
	}
	err := h.incarnations.observe(h.ctx, p.node, incarnation{m.Life, m.Nonce})
	if errors.Is(err, ErrOldDisk) {
		h.cfg.Log.Error("refused a Raft connection from a node", "peer", p.node, "error", err)
		_ = p.send(h.handshake(p.node), false) // so that the peer detects its old disk
	}
	return err
}

// markDiskStale handles a peer that has seen an incarnation of this node which the local disk does
// not record. Writes acknowledged in it are lost, so the node skips past that number and its
// replicas must catch up.
func (h *Host) markDiskStale(by string, seen uint64) {
	marks, raised := h.s.watermarks, false
	marks.update(func() {
		if seen < marks.incarnation {
			return // already handled
		}
		raised = true
		marks.incarnation = seen + 1
		marks.lostIncarnation = marks.incarnation
		for _, t := range marks.groups {
			if t.loss != lossEmpty {
				t.loss = lossStaleDisk
			}
		}
	})
	if !raised || h.down() != nil {
		return
	}
	h.cfg.Log.Error("this node's data folder is outdated or was empty; its replicas will not vote until they have caught up",
		"peer", by, "seen", seen)
	for _, g := range h.all() {
		if g.lossState() == lossStaleDisk {
			g.setLossStart(time.Now())
			g.restart("the data folder is outdated")
			g.start(g.catchUp)
		}
	}
}

// sendHandshakes sends this node's incarnation to the other voters. Followers exchange nothing
// else, so their records of each other would become stale.
func (g *group) sendHandshakes() {
	for _, node := range g.voters() {
		if node != g.h.cfg.Node {
			_ = g.h.peer(node).send(g.h.handshake(node), false)
		}
	}
}

// incarnationLoop raises the incarnation periodically, so that an old disk copy is detected even if
// the node has not restarted since the copy was made.
func (h *Host) incarnationLoop() {
	marks := h.s.watermarks
	if marks == nil {
		return
	}
	tick := time.NewTicker(incarnationInterval)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-h.ctx.Done():
			return
		}
		marks.update(func() { marks.incarnation++ })
		for _, p := range h.allPeers() {
			if trusts, _ := h.cfg.Trust.Trusts(p.node); !h.metered(p.node) || trusts && p.connected() {
				_ = p.send(h.handshake(p.node), false)
			}
		}
	}
}
