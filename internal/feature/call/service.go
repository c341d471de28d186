// Package call implements one-to-one voice and video calls, and group calls.
//
// A call is a message in a direct room, and the room's order decides all races (room.CallStarted).
// The room's leader changes that message, passes signals between the two devices, and ends calls
// that have timed out. Each user's node holds a leg: credentials for its relay, which last while
// the call is open and the user's token is not revoked.
//
// A group call is a message too. The room's leader keeps its roster (groupleader.go). Each node with
// participants or watchers has a localCall, which reports them in one long poll (groupreport.go), and
// applies the answer to packages forwarder and trunk, which carry the media.
//
// docs/adr/0059-calls.md and 0071-group-calls.md explain the design.
package call

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/call/forwarder"
	"github.com/starling-im/starling/internal/feature/call/trunk"
	"github.com/starling-im/starling/internal/feature/call/turnrelay"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/metric"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// pollTime limits a wait, and so is also the interval of heartbeats.
	pollTime = 2 * time.Second
	// idleTimeout ends a call after a device, or the leader, has been silent for this long.
	idleTimeout = 30 * time.Second
	// checkInterval is how often an open call is checked for a reason to end.
	checkInterval = 250 * time.Millisecond
	// superviseInterval is the same for the leader, whose check reads the room.
	superviseInterval = 750 * time.Millisecond
	// scanInterval is how often a leader looks for open calls that no device has asked about.
	scanInterval = 10 * time.Second

	maxSignalBytes = 24 << 10
	// maxCalls and maxAppCalls limit the calls that a node leads, and separately its legs.
	maxCalls, maxAppCalls = 2048, 1024
	// maxUserCalls and maxUserStarts (per minute) apply on each node.
	maxUserCalls, maxUserStarts = 4, 20
)

// Config configures a Service.
type Config struct {
	Cluster  *cluster.Cluster
	Access   Access
	Registry *query.Registry
	Replicas *replica.Replicas
	Keys     *replica.Keys
	Router   *router.Router
	Store    *appstore.Store
	Tasks    *tasks.Group
	Log      *slog.Logger
	Usage    *usage.Meter

	// Address is the host:port at which clients reach this node's relay.
	Address string
	// OfflineError returns the error of a site whose uplink is cut.
	OfflineError func() error
	// Closed returns an error while the node takes no new clients.
	Closed func() error
}

// Access is the part of access.Service that decides whether a call may begin and go on.
type Access interface {
	TokenOf(relay.Peer) access.Credential
	Check(access.Credential) error
	CheckUser(app, user string) error
	MaySeeRoom(app, user, name string) bool
	WatchSignIn(c access.Credential, ended func()) (stop func())
}

// Service serves calls.
type Service struct {
	cfg       Config
	relay     *turnrelay.Relay
	forwarder *forwarder.Forwarder
	trunk     *trunk.Trunk
	local     *localCalls

	rosters rosters

	mu        sync.Mutex
	exchanges map[callID]*exchange
	legs      map[legID]*leg
	grants    map[string]turnrelay.Grant // by TURN username
	outcomes  map[string]uint64
}

type callID struct {
	room.ID
	seq uint64
}

func (id callID) app() string { return id.App }

// isFull reports whether a table of calls has no room for another of an app.
func isFull[K interface {
	comparable
	app() string
}, V any](table map[K]V, app string) bool {
	n := 0
	for id := range table {
		if id.app() == app {
			n++
		}
	}
	return len(table) >= maxCalls || n >= maxAppCalls
}

