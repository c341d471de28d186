package replica

import (
	"context"
	"log/slog"
	"math"
	"sync"
	"sync/atomic"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/space"
	"github.com/starling-im/starling/internal/core/tracing"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config holds the dependencies of [Replicas].
type Config struct {
	Cluster  *cluster.Cluster
	Registry *query.Registry
	Tracer   *tracing.Tracer
	Hub      *relay.Hub
	Keys     *Keys
	Log      *slog.Logger
	Space    *space.Monitor // may be nil

	// FeedsFrom reports whether a room's subscribers get its events from a group.
	FeedsFrom func(id room.ID, group uint32) bool
	// IsQueued reports whether this node's queue of pending sends holds a send. It may be nil.
	IsQueued func(id room.ID, user, clientMsgID string) bool
}

// Replicas is the set of Raft replicas on this node.
type Replicas struct {
	textRules atomic.Pointer[textRules]
	cfg       Config
	host      atomic.Value // a Host

	// Registered before the node runs and read without a lock afterwards.
	observers []Observer
	delivered []func(id room.ID, clients int)
	successor ChooseSuccessor

	hints      leaderHints
	leadership leadership
	departures departures
	purges     sync.Map // group to *purgeCache
	applyTimes sync.Map // see applyTime
	held       sync.Map // group to the time.Time at which its HoldEvents ends
	searched   sync.Map // group to the epoch of its MarkSearched
	inFlight   sync.Map // group to *inFlight
}

// New returns a Replicas without a store; see [Replicas.Attach].
func New(cfg Config) *Replicas {
	r := &Replicas{cfg: cfg}
	query.Handle(cfg.Registry, peerop.LoadOfGroup, r.groupLoad)
	query.Handle(cfg.Registry, peerop.Leader, func(_ context.Context, _ relay.Peer, a peerop.LeaderArgs) (string, error) {
		return r.Host().Leader(a.Group), nil
	})
	return r
}

// Attach sets the store once it is open.
func (r *Replicas) Attach(host Host) { r.host.Store(host) }

// Host returns the store, or nil before [Replicas.Attach].
func (r *Replicas) Host() Host {
	host, _ := r.host.Load().(Host)
	return host
}

// Read calls read with a consistent view of the local replica of a group; see
// [Replicas.Visible].
func (r *Replicas) Read(group uint32, read func(consensus.Reader)) error {
	return r.Host().Read(group, func(store consensus.Reader) { read(r.Visible(group, store)) })
}

// Has reports whether this node holds a current replica of a group.
func (r *Replicas) Has(group uint32) bool {
	return r.Assigned(group) && (!r.stale(group) || r.leads(group))
}

// stale reports whether a replica misses entries for lack of disk space.
func (r *Replicas) stale(group uint32) bool {
	return r.cfg.Cluster.ReplicaPaused(r.cfg.Cluster.Node, group) || r.cfg.Space != nil && r.cfg.Space.Behind(group, r.Host().Fresh)
}

func (r *Replicas) leads(group uint32) bool { return r.Host().Leader(group) == r.cfg.Cluster.Node }

// Assigned is like [Replicas.Has], but includes a replica that is paused for lack of disk space.
func (r *Replicas) Assigned(group uint32) bool {
	if group == 0 {
		return r.Host().Has(0) && r.cfg.Cluster.Listed(0)
	}
	return r.cfg.Cluster.Listed(group) && !r.Host().Outlived(group)
}

// Propose hands an encoded command to the local replica of a group.
func (r *Replicas) Propose(group uint32, command []byte, done func(*wire.Ack, error)) {
	// The sender's node may have been cut off, and not know yet that a key has leaked.
	app, signer, command := room.CutSigner(command)
	if err := r.cfg.Cluster.CheckSigner(app, signer); err != nil {
		done(nil, err)
		return
	}
	if err := r.checkApp(group, command); err != nil {
		done(nil, err)
		return
	}
	command, err := r.keepTextOut(group, command)
	if err != nil {
		done(nil, err)
		return
	}
	if err := r.checkHeld(group, command); err != nil {
		done(nil, err)
		return
	}
	command = r.nameSuccessor(group, command)
	if r.cfg.Space != nil {
		if err := r.cfg.Space.AdmitCommand(group, command); err != nil {
			if !r.leads(group) { // the leader may have space
				err = r.NotLeader(group)
			}
			done(nil, err)
			return
		}
	}
	r.submit(group, command, done)
}

// ackOf converts the outcome of a proposal to the answer for its sender.
func ackOf(result any, err error) (*wire.Ack, error) {
	if err != nil {
		return nil, err
	}
	res := result.(room.Result)
	if res.Refusal != nil {
		e := wire.Errorf(res.Refusal.Code, "%s", res.Refusal.Message).WithReason(res.Refusal.Reason)
		e.Group, e.Stay, e.Limit = res.Refusal.Group, res.Refusal.Stay, res.Refusal.Limit
		e.RetryAfterMs = uint32(min(res.Refusal.After, math.MaxUint32))
		return nil, e
	}
	ack := &res.Ack
	return &wire.Ack{
		MsgId: ack.MsgID, Seq: ack.Seq, Epoch: ack.Epoch, TsMs: ack.TS, Duplicate: ack.Duplicate,
		Skipped: []byte(ack.Skipped),
	}, nil
}

// departures holds a channel for each replica whose removal is awaited.
type departures struct {
	mu     sync.Mutex
	groups map[uint32]chan struct{}
}

// Departed returns a channel that is closed when the local replica of a group stops.
func (r *Replicas) Departed(group uint32) <-chan struct{} {
	d := &r.departures
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.groups == nil {
		d.groups = make(map[uint32]chan struct{})
	}
	if d.groups[group] == nil {
		d.groups[group] = make(chan struct{})
	}
	return d.groups[group]
}

// Left records that the local replica of a group has stopped. It is the
// callback for consensus.Config.Left.
func (r *Replicas) Left(group uint32) {
	r.notifyReset(group)
	d := &r.departures
	d.mu.Lock()
	defer d.mu.Unlock()
	if c := d.groups[group]; c != nil {
		close(c)
		delete(d.groups, group)
	}
}
