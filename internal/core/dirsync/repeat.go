package dirsync

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/wire"
)

// A returning node repeats the changes of its journal that a recovery has lost. Their IDs are the same
// on all nodes, so each takes effect once and in its order, whichever node returns first.

// repeatedPrefix begins the ID of such a change. The msg_id of the original follows.
const repeatedPrefix = "repeated/"

// isRepeatable reports whether a change is still right in a directory with another history. The creation and
// deletion of apps and groups are resubmitted from the state instead. Nodes report replicas, levels and
// finished moves anew. A site's groups cannot return, and the record of a move could hide a recovered room.
func isRepeatable(before *directory.State, c directory.Change) bool {
	switch {
	case c.PutApp.Name != "", c.ReplaceApp.App.Name != "":
		_, existed := before.App(c.App())
		return existed
	case c.PutSite.Name != "":
		return before.IsSite(c.PutSite.Name)
	case c.Join.Token != "":
		return !before.IsSite(c.Join.Node.Region)
	case c.PutToken.ID != "":
		return !before.IsSite(c.PutToken.Region)
	}
	return len(subjectsOf(c)) > 0 || cmp.Or(c.Expel.App, c.Suspend.App, c.SetHomes.App, c.RevokeNode) != ""
}

// repetition is the lost changes that a node has yet to repeat.
type repetition struct {
	lost  []journalEntry
	newer []string // the subjects that have been changed since the recovery
}

// planRepetition compares the journal with the log that a jump has read.
func (d *Directory) planRepetition(j *jump, recovered cluster.Copy) (r repetition, err error) {
	if j.repeated || recovered.State.Level() < directory.LevelRelease05 {
		return r, nil
	}
	if r.lost, err = d.lostEntries(j.log); len(r.lost) == 0 {
		return r, err
	}
	for _, e := range j.log {
		if sinceRecovery := e.seq >= r.lost[0].seq || uint64(e.at) >= recovered.Epoch; sinceRecovery {
			r.newer = append(r.newer, e.changed...)
		}
	}
	return r, err
}

func (r repetition) isOverwritten(c directory.Change) bool {
	return slices.ContainsFunc(subjectsOf(c), func(subject string) bool { return overlaps(subject, r.newer) })
}

// settingsToRepeat returns a lost change of settings without those that have changed since. It also leaves
// out a shorter retention, which would delete messages that were sent under the recovered one.
func (d *Directory) settingsToRepeat(r repetition, state *directory.State, s directory.AppSettings) directory.AppSettings {
	app, _ := state.App(s.App)
	shorter := map[string]bool{"KeepS": isShorter(s.KeepS, app.KeepS), "KeepMessages": isShorter(s.KeepMessages, app.KeepMessages)}
	eachChangedSetting(&s.Settings, s.Was, func(name string, undo func()) {
		if overlaps(subjectPath("app", s.App, "setting", name), r.newer) {
			d.cfg.Log.Warn("not repeating a setting that the recovery of the directory has lost, because a newer one replaces it", "app", s.App, "setting", name)
			undo()
		} else if shorter[name] {
			d.cfg.Log.Warn("not repeating a shorter retention that the recovery of the directory has lost: set it again with edge-node apps set", "app", s.App, "setting", name)
			undo()
		}
	})
	return s
}

// isShorter compares two limits of retention, of which 0 means none.
func isShorter(limit, than uint32) bool { return limit != 0 && (than == 0 || limit < than) }

// repeat submits the selected lost changes, extends the jump to include them, and returns the expected state.
func (d *Directory) repeat(ctx context.Context, j *jump, r repetition, state *directory.State, selected func(directory.Change) bool) (*directory.State, error) {
	old := d.cfg.Cluster.State()
	for _, e := range r.lost {
		change, err := directory.Decode(e.Change)
		if err != nil || !selected(change) || !isForSameApp(old, state, change, e.Stamp) {
			continue
		}
		if change.SetApp.App != "" {
			change.SetApp = d.settingsToRepeat(r, state, change.SetApp)
		} else if r.isOverwritten(change) {
			d.cfg.Log.Warn("not repeating a change that the recovery of the directory has lost, because a newer one replaces it", "subjects", subjectsOf(change))
			continue
		}
		change.Suspend.Force, change.SetHomes.Force = false, false // these have times, and the later one wins
		id := repeatedPrefix + e.MsgID
		if strings.HasPrefix(e.ID, repeatedPrefix) {
			id = e.ID
		}
		// Also without an effect now: a node with an older copy must find the ID used.
		c := changeCommand(id, directory.SystemApp, change)
		c.Type = e.Stamp
		attempt, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
		ack, err := d.cfg.Router.ProposeWait(attempt, 0, c)
		cancel()
		if err != nil && wire.Code(err) != wire.CodeConflict {
			return state, wire.AsError(err)
		}
		if j.to = max(j.to, ack.GetSeq()); err == nil && !ack.Duplicate {
			d.cfg.Log.Warn("repeated a change that the recovery of the directory had lost", "app", change.App(), "subjects", subjectsOf(change))
			state, _ = state.Apply(change) // a refused change leaves the state as it is
		}
	}
	return state, nil
}

// isForSameApp reports whether a lost change concerns no app, or the one that has its name in state.
func isForSameApp(old, state *directory.State, c directory.Change, stamp string) bool {
	name := c.App()
	was, _ := old.App(name)
	app, exists := state.App(name)
	return name == "" || exists && app.ID == was.ID && checkStamp(old, c, stamp) == nil
}

// concernsNodes selects the changes on which lost groups and apps may depend.
func concernsNodes(c directory.Change) bool {
	return c.App() == "" && c.PutSite.Name == "" && c.RemoveSite.Name == "" && c.DeleteNode == ""
}
