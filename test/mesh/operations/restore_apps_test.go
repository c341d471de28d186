package operations_test

import (
	"crypto/rand"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// withArchive runs a test on one node, which is held at feature level 2 if held is set.
func withArchive(t *testing.T, held bool, test func(*testing.T, *simcluster.FunctionWorld, *backup.Archive)) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareFunctionWorld(t, "fra")
		if w.Survive = geo.SurviveNone; held {
			w.MaxFeatureLevel = 2
		}
		w.StartAll()
		defer w.Close()
		test(t, w, archive)
	})
}

func expectRestore(w *simcluster.World, archive *backup.Archive, m *backup.Manifest, o backup.RestoreOptions, want string) {
	w.T.Helper()
	if got := w.MustRestore(archive, m, o); got != want {
		w.T.Errorf("the restore reports %q, want %q", got, want)
	}
}

// sayOnce sends a message as alice, in a session of its own.
func sayOnce(w *simcluster.World, key edge.Key, room, text string) {
	alice := w.DialOf(key, "alice", 0)
	defer alice.Close()
	w.Say(alice, room, text, 1)
}

func expectRoomTexts(w *simcluster.World, key edge.Key, room string, want ...string) {
	w.T.Helper()
	bob := w.DialOf(key, "bob", 0)
	defer bob.Close()
	if got, _ := w.History(bob, room); !slices.Equal(got, want) {
		w.T.Errorf("%s has %q, want %q", room, got, want)
	}
}

func TestRestoreIntoUsedApp(t *testing.T) {
	t.Parallel()
	withArchive(t, false, func(t *testing.T, w *simcluster.FunctionWorld, archive *backup.Archive) {
		indexer := w.AddKey("demo", "indexer")
		ok(t, w.First().Change(t.Context(), "keep", directory.Change{SetApp: directory.AppSettings{App: "demo", Settings: directory.Settings{KeepMessages: 9, EditS: 9}}}))
		sayOnce(w.BotWorld.World, w.Key, "lobby", "old")
		m := w.MustBackUp(archive)
		sayOnce(w.BotWorld.World, w.Key, "taken", "old")
		conflicting := w.MustBackUp(archive)
		old := w.RepeatSetup()
		version := w.First().Directory().Version()
		expectRestore(w.BotWorld.World, archive, m, backup.RestoreOptions{DryRun: true}, "demo adopted")
		sayOnce(w.BotWorld.World, w.Key, "taken", "new")

		const kept = "demo kept; note identity demo; missing key demo-1; missing key indexer; " +
			"differs setting keep_messages; missing setting edit_s"
		expectRestore(w.BotWorld.World, archive, m, backup.RestoreOptions{DryRun: true}, kept)
		done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, conflicting, backup.RestoreOptions{DryRun: true, MergeSettings: true})
		if err != nil || done.Rooms != 1 || done.Failures != 1 || done.Failed[0].Room != "taken" || w.First().Directory().Version() != version {
			t.Errorf("a dry run = %+v, %v; the directory went from version %d to %d", done, err, version, w.First().Directory().Version())
		}
		expectRoomTexts(w.BotWorld.World, w.Key, "lobby")

		expectRestore(w.BotWorld.World, archive, m, backup.RestoreOptions{}, kept)
		expectRoomTexts(w.BotWorld.World, w.Key, "lobby", "old 1")
		w.ExpectKeys(false, old, indexer)
		expectRestore(w.BotWorld.World, archive, m, backup.RestoreOptions{MergeSettings: true}, strings.NewReplacer("kept", "merged", "missing", "merged").Replace(kept))
		w.ExpectKeys(true, old, indexer, w.Key)
		expectRestore(w.BotWorld.World, archive, m, backup.RestoreOptions{}, "demo kept; differs setting keep_messages")
	})
}

