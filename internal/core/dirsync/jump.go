package dirsync

import (
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// A jump takes the node's directory to a state that is not the result of one change. The states in
// between never become visible: they lack apps and groups for which the node may have accepted
// sends, and have keys that were deleted since.
type jump struct {
	// to is the seq of the first visible state.
	to uint64
	// replaced means that only a comparison of the two states can show what happened in between.
	replaced bool
	// unseen are the apps that end or begin in skipped changes that are new to this node.
	unseen appChanges
	// deleted are the apps that changes new to this node delete. Below directory.LevelLifecycle there is no other record.
	deleted []cluster.EndedApp
	// reported are the lost deletions that such changes repeat, even if the directory refused them.
	reported []directory.Deletion
	// regained are the apps that skipped changes have resubmitted.
	regained []string
	// createdAfter has, for each app that such changes create, the last deletion known to precede it.
	createdAfter map[string]uint64
	// rounds counts the calls of Directory.resubmit.
	rounds int
	// log has the skipped events, and repeated is set once the lost changes of the journal have been repeated.
	log      []journalEntry
	repeated bool
}

// skip records a change that does not become visible by itself.
func (d *Directory) skip(j *jump, seq uint64, a Applied) {
	if a.Recovery && !slices.Contains(j.regained, a.Change.App()) {
		j.regained = append(j.regained, a.Change.App())
	}
	if !j.replaced && seq > d.purged.Load() {
		j.unseen.add(compareApps(a.Old, a.New, false))
	}
}

// land ends a jump by making next the node's directory.
func (d *Directory) land(j *jump, next cluster.Copy) error {
	current := d.cfg.Cluster.Copy()
	apps, unseen := j.unseen, j.unseen.names()
	apps.add(compareApps(current.State, next.State, j.replaced))
	if d.cfg.Cluster.AtSite() {
		apps.ended = slices.DeleteFunc(apps.ended, func(a cluster.EndedApp) bool { return a.Name == directory.OtherApp })
	}
	purge := func(app string) bool { return j.replaced || slices.Contains(unseen, app) }
	old, recovered := current.State, current.Seq > 0 && next.Epoch > max(1, current.Epoch)
	for i, app := range apps.ended {
		apps.ended[i].Lost = recovered && !j.deletes(old, next.State, app)
		if apps.ended[i].Lost && d.cfg.Cluster.AtSite() {
			if err := d.hold(app); err != nil {
				return err
			}
		}
	}
	if len(apps.ended) > 0 {
		// The sessions of an app must end before a successor takes its name.
		interim := cluster.Copy{Seq: current.Seq, Epoch: current.Epoch, State: next.State.Without(apps.names()...), Interim: true}
		if err := d.publish(interim, appChanges{ended: apps.ended}, purge, false); err != nil {
			return err
		}
		d.announce(Applied{Old: old, New: interim.State})
		old = interim.State
	}
	if err := d.publish(next, appChanges{created: apps.created}, purge, true); err != nil {
		return err
	}
	if recovered {
		d.cfg.Router.ForgetAbsentRooms()
	}
	d.announce(Applied{Old: old, New: next.State, Recovery: recovered})
	for _, change := range next.State.EventsSince(current.State) {
		d.announce(Applied{Old: next.State, New: next.State, Change: change})
	}
	return nil
}

// behind reports whether the node has lost its copy of the directory, or changes that it had applied.
func (d *Directory) behind() bool {
	current := d.cfg.Cluster.Copy()
	return current.State.Version() == 0 || current.Interim || current.Seq < d.purged.Load()
}

// holdPending keeps stored sends waiting until the directory is at least as new as the one under
// which they were accepted. An older one could refuse them for good.
func (d *Directory) holdPending(room.Command, time.Time) error {
	if d.behind() {
		return wire.Errorf(wire.CodeStale, "this node is fetching the directory").After(cluster.RetryDelay)
	}
	return nil
}

// prepare calls the watchers before a change becomes visible.
func (d *Directory) prepare(a Applied) error {
	for _, w := range d.watchers {
		if w.Before != nil {
			if err := w.Before(a); err != nil {
				return err
			}
		}
	}
	return nil
}

// announce notifies the node's components of a visible change.
func (d *Directory) announce(a Applied) {
	for _, w := range d.watchers {
		if w.After != nil {
			w.After(a)
		}
	}
	if to := a.Change.MoveRoom; to != (directory.Exception{}) {
		d.cfg.Router.RoomMoved(room.ID{App: to.App, Room: to.Room}, to.Group)
	}
	if a.New.SettledGroupsOf(a.Old) { // a site does not see single changes
		d.cfg.Router.Rebalanced()
	}
	d.cfg.Cluster.Notify(a.Old.Placement() != a.New.Placement())
}
