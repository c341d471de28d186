// Package cluster is a node's view of the cluster: its copy of the directory,
// the liveness of other nodes, replica policies and the feature level. Other
// components only read it; package dirsync keeps it current.
//
// # Feature level
//
// Anything that an older release would misread needs a new directory.Level: add a constant, raise
// directory.MaxLevel, and guard the first write with [Cluster.Require], whose error names the nodes
// to upgrade.
//
// Nodes ask each other for their highest level on every new link (dirsync.Directory.Introduce). The
// leader of group 0 raises the stored level once every unrevoked node confirms its support
// (dirsync.Directory.raiseLoop). A stored level never falls. [Cluster.Level] derives levels 0 and 1
// from the answers instead. The setting max_feature_level holds the level back to allow a rollback
// (docs/adr/0025-feature-level.md).
package cluster

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/clock"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
)

// DirectoryRoom is the room in group 0 whose events are the directory's changes
// (docs/adr/0002-the-directory-is-a-room.md).
var DirectoryRoom = room.ID{App: directory.SystemApp, Room: directory.SystemRoom}

const (
	// RetryDelay is how long to wait while a group elects a leader.
	RetryDelay = 50 * time.Millisecond
	// RequestTimeout limits a request that background work sends to a group.
	RequestTimeout = 10 * time.Second
)

// Config describes this node and the cluster's initial settings.
type Config struct {
	Node, Region, Zone, Version string
	// Regions are the regions of a new cluster, that of the directory group first.
	Regions []string
	// DirectoryVoters are the first voters of group 0.
	DirectoryVoters []string
	// Survive is the fault tolerance of groups that specify none.
	Survive string
	// ReplaceAfter is how long a node may be down before its replicas are rebuilt elsewhere.
	ReplaceAfter time.Duration
	// MaxLevel is the highest feature level that this node advertises.
	MaxLevel directory.Level
	// Price returns the cost of a GB sent to a node.
	Price func(geo.Site) float64
	// View returns the current gossip membership.
	View func() *mesh.View
	// Clock is the node's time. If it is nil, Now is used without checks.
	Clock *clock.Source
	Now   func() time.Time
	// SiteCertificate, if set, reports whether this node has the certificate of a site node.
	SiteCertificate func() bool
}

// Cluster is a node's view of the cluster. It is safe for concurrent use.
type Cluster struct {
	Node, Region, Version string
	// Started is when this node was created.
	Started time.Time
	// Clock is the node's time. Use it, and not Now, to delete, fire or check credentials.
	Clock *clock.Source

	cfg     Config
	current atomic.Pointer[Copy]
	changed signal
	placed  signal
	lost    atomic.Bool
	apps    appLifecycle
	layout  atomic.Pointer[layout]

	diskLevel atomic.Uint32 // a budget.Level

	mu       sync.Mutex
	zones    map[string]string
	observed map[string]observation
	located  locatedGroup

	levelsMu sync.RWMutex
	levels   map[string]Advertisement
	lagging  map[string][]string // by region, the nodes that have advertised less than directory.MaxLevel
}

// Copy is the directory after a number of changes.
type Copy struct {
	Seq   uint64
	Epoch uint64 // of the directory's room
	State *directory.State
	// Interim marks a short-lived state that lacks the apps that the node is replacing.
	Interim bool
}

// New returns a view with an empty directory.
func New(cfg Config) *Cluster {
	c := &Cluster{
		Node: cfg.Node, Region: cfg.Region, Version: cfg.Version, Started: time.Now(), cfg: cfg,
		zones: map[string]string{cfg.Node: cfg.Zone}, observed: map[string]observation{},
		lagging: map[string][]string{},
		levels:  map[string]Advertisement{cfg.Node: {Level: cfg.MaxLevel, Held: cfg.MaxLevel < directory.MaxLevel, Version: cfg.Version}},
	}
	if c.Clock = cfg.Clock; c.Clock == nil {
		c.Clock = clock.Trusting(cfg.Now)
	}
	c.current.Store(&Copy{State: directory.New(geo.Rank)})
	return c
}

// Now returns the node's time. It can be corrected, so do not use it to measure durations.
func (c *Cluster) Now() time.Time { return c.Clock.Now() }

// View returns the current gossip membership.
func (c *Cluster) View() *mesh.View { return c.cfg.View() }

// State returns this node's copy of the directory.
func (c *Cluster) State() *directory.State { return c.current.Load().State }

// AtSite reports whether this node belongs to a site, and so has only that site's part of the directory.
func (c *Cluster) AtSite() bool {
	if state := c.State(); state.Version() > 0 {
		return state.IsSite(c.Region)
	}
	return c.cfg.SiteCertificate != nil && c.cfg.SiteCertificate()
}

// Copy returns this node's copy of the directory with its position in the log.
func (c *Cluster) Copy() Copy { return *c.current.Load() }

// SetCopy replaces the directory and returns the previous state. Call Notify afterwards.
func (c *Cluster) SetCopy(next Copy) (old *directory.State) { return c.current.Swap(&next).State }

// Notify closes the channels of Changed and, if placement is set, of PlacementChanged.
func (c *Cluster) Notify(placement bool) {
	c.changed.fire()
	if placement {
		c.placed.fire()
	}
}

// Changed returns a channel that is closed when the directory, or the known location of group 0, changes.
// At a [Cluster.QuietSite] it is also closed when an app's knowledge or erasure log changes.
func (c *Cluster) Changed() <-chan struct{} { return c.changed.next() }

// PlacementChanged returns a channel that is closed when the placement of rooms changes.
func (c *Cluster) PlacementChanged() <-chan struct{} { return c.placed.next() }

// DefaultSurvive returns the fault tolerance of groups that specify none.
func (c *Cluster) DefaultSurvive() string { return c.cfg.Survive }

// InitialRegions returns the regions with which the cluster was created.
func (c *Cluster) InitialRegions() []string { return c.cfg.Regions }

// InitialDirectoryVoters returns the first voters of group 0.
func (c *Cluster) InitialDirectoryVoters() []string { return c.cfg.DirectoryVoters }

// signal wakes all current waiters at once.
type signal struct {
	mu sync.Mutex
	c  chan struct{}
}

func (s *signal) next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.c == nil {
		s.c = make(chan struct{})
	}
	return s.c
}

func (s *signal) fire() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.c != nil {
		close(s.c)
		s.c = nil
	}
}
