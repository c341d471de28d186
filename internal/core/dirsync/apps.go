package dirsync

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
)

const (
	// reuseDelay is the least time between the end of an app on a node and the start of another
	// with its name. Canceled work of the old app returns meanwhile.
	reuseDelay = 250 * time.Millisecond
	// levelWait limits the wait for a feature level that all nodes support.
	levelWait = 3 * levelInterval
	// purgedVersion is the first byte of the value of keyPurged.
	purgedVersion = 1
)

// keyPurged is the node-local record of the last change of apps or placement that the node has
// applied. The saved copy of the directory can be older or lost, and reading a deletion again must
// not purge the app that has the name now.
var keyPurged = []byte{'e'}

// loadPurged reads keyPurged, and advances it to the saved copy of the directory.
func (d *Directory) loadPurged() error {
	value, err := d.cfg.Replicas.Host().Note(keyPurged)
	if len(value) == 9 && value[0] == purgedVersion {
		d.purged.Store(binary.BigEndian.Uint64(value[1:]))
	}
	if seq := d.cfg.Cluster.Copy().Seq; err == nil && seq > d.purged.Load() {
		return d.savePurged(seq)
	}
	return err
}

func (d *Directory) savePurged(seq uint64) error {
	defer d.purged.Store(seq)
	return d.cfg.Replicas.Host().Keep(consensus.Note{Key: keyPurged, Value: binary.BigEndian.AppendUint64([]byte{purgedVersion}, seq)})
}

// appChanges are the apps that end, and the names of those that begin.
type appChanges struct {
	ended   []cluster.EndedApp
	created []string
}

func (a *appChanges) add(ended []cluster.EndedApp, created []string) {
	a.ended, a.created = append(a.ended, ended...), append(a.created, created...)
}

func (a appChanges) names() []string {
	names := slices.Clone(a.created)
	for _, app := range a.ended {
		names = append(names, app.Name)
	}
	return names
}

// step makes the result of one change the node's directory.
func (d *Directory) step(next cluster.Copy, a Applied) error {
	ended, created := compareApps(a.Old, a.New, false)
	first := next.Seq > d.purged.Load()
	record := first && (len(ended)+len(created) > 0 || a.Old.Placement() != a.New.Placement())
	if err := d.publish(next, appChanges{ended, created}, func(string) bool { return first }, record); err != nil {
		return err
	}
	d.announce(a)
	return nil
}

// publish makes next the node's directory, and clears the state under the names of the apps that
// end or begin with it: in memory and, where purge says so, on the disk. record updates keyPurged.
func (d *Directory) publish(next cluster.Copy, apps appChanges, purge func(app string) bool, record bool) error {
	d.publishing <- struct{}{}
	defer func() { <-d.publishing }()
	for _, app := range apps.ended {
		d.cfg.Cluster.SetCopy(next) // an app leaves the directory first, so that its state is not built again
		if err := d.clearApp(app, purge(app.Name) && !d.spares(app, next.State)); err != nil {
			return err
		}
	}
	for _, name := range apps.created {
		app := cluster.EndedApp{Name: name, Creating: true}
		if err := d.clearApp(app, purge(name) && !d.spares(app, next.State)); err != nil {
			return err
		}
	}
	if record {
		if err := d.savePurged(next.Seq); err != nil {
			return err
		}
	}
	d.cfg.Cluster.SetCopy(next)
	return nil
}

// ClearedDeletions returns the deletions of which all components of this node have been notified.
func (d *Directory) ClearedDeletions() []directory.Deletion {
	d.publishing <- struct{}{}
	defer func() { <-d.publishing }()
	return d.cfg.Cluster.State().Deletions()
}

// clearApp drops the state under an app's name from memory and, unless the node has applied the
// change before, from the disk.
func (d *Directory) clearApp(app cluster.EndedApp, first bool) error {
	if app.Creating && d.ending[app.Name] {
		backoff.Sleep(context.Background(), reuseDelay-time.Since(d.lastEnd)) // also during a shutdown
	}
	d.cfg.Cluster.EndApp(app.Name)
	if !app.Creating && (first || app.Lost) {
		if time.Since(d.lastEnd) > reuseDelay {
			d.ending = map[string]bool{}
		}
		d.ending[app.Name], d.lastEnd = true, time.Now()
	}
	if !first {
		return nil
	}
	if err := d.purgeApp(app); err != nil {
		return fmt.Errorf("deleting this node's data of app %q: %w", app.Name, err)
	}
	return nil
}

// compareApps returns the apps that end, and the names of those that begin, between two directories.
func compareApps(old, next *directory.State, replaced bool) (ended []cluster.EndedApp, created []string) {
	if old.Version() == 0 {
		return nil, nil
	}
	continues := map[string]bool{}
	for _, was := range old.Apps() {
		app, exists := next.App(was.Name)
		// A restore can give an ID to an existing app.
		other := next.LastDeletionOf(was.Name) > old.LastDeletionOf(was.Name) || replaced && was.ID != "" && app.ID != was.ID
		if continues[was.Name] = exists && !other; !continues[was.Name] {
			ended = append(ended, cluster.EndedApp{Name: was.Name, ID: was.ID})
		}
	}
	for _, d := range next.Deletions() {
		if _, existed := continues[d.App]; !existed && d.Number > old.LastDeletion() {
			ended = append(ended, cluster.EndedApp{Name: d.App, ID: d.ID})
		}
	}
	for _, app := range next.Apps() {
		if !continues[app.Name] {
			created = append(created, app.Name)
		}
	}
	return ended, created
}

// checkStamp refuses a change that was meant for an app that has been deleted since.
func checkStamp(state *directory.State, change directory.Change, stamp string) error {
	known, _ := strconv.ParseUint(stamp, 10, 64) // 0 without a stamp
	if app := change.App(); state.LastDeletionOf(app) > known {
		return &directory.Refusal{Code: directory.CodeNotFound, Message: fmt.Sprintf("app %q was deleted", app)}
	}
	return nil
}

// AwaitLevel reports whether the cluster has a feature level. It waits briefly if the level is
// about to rise, as in a new cluster.
func (d *Directory) AwaitLevel(ctx context.Context, level directory.Level) bool {
	ctx, cancel := context.WithTimeout(ctx, levelWait)
	defer cancel()
	c := d.cfg.Cluster
	for !c.Supports(level) && len(c.NodesBelow(level)) == 0 && ctx.Err() == nil {
		backoff.Sleep(ctx, cluster.RetryDelay)
	}
	return c.Supports(level)
}

// NewAppID returns the ID for an app that the change with the given ID creates, or "" below
// directory.LevelLifecycle. Its randomness comes from that ID and the app's keys, so that a
// repeated request makes the same change.
func (d *Directory) NewAppID(ctx context.Context, changeID string, app directory.App) string {
	if !d.AwaitLevel(ctx, directory.LevelLifecycle) {
		return ""
	}
	seed := fmt.Appendf(directory.Encode(directory.Change{PutApp: app}), "%d %s", d.cfg.Cluster.State().LastDeletionOf(app.Name), changeID)
	return fmt.Sprintf("%.12x", sha256.Sum256(seed))
}
