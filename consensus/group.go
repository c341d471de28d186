package consensus

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// group is this node's replica of one group.
type group struct {
	h        *Host
	cfg      Group
	logs     *logStore
	stable   *stableStore
	snaps    *snapshotStore
	fsm      *fsm
	trans    *transport
	requests requestQueue
	proposer proposer
	reads    barrierQueue
	fresh    freshness
	lazy     lazyState
	retained retention
	lags     lagTracker
	timing   timing
	lease    leaseState
	promise  promise  // as a voter
	promises promises // as the leader
	marks    quorumMarks

	epoch         uint64       // see epochs
	epochProbed   atomic.Bool  // set once probeEpochs no longer prevents voting
	lossStart     atomic.Int64 // when the loss was detected, in ns after openedAt
	catchUpMu     sync.Mutex   // held by catchUp
	activeQueries atomic.Int32 // FindTip and FindPlace requests in progress
	empty         emptyReplicas
	removal       removalState
	candidacy     candidacy
	startMu       sync.Mutex  // held while start checks ctx and adds to running
	changeMu      sync.Mutex  // held during a membership change or leadership transfer
	changing      atomic.Bool // set while changeMu is held

	ctx     context.Context // ends with the Host, or when the group is dropped
	cancel  context.CancelFunc
	running sync.WaitGroup

	openedAt        time.Time
	failoverContact time.Time // the last leader contact before the latest failover; only for watchLeaders

	// The Raft instance can be replaced; see restart.
	raft       atomic.Pointer[instance]
	restarting sync.Mutex
}

// instance is one run of a group's Raft, from start to shutdown.
type instance struct {
	*raft.Raft
	log          *fencedLog
	stopped      chan struct{} // closed when shutdown begins
	once         sync.Once
	transferSlot chan struct{} // full during a leadership transfer
	// failedTransfers has the last log index when a transfer to a node failed. changeMu guards it.
	failedTransfers map[string]uint64
}

// stop begins the shutdown. The returned function waits for it to finish.
func (i *instance) stop() (wait func()) {
	select {
	case i.transferSlot <- struct{}{}: // prevents further transfers
	case <-time.After(transferStartTimeout):
	case <-i.stopped:
	}
	wait = func() {} // Raft lets only the first caller of Shutdown wait
	i.once.Do(func() {
		f := i.Shutdown()
		close(i.stopped)
		wait = func() {
			_ = f.Error()
			i.log.close()
		}
	})
	return wait
}

func (h *Host) open(cfg Group) (*group, error) {
	cfg.Heartbeat = cmp.Or(cfg.Heartbeat, h.cfg.Heartbeat)
	logs, err := openLog(h.s, cfg.ID)
	if err != nil {
		return nil, err
	}
	g := &group{
		h: h, cfg: cfg, logs: logs,
		stable:   &stableStore{s: h.s, group: cfg.ID},
		snaps:    &snapshotStore{h: h, s: h.s, group: cfg.ID, logs: logs},
		openedAt: time.Now(),
	}
	g.ctx, g.cancel = context.WithCancel(h.ctx)
	g.requests.g, g.proposer.g, g.reads.g = g, g, g
	g.proposer.commit.window = h.cfg.CommitWindow
	g.timing.heartbeat.Store(int64(cfg.Heartbeat))
	g.proposer.order = make(chan struct{}, 1)
	g.proposer.newChain()
	logs.leading = func() bool { r := g.instance(); return r != nil && r.State() == raft.Leader }
	if err := g.snaps.load(); err != nil {
		return nil, err
	}
	if superseded, err := g.initEpoch(); superseded || err != nil {
		g.cancel()
		return nil, cmp.Or(err, errStaleEpoch)
	}
	g.trans = newTransport(h, logs, g.epoch)
	if err := g.detectLoss(); err != nil {
		return nil, err
	}
	if err := g.snaps.resume(); err != nil {
		return nil, err
	}
	if g.fsm, err = openFSM(h.s, logs); err != nil {
		return nil, err
	}
	if logs.lineage, err = openLineage(logs, g.epoch, g.fsm.pos); err != nil {
		return nil, err
	}
	g.fsm.snaps, g.fsm.conf, g.snaps.flush = g.snaps, g.snaps.configuration(), g.fsm.flush
	g.snaps.truncate = g.truncateLog
	if err := g.fsm.replay(h.cfg.Machine); err != nil {
		return nil, err
	}
	g.fsm.restoredIndex = g.fsm.pos.index
	if err := g.bootstrap(); err != nil {
		return nil, err
	}
	if err := g.forfeitVotes(); err != nil {
		return nil, err
	}
	if err := g.resumePromise(); err != nil {
		return nil, err
	}
	g.epochProbed.Store(g.lossState() == lossEmpty) // an empty replica queries the voters anyway
	g.fsm.m = h.cfg.Machine(cfg.ID)
	return g, g.run()
}

// bootstrap writes the initial configuration of a group without state. Term and entry are one
// batch: a crash between them, which raft.BootstrapCluster allows, would leave a group that can
// never elect a leader.
func (g *group) bootstrap() error {
	last, err := g.logs.LastIndex()
	if err != nil || last > 0 || g.snaps.meta.ID != "" || g.epoch > 0 {
		return err // after a recovery, the initial configuration is obsolete
	}
	var c raft.Configuration
	in := false
	for _, node := range g.cfg.Voters {
		in = in || node == g.h.cfg.Node
		c.Servers = append(c.Servers, raft.Server{Suffrage: raft.Voter, ID: raft.ServerID(node), Address: raft.ServerAddress(node)})
	}
	if !in {
		return nil // it waits until the leader adds it
	}
	first := []*raft.Log{{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(c)}}
	b := g.h.s.db.NewBatch()
	_ = b.Set(key(tableStable, g.cfg.ID, currentTermKey), stableUint64(1), nil)
	g.logs.put(b, first)
	return g.logs.append(b, first)
}

