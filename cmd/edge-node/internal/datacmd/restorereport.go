package datacmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/shellcmd"
	"github.com/starling-im/starling/room"
)

// actionTexts describes the values of admin.RestoredApp.Action.
var actionTexts = map[string]string{
	admin.AppCreated: "created with its keys and settings",
	admin.AppAdopted: "unchanged since setup, so it takes the backup's identity, keys and settings",
	admin.AppKept:    "already exists, and keeps its keys and settings",
	admin.AppMerged:  "already exists, and gains the keys and settings that it lacks",
	admin.AppSkipped: "not restored, because it was deleted before this backup; restore it with --app",
}

// statusTexts describes the values of admin.RestoredItem.Status.
var statusTexts = map[string]string{
	admin.ItemMissing: "not restored",
	admin.ItemDiffers: "not restored, the cluster has its own",
	admin.ItemFailed:  "cannot be restored",
}

// afterHolds qualifies the advice to repeat an erasure, which would delete what a lost hold has kept.
const afterHolds = ", but only after you have set all legal holds that still apply"

// reportRestore prints the result of a restore, and returns an error if something was not restored.
// With --json it prints only warnings.
func (a *app) reportRestore(m *backup.Manifest, o backup.RestoreOptions, done *backup.Restored) error {
	if !a.JSON {
		a.printRestored(m, o, done)
	}
	if len(m.Lacks) > 0 {
		a.Warn("this backup is incomplete; missing: " + strings.Join(m.Lacks, "; "))
	}
	if m.Restricted {
		a.Warn("this backup lacks the rooms that are not allowed in its region: restore them from their own archive")
	}
	a.warnReplaced(m)
	a.warnOfflineSites(m)
	a.warnSignIns(o, done)
	var problems []string
	if done.Failures > 0 {
		problems = append(problems, cli.PluralIs(done.Failures, "room")+" not restored")
	}
	for _, app := range done.Settings {
		if problem := settingsProblem(app); problem != "" {
			problems = append(problems, problem)
		}
	}
	if len(done.Unknown) > 0 {
		problems = append(problems, "cannot read all later backups; repeat any user erasures and key deletions made since this backup (edge-node users erase)"+afterHolds)
	}
	if err := a.reportRestoredFiles(m, done.Files); err != nil {
		problems = append(problems, err.Error())
	}
	if len(problems) == 0 {
		return nil
	}
	return errors.New(strings.Join(problems, "; "))
}

// settingsProblem summarizes the items of an app that were not restored. By asking for a merge, the
// operator has accepted that the cluster's values win.
func settingsProblem(app admin.RestoredApp) string {
	count, hint := 0, ""
	for _, item := range app.Items {
		switch {
		case item.Status == admin.ItemMissing:
			count, hint = count+1, " (--merge-settings adds what the app lacks)"
		case item.Status == admin.ItemFailed, item.Status == admin.ItemDiffers && app.Action != admin.AppMerged:
			count++
		}
	}
	if count == 0 {
		return ""
	}
	return fmt.Sprintf("app %s: %s not restored%s", cli.Printable(app.App), cli.PluralIs(count, "setting"), hint)
}

func (a *app) printRestored(m *backup.Manifest, o backup.RestoreOptions, done *backup.Restored) {
	verb := "restored"
	if o.DryRun {
		verb = "dry run, nothing is changed; to be restored"
	}
	fmt.Fprintf(a.Stdout, "%s from backup %s: %s, %s\n", verb, m.Name, cli.Plural(done.Rooms, "room"), cli.Plural(int(done.Events), "event"))
	if done.Present > 0 {
		fmt.Fprintf(a.Stdout, "already present, not changed: %s\n", cli.Plural(done.Present, "room"))
	}
	for _, app := range done.Settings {
		fmt.Fprintf(a.Stdout, "app %s: %s\n", cli.Printable(app.App), cmp.Or(actionTexts[app.Action], app.Action))
		for _, item := range app.Items {
			line := fmt.Sprintf("  %s: %s %s", cmp.Or(statusTexts[item.Status], item.Status), item.Kind, item.Name)
			if item.Detail != "" {
				line += " (" + item.Detail + ")"
			}
			fmt.Fprintln(a.Stdout, cli.Printable(line))
		}
	}
	a.printRehearsal(done)
	a.printOmitted(o, done)
	a.printHeld(done)
	a.printUndecided(done)
	if n := done.UnfinishedErasures; n > 0 {
		fmt.Fprintf(a.Stdout, "the cluster cannot finish %d erasures; repeat those made since this backup (edge-node users erase)%s\n", n, afterHolds)
	}
	for _, x := range done.Unknown {
		fmt.Fprintf(a.Stdout, "data of erased users may have been restored: %s\n", x)
	}
	for _, x := range done.Failed {
		fmt.Fprintf(a.Stdout, "not restored: %s of app %s: %s\n", cli.Printable(describeRoom(x.Room)), cli.Printable(x.App), x.Why)
	}
	if done.Failures > 0 {
		fmt.Fprintln(a.Stdout, "to read a room that conflicts with the cluster's, restore into a spare cluster with --rehearse; "+
			"edge-node export and import copy it from there")
	}
	fmt.Fprintln(a.Stdout, "not part of any backup: usage counters, room moves, pending sends, and events that webhooks, push, bots or functions had not handled yet")
}

