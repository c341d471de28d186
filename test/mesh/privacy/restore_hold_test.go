package privacy_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

// In each case bob has written in two rooms, of which one gets a hold. The first backup is restored,
// or else the one of the step "chosen".
func TestRestoreKeepsWhatAHoldKept(t *testing.T) {
	for steps, want := range map[string]struct{ kept, unprotected bool }{
		"hold erase backup":                      {kept: true},
		"backup hold erase chosen":               {kept: true},
		"hold backup erase backup":               {kept: true},
		"backup hold erase backup":               {kept: true},
		"backup hold erase full":                 {kept: true},
		"until hold erase backup":                {kept: true},
		"hold erase release backup":              {kept: true, unprotected: true},
		"hold erase backup release erase backup": {},
		"backup hold release erase backup":       {},
		"backup erase hold chosen":               {},
		"backup erase hold erase full":           {},
	} {
		t.Run(steps, func(t *testing.T) {
			archive := backup.Open(blob.Folder(t.TempDir()), nil)
			simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
				time.Sleep(15 * time.Second)
				const original, edited, elsewhere = "Q7ZKX4WM9R", "J3VTB8NC5D", "H6YPF2LG0S"
				seq := simcluster.Say(t, bob, client.Message{Room: "dispute", Content: original})
				simcluster.Say(t, bob, client.Message{Room: "dispute", Kind: client.KindEdit, Content: edited, Detail: &client.Detail{Target: seq}})
				simcluster.Say(t, bob, client.Message{Room: "dispute", Kind: client.KindReact, Detail: &client.Detail{Target: seq, Key: "+1"}})
				file, _ := w.SendLabeled(bob, "dispute", "invoice")
				simcluster.Say(t, bob, client.Message{Room: "lunch", Content: elsewhere})
				simcluster.CloseAll(alice, bob)
				m, options := playHoldSteps(w, archive, steps)

				w.Replace()
				time.Sleep(15 * time.Second)
				var held []backup.HeldContent
				if want.kept {
					held = []backup.HeldContent{{App: "demo", Room: "dispute", User: "bob", Unprotected: want.unprotected}}
				}
				for _, options.DryRun = range []bool{true, false, false} {
					done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, options)
					if err != nil || done.Failures+done.Files.Failures > 0 || !slices.Equal(done.Held, held) {
						t.Fatalf("Restore = %+v, %v; want the held content %+v", done, err, held)
					}
				}
				time.Sleep(3 * time.Minute) // the cluster finishes erasures
				reader := w.Dial("reader", 0)
				defer reader.Close()
				events := w.Events(reader, "dispute")[seq-1:]
				_, err := simcluster.Download(reader, "dispute", file.ID)
				got := []bool{events[0].Content == original, events[1].Content == edited, events[2].Detail.Key == "+1", err == nil}
				if slices.Contains(got, !want.kept) {
					t.Errorf("the message, edit, reaction and file are kept: %v, want %v", got, want.kept)
				}
				if len(w.Found(elsewhere)) > 0 || !want.kept && len(w.Found(original)) > 0 {
					t.Error("erased text is back on a disk")
				}
			})
		})
	}
}

func TestRestoreSetsLaterHolds(t *testing.T) {
	later := []backup.LaterHold{{App: "demo", Room: "dispute"}}
	for steps, want := range map[string][]backup.LaterHold{
		"backup hold backup":              later,
		"backup hold full":                later,
		"until hold backup":               later,
		"backup hold chosen":              nil,
		"backup hold release backup":      nil,
		"hold backup release hold backup": nil,
	} {
		t.Run(steps, func(t *testing.T) {
			archive := backup.Open(blob.Folder(t.TempDir()), nil)
			simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
				time.Sleep(15 * time.Second)
				simcluster.Say(t, bob, client.Message{Room: "dispute", Content: "evidence"})
				simcluster.CloseAll(alice, bob)
				m, options := playHoldSteps(w, archive, steps)
				w.Replace()
				time.Sleep(15 * time.Second)
				done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, options)
				if err != nil || !slices.Equal(done.LaterHolds, want) || done.LaterHoldCount != len(want) {
					t.Errorf("Restore = %+v, %v; want the later holds %v", done, err, want)
				}
			})
		})
	}
}

// The restored message is older than the app's retention, and the restore is interrupted before it sets the hold.
func TestRetentionWaitsForALaterHold(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, alice, bob *client.Client) {
		time.Sleep(15 * time.Second)
		for _, name := range []string{"dispute", "lunch"} {
			simcluster.Say(t, bob, client.Message{Room: name, Content: "evidence"})
		}
		simcluster.CloseAll(alice, bob)
		keep := directory.AppSettings{App: "demo", Settings: directory.Settings{KeepS: 300}}
		w.MustChange(directory.Change{SetApp: keep})
		m, options := playHoldSteps(w, archive, "until hold backup")
		w.Replace()
		time.Sleep(15 * time.Second)
		_, err := archive.Restore(t.Context(), withoutHolds{simcluster.Operated{TestNode: w.First()}}, m, options)
		if err == nil {
			t.Error("the restore succeeds without the hold")
		}
		time.Sleep(30 * time.Minute)
		w.MustRestore(archive, m, options)
		time.Sleep(30 * time.Minute)
		reader := w.Dial("reader", 0)
		defer reader.Close()
		for name, want := range map[string]bool{"dispute": true, "lunch": false} {
			isEvidence := func(e client.Event) bool { return e.Content == "evidence" }
			if got := slices.ContainsFunc(w.Events(reader, name), isEvidence); got != want {
				t.Errorf("%s has its message: %v, want %v", name, got, want)
			}
		}
	})
}

// withoutHolds is a cluster that fails to set a restore's holds.
type withoutHolds struct{ simcluster.Operated }

func (c withoutHolds) Query(ctx context.Context, what string, args ...string) ([]byte, error) {
	if what == admin.RestoreHold.Name {
		return nil, errors.New("interrupted")
	}
	return c.Operated.Query(ctx, what, args...)
}

func TestRestoreLeavesAReleasedHoldReleased(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	simcluster.AtOneNode(t, func(t *testing.T, w *simcluster.World, _, bob *client.Client) {
		time.Sleep(15 * time.Second)
		simcluster.Say(t, bob, client.Message{Room: "dispute", Content: "evidence"})
		m, options := playHoldSteps(w, archive, "backup hold backup release")
		done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, options)
		if events := w.Events(bob, "dispute"); err != nil || done.LaterHoldCount > 0 || len(events) != 3 {
			t.Errorf("Restore = %+v, %v, and the room has %d events", done, err, len(events))
		}
	})
}

// playHoldSteps returns what to restore after the steps.
func playHoldSteps(w *simcluster.World, archive *backup.Archive, steps string) (chosen *backup.Manifest, options backup.RestoreOptions) {
	w.ActAs = "*"
	backend := w.Dial("backend", 0)
	defer backend.Close()
	for step := range strings.FieldsSeq(steps) {
		time.Sleep(2 * time.Second)
		switch step {
		case "hold", "release":
			reason := map[string]string{"hold": "lawsuit"}[step]
			simcluster.Say(w.T, backend, client.Message{Room: "dispute", Kind: client.KindSet, Content: reason, Detail: &client.Detail{Key: room.SettingHold}})
		case "erase":
			simcluster.EraseUser(w.T, simcluster.Operating{World: w}, "bob")
		case "until":
			options.Until = time.Now()
		default:
			m, err := archive.Create(w.T.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{Full: step == "full"})
			ok(w.T, err)
			if chosen == nil || step == "chosen" {
				chosen = m
			}
		}
	}
	return chosen, options
}
