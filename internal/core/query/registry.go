// Package query is a node's registry of operations. It authorizes, audits and
// dispatches the queries of clients and other nodes, and calls operations on
// other nodes. Operations are declared in packages admin and peerop.
//
// An app's server calls the same operations as an operator, restricted to its app (entry.target).
//
// # Adding an operation
//
// Declare it in api/admin, whose package comment lists the argument types, or in internal/peerop if
// only nodes call it:
//
//	var FeatureLevel = Define[NoArgs, LevelInfo](Spec{Name: "level", Permission: OperatorRead})
//
// Register its handler in the New function of the component that owns it:
//
//	query.Handle(cfg.Registry, admin.FeatureLevel, func(context.Context, relay.Peer, admin.NoArgs) (admin.LevelInfo, error) {
//		return admin.LevelInfo{Level: cfg.Cluster.Level()}, nil
//	})
//
// [Registry.Serve] authorizes and decodes a call, and audits it if the declaration sets Audit.
// Callers use admin.Op.Call. [AtLeader] runs a handler on a group's leader, and [AllNodes] on every
// node; both take a second, node-to-node declaration. "go test ./grant -update" regenerates
// docs/reference/rights.md. External users cannot call it until it is in grant/external.go.
// docs/adr/0024-typed-operations.md explains the design.
package query