// maxPrintedRooms limits the deleted rooms in a report. --json has more.
const maxPrintedRooms = 50

// printOmitted lists what the restore leaves out on purpose, and how to get it.
func (a *app) printOmitted(o backup.RestoreOptions, done *backup.Restored) {
	shown := done.Deleted[:min(len(done.Deleted), maxPrintedRooms)]
	for _, x := range shown {
		remedy := "it was deleted before the restored time; restore an earlier backup (--at) into a new cluster with"
		if x.Undeletable {
			remedy = "to bring it back, restore into a new cluster with"
		}
		fmt.Fprintf(a.Stdout, "left out: deleted room %s of app %s; %s %s\n",
			cli.Printable(x.Room), cli.Printable(x.App), remedy,
			shellcmd.Format("--undelete %s --app %s --rehearse", x.Room, x.App))
	}
	if more := done.DeletedCount - len(shown); more > 0 {
		fmt.Fprintf(a.Stdout, "left out: %d more deleted rooms; --json lists up to 1,000\n", more)
	}
	if done.ErasedUsers > 0 {
		fmt.Fprintf(a.Stdout, "left out: the data of %s, which no restore brings back\n", cli.Plural(done.ErasedUsers, "erased user"))
	}
	if !o.Until.IsZero() {
		fmt.Fprintf(a.Stdout, "left out: the rooms and events after %s; a later --at includes them\n", o.Until.UTC().Format(time.RFC3339))
	}
	if o.NoFiles {
		fmt.Fprintln(a.Stdout, "left out: all attachments; restore again without --no-files to add them")
	}
	if o.Undelete != "" && !o.DryRun {
		fmt.Fprintln(a.Stdout, "if this cluster stays in use, make its next backup with --full, or a restore leaves the undeleted rooms out again")
	}
}

// printHeld lists the rooms that get a later legal hold, and those in which one has kept an erased user's content.
func (a *app) printHeld(done *backup.Restored) {
	for _, x := range done.LaterHolds {
		fmt.Fprintf(a.Stdout, "legal hold: room %s of app %s gets the hold that was set after the restored time\n",
			cli.Printable(x.Room), cli.Printable(x.App))
	}
	for _, x := range done.Held {
		line := fmt.Sprintf("legal hold: the restore does not erase %s from room %s of app %s", x.User, x.Room, x.App)
		if x.Unprotected {
			line += "; the room is restored without the hold: set it again if it still applies, then repeat the erasure (edge-node users erase)"
		}
		fmt.Fprintln(a.Stdout, cli.Printable(line))
	}
	if more := done.HeldCount - len(done.Held) + done.LaterHoldCount - len(done.LaterHolds); more > 0 {
		fmt.Fprintf(a.Stdout, "legal hold: %d more are not listed\n", more)
	}
}

func (a *app) printUndecided(done *backup.Restored) {
	for _, x := range done.Undecided {
		fmt.Fprintf(a.Stdout, "erased user %s of app %s has data from after the erasure, which is restored: "+
			"unless the ID has a new user, repeat the erasure (edge-node users erase)\n", cli.Printable(x.User), cli.Printable(x.App))
	}
	if more := done.UndecidedCount - len(done.Undecided); more > 0 {
		fmt.Fprintf(a.Stdout, "%d more such users are not listed\n", more)
	}
}

// describeRoom names a room, or the content of an internal one.
func describeRoom(name string) string {
	switch parent, companion := room.CompanionOf(name); {
	case name == room.StoreRoom:
		return "bots, functions, incoming webhooks, push settings and large filters"
	case name == room.KnowledgeRoom:
		return "knowledge bases"
	case companion:
		return "function state in room " + parent
	}
	return "room " + name
}

// warnSignIns says what the restore does to signed-in devices.
func (a *app) warnSignIns(o backup.RestoreOptions, done *backup.Restored) {
	const undone = "sign-outs after the newest backup are undone, so repeat them"
	switch {
	case done.SignIns == 0:
	case !o.KeepSignIns:
		a.Warn(fmt.Sprintf("the restore signs out all devices and invitations (%d): have your users sign in again, or run backup restore with --keep-sign-ins", done.SignIns))
	case o.DryRun:
		a.Warn("devices stay signed in; " + undone)
	default:
		a.Warn(fmt.Sprintf("%d of %d devices and invitations stay signed in; %s", done.KeptSignIns, done.SignIns, undone))
	}
}

func (a *app) warnReplaced(m *backup.Manifest) {
	for _, name := range m.Replaced {
		a.Warn(fmt.Sprintf("app %s is a new app with an old name: the earlier one can be restored only from backups before %s", cli.Printable(name), m.Name))
	}
}
