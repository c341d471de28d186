package dirsync

import (
	"encoding/json"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/wire"
)

// A site node cannot resubmit an app that a recovery has lost. It holds the app's local data, such
// as pending sends, until the app returns or another takes its name.

const (
	// maxHold limits that, because the site does not learn of the deletion of an app that it has lost.
	maxHold = 30 * 24 * time.Hour
	// noteHeld, with its version, precedes the app's name in the key of a heldApp.
	noteHeld = "L1"
)

// A heldApp outlasts the app's return, which the node may apply again after a crash.
type heldApp struct {
	ID    string    `json:"id"`
	Since time.Time `json:"since"`
}

func (d *Directory) loadHeldApps() error {
	return d.cfg.Replicas.Host().Notes([]byte(noteHeld), func(n consensus.Note) error {
		var held heldApp
		err := json.Unmarshal(n.Value, &held)
		d.heldApps.Store(string(n.Key[len(noteHeld):]), held)
		return err
	})
}

// awaits reports whether an app is held, and has not returned.
func (d *Directory) awaits(app string) bool {
	_, held := d.heldApps.Load(app)
	_, exists := d.cfg.Cluster.State().App(app)
	return held && !exists
}

func (d *Directory) checkHeld(app string) error {
	if !d.awaits(app) {
		return nil
	}
	return wire.Errorf(wire.CodeStale, "a recovery of the directory has lost app %q", app).After(maxViewRetryDelay)
}

// hold is called before a site's directory loses an app.
func (d *Directory) hold(app cluster.EndedApp) error {
	held := heldApp{ID: app.ID, Since: d.cfg.Cluster.Clock.Latest()}
	value, err := json.Marshal(held)
	if err != nil {
		return err
	}
	d.cfg.Log.Warn("the recovered directory lacks an app of this site; keeping its pending sends until it returns", "app", app.Name, "limit", maxHold)
	d.heldApps.Store(app.Name, held)
	return d.cfg.Replicas.Host().Keep(consensus.Note{Key: []byte(noteHeld + app.Name), Value: value})
}

// spares reports whether the end or start of an app, on the way to next, leaves its data held.
func (d *Directory) spares(app cluster.EndedApp, next *directory.State) bool {
	held, ok := d.heldApps.Load(app.Name)
	returning, _ := next.App(app.Name)
	return ok && (app.Lost || app.Creating && returning.ID == held.(heldApp).ID)
}

// purgeApp deletes an app's local data, and ends any hold.
func (d *Directory) purgeApp(app cluster.EndedApp) error {
	if err := d.cfg.Cluster.PurgeApp(app); err != nil {
		return err
	}
	if _, held := d.heldApps.LoadAndDelete(app.Name); !held {
		return nil
	}
	return d.cfg.Replicas.Host().Keep(consensus.Note{Key: []byte(noteHeld + app.Name)})
}

// expireHolds purges the apps that have not returned within maxHold.
func (d *Directory) expireHolds() error {
	for key, value := range d.heldApps.Range {
		if name, held := key.(string), value.(heldApp); d.awaits(name) && held.Since.Before(d.cfg.Cluster.Clock.Cutoff(maxHold)) {
			if err := d.purgeApp(cluster.EndedApp{Name: name, ID: held.ID, Lost: true}); err != nil {
				return err
			}
		}
	}
	return nil
}
