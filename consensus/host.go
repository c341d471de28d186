package consensus

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/wire"
)

// Host runs one node's replicas of all Raft groups. Create one with Open.
type Host struct {
	cfg          Config
	s            *store
	incarnations *peerIncarnations
	epochs       *epochs
	ctx          context.Context // ends when the Host closes or its store breaks
	cancel       context.CancelFunc

	sending, receiving, receivingMetered chan struct{} // a slot for each snapshot in flight

	starting slowLock // held by Start, Drop and Recover; Close waits for it
	joins    joinLimiter

	streamEnded chan struct{} // wakes watchLeaders

	mu        sync.Mutex
	groups    map[uint32]*group
	peers     map[string]*peer
	streams   map[Stream]struct{} // inbound streams
	closing   bool                // no new proposals
	closed    bool                // no new goroutines
	running   sync.WaitGroup
	proposing sync.WaitGroup // the proposal workers among running
}

// slowLock is a mutex that may be held while waiting for timers. Waiters block on a channel, which
// lets virtual time advance in tests.
type slowLock chan struct{}

func (l slowLock) Lock()   { l <- struct{}{} }
func (l slowLock) Unlock() { <-l }

func (l slowLock) TryLock() bool {
	select {
	case l <- struct{}{}:
		return true
	default:
		return false
	}
}

// Open opens or creates the data folder and returns a Host that runs no groups yet; see Start. Its
// errors include ErrLocked, ErrDamaged and a *wire.Error with wire.CodeNewerFormat.
func Open(cfg Config) (*Host, error) {
	if cfg.Node == "" || cfg.Dir == "" || cfg.Machine == nil || cfg.Dial == nil {
		return nil, errors.New("consensus: Config requires Node, Dir, Machine and Dial")
	}
	h := &Host{
		cfg:       cfg.withDefaults(),
		starting:  make(slowLock, 1),
		sending:   make(chan struct{}, snapshotsInFlight),
		receiving: make(chan struct{}, snapshotsInFlight),
		groups:    map[uint32]*group{}, peers: map[string]*peer{}, streams: map[Stream]struct{}{},
	}
	h.receivingMetered = make(chan struct{}, meteredSnapshots)
	h.streamEnded = make(chan struct{}, 1)
	h.ctx, h.cancel = context.WithCancel(context.Background())
	s, err := openStore(h.cfg, func(err error) {
		h.cancel() // stop sending to peers
		h.cfg.Log.Error("storage failed", "error", err)
		h.cfg.Fatal(err)
	})
	if err != nil {
		h.cancel()
		return nil, err
	}
	h.s, s.trust = s, h.cfg.Trust
	if h.incarnations, err = openIncarnations(s); err != nil {
		h.cancel()
		return nil, errors.Join(err, s.close())
	}
	h.epochs, err = openEpochs(s)
	if err == nil {
		err = s.resumeDrops()
	}
	if err == nil {
		err = clearSnapshots(s, h.cfg.FS, h.snapshotDir())
	}
	if err != nil {
		h.cancel()
		return nil, errors.Join(fmt.Errorf("consensus: data folder %s: %w", h.cfg.Dir, err), s.close())
	}
	h.start(h.maintenanceLoop)
	h.start(h.incarnationLoop)
	h.start(h.watchDisk)
	h.start(h.watchLeaders)
	h.start(h.purgeLoop)
	return h, nil
}

func (h *Host) snapshotDir() string { return h.s.snapshotDir }

// Start starts this node's replica of a group, from its state on disk if there is any. It does
// nothing if the replica is already running. It also does nothing if a forced recovery has
// superseded the replica (see Outlived); that replica is recreated when the group's leader sends it
// entries.
func (h *Host) Start(cfg Group) error { return h.startGroup(cfg, false) }

func (h *Host) startGroup(cfg Group, recreate bool) error {
	h.starting.Lock()
	defer h.starting.Unlock()
	if err := h.down(); err != nil {
		return err
	}
	if h.group(cfg.ID) != nil {
		return nil
	}
	g, err := h.open(cfg)
	if errors.Is(err, errStaleEpoch) && recreate {
		h.cfg.Log.Warn("recreating a replica and deleting its old data because its group was recovered without it", "group", cfg.ID)
		if err = h.s.drop(cfg.ID); err == nil {
			g, err = h.open(cfg)
		}
	} else if errors.Is(err, errStaleEpoch) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("consensus: group %d: %w", cfg.ID, err)
	}
	h.activate(g)
	return nil
}

// activate registers an opened group and starts its background tasks.
func (h *Host) activate(g *group) {
	h.mu.Lock()
	h.groups[g.cfg.ID] = g
	h.mu.Unlock()
	g.sendHandshakes()
	if !g.epochProbed.Load() {
		g.start(g.probeEpochs)
	}
	if g.lossState() != lossNone {
		g.start(g.catchUp)
	}
	if g.cfg.Preferred {
		g.start(g.campaign)
	}
}

func (h *Host) group(id uint32) *group {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.groups[id]
}

func (h *Host) all() []*group {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.SortedFunc(maps.Values(h.groups), func(a, b *group) int { return int(a.cfg.ID) - int(b.cfg.ID) })
}

func (h *Host) peer(node string) *peer {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := h.peers[node]
	if p == nil {
		p = newPeer(h, node)
		h.peers[node] = p
	}
	return p
}

