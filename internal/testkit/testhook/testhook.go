// Package testhook lets tests observe a node and change its behavior. A test sets
// starling.Env.Hooks before it calls starling.New; programs leave it nil.
package testhook

import (
	"context"
	"net"
	"net/http"
	"time"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/core/access"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/peer"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/core/upstream"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/relay"
)

// Hooks are the points at which a test can intervene in a node. The zero value of each
// field keeps the production behavior. Functions may be called from several goroutines.
type Hooks struct {
	// BeforeDirectoryChange is called before the node applies a change to its copy of the
	// directory. It may block to keep that copy stale.
	BeforeDirectoryChange func()

	// SkipRoomLookup creates a room in its current group without asking the groups of
	// earlier placements whether it exists. This is unsafe: a test uses it to show that
	// the lookup is needed.
	SkipRoomLookup bool

	// WrapPreSend returns the step that replaces a step of the pre-send chain.
	WrapPreSend func(router.Step) router.Step

	// FastHoming makes automatic room placement scan every minute, count one minute of
	// traffic and move a room after two minutes. Config.MovesPerHour still limits the moves.
	FastHoming bool

	// RestlessRooms makes each check of a room with locality move it to a random allowed region. The
	// checks of a room are at most 20 seconds apart.
	RestlessRooms bool

	// DropArrival is called before a room migration proposes room.Arrive to the target
	// group. If it returns true, the proposal fails as unavailable.
	DropArrival func() bool

	// OnAggregate is called for each presence or typing aggregate sent to another node.
	OnAggregate func(node string, about relay.Subject)

	// ReadClocks replaces Env.Now and the monotonic clock that reveals its jumps.
	ReadClocks func() (system, monotonic time.Time)

	// ScanSpeedup divides the intervals of the retention and purge scans. 0 means 1.
	ScanSpeedup int
	// IndexDelay is how long a changed room waits to be indexed. 0 means the default.
	IndexDelay time.Duration
	// SchedulingDelay replaces the measured wait for a processor, which is always 0 in virtual time.
	SchedulingDelay func() time.Duration
	// StoragePause lengthens the pause between two measurements of the apps' stored data.
	StoragePause time.Duration
	// SearchBlocks is how many blocks one page of a message search reads in a group. 0 means the default.
	SearchBlocks int
	// QuickShiftRelease returns leadership to a degraded node after two healthy minutes instead of ten.
	QuickShiftRelease bool

	// SnapshotEvery is the number of Raft entries between snapshots. Half as many are kept
	// after a snapshot, so that a replica that was away needs one. 0 means the default.
	SnapshotEvery uint64

	// OnEventsReceived is called for each frame of events from an upstream node.
	OnEventsReceived func(from string, events [][]byte)

	// OnEventsWritten is called for each write of event frames to another node, with the
	// size of the write plus that of the data queued before it.
	OnEventsWritten func(to string, bytes int)

	// NoHistorySessions makes the node refuse history streams, as release 0.1.0 does.
	NoHistorySessions bool

	// InitialLevelOnly makes the node advertise the feature level of release 0.1.0.
	InitialLevelOnly bool

	// OpenBucket replaces blob.NewBucket for attachments.
	OpenBucket func(address, endpoint string) (blob.Store, error)

	// DialMail replaces the connections to email relays, and their address rules.
	DialMail func(ctx context.Context, addr string, useTLS bool) (net.Conn, error)

	// OnAssembled is called by starling.New with the node's components.
	OnAssembled func(Parts)
}

// Parts are the components of a node that tests inspect or drive.
type Parts struct {
	// Ready is closed once the node runs and its store is open.
	Ready <-chan struct{}

	Mesh    *mesh.Mesh
	Hub     *relay.Hub
	Signals *relay.Signals
	Backend relay.Backend
	Metrics http.Handler

	Cluster   *cluster.Cluster
	Peers     *peer.Peers
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Keys      *replica.Keys
	Router    *router.Router
	Upstream  *upstream.Upstream
	Directory *dirsync.Directory
	Store     *appstore.Store
	PKI       PKI
	Email     Email

	// OpenExports returns the number of snapshot exports in progress.
	OpenExports func() int
}

// Email is a part of email.Service, which this package may not import.
type Email interface {
	Enabled(ctx context.Context, app string) bool
	ChatURL(ctx context.Context, app string) string
	Delay(app string) (time.Duration, bool)
	Send(ctx context.Context, app string, m peerop.Mail) error
	Verify(ctx context.Context, app, user, address string, stamp access.Stamp) error
	Forget(ctx context.Context, app, user string) error
	Address(ctx context.Context, app, user string) (string, error)
	Owner(ctx context.Context, app, address string) (string, error)
	Holder(ctx context.Context, app, address string) (string, access.Stamp, error)
}

// PKI is a part of pki.Manager, which is in a higher layer.
type PKI interface {
	AddAuthority(context.Context, *identity.Authority) error
	Enroll(ctx context.Context, remote net.Addr, request []byte) []byte
	KnownMembers() []mesh.Member
}
