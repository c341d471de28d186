// Package e2ee is the nodes' part of end-to-end encrypted rooms. It parses no MLS.
//
// A device and its key packages are two records in its user's inbox. Package room orders the commits,
// and package attachment keeps their GroupInfo files. Package e2eebackup has the users' backups.
//
// A revocation marks the device's record. A consumer then enters it in the app's revocation log, which
// outlasts a restore, notifies the rooms in the inbox, and deletes the record. An inbox may lack a room,
// so the node that receives a message also compares the room's devices with that log.
//
// A room refuses plain text, but only once it is in the Raft log. So [Service.PreSend] refuses it first,
// in the apps that have ever enabled the feature. A node without a replica subscribes to the direct rooms
// that it sends to, and so learns of a conversion without asking before each send. Text that outruns that
// event can reach a hook, but the leader keeps it out of the log; see replica.Replicas.Propose.
//
// Its tests run on clusters, in test/mesh/privacy/e2ee_*.go.
package e2ee

import (
	"context"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/access/accessend"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/consumers"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/revocations"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/feature/usage"
	"github.com/starling-im/starling/internal/feature/usage/keylimit"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/internal/retry"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/internal/tasks"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// lookupTimeout limits the work on one inbox or room, and requestTimeout that on all of a request.
	lookupTimeout, requestTimeout = 3 * time.Second, 4 * time.Second
	// maxConcurrentLookups limits the inboxes or rooms that one request asks at once.
	maxConcurrentLookups = 16
)

// retries covers an election, a move and a concurrent change of a record.
var retries = retry.Policy{Delay: cluster.RetryDelay, MaxDelay: time.Second, If: func(e *wire.Error) bool {
	brief := e.Retryable && e.OfflineSite == "" && e.Code != wire.CodeRateLimited
	return brief || e.Code == wire.CodeConflict
}}

// Config configures a Service.
type Config struct {
	Cluster      *cluster.Cluster
	Revocations  *revocations.Mirror
	Access       Access
	Registry     *query.Registry
	Replicas     *replica.Replicas
	Router       *router.Router
	Hub          *relay.Hub
	Consumers    *consumers.Set
	Tasks        *tasks.Group
	Usage        *usage.Meter
	NoRateLimits bool
}

// Access is the part of access.Service that decides whether a device is valid.
type Access interface {
	Register(access.Column)
	Stamp(app, user string, signers ...string) access.Stamp
	Check(access.Credential) error
	IsRemoved(access.Credential) bool
	IsBot(app, user string) bool
}

// Service serves devices, key packages and the state of encrypted rooms.
type Service struct {
	cfg       Config
	encrypted roomCache[bool]
	groups    roomCache[admin.E2EERoomState]
	watches   watches

	newDevices, requests *keylimit.Limiter
}

// New returns a Service, and registers its operations and its consumer.
func New(cfg Config) *Service {
	s := &Service{
		cfg: cfg, encrypted: roomCache[bool]{limit: maxCachedRooms}, groups: roomCache[admin.E2EERoomState]{limit: maxCachedGroups},
		newDevices: keylimit.New(newDeviceInterval, newDeviceBurst), requests: keylimit.New(requestInterval, requestBurst),
	}
	query.Handle(cfg.Registry, admin.E2EERegister, s.register)
	query.Handle(cfg.Registry, admin.E2EEDevices, s.list)
	query.Handle(cfg.Registry, admin.E2EERevoke, s.revoke)
	query.Handle(cfg.Registry, admin.E2EERoom, s.showRoom)
	query.Handle(cfg.Registry, admin.E2EEMissing, s.missing)
	query.Handle(cfg.Registry, admin.E2EEClaim, s.claim)
	query.Handle(cfg.Registry, peerop.E2EERoom, s.roomAtLeader)
	query.Handle(cfg.Registry, peerop.E2EEDevices, s.devicesAtLeader)
	// After a disconnect or a suspension, package signin calls RevokeUser, because it can wait for the inbox.
	cfg.Access.Register(access.Column{
		Kind: accessend.EncryptionDevices, Unsalted: true, Steps: access.Steps{accessend.Erasure: s.revokeErased},
	})
	cfg.Consumers.Add(consumers.Consumer{
		Name: consumerName, Visit: s.visit, WaitsForRestore: true, RunsInRehearsal: true,
		Wants: func(directory.App, *room.Command) bool { return false }, // putDevice marks its commands
	})
	cfg.Replicas.Observe(replica.Observer{Event: s.observeEvent})
	cfg.Router.StorePendingIf(s.mayStore)
	cfg.Cluster.OnAppEnded(s.encrypted.endApp)
	cfg.Cluster.OnAppEnded(s.groups.endApp)
	return s
}

// inUse reports whether an app may have devices or encrypted rooms.
func (s *Service) inUse(name string) bool {
	app, _ := s.cfg.Cluster.State().App(name)
	return app.E2EEUsed
}

// CheckEnabled returns an error unless an app has enabled end-to-end encryption.
func (s *Service) CheckEnabled(name string) error {
	if app, _ := s.cfg.Cluster.State().App(name); !app.E2EE {
		return wire.Errorf(wire.CodeForbidden, "app %q has not enabled end-to-end encryption: use %s", name,
			shellcmd.Format("edge-node apps set %s --e2ee", name))
	}
	return nil
}

// RequireLevel6 returns an error that clients do not retry, since that would hold back their later sends.
func (s *Service) RequireLevel6(feature string) error {
	if err := s.cfg.Cluster.Require(directory.LevelRelease06, feature); err != nil {
		return wire.Errorf(wire.CodeForbidden, "%s", wire.AsError(err).Message)
	}
	return nil
}

func (s *Service) allow(l *keylimit.Limiter, key ...string) bool {
	return s.cfg.NoRateLimits || l.Allow(strings.Join(key, "\x00"))
}

// forEach calls do for all items, also after an error, and returns the first error.
func forEach[T any](items []T, do func(int, T) error) error {
	var calls errgroup.Group
	calls.SetLimit(maxConcurrentLookups)
	for i, item := range items {
		calls.Go(func() error { return do(i, item) })
	}
	return calls.Wait()
}

// reach runs attempt with retries, unless the room that it needs is cut off.
func (s *Service) reach(ctx context.Context, id room.ID, attempt func(context.Context) error) error {
	if s.cfg.Router.RoomCutOff(id) {
		return wire.Errorf(wire.CodeUnavailable, "room %q is unreachable from node %s", id.Room, s.cfg.Cluster.Node).After(time.Second)
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	return retries.Do(ctx, func() error { return attempt(ctx) })
}
