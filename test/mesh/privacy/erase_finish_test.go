package privacy_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// reusedID belongs to an erased user, and then to a new one.
const reusedID = "0b8f6c1e-52d4-4a7b-9c35-e1d27f40a6b9"

// admitReusedID holds the last feature level at which a node that knows of an unfinished erasure admits the ID.
func admitReusedID(w *simcluster.World) { w.MaxFeatureLevel = 7 }

func expectContents(w *simcluster.HomesWorld, name string, want ...string) {
	w.T.Helper()
	w.Expect(fmt.Sprintf("%s %q", name, want), func() string {
		id := room.ID{App: "demo", Room: name}
		if _, err := w.First().Parts.Router.Read(w.Soon(), id, &wire.History{Linearizable: true}, 0); err != nil {
			return err.Error() // the first read of an erased inbox removes its redirect
		}
		return fmt.Sprintf("%s %q", name, w.First().ContentsOf(w.T, id))
	})
}

func eraseDuringCut(w *simcluster.HomesWorld) {
	w.T.Helper()
	w.CutSite("plant")
	time.Sleep(20 * time.Second)
	if report, err := erase.Said(w.T.Context(), simcluster.Operating{World: w.World}, "demo", reusedID); err == nil || !report.Continues {
		w.T.Fatalf("erasing during a cut: %+v, %v", report, err)
	}
	time.Sleep(2 * time.Second)
}

// answerAsSDKBot streams a reply as the bots of the SDKs do.
func answerAsSDKBot(w *simcluster.HomesWorld, bot *client.Client, name string, question uint64, text string) {
	w.T.Helper()
	stream, err := bot.OpenStream(w.Soon(), client.Message{Room: name, ID: fmt.Sprint("answer-", question), Detail: &client.Detail{ReplyTo: question}})
	ok(w.T, err)
	_, err = stream.Write([]byte(text))
	ok(w.T, err)
	ok(w.T, stream.Close())
}

// The erased user goes on writing at the offline site, a new user with that ID writes on both
// sides, and both nodes lose power before the site returns.
func TestErasureFinishesAfterCut(t *testing.T) {
	prepare := func(w *simcluster.World) { admitReusedID(w); w.Sync = true }
	simcluster.WithHomesWorld(t, prepare, func(t *testing.T, w *simcluster.HomesWorld) {
		const line = "plant/line"
		w.SetHome("plant", reusedID, "ola")
		w.AwaitHome(reusedID, "plant")
		old, ola := w.SignIn(simcluster.ViaBox, edge.Claims{User: reusedID}), w.SignIn(simcluster.ViaBox, edge.Claims{User: "ola"})
		w.Group("plant/team", old, ola)
		w.Rename(old, "Erasable")
		first := w.Say(old, line, "Erasable")
		w.Say(old, "lobby", "Erasable")
		simcluster.Say(t, old, client.Later(reusedID, client.Message{Room: line, Content: "Erasable, scheduled"}, time.Now().Add(70*time.Second)))
		eraseDuringCut(w)

		w.Acked(old.Room(line).React(w.Soon(), w.Say(ola, line, "ola"), "Erasable"))
		simcluster.Say(t, ola, client.Forwarding(line, first, "plant/team"))
		answerAsSDKBot(w, ola, line, w.Say(old, line, "Erasable, late"), "Erasable, answered")
		w.Group("plant/late", old, ola)
		simcluster.Say(t, old, client.Message{Room: "lobby", Content: "Erasable, accepted", Level: client.LevelAccepted})
		ok(t, old.Close())
		time.Sleep(40 * time.Second)
		near, far := w.SignIn(simcluster.ViaBox, edge.Claims{User: reusedID}), w.SignIn(simcluster.ViaCloud, edge.Claims{User: reusedID})
		w.Say(near, line, "new at the site")
		w.Say(far, "lobby", "new in the cloud")
		simcluster.Say(t, near, client.Message{Room: "lobby", Content: "new, accepted", Level: client.LevelAccepted})
		w.Rename(far, "Successor")
		simcluster.CloseAll(near, far)
		time.Sleep(2 * time.Second)
		w.PowerCycle(simcluster.ViaBox)
		w.PowerCycle(simcluster.ViaCloud)
		time.Sleep(10 * time.Second)
		w.Net.Heal()

		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, line, "ola", "new at the site")
		expectContents(w, "lobby", "new in the cloud", "new, accepted")
		w.ExpectName(ola, reusedID, "Successor")
		for _, name := range []string{"plant/team", "plant/late"} {
			w.Expect("1: ola owner", func() string { return people(t, ola, name) })
		}
		for _, name := range []string{line, "plant/team"} {
			for _, e := range w.Events(ola, name) {
				if text := fmt.Sprint(e.Content, e.Detail); strings.Contains(text, "Erasable") {
					t.Errorf("%s still has %s", name, text)
				}
			}
		}
	})
}

