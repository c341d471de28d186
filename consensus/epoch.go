package consensus

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"

	"github.com/starling-im/starling/wire"
)

// A group's epoch is the time of its last forced recovery, or 0. Every message carries its sender's
// epoch. Logs of different epochs may diverge, so a message from another epoch never reaches Raft.
// The replica with the higher epoch rejects it and replies with its epoch. The other replica
// records that durably and stops permanently.

const (
	epochVersion = 1
	epochBytes   = 1 + 8
	// epochKey stores the epoch of a replica's data.
	epochKey = "epoch"
	// epochProbeTimeout bounds how long a starting replica asks the other voters for their epoch
	// before it votes. epochProbeInterval is how often it asks.
	epochProbeTimeout  = 2 * time.Second
	epochProbeInterval = 100 * time.Millisecond
)

var errStaleEpoch = errors.New("consensus: the replica has an older epoch than its group")

// epochs holds the highest known epoch of each group. The values are persisted, and survive the
// deletion of a replica.
type epochs struct {
	s *store

	writing sync.Mutex // serializes raise
	mu      sync.Mutex
	known   map[uint32]uint64
}

func openEpochs(s *store) (*epochs, error) {
	e := &epochs{s: s, known: map[uint32]uint64{}}
	it, err := s.db.NewIter(&pebble.IterOptions{LowerBound: []byte{tableEpoch}, UpperBound: []byte{tableEpoch + 1}})
	if err != nil {
		return nil, s.fail(err)
	}
	for ok := it.First(); ok; ok = it.Next() {
		epoch, err := decodeEpoch(it.Value())
		if err != nil {
			return nil, errors.Join(err, it.Close())
		}
		e.known[binary.BigEndian.Uint32(it.Key()[1:])] = epoch
	}
	if err := it.Close(); err != nil {
		return nil, s.fail(err)
	}
	return e, nil
}

func encodeEpoch(epoch uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{epochVersion}, epoch)
}

func decodeEpoch(b []byte) (uint64, error) {
	if err := checkVersion("group epoch", b, epochVersion); err != nil {
		return 0, err
	}
	if len(b) != epochBytes {
		return 0, errors.New("group epoch is malformed")
	}
	return binary.BigEndian.Uint64(b[1:]), nil
}

func (e *epochs) get(group uint32) uint64 {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.known[group]
}

// raise records an epoch durably, unless a higher one is known.
func (e *epochs) raise(group uint32, epoch uint64) error {
	e.writing.Lock()
	defer e.writing.Unlock()
	if epoch <= e.get(group) {
		return nil
	}
	if err := e.s.set(key(tableEpoch, group, ""), encodeEpoch(epoch)); err != nil {
		return err
	}
	e.set(group, epoch)
	return nil
}

func (e *epochs) set(group uint32, epoch uint64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.known[group] = max(e.known[group], epoch)
}

// epochOf returns the epoch of a group's data on this node.
func (s *store) epochOf(group uint32) (uint64, error) {
	value, ok, err := s.get(key(tableMeta, group, epochKey))
	if err != nil || !ok {
		return 0, err
	}
	return decodeEpoch(value)
}

// initEpoch sets the replica's epoch to that of its data, or to the highest known epoch if it has
// no data. It reports whether the data is from an older epoch.
func (g *group) initEpoch() (superseded bool, err error) {
	have, err := g.h.s.epochOf(g.cfg.ID)
	if err != nil {
		return false, err
	}
	g.epoch = have
	known := g.h.epochs.get(g.cfg.ID)
	if have >= known {
		return false, nil
	}
	last, err := g.logs.LastIndex()
	if err != nil {
		return false, err
	}
	if _, resumes, err := g.h.s.get(key(tableMeta, g.cfg.ID, restoringKey)); err != nil || resumes || last > 0 || g.snaps.meta.ID != "" {
		return true, err
	}
	g.epoch = known
	return false, g.h.s.set(key(tableMeta, g.cfg.ID, epochKey), encodeEpoch(known))
}