// At level 2 only the directory's log knows of the deletion, and a key has one secret.
func TestRestoreRevivesNoKey(t *testing.T) {
	t.Parallel()
	for _, held := range []bool{false, true} {
		withArchive(t, held, func(t *testing.T, w *simcluster.FunctionWorld, archive *backup.Archive) {
			retired, indexer := w.AddKey("demo", "retired"), w.AddKey("demo", "indexer")
			sayOnce(w.BotWorld.World, w.Key, "lobby", "old")
			m := w.MustBackUp(archive)
			if (m.Format == 1) != held {
				t.Errorf("held = %t: the backup has format %d", held, m.Format)
			}
			w.ConsoleOperate("apps.keys.delete", rand.Text(), "demo", "retired")
			expectRestore(w.BotWorld.World, archive, m, backup.RestoreOptions{MergeSettings: true}, "demo merged; note key retired")
			w.ExpectKeys(false, retired)
			w.MustBackUp(archive)

			old := w.RepeatSetup()
			w.MustBackUp(archive) // the keys that this one lacks were not deleted
			want := map[bool]string{false: "demo adopted; note key retired", true: "demo adopted; failed key demo-1; note key retired"}
			expectRestore(w.BotWorld.World, archive, m, backup.RestoreOptions{}, want[held])
			w.ExpectKeys(false, retired)
			w.ExpectKeys(true, indexer, w.Key)
			w.ExpectKeys(!held, old)
		})
	}
}

func TestBackupKeepsAppsOfOneNameApart(t *testing.T) {
	t.Parallel()
	for _, held := range []bool{false, true} {
		withArchive(t, held, func(t *testing.T, w *simcluster.FunctionWorld, archive *backup.Archive) {
			sayOnce(w.BotWorld.World, w.Key, "lobby", "old")
			sayOnce(w.BotWorld.World, w.Key, "board", "old")
			w.MustBackUp(archive)
			_, err := w.DeleteDemo()
			ok(t, err)
			before := w.MustBackUp(archive)
			expectRestore(w.BotWorld.World, archive, before, backup.RestoreOptions{}, "demo skipped")
			ok(t, w.CreateSuccessor())
			o := backup.RestoreOptions{App: "demo", MergeSettings: true}
			if _, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, before, o); err == nil || !strings.Contains(err.Error(), "--into-new-app") {
				t.Errorf("restoring into the successor: %v", err)
			}
			o.IntoNewApp, o.DryRun = true, true
			if got := w.MustRestore(archive, before, o); !strings.Contains(got, "note identity") {
				t.Errorf("with consent, the restore reports %q", got)
			}
			sayOnce(w.BotWorld.World, simcluster.SuccessorKey, "lobby", "new")
			after := w.MustBackUp(archive)
			if harms, err := archive.Verify(t.Context(), after, nil); err != nil || len(harms) > 0 || after.Rooms != 1 || len(after.Replaced) != 1 {
				t.Errorf("Verify = %v, %v for %+v", harms, err, after)
			}
			successor, _ := w.First().Directory().App("demo")
			_, err = erase.User(t.Context(), simcluster.Operating{World: w.World}, "demo", "alice") // another person than the old app's
			ok(t, err)
			w.MustBackUp(archive)

			w.RepeatSetup()
			w.MustRestore(archive, after, backup.RestoreOptions{})
			expectRoomTexts(w.BotWorld.World, w.Key, "board")
			expectRoomTexts(w.BotWorld.World, w.Key, "lobby", "")
			if app, _ := w.First().Directory().App("demo"); app.ID != successor.ID || (app.ID == "") != held {
				t.Errorf("the app has the ID %q, want %q", app.ID, successor.ID)
			}
			w.RepeatSetup()
			w.MustRestore(archive, before, backup.RestoreOptions{App: "demo"})
			expectRoomTexts(w.BotWorld.World, w.Key, "lobby", "old 1")
		})
	}
}

const pausedFunction = `
export const schedule = [{ cron: '*/2 * * * *', room: 'ticks' }]
export async function onSchedule(tick, ctx) { await ctx.send('tick') }
export async function onMessage(message, ctx) { if (message.content === 'ping') await ctx.send('pong') }
export function onCall() {}`

