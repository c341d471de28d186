package dirsync

import (
	"cmp"
	"context"
	"reflect"
	"slices"
	"strconv"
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
	}
	return len(subjectsOf(c)) > 0 || cmp.Or(c.Expel.App, c.Suspend.App, c.SetHomes.App, c.RevokeNode) != ""
}

// subjectsOf returns what a change overwrites, as paths that end with a slash. The changes without a
// subject merge by themselves.
func subjectsOf(c directory.Change) (subjects []string) {
	add := func(parts ...string) {
		if parts[len(parts)-1] == "" {
			return
		}
		for i, part := range parts {
			parts[i] = strconv.Quote(part) + "/"
		}
		subjects = append(subjects, strings.Join(parts, ""))
	}
	app := c.App()
	add("app", cmp.Or(c.PutApp.Name, c.ReplaceApp.App.Name))
	add("app", app, "key", cmp.Or(c.PutKey.Key.ID, c.DeleteKey.Key.ID))
	add("app", app, "issuer", cmp.Or(c.PutIssuer.Issuer.URL, c.DeleteIssuer.Issuer.URL))
	add("app", app, "hook", c.PutHook.Hook.Name)
	add("app", app, "rule", cmp.Or(c.PutRule.Rule.Pattern, c.DeleteRule.Rule.Pattern))
	add("room", app, cmp.Or(c.PutException.Room, c.DeleteException.Room))
	now, was := reflect.ValueOf(c.SetApp.Settings), reflect.ValueOf(c.SetApp.Was)
	for i := range now.NumField() {
		if !now.Field(i).Equal(was.Field(i)) {
			add("app", app, "setting", now.Type().Field(i).Name)
		}
	}
	add("node", cmp.Or(c.PutNode.ID, c.Join.Node.ID, c.DeleteNode, c.LeaveNode, c.StayNode))
	add("token", cmp.Or(c.PutToken.ID, c.DeleteToken))
	add("site", cmp.Or(c.PutSite.Name, c.RemoveSite.Name))
	for name, set := range map[string]bool{"reconcile": c.Reconcile != "", "gossip": c.PutGossip.Version > 0, "secret": c.PutSecret != directory.SecretState{}} {
		if set {
			add(name)
		}
	}
	return subjects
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
		sinceRecovery := e.seq >= r.lost[0].seq || uint64(e.at) >= recovered.Epoch
		isRepair := strings.HasPrefix(e.ID, repeatedPrefix) || strings.HasPrefix(e.ID, resubmittedPrefix)
		if change, err := directory.Decode(e.Change); err == nil && sinceRecovery && !isRepair {
			r.newer = append(r.newer, subjectsOf(change)...)
		}
	}
	return r, err
}

func (r repetition) isOverwritten(c directory.Change) bool {
	return slices.ContainsFunc(subjectsOf(c), func(subject string) bool {
		return slices.ContainsFunc(r.newer, func(newer string) bool { return strings.HasPrefix(subject, newer) || strings.HasPrefix(newer, subject) })
	})
}

// repeat submits the selected lost changes, extends the jump to include them, and returns the expected state.
func (d *Directory) repeat(ctx context.Context, j *jump, r repetition, state *directory.State, selected func(directory.Change) bool) (*directory.State, error) {
	old := d.cfg.Cluster.State()
	for _, e := range r.lost {
		change, err := directory.Decode(e.Change)
		if err != nil || !selected(change) || !isForSameApp(old, state, change, e.Stamp) {
			continue
		}
		if r.isOverwritten(change) {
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