// New returns a Service, and registers its operations.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, exchanges: map[callID]*exchange{}, legs: map[legID]*leg{}, grants: map[string]turnrelay.Grant{},
		outcomes: map[string]uint64{room.CallDeclined: 0, room.CallMissed: 0, room.CallEnded: 0},
	}
	s.relay = turnrelay.New(turnrelay.Config{Node: cfg.Cluster.Node, Authorize: s.authorize, Usage: cfg.Usage.CountCallBytes})
	s.forwarder, s.local = forwarder.New(forwarder.Config{Relay: s.relay}), newLocalCalls()
	query.Handle(cfg.Registry, admin.SyncGroupCall, s.syncGroup)
	query.Handle(cfg.Registry, admin.SyncCall, s.sync)
	query.Handle(cfg.Registry, peerop.SyncCall, s.syncHere)
	query.Handle(cfg.Registry, peerop.SyncGroupCall, s.syncGroupHere)
	return s
}

// Relay returns the node's relay, which the caller must run and connect to the node's port.
func (s *Service) Relay() *turnrelay.Relay { return s.relay }

// Run adopts the calls of earlier leaders and of backups, so that they time out.
func (s *Service) Run(ctx context.Context) error {
	defer s.forwarder.Wait() // each device closes its peer when the node stops
	for ; ctx.Err() == nil; backoff.Sleep(ctx, scanInterval) {
		s.adoptGroupCalls()
		for group := range s.cfg.Replicas.LedAt(directory.LevelDerivedLists) {
			var rooms []room.ID
			_ = s.cfg.Replicas.Read(group, func(r consensus.Reader) { rooms = room.OpenCalls(r, maxCalls) }) // the next scan retries
			for _, id := range rooms {
				if m, err := s.load(group, callID{ID: id}); err == nil && isOpen(m.State) {
					_, _ = s.exchangeOf(m) // as above
				}
			}
		}
	}
	return nil
}

func (s *Service) enabled(app string) bool {
	a, _ := s.cfg.Cluster.State().App(app)
	return a.Calls
}

// checkAllowed returns an error if the directory forbids calls in a room.
func (s *Service) checkAllowed(id room.ID) error {
	if !s.enabled(id.App) {
		return errTurnedOff(id.App)
	}
	isSuspended := func(user string) bool { return s.cfg.Access.CheckUser(id.App, user) == access.ErrSuspended }
	if slices.ContainsFunc(room.Parties(id.Room), isSuspended) {
		return errBarred
	}
	return nil
}

func errTurnedOff(app string) error {
	return wire.Errorf(wire.CodeForbidden, "calls are turned off in app %q", app)
}

var (
	errBarred = wire.Errorf(wire.CodeForbidden, "these users cannot call each other")
	errFull   = wire.Errorf(wire.CodeOverloaded, "the node has reached its limit of %d calls, or %d of one app", maxCalls, maxAppCalls).After(time.Second)
	errRetry  = wire.Errorf(wire.CodeUnavailable, "the call's leader or state is changing; retry").After(checkInterval)
)

var (
	openDesc        = metric.New("calls_open", "Ringing and active calls whose room this node leads.")
	finishedDesc    = metric.New("calls_finished_total", "Calls that this node has finished as the leader.", "state")
	allocationsDesc = metric.New("call_relay_allocations", "Open allocations in this node's relay.")
	bytesDesc       = metric.New("call_relay_bytes_total", "Audio and video that this node has relayed.")
	droppedDesc     = metric.New("call_relay_dropped_total", "Packets that the relay has dropped.")
	refusedDesc     = metric.New("call_relay_refused_total", "Requests that the relay has refused.", "reason")
)

// Collect reports the service's metrics.
func (s *Service) Collect(sink metric.Sink) {
	s.mu.Lock()
	open, outcomes := len(s.exchanges), maps.Clone(s.outcomes)
	s.mu.Unlock()
	stats := s.relay.Stats()
	sink.Gauge(openDesc, float64(open))
	sink.CounterByLabel(finishedDesc, outcomes)
	sink.Gauge(allocationsDesc, float64(stats.Allocations))
	sink.Counter(bytesDesc, stats.Bytes)
	sink.Counter(droppedDesc, stats.Dropped)
	sink.CounterByLabel(refusedDesc, map[string]uint64{"credentials": stats.RefusedCredentials, "limit": stats.RefusedLimit})
	s.collectGroupCalls(sink)
}
