package privacy_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

// overlapWorld is a cluster whose far region has returned from a cut. The erasure of a user cannot finish
// there, because the node of a third region is down.
type overlapWorld struct {
	*simcluster.HomesWorld
	far              int
	user, down       string
	ward, team, desk string // desk is not in the far region
	late             uint64 // a message in ward from during the cut
	archive          *backup.Archive
}

func withOverlap(t *testing.T, duringCut func(*overlapWorld), test func(*testing.T, *overlapWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		regions := []string{"fra", "iad", "sin"}
		w := &overlapWorld{HomesWorld: &simcluster.HomesWorld{World: simcluster.NewWorld(t, regions...)}}
		defer w.Close()
		w.Survive, w.archive = geo.SurviveNone, backup.Open(blob.Folder(t.TempDir()), nil)
		w.StartAll()
		w.AwaitProfiles()
		w.SetProfileSetting("recall=0") // the user deletes a message after the cut
		parts := w.First().Parts
		regionOf := func(name string) int {
			group, _ := parts.Cluster.State().Group(parts.Router.LikelyGroup(room.ID{App: "demo", Room: name}))
			return slices.Index(regions, group.Region)
		}
		near := regionOf(room.ErasedRoom)
		for n := 0; n == 0 || w.far == near; n++ { // the user's inbox must be cut off from the erasure log
			w.user = fmt.Sprint("user-", n)
			w.far = regionOf(room.InboxID(w.user))
		}
		third := 3 - near - w.far
		w.down, w.desk = regions[third]+"-1", "~"+regions[near]+"/desk"
		w.ward, w.team = "~"+regions[w.far]+"/ward", "~"+regions[w.far]+"/team"
		old, ola := w.SignIn(w.far, edge.Claims{User: w.user}), w.SignIn(w.far, edge.Claims{User: "ola"})
		w.Say(old, w.ward, "Erasable, before")
		ok(t, old.Close())
		time.Sleep(5 * time.Second)
		host := func(region int) []string { return []string{w.Host(regions[region] + "-1")} }
		w.Net.Cut(host(w.far), append(host(near), host(third)...))
		time.Sleep(20 * time.Second)
		if report, err := erase.Said(t.Context(), viaNode{w.Nodes[regions[near]+"-1"]}, "demo", w.user); !report.Continues {
			t.Fatalf("erasing during a cut: %+v, %v", report, err)
		}
		time.Sleep(time.Second)

		w.writeAsBackend(ola)
		time.Sleep(30 * time.Second)
		duringCut(w)
		w.Kill(w.down, 0)
		w.Net.Heal()
		time.Sleep(time.Minute)
		simcluster.Say(t, ola, client.Forwarding(w.ward, w.late, w.desk))
		expectContents(w.HomesWorld, w.desk, "Erasable, late")
		ok(t, ola.Close())
		test(t, w)
	})
}

// writeAsBackend writes in the user's name without their token, which would tell whose the messages are.
func (w *overlapWorld) writeAsBackend(ola *client.Client) {
	backend := w.SignIn(w.far, edge.Claims{User: "server", ActAs: "*"})
	defer backend.Close()
	send := func(m client.Message) uint64 {
		m.ActAs = w.user
		return simcluster.Say(w.T, backend, m)
	}
	reaction := &client.Detail{Target: w.Say(ola, w.ward, "ola"), Key: "Erasable"}
	send(client.Message{Room: w.ward, Kind: client.KindReact, Detail: reaction})
	w.late = send(client.Message{Room: w.ward, Content: "Erasable, late"})
	answerAsSDKBot(w.HomesWorld, ola, w.ward, w.late, "Erasable, answered")
	w.Group(w.team, ola)
	w.Acked(ola.Room(w.team).Invite(w.Soon(), w.user))
	send(client.Message{Room: w.team, Kind: client.KindJoin})
	send(client.Message{Room: w.team, Content: "Erasable, in the team"})
	send(client.Later(w.user, client.Message{Room: w.ward, Content: "Erasable, scheduled"}, time.Now().Add(simcluster.OneDay)))
}

func (w *overlapWorld) finishErasure() {
	w.T.Helper()
	w.Start(w.down)
	time.Sleep(10 * time.Minute)
	w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
}