// allPeers returns every peer that the Host has sent to or received from.
func (h *Host) allPeers() []*peer {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Collect(maps.Values(h.peers))
}

// start runs fn on a goroutine that Close waits for, unless the Host is closed.
func (h *Host) start(fn func()) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return false
	}
	h.running.Go(fn)
	return true
}

// down returns why the Host has stopped, or nil while it is running.
func (h *Host) down() error {
	if err := h.s.err(); err != nil {
		return err
	}
	if h.ctx.Err() != nil {
		return errClosed
	}
	return nil
}

// slot acquires one of the slots that limit concurrent snapshot transfers.
func (h *Host) slot(slots chan struct{}) (release func(), err error) {
	select {
	case slots <- struct{}{}:
		return func() { <-slots }, nil
	case <-h.ctx.Done():
		return nil, errClosed
	}
}

// trackStream registers an inbound stream for Close to close.
func (h *Host) trackStream(s Stream) (release func(), err error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return nil, errClosed
	}
	h.streams[s] = struct{}{}
	h.running.Add(1)
	return func() {
		h.mu.Lock()
		delete(h.streams, s)
		h.mu.Unlock()
		h.running.Done()
	}, nil
}

// Leader returns the node that leads a group as far as this node knows, or "".
func (h *Host) Leader(id uint32) string {
	if g := h.group(id); g != nil && !h.s.stall.stalled() {
		return g.leader()
	}
	return ""
}

// Read calls fn with a consistent view of a group's data on this node, which may lag behind the
// leader's. The Reader must not be used after fn returns, and fn must not call Read.
//
// The error is a *wire.Error: not_leader if the group is not on this node; unavailable if storage
// has failed, or the replica has lost data and not caught up; or shutting_down once the Host
// closes.
func (h *Host) Read(id uint32, fn func(Reader)) error { return h.read(id, (*fsm).read, fn) }

// Hold is like Read, but for long-running reads: fn blocks neither a snapshot installation nor
// Drop. Scrub and Close do wait for fn, so it must return when the node shuts down.
func (h *Host) Hold(id uint32, fn func(Reader)) error { return h.read(id, (*fsm).hold, fn) }

// DiskUsage estimates the bytes of this node's disk used by a group's keys with from ≤ key < to. It
// omits recent writes that are only in memory and in the log.
func (h *Host) DiskUsage(id uint32, from, to []byte) uint64 {
	if h.s.err() != nil {
		return 0
	}
	size, err := h.s.estimateDiskUsage(key(tableData, id, string(from)), key(tableData, id, string(to)))
	if err != nil {
		return 0 // the next read or write reports the error
	}
	return size
}

func (h *Host) read(id uint32, read func(*fsm, func(Reader)) error, fn func(Reader)) error {
	g := h.group(id)
	if g == nil {
		return noGroup(id)
	}
	if d := g.lossState(); d == lossCertain || d == lossStaleDisk {
		return wire.Errorf(wire.CodeUnavailable, "group %d must catch up first: %s", id, d)
	}
	err := read(g.fsm, fn)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, errClosed):
		return wire.Errorf(wire.CodeShuttingDown, "the node is shutting down")
	}
	return wire.Errorf(wire.CodeUnavailable, "%v", err)
}

func noGroup(id uint32) *wire.Error {
	return wire.Errorf(wire.CodeNotLeader, "group %d is not on this node", id)
}

// Status returns the status of each replica running on this node, sorted by group ID. It returns
// nil once the Host is closed.
func (h *Host) Status() []Status {
	h.mu.Lock()
	if h.closed {
		h.mu.Unlock()
		return nil
	}
	h.running.Add(1) // the store stays open meanwhile
	h.mu.Unlock()
	defer h.running.Done()
	var all []Status
	for _, g := range h.all() {
		all = append(all, g.status())
	}
	return all
}

// Copies returns the number of commands that this node has replicated to each peer, by node ID,
// including retransmissions.
func (h *Host) Copies() map[string]uint64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	m := map[string]uint64{}
	for node, p := range h.peers {
		m[node] = p.copies.Load()
	}
	return m
}

// Close stops all replicas and closes the store, normally within a second. In-flight commands get a
// short time to complete. Close must be called exactly once.
func (h *Host) Close() error {
	h.mu.Lock()
	h.closing = true
	h.mu.Unlock()
	h.drain()
	h.mu.Lock()
	h.closed = true
	streams := slices.Collect(maps.Keys(h.streams))
	peers := slices.Collect(maps.Values(h.peers))
	h.mu.Unlock()
	h.cancel()
	h.starting.Lock() // wait for a Start in progress; later ones fail
	all := h.all()
	h.starting.Unlock()
	var stopping []func()
	for _, g := range all {
		stopping = append(stopping, g.instance().stop())
	}
	for _, p := range peers {
		p.close()
	}
	for _, s := range streams {
		_ = s.Close()
	}
	for _, wait := range stopping {
		wait()
	}
	h.running.Wait()
	for _, g := range h.all() {
		g.fsm.close()
	}
	return h.s.close()
}

// drain waits up to drainTimeout for in-flight commands.
func (h *Host) drain() {
	idle := make(chan struct{})
	go func() {
		h.proposing.Wait()
		close(idle)
	}()
	timer := time.NewTimer(drainTimeout)
	defer timer.Stop()
	select {
	case <-idle:
	case <-timer.C:
	case <-h.ctx.Done():
	}
}