// A send that has waited for only a moment is committed before the site learns of the erasure.
func TestErasureFollowsSendIntoCloud(t *testing.T) {
	simcluster.WithHomesWorld(t, admitReusedID, func(t *testing.T, w *simcluster.HomesWorld) {
		w.AwaitHome(reusedID, "")
		old := w.SignIn(simcluster.ViaBox, edge.Claims{User: reusedID})
		w.Say(old, "lobby", "before")
		eraseDuringCut(w)
		w.Say(w.SignIn(simcluster.ViaCloud, edge.Claims{User: reusedID}), "lobby", "new")
		simcluster.Say(t, old, client.Message{Room: "lobby", Content: "after", Level: client.LevelAccepted})
		w.Net.Heal()
		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, "lobby", "new")
	})
}

func TestErasureFinishesAtLimitedSite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "fra")}
		defer w.Close()
		w.Survive = geo.SurviveNode
		w.Start("fra-1")
		w.AddLimitedSite("plant")
		w.SetHome("plant", "ola", reusedID)
		w.AwaitHome(reusedID, "plant")
		w.Key = w.KeyAt(simcluster.ViaBox)
		ola := w.SignIn(simcluster.ViaBox, edge.Claims{User: "ola"})
		old := w.SignIn(simcluster.ViaBox, edge.Claims{User: reusedID})
		w.Rename(old, "Erasable")
		w.Say(old, "plant/line", "before")
		w.Say(old, "lobby", "before")
		eraseDuringCut(w)
		w.Say(old, "plant/line", "after")
		w.Say(ola, "plant/line", "ola")
		simcluster.Say(t, old, client.Message{Room: "lobby", Content: "just before the end of the cut", Level: client.LevelAccepted})
		w.Net.Heal()
		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, "plant/line", "ola")
		expectContents(w, "lobby")
		expectContents(w, room.InboxID(reusedID))
	})
}

func TestErasureFinishesAfterRestore(t *testing.T) {
	t.Parallel()
	archive, next := backup.Open(blob.Folder(t.TempDir()), nil), backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := &simcluster.HomesWorld{World: simcluster.NewWorld(t, "iad")}
		defer w.Close()
		w.Survive = geo.SurviveNone
		w.Start("iad-1")
		time.Sleep(15 * time.Second)
		old, ola := w.SignIn(0, edge.Claims{User: reusedID}), w.SignIn(0, edge.Claims{User: "ola"})
		w.Group("team", ola, old)
		question := w.Say(old, "team", "question")
		answerAsSDKBot(w, ola, "team", question, "answer")
		simcluster.Say(t, ola, client.Message{Room: "team", Kind: client.KindPin, Detail: &client.Detail{Target: question}})
		w.Say(old, "team", "unread")
		simcluster.CloseAll(old, ola)
		before := w.MustBackUp(archive)
		report, err := erase.Said(t.Context(), simcluster.Operating{World: w.World}, "demo", reusedID)
		if err != nil || report.Continues || w.LastErasureRecord() != string(erasurelog.Finished) {
			t.Errorf("a complete erasure is left open: %+v, %v", report, err)
		}
		w.MustBackUp(archive)
		restore := func(from *backup.Archive, m *backup.Manifest) {
			w.Replace()
			time.Sleep(15 * time.Second)
			w.MustRestore(from, m, backup.RestoreOptions{})
			w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		}
		restore(archive, before)
		expectContents(w, "team")
		successor, ola := w.SignIn(0, edge.Claims{User: reusedID}), w.SignIn(0, edge.Claims{User: "ola"})
		w.ExpectList(ola, "team=0")
		list, err := simcluster.OperateOn(w.World, "iad-1", admin.Erasures, admin.ErasuresArgs{App: "demo"})
		if want := []admin.ErasedUser{{Seq: 1, User: reusedID, TS: report.Noted}}; err != nil || !slices.Equal(list, want) {
			t.Errorf("the new cluster lists %+v, %v; want %+v", list, err, want)
		}

		// The new user loses nothing when the erasure is applied again, nor in a later restore.
		direct := client.DirectRoom("ola", reusedID)
		w.Acked(ola.Room("team").Invite(w.Soon(), reusedID))
		w.Acked(successor.Room("team").Join(w.Soon()))
		answerAsSDKBot(w, ola, "team", w.Say(successor, "team", "new"), "new answer")
		w.Say(successor, direct, "new")
		w.Rename(successor, "Successor")
		simcluster.CloseAll(successor, ola)
		w.MustRestore(archive, before, backup.RestoreOptions{})
		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		restore(next, w.MustBackUp(next))
		successor = w.SignIn(0, edge.Claims{User: reusedID})
		w.Say(successor, "team", "still a member")
		expectContents(w, "team", "new", "new answer", "still a member")
		w.ExpectName(successor, reusedID, "Successor")
		w.Expect("new", func() string { return simcluster.Texts(t, successor, direct) })
	})
}