// run starts a Raft on the group's state.
func (g *group) run() error { return g.runOn(g.logs) }

func (g *group) runOn(logs raft.LogStore) error {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(g.h.cfg.Node)
	c.HeartbeatTimeout = raftTimeoutFactor * g.cfg.Heartbeat
	c.ElectionTimeout = raftTimeoutFactor * g.cfg.Heartbeat
	c.LeaderLeaseTimeout = g.raftLease()
	if g.lossState() != lossNone || g.removal.electionsAreOff() {
		c.HeartbeatTimeout, c.ElectionTimeout = electionsDisabled, electionsDisabled
	}
	// Followers learn of a commit from hint, so this is only the safety net,
	// and the main cost of an idle group.
	c.CommitTimeout = g.h.cfg.CommitTimeout
	c.MaxAppendEntries = maxAppendEntries
	// Commands are batched before Raft. Without a queue inside Raft, a command that could not be
	// submitted is certain to have no effect.
	c.BatchApplyCh = false
	c.ShutdownOnRemove = false
	c.NoSnapshotRestoreOnStart = true // the data is on disk, and newer
	c.TrailingLogs = math.MaxUint64   // group.truncateLog does that
	c.SnapshotThreshold = g.h.cfg.SnapshotEvery
	c.SnapshotInterval = g.h.cfg.SnapshotInterval
	c.NoLegacyTelemetry = true
	c.Logger = newRaftLogger(g.h.cfg.Log, g.cfg.ID, g.h.cfg.Metered)
	runs, fenced := new(atomic.Bool), &fencedLog{LogStore: logs}
	r, err := raft.NewRaft(c, g.fsm, exitOnErrorLog{fenced, g.h.s, runs}, g.stable, g.snaps, g.trans)
	if err != nil {
		return err
	}
	runs.Store(true)
	g.raft.Store(&instance{Raft: r, log: fenced, stopped: make(chan struct{}), transferSlot: make(chan struct{}, 1), failedTransfers: map[string]uint64{}})
	return nil
}

func (g *group) instance() *instance { return g.raft.Load() }

// start runs fn on a goroutine for which both the Host and Drop wait, unless
// either has begun.
func (g *group) start(fn func()) bool {
	g.startMu.Lock()
	defer g.startMu.Unlock()
	if g.ctx.Err() != nil {
		return false
	}
	g.running.Add(1)
	if !g.h.start(func() { defer g.running.Done(); fn() }) {
		g.running.Done()
		return false
	}
	return true
}

// restart replaces the group's Raft instance. Its state is on disk, so peers see only a brief
// outage.
func (g *group) restart(why string) {
	g.restartWith(why, func() error { return nil })
}

// restartWith is like restart, but calls between while no Raft is running. It reports whether the
// new instance is running.
func (g *group) restartWith(why string, between func() error) bool {
	g.restarting.Lock()
	defer g.restarting.Unlock()
	if g.h.down() != nil || g.ctx.Err() != nil {
		return false
	}
	if why != "" {
		level := slog.LevelWarn
		if g.instance().LastIndex() == 0 {
			level = slog.LevelInfo // normal for a new replica
		}
		g.h.cfg.Log.Log(g.ctx, level, "restarting Raft for a group", "group", g.cfg.ID, "reason", why)
	}
	g.instance().stop()()
	if !g.removed() {
		g.removal.clear() // the new instance has no last contact to disprove an earlier removal
	}
	if g.h.down() != nil {
		return false
	}
	err := between()
	if err == nil {
		err = g.run()
	}
	if err != nil {
		_ = g.h.s.fail(err)
	}
	if g.h.down() != nil {
		g.instance().stop()() // Close may have seen the old one
		return false
	}
	return true
}

func (g *group) leader() string {
	_, id := g.instance().LeaderWithID()
	if string(id) == g.h.cfg.Node && g.h.s.stall.stalled() {
		return "" // this node withholds its heartbeats, so another may be the leader
	}
	if id == "" {
		return g.lazyLeader()
	}
	return string(id)
}

func (g *group) voters() []string {
	return configuration{servers: g.instance().GetConfiguration().Configuration().Servers}.voters()
}

func (g *group) status() Status {
	r := g.instance()
	d, target := g.lossStatus()
	state := strings.ToLower(r.State().String())
	if g.h.s.stall.stalled() {
		state = "stalled"
	}
	installing := g.snaps.installing.Load() // first, so that an install that ends now shows in Applied
	last := r.LastIndex()
	newest, _ := g.lastID(last)
	doubt := d.String()
	if doubt == "" && g.leader() == "" && g.recentlyDiverged() {
		doubt = divergedDoubt
	}
	return Status{
		Doubt: doubt, Tip: target, Installing: installing,
		ID: g.cfg.ID, Leader: g.leader(), State: state, Term: r.CurrentTerm(),
		Applied: g.fsm.position().index, Commit: r.CommitIndex(), LastIndex: last, LastTerm: newest.term, Voters: g.voters(),
		Epoch: g.epoch, Replicas: g.replicas(r), ConfigIndex: g.fsm.committedConfig().index, Removed: g.removed(),
	}
}