// advanceEpoch records a group's new epoch, and stops the local replica if its epoch is older. The
// data stays on disk until the group adds a replica on this node again.
func (h *Host) advanceEpoch(id uint32, epoch uint64) {
	if epoch <= h.epochs.get(id) || h.epochs.raise(id, epoch) != nil {
		return
	}
	if g := h.group(id); g != nil && g.epoch < epoch {
		h.start(func() { h.stopSuperseded(id) })
	}
}

// Has reports whether this node runs a replica of a group.
func (h *Host) Has(id uint32) bool { return h.group(id) != nil }

// Epoch returns the highest epoch of a group (see Status.Epoch) that this node has seen, or 0 if it
// knows of no forced recovery.
func (h *Host) Epoch(id uint32) uint64 { return h.epochs.get(id) }

// Outlived reports whether a forced recovery on another node (see Recover) has superseded this
// node's data of a group, if it has any. The node gets a new replica when the group's leader adds
// it again.
func (h *Host) Outlived(id uint32) bool {
	known := h.epochs.get(id)
	if known == 0 {
		return false
	}
	if g := h.group(id); g != nil {
		return g.epoch < known
	}
	have, err := h.s.epochOf(id)
	return err == nil && have < known
}

// stopSuperseded stops a replica whose epoch is older than its group's.
func (h *Host) stopSuperseded(id uint32) {
	h.starting.Lock()
	defer h.starting.Unlock()
	g := h.group(id)
	if g == nil || !g.superseded() || h.down() != nil {
		return
	}
	h.cfg.Log.Warn("stopped a replica because its group was recovered without it", "group", id, "epoch", g.epoch, "group_epoch", h.epochs.get(id))
	h.remove(g)
}

// remove stops and unregisters a replica. The caller holds h.starting.
func (h *Host) remove(g *group) {
	h.mu.Lock()
	delete(h.groups, g.cfg.ID)
	h.mu.Unlock()
	g.close()
	if h.cfg.Left != nil {
		h.cfg.Left(g.cfg.ID)
	}
}

// superseded reports whether the group was recovered without this replica.
func (g *group) superseded() bool { return g.epoch < g.h.epochs.get(g.cfg.ID) }

// checkEpoch reports whether a message of the given epoch may be processed. It records the epoch if
// it is higher than the known one.
func (h *Host) checkEpoch(id uint32, epoch uint64) bool {
	if epoch > h.epochs.get(id) {
		h.advanceEpoch(id, epoch)
	}
	known, g := h.epochs.get(id), h.group(id)
	return epoch == known && (g == nil || g.epoch == known)
}

// rejectEpoch rejects a message from another epoch. The sender of a request receives this node's
// epoch.
func (h *Host) rejectEpoch(p *peer, m *wire.RaftMessage) {
	if isResponse(m) {
		p.complete(m.Id, nil, errStaleEpoch)
		return
	}
	a := responseMessage(m.Group, m.Id, nil, errStaleEpoch)
	a.Epoch = h.epochs.get(m.Group)
	_ = p.send(a, false) // even if the sender expects no response
}

// probeEpochs asks the other voters for their epoch at startup. The replica does not vote until all
// have responded or epochProbeTimeout has passed. Otherwise two returning voters could elect a
// leader before learning that the third was recovered without them.
func (g *group) probeEpochs() {
	defer g.epochProbed.Store(true)
	var mu sync.Mutex
	answered := map[string]bool{}
	tick := time.NewTicker(epochProbeInterval)
	defer tick.Stop()
	for begun := time.Now(); time.Since(begun) < epochProbeTimeout; {
		mu.Lock()
		silent := slices.DeleteFunc(g.voters(), func(node string) bool { return node == g.h.cfg.Node || answered[node] })
		mu.Unlock()
		if len(silent) == 0 {
			return
		}
		for _, node := range silent {
			// A pre-vote for term 0 is always rejected and has no side effects.
			m := preVote(g.cfg.ID, g.epoch, 0, 0, 0)
			g.h.peer(node).call(m, false, func(_ *wire.RaftMessage, err error) {
				if remote := (*peerError)(nil); err == nil || errors.As(err, &remote) {
					mu.Lock()
					answered[node] = true
					mu.Unlock()
				}
			})
		}
		select {
		case <-tick.C:
		case <-g.ctx.Done():
			return
		}
	}
}
