package cluster

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

const (
	// deletionRetryDelay is the retry delay while nodes disagree about the deletion of an app.
	deletionRetryDelay = 200 * time.Millisecond
	// missedDeletionTTL is how long another node's report of a deletion counts. It expires, because
	// the directory may have lost that deletion in a recovery.
	missedDeletionTTL = 30 * time.Second
)

// appLifecycle connects the end of an app with the components that keep state under its name.
type appLifecycle struct {
	// Registered before the node runs and read without a lock afterwards.
	ended   []func(app string)
	purges  []func(EndedApp) error
	remains []remainsCheck

	missed atomic.Pointer[missedDeletion]

	mu       sync.Mutex
	contexts map[string]appContext
}

type appContext struct {
	ctx    context.Context
	cancel context.CancelFunc
}

type remainsCheck struct {
	what string
	has  func(context.Context, directory.Deletion) bool
}

type missedDeletion struct {
	number uint64
	until  time.Time
}

// EndedApp identifies an app whose node-local data must be deleted.
type EndedApp struct {
	Name, ID string
	// Creating means that a new app is about to take the name. There may have been no earlier one,
	// and ID is empty.
	Creating bool
	// Lost means that nobody deleted the app: a recovery of the directory has lost it, and it may return.
	Lost bool
}

// OnAppEnded registers a function that drops what a component holds in memory under an app's name.
// It is called when the app has left the directory, and again before an app of that name appears,
// for whatever unfinished work has added since. Call OnAppEnded before the node runs.
func (c *Cluster) OnAppEnded(drop func(app string)) { c.apps.ended = append(c.apps.ended, drop) }

// OnAppPurge is [Cluster.OnAppEnded] for data on the node's disk. The effect of purge must be
// durable when it returns, and an error stops the node. The call is repeated if a crash interrupts
// it, but not when the node reads old changes of the directory again.
func (c *Cluster) OnAppPurge(purge func(EndedApp) error) {
	c.apps.purges = append(c.apps.purges, purge)
}

// ReportRemains registers a function that reports whether this node still has some kind of data of
// a deleted app. Operators see it under the name what. Call ReportRemains before the node runs.
func (c *Cluster) ReportRemains(what string, has func(context.Context, directory.Deletion) bool) {
	c.apps.remains = append(c.apps.remains, remainsCheck{what, has})
}

// Remains returns the kinds of data of a deleted app that this node has outside its replicas.
func (c *Cluster) Remains(ctx context.Context, d directory.Deletion) (kinds []string) {
	for _, check := range c.apps.remains {
		if check.has(ctx, d) {
			kinds = append(kinds, check.what)
		}
	}
	return kinds
}

// EndApp cancels an app's context and calls the functions of [Cluster.OnAppEnded].
func (c *Cluster) EndApp(app string) {
	c.apps.mu.Lock()
	if current, ok := c.apps.contexts[app]; ok {
		current.cancel()
		delete(c.apps.contexts, app)
	}
	c.apps.mu.Unlock()
	for _, drop := range c.apps.ended {
		drop(app)
	}
}

// PurgeApp calls the functions of [Cluster.OnAppPurge], in the order of their registration.
func (c *Cluster) PurgeApp(app EndedApp) error {
	for _, purge := range c.apps.purges {
		if err := purge(app); err != nil {
			return err
		}
	}
	return nil
}

// AppContext returns a context that is canceled when the app that now has this name ends. If there
// is no such app, it is already canceled.
func (c *Cluster) AppContext(app string) context.Context {
	c.apps.mu.Lock()
	defer c.apps.mu.Unlock()
	if current, ok := c.apps.contexts[app]; ok {
		return current.ctx
	}
	ctx, cancel := context.WithCancel(context.Background())
	if _, exists := c.State().App(app); !exists {
		cancel()
		return ctx
	}
	if c.apps.contexts == nil {
		c.apps.contexts = map[string]appContext{}
	}
	c.apps.contexts[app] = appContext{ctx, cancel}
	return ctx
}

// WithApp returns a copy of ctx that is also canceled when an app ends.
func (c *Cluster) WithApp(ctx context.Context, app string) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(c.AppContext(app), cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// NoteReused records another node's report that the name of a deleted app is in use again.
func (c *Cluster) NoteReused(deletion uint64) {
	if deletion > c.State().LastDeletion() {
		c.apps.missed.Store(&missedDeletion{deletion, time.Now().Add(missedDeletionTTL)})
	}
}

// MissedDeletion reports whether some app in this node's directory is known to have been replaced.
func (c *Cluster) MissedDeletion() bool {
	m := c.apps.missed.Load()
	return m != nil && m.number > c.State().LastDeletion() && time.Now().Before(m.until)
}

// BehindDeletion returns the error for a request that must wait until a node or replica has caught
// up with the deletion of an app. Its code keeps later sends from overtaking the refused one.
func BehindDeletion() error {
	return wire.Errorf(wire.CodeOverloaded, "the deletion of an app has not reached all nodes that serve this request yet").After(deletionRetryDelay)
}

// AppEnded returns the error for a request of a deleted app. It is retryable, because the sender's
// own directory decides when to give up.
func AppEnded(app string) error {
	return wire.Errorf(wire.CodeStale, "app %q was deleted", app).After(deletionRetryDelay)
}
