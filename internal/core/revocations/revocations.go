// Package revocations keeps each app's revocations, suspensions and sign-outs on every node, so that
// a node enforces them without a request, also while it is cut off.
//
// From feature level 5 they are messages of room.RevocationsRoom. Ordinary nodes subscribe to that room.
// Site nodes, and new nodes that cannot reach it, fetch what they lack from another node's table.
// A node appends the entries that it has and the log lacks, which repairs a recovery with loss.
//
// The directory holds such records below that level, and while the log is unreachable. Lookups
// consult both, and nodes copy the directory's records to the log. See docs/adr/0061-revocation-log.md.
package revocations

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// Config is what a Mirror needs.
type Config struct {
	Cluster   *cluster.Cluster
	Registry  *query.Registry
	Replicas  *replica.Replicas
	Router    *router.Router
	Hub       *relay.Hub
	Directory *dirsync.Directory
	Log       *slog.Logger
	// Throttle counts a change of the directory against an app's limit.
	Throttle func(app string) error
	// Stop stops the node.
	Stop func(error)
}

// Mirror is a node's copy of the revocation logs. It is safe for concurrent use.
type Mirror struct {
	cfg       Config
	observers []func(app string, added []entry.Entry)
	tables    sync.Map      // *table by app
	opening   sync.Mutex    // held while a table is opened or dropped
	wanted    chan struct{} // holds a token when a table may need a follower
}

// New returns a Mirror and registers its operations. Call Open, then Run.
func New(cfg Config) *Mirror {
	m := &Mirror{cfg: cfg, wanted: make(chan struct{}, 1)}
	query.Handle(cfg.Registry, peerop.RevocationPage, m.servePage)
	query.Handle(cfg.Registry, peerop.AppendRevocations, m.serveAppend)
	query.Handle(cfg.Registry, admin.RestoreRevocationLog, m.restore)
	cfg.Cluster.OnAppEnded(m.drop)
	cfg.Cluster.OnAppPurge(m.purge)
	cfg.Directory.Watch(dirsync.Watcher{After: m.directoryChanged})
	cfg.Directory.AnnounceToSites(m.head)
	return m
}

// OnChange registers a function that receives the entries that have taken effect on this node, except
// those that came through the directory. Call OnChange before the node runs.
func (m *Mirror) OnChange(fn func(app string, added []entry.Entry)) {
	m.observers = append(m.observers, fn)
}

// Enabled reports whether the cluster has revocation logs.
func (m *Mirror) Enabled() bool { return m.cfg.Cluster.Supports(directory.LevelRelease05) }

// Admit applies the limit on changes of the directory to a request that cannot use the log yet.
func (m *Mirror) Admit(p relay.Peer) error {
	if m.Enabled() || p.Operator {
		return nil
	}
	return m.cfg.Throttle(p.App)
}

// Open reads the stored tables.
func (m *Mirror) Open() error {
	for _, app := range m.cfg.Cluster.State().Apps() {
		if _, err := m.open(app.Name); err != nil {
			return err
		}
	}
	return nil
}

// Run keeps the tables current until ctx ends.
func (m *Mirror) Run(ctx context.Context) error {
	var followers sync.WaitGroup
	defer followers.Wait()
	for {
		for _, value := range m.tables.Range {
			if t := value.(*table); !t.followed && m.hasLog(t) {
				t.followed = true
				followers.Go(func() { m.follow(ctx, t) })
			}
		}
		select {
		case <-m.wanted:
		case <-ctx.Done():
			return nil
		}
	}
}

// hasLog reports whether an app has a log, or entries that need one.
func (m *Mirror) hasLog(t *table) bool {
	app, _ := m.cfg.Cluster.State().App(t.app)
	return app.RevocationLog || m.Enabled() && t.countUnlogged() > 0
}

func (m *Mirror) directoryChanged(a dirsync.Applied) {
	skipped := a.Change.App() == "" && a.New.Version() != a.Old.Version()+1
	all := skipped || a.Recovery || a.New.Level() != a.Old.Level()
	for _, app := range a.New.Apps() {
		t, err := m.open(app.Name)
		if err == nil && (all || a.Change.Expel.App == app.Name || a.Change.Suspend.App == app.Name) {
			err = m.copyDirectory(t)
		}
		if err != nil && wire.Code(err) != wire.CodeNotFound {
			m.cfg.Stop(err)
		}
		if t != nil && (all || m.concernsLog(a.Change, app)) {
			signal(t.wake)
		}
	}
	signal(m.wanted)
}

// concernsLog reports whether a change announces an app's log, or may be the recovery of its group.
func (m *Mirror) concernsLog(c directory.Change, app directory.App) bool {
	group := max(c.PutGroup.ID, c.ConfirmRecovery.Group)
	return app.RevocationLog && (c.SetApp.App == app.Name || group != 0 && group == m.cfg.Router.LikelyGroup(roomOf(app.Name)))
}

// copyDirectory adds the directory's records to a table, before the directory drops them.
func (m *Mirror) copyDirectory(t *table) error {
	if !m.Enabled() {
		return nil
	}
	var entries []entry.Entry
	state := m.cfg.Cluster.State()
	for _, r := range state.Revocations(t.app) {
		entries = append(entries, entry.OfRevocation(r))
	}
	for _, s := range state.Suspensions(t.app) {
		entries = append(entries, entry.OfSuspension(s))
	}
	added, err := t.merge(entries, nil)
	if len(added) > 0 {
		signal(t.wake)
	}
	return err
}

func (m *Mirror) table(app string) *table {
	t, _ := m.tables.Load(app)
	found, _ := t.(*table)
	return found
}

// open returns the table of an existing app, and loads it if necessary.
func (m *Mirror) open(name string) (*table, error) {
	if t := m.table(name); t != nil {
		return t, nil
	}
	m.opening.Lock()
	defer m.opening.Unlock()
	app, exists := m.cfg.Cluster.State().App(name)
	if !exists {
		return nil, cluster.NoApp(name)
	}
	if t := m.table(name); t != nil {
		return t, nil
	}
	t, err := loadTable(m.cfg.Replicas.Host(), name, m.cfg.Cluster.Now())
	if err != nil {
		return nil, err
	}
	t.complete = t.complete || !app.RevocationLog
	m.tables.Store(name, t)
	return t, m.copyDirectory(t)
}

func (m *Mirror) drop(app string) {
	m.opening.Lock()
	defer m.opening.Unlock()
	if t, ok := m.tables.LoadAndDelete(app); ok {
		t.(*table).close()
	}
}

func (m *Mirror) purge(app cluster.EndedApp) error {
	return deleteTable(m.cfg.Replicas.Host(), app.Name)
}

// Ready returns a retryable error if the node has never received an app's log. A node that has received
// it once serves with what it has, as it does with the directory.
func (m *Mirror) Ready(name string) error {
	if t := m.table(name); t != nil && t.isComplete() {
		return nil
	}
	if app, _ := m.cfg.Cluster.State().App(name); !app.RevocationLog || name == directory.SystemApp { // operators must get in
		return nil
	}
	return wire.Errorf(wire.CodeUnavailable, "the revocations of app %q have not reached this node yet", name).After(time.Second)
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