func (w *overlapWorld) restore(m *backup.Manifest, o backup.RestoreOptions) *backup.Restored {
	w.T.Helper()
	w.Replace()
	time.Sleep(15 * time.Second)
	done, err := w.archive.Restore(w.T.Context(), simcluster.Operated{TestNode: w.First()}, m, o)
	if err != nil || done.Failures > 0 {
		w.T.Fatalf("Restore = %+v, %v", done, err)
	}
	return done
}

// expectErased checks the rooms at once, and again when the restored cluster has finished the erasure.
func (w *overlapWorld) expectErased() {
	w.T.Helper()
	ola := w.SignIn(w.far, edge.Claims{User: "ola"})
	defer ola.Close()
	for _, name := range []string{w.ward, w.team, w.desk, room.InboxID("ola")} {
		for _, e := range w.Events(ola, name) {
			text, err := json.Marshal(e)
			if ok(w.T, err); strings.Contains(string(text), "Erasable") {
				w.T.Errorf("%s still has %s", name, text)
			}
		}
	}
	w.Expect("1: ola owner", func() string { return people(w.T, ola, w.team) })
	w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
	for name, seq := range map[string]uint64{w.ward: w.late, w.desk: 1} {
		deletes := func(e client.Event) bool {
			return e.Kind == client.KindRecall && e.Detail.Target <= seq && seq <= max(e.Detail.Target, e.Detail.Upto)
		}
		if !slices.ContainsFunc(w.Events(ola, name), deletes) {
			w.T.Errorf("message %d of %s is empty, but not deleted", seq, name)
		}
	}
}

func TestRestoreRepeatsErasureThatFinishedAfterTheBackup(t *testing.T) {
	withOverlap(t, func(*overlapWorld) {}, func(t *testing.T, w *overlapWorld) {
		early, at := w.MustBackUp(w.archive), time.Now()
		w.finishErasure()
		later := w.MustBackUp(w.archive)
		for m, o := range map[*backup.Manifest]backup.RestoreOptions{early: {}, later: {Until: at}} {
			if done := w.restore(m, o); done.UndecidedCount > 0 {
				t.Errorf("the restore reports %v as undecided", done.Undecided)
			}
			expectContents(w.HomesWorld, room.InboxID(w.user))
			w.expectErased()
			expectContents(w.HomesWorld, w.ward, "ola")
		}
	})
}

func TestRestoreKeepsNewUserFromDuringTheCut(t *testing.T) {
	comes := func(w *overlapWorld) {
		successor := w.SignIn(w.far, edge.Claims{User: w.user})
		w.Say(successor, w.ward, "new")
		ok(w.T, successor.Close())
	}
	withOverlap(t, comes, func(t *testing.T, w *overlapWorld) {
		early := w.MustBackUp(w.archive)
		w.finishErasure()
		w.MustBackUp(w.archive)
		w.restore(early, backup.RestoreOptions{})
		w.expectErased()
		expectContents(w.HomesWorld, w.ward, "ola", "new")
	})
}

// The erasure found nothing to delete, so the room's history does not show whose the message was.
func TestRestoreReportsMessageDeletedBeforeTheErasure(t *testing.T) {
	withOverlap(t, func(*overlapWorld) {}, func(t *testing.T, w *overlapWorld) {
		early := w.MustBackUp(w.archive)
		backend := w.SignIn(w.far, edge.Claims{User: "server", ActAs: "*"})
		simcluster.Say(t, backend, client.Message{Room: w.ward, ActAs: w.user, Kind: client.KindRecall, Detail: &client.Detail{Target: w.late}})
		ok(t, backend.Close())
		w.finishErasure()
		w.MustBackUp(w.archive)
		if done := w.restore(early, backup.RestoreOptions{}); done.UndecidedCount != 1 {
			t.Errorf("the restore reports %v as undecided, want %s", done.Undecided, w.user)
		}
	})
}

// The cluster is lost before the erasure finishes.
func TestRestoreReportsErasureWithoutOutcome(t *testing.T) {
	withOverlap(t, func(*overlapWorld) {}, func(t *testing.T, w *overlapWorld) {
		done := w.restore(w.MustBackUp(w.archive), backup.RestoreOptions{})
		if want := []backup.UndecidedUser{{App: "demo", User: w.user}}; !slices.Equal(done.Undecided, want) {
			t.Errorf("the restore reports %v as undecided, want %v", done.Undecided, want)
		}
	})
}