import (
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Config is what a Registry needs.
type Config struct {
	Cluster *cluster.Cluster
	Log     *slog.Logger
	// Ask sends a request to another node.
	Ask func(ctx context.Context, node string, f *wire.Frame) (*wire.Frame, error)
	// Leader returns the leader of a group, if that is this node or is linked to it.
	Leader func(group uint32) (string, error)
	// NoteLeaderError learns from the error of a request to a group's leader.
	NoteLeaderError func(group uint32, err error)
	// SeekLeader asks a group's other voters for its leader, in the background.
	SeekLeader func(group uint32)
	// Throttle refuses a throttled operation if an app has called too many.
	Throttle func(app string) error
}

// Registry holds the handlers of operations. Register them all before the node runs.
type Registry struct {
	cfg      Config
	handlers map[string]*entry
	// checkExternal is the function of CheckExternalWith.
	checkExternal func(context.Context, relay.Peer, admin.Spec, room.ID) error

	lastAudit, lastChunkAudit atomic.Pointer[auditRecord]
	refusals                  rate.Sometimes
}

// entry is a registered operation.
type entry struct {
	admin.Spec
	appArg, roomArg int
	typed           any // the Handler, for calls within this node
	serve           func(context.Context, relay.Peer, *wire.Query) ([]byte, error)
	request         func(fill func(args any)) (*wire.Query, error)
	peerCalls       atomic.Uint64
}

// New returns an empty registry.
func New(cfg Config) *Registry {
	return &Registry{cfg: cfg, handlers: map[string]*entry{}, refusals: rate.Sometimes{First: 20, Interval: time.Second}}
}

// Handler implements an operation. The caller p is already authorized.
type Handler[A, R any] = func(ctx context.Context, p relay.Peer, args A) (R, error)

// Handle registers the handler of an operation. It runs on the node that receives the query.
func Handle[A, R any](r *Registry, op admin.Op[A, R], handle Handler[A, R]) {
	if r.handlers[op.Name] != nil {
		panic("query: operation " + op.Name + " has two handlers")
	}
	e := &entry{Spec: op.Spec, typed: handle}
	e.appArg, e.roomArg = op.Target()
	e.serve = func(ctx context.Context, p relay.Peer, q *wire.Query) ([]byte, error) {
		args, err := op.ParseArgs(q)
		if err != nil {
			return nil, err
		}
		result, err := handle(ctx, p, args)
		if err != nil {
			return nil, err
		}
		return json.Marshal(result)
	}
	e.request = func(fill func(any)) (*wire.Query, error) {
		var args A
		fill(&args)
		q := op.Query(args)
		_, err := op.ParseArgs(q)
		return q, err
	}
	r.handlers[op.Name] = e
}

// AtLeader registers an operation that runs on the leader of a group. Other nodes forward it there as the operation here.
// The result is zero if the group cannot hold the app.
func AtLeader[A, R any](r *Registry, op, here admin.Op[A, R], target func(A) (app string, group uint32), handle Handler[A, R]) {
	Handle(r, here, handle)
	Handle(r, op, func(ctx context.Context, _ relay.Peer, args A) (R, error) {
		app, group := target(args)
		if !r.cfg.Cluster.State().GroupHolds(group, app) {
			return *new(R), nil
		}
		return CallLeader(ctx, r, group, here, args)
	})
}

// AllNodes registers an operation that collects rows from every reachable node,
// through the operation here. If merge is not nil, it makes the result from all rows.
func AllNodes[A, T any](r *Registry, op, here admin.Op[A, []T], rows func(A) []T, merge func([]T) []T) {
	Handle(r, here, func(_ context.Context, _ relay.Peer, args A) ([]T, error) { return rows(args), nil })
	Handle(r, op, func(ctx context.Context, _ relay.Peer, args A) ([]T, error) {
		all := Gather(ctx, r, here, args)
		if merge != nil {
			all = merge(all)
		}
		return all, nil
	})
}

// CheckExternalWith registers a check of the queries that grant.Authorize allows an external user. It may
// ask other nodes. Call it before the node runs.
func (r *Registry) CheckExternalWith(check func(context.Context, relay.Peer, admin.Spec, room.ID) error) {
	r.checkExternal = check
}

// Names returns the sorted names of the registered operations.
func (r *Registry) Names() []string { return slices.Sorted(maps.Keys(r.handlers)) }

// Request returns a request for a registered operation, or an error if its handler could not decode
// it. fill gets a pointer to the arguments. It lets tests call all operations without listing them.
func (r *Registry) Request(name string, fill func(args any)) (*wire.Query, error) {
	return r.handlers[name].request(fill)
}

// Serve authorizes a query, runs its handler and returns the result as JSON.
func (r *Registry) Serve(ctx context.Context, p relay.Peer, q *wire.Query) (answer []byte, err error) {
	e, action := r.handlers[q.What], grant.Query(q.What)
	var target room.ID
	if e != nil {
		target = e.target(p, q)
	}
	if err := grant.Authorize(p, action, target); err != nil {
		r.Refused(p, action, err)
		return nil, cluster.WireError(err)
	}
	if e == nil {
		return nil, wire.Errorf(wire.CodeNotFound, "unknown query %q", q.What)
	}
	if p.External != "" && r.checkExternal != nil {
		if err := r.checkExternal(ctx, p, e.Spec, target); err != nil {
			return nil, err
		}
	}
	if p.Node != "" && p.Node != r.cfg.Cluster.Node {
		e.peerCalls.Add(1)
		tasks.GrowStack()
	}
	if p.Node == "" && e.Audit != admin.AuditNone {
		defer func() { r.record(CallerName(p), q.What, auditedArgs(e.Audit, q.Args), err) }()
	}
	if e.Throttled && !p.Operator {
		if err := r.cfg.Throttle(p.App); err != nil {
			return nil, err
		}
	}
	return e.serve(ctx, p, q)
}

var metricPeerCalls = metric.New("peer_calls_total", "Operations that other nodes have called on this node.", "operation")

// Collect reports the operations that other nodes have called at least once.
func (r *Registry) Collect(sink metric.Sink) {
	for name, e := range r.handlers {
		if calls := e.peerCalls.Load(); calls > 0 {
			sink.Counter(metricPeerCalls, calls, name)
		}
	}
}

// target returns what a query applies to: a room, an app, or the cluster (the
// zero ID). If an app's server left the app argument out, target fills it in.
func (e *entry) target(p relay.Peer, q *wire.Query) room.ID {
	arg := func(i int) string {
		if i >= 0 && i < len(q.Args) {
			return q.Args[i]
		}
		return ""
	}
	switch at := e.appArg; {
	case e.Permission.Server == admin.ReachNone:
		return room.ID{}
	case at < 0:
		return room.ID{App: p.App, Room: arg(e.roomArg)}
	case !p.Operator && at <= len(q.Args) && arg(at) == "":
		q.Args = slices.Concat(q.Args[:at], []string{p.App}, q.Args[min(at+1, len(q.Args)):])
	}
	return room.ID{App: arg(e.appArg)}
}

// As returns a caller that runs operations on this node as p. They are authorized and audited like any other.
func (r *Registry) As(p relay.Peer) admin.Caller { return localCaller{r, p} }

type localCaller struct {
	registry *Registry
	peer     relay.Peer
}

// Query implements admin.Caller.
func (c localCaller) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	return c.registry.Serve(ctx, c.peer, &wire.Query{What: what, Args: args})
}