func TestInterruptedRestorePausesApp(t *testing.T) {
	t.Parallel()
	withArchive(t, false, func(t *testing.T, w *simcluster.FunctionWorld, archive *backup.Archive) {
		w.PutBot(admin.Bot{Name: "helper"})
		w.Deploy("echo", pausedFunction)
		alice := w.User("alice", 0)
		w.Say(alice, "lobby", "old", 1)
		m := w.MustBackUp(archive)
		for way, end := range map[string]func(){
			"finish":  func() { w.MustRestore(archive, m, backup.RestoreOptions{}) },
			"abandon": func() { w.ConsoleOperate(admin.EndRestore.Name, "demo") },
		} {
			if _, err := archive.Restore(t.Context(), interrupting{simcluster.Operated{TestNode: w.First()}, "lobby"}, m, backup.RestoreOptions{}); err == nil {
				t.Fatal("the restore was not interrupted")
			}
			w.Post(alice, client.Message{Room: way + "/bot", Content: "@helper hello"})
			w.Post(alice, client.Message{Room: way + "/function", Content: "ping"})
			w.Post(alice, client.Later("alice", client.Message{Room: "lobby", Content: way}, time.Now().Add(5*time.Second)))
			heads := map[string]int{}
			for _, room := range []string{way + "/bot", way + "/function", "lobby", "ticks"} {
				heads[room] = len(w.Events(alice, room))
			}
			expectActive := func(want bool) {
				for room, head := range heads {
					if active := len(w.Events(alice, room)) > head; active != want {
						t.Errorf("%s: %s has new events = %t, want %t", way, room, active, want)
					}
				}
				_, err := admin.CallFunction.Call(t.Context(), w.ServerOf("demo"), admin.CallFunctionArgs{Room: "lobby", Name: "echo", ID: rand.Text()})
				reported := slices.ContainsFunc(w.Diagnose("fra-1").Findings, func(f admin.Finding) bool { return f.Code == "restore_unfinished" })
				if lacks := w.MustBackUp(archive).Lacks; (wire.Code(err) == wire.CodeUnavailable) == want || reported == want || (len(lacks) > 0) == want {
					t.Errorf("%s, active = %t: a call returns %v, doctor reports it = %t, and a backup lacks %q", way, want, err, reported, lacks)
				}
			}
			w.Kill("fra-1", 0)
			w.Start("fra-1")
			time.Sleep(150 * time.Second)
			expectActive(false)
			end()
			time.Sleep(10 * time.Second)
			expectActive(true)
		}
	})
}

func TestBackupWithoutLeader(t *testing.T) {
	t.Parallel()
	archive, fresh := backup.Open(blob.Folder(t.TempDir()), nil), backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra")
		w.Survive = geo.SurviveNode
		w.StartAll()
		defer w.StopAll()
		alice := w.Dial("alice", 1)
		defer alice.Close()
		w.Say(alice, "lobby", "everywhere", 3)
		time.Sleep(time.Second)
		w.CutOffNode("fra-1")
		cut := time.Now()
		w.Say(alice, "lobby", "with the majority", 2)
		_, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.Nodes["fra-2"].Node}, backup.CreateOptions{})
		ok(t, err)
		time.Sleep(time.Minute)

		// The replica of the cut-off node is better than nothing, but does not replace newer events.
		for a, events := range map[*backup.Archive]uint64{fresh: 3, archive: 5} {
			m := w.MustBackUp(a)
			if m.Events != events || len(m.Stale) != 1 || m.Stale[0].Node != "fra-1" || cut.Sub(m.Stale[0].LastChange).Abs() > 2*time.Second || !strings.Contains(m.Lacks[0], "s old") {
				t.Errorf("got %d events from %+v, lacking %q; want %d", m.Events, m.Stale, m.Lacks, events)
			}
			if harms, err := a.Verify(t.Context(), m, nil); err != nil || len(harms) > 0 {
				t.Errorf("Verify = %v, %v", harms, err)
			}
		}
	})
}

func TestAdoptionNeedsEveryDirectoryReplica(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.StartAll()
		defer w.StopAll()
		args := admin.RestoreAppArgs{Mode: admin.RestoreApply, Backup: "b", App: directory.App{Name: "demo", ID: "archived", Homes: []string{"fra"}}}
		w.Stop("sin-1")
		time.Sleep(10 * time.Second)
		if got, err := admin.RestoreApp.Call(t.Context(), simcluster.Operating{World: w}, args); wire.Code(err) != wire.CodeConflict {
			t.Errorf("with sin-1 of %q offline: got %+v, %v, want conflict", w.First().VotersOf(0), got, err)
		}
		w.Start("sin-1")
		time.Sleep(10 * time.Second)
		if got, err := admin.RestoreApp.Call(t.Context(), simcluster.Operating{World: w}, args); err != nil || got.Action != admin.AppAdopted {
			t.Errorf("with all nodes online: got %+v, %v", got, err)
		}
	})
}
