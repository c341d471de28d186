package mesh_test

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
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// reusedID belongs to an erased user, and then to a new one.
const reusedID = "0b8f6c1e-52d4-4a7b-9c35-e1d27f40a6b9"

func (w *homesWorld) expectContents(name string, want ...string) {
	w.t.Helper()
	w.expect(fmt.Sprintf("%s %q", name, want), func() string {
		id := room.ID{App: "demo", Room: name}
		if _, err := w.first().parts.Router.Read(w.soon(), id, &wire.History{Linearizable: true}, 0); err != nil {
			return err.Error() // the first read of an erased inbox removes its redirect
		}
		return fmt.Sprintf("%s %q", name, w.first().ContentsOf(w.t, id))
	})
}

func (w *homesWorld) lastErasureRecord() (kind string) {
	page, _ := w.first().parts.Router.Read(w.soon(), room.ID{App: "demo", Room: room.ErasedRoom}, &wire.History{Linearizable: true}, wire.PageBytes)
	for _, e := range page.GetEvents() {
		r, _ := erasurelog.Parse(new(e.Room()))
		kind = string(r.Kind)
	}
	return kind
}

func (w *homesWorld) eraseDuringCut() {
	w.t.Helper()
	w.cutSite("plant")
	time.Sleep(20 * time.Second)
	if report, err := erase.Said(w.t.Context(), operating{w.world}, "demo", reusedID); err == nil || !report.Continues {
		w.t.Fatalf("erasing during a cut: %+v, %v", report, err)
	}
	time.Sleep(2 * time.Second)
}

// answerAsSDKBot streams a reply as the bots of the SDKs do.
func (w *homesWorld) answerAsSDKBot(bot *client.Client, name string, question uint64, text string) {
	w.t.Helper()
	stream, err := bot.OpenStream(w.soon(), client.Message{Room: name, ID: fmt.Sprint("answer-", question), Detail: &client.Detail{ReplyTo: question}})
	ok(w.t, err)
	_, err = stream.Write([]byte(text))
	ok(w.t, err)
	ok(w.t, stream.Close())
}

// The erased user goes on writing at the offline site, a new user with that ID writes on both
// sides, and both nodes lose power before the site returns.
func TestErasureFinishesAfterCut(t *testing.T) {
	withHomesWorld(t, func(w *world) { w.sync = true }, func(t *testing.T, w *homesWorld) {
		const line = "plant/line"
		w.setHome("plant", reusedID, "ola")
		w.awaitHome(reusedID, "plant")
		old, ola := w.signIn(viaBox, edge.Claims{User: reusedID}), w.signIn(viaBox, edge.Claims{User: "ola"})
		w.group("plant/team", old, ola)
		w.rename(old, "Erasable")
		first := w.say(old, line, "Erasable")
		w.say(old, "lobby", "Erasable")
		say(t, old, client.Later(reusedID, client.Message{Room: line, Content: "Erasable, scheduled"}, time.Now().Add(70*time.Second)))
		w.eraseDuringCut()

		w.acked(old.Room(line).React(w.soon(), w.say(ola, line, "ola"), "Erasable"))
		say(t, ola, client.Forwarding(line, first, "plant/team"))
		w.answerAsSDKBot(ola, line, w.say(old, line, "Erasable, late"), "Erasable, answered")
		w.group("plant/late", old, ola)
		say(t, old, client.Message{Room: "lobby", Content: "Erasable, accepted", Level: client.LevelAccepted})
		ok(t, old.Close())
		time.Sleep(40 * time.Second)
		near, far := w.signIn(viaBox, edge.Claims{User: reusedID}), w.signIn(viaCloud, edge.Claims{User: reusedID})
		w.say(near, line, "new at the site")
		w.say(far, "lobby", "new in the cloud")
		say(t, near, client.Message{Room: "lobby", Content: "new, accepted", Level: client.LevelAccepted})
		w.rename(far, "Successor")
		closeAll(near, far)
		time.Sleep(2 * time.Second)
		w.powerCycle(viaBox)
		w.powerCycle(viaCloud)
		time.Sleep(10 * time.Second)
		w.net.Heal()

		w.expect(string(erasurelog.Finished), w.lastErasureRecord)
		w.expectContents(line, "ola", "new at the site")
		w.expectContents("lobby", "new in the cloud", "new, accepted")
		w.expectName(ola, reusedID, "Successor")
		for _, name := range []string{"plant/team", "plant/late"} {
			w.expect("1: ola owner", func() string { return people(t, ola, name) })
		}
		for _, name := range []string{line, "plant/team"} {
			for _, e := range w.events(ola, name) {
				if text := fmt.Sprint(e.Content, e.Detail); strings.Contains(text, "Erasable") {
					t.Errorf("%s still has %s", name, text)
				}
			}
		}
	})
}

// A send that has waited for only a moment is committed before the site learns of the erasure.
func TestErasureFollowsSendIntoCloud(t *testing.T) {
	withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
		w.awaitHome(reusedID, "")
		old := w.signIn(viaBox, edge.Claims{User: reusedID})
		w.say(old, "lobby", "before")
		w.eraseDuringCut()
		w.say(w.signIn(viaCloud, edge.Claims{User: reusedID}), "lobby", "new")
		say(t, old, client.Message{Room: "lobby", Content: "after", Level: client.LevelAccepted})
		w.net.Heal()
		w.expect(string(erasurelog.Finished), w.lastErasureRecord)
		w.expectContents("lobby", "new")
	})
}

func TestErasureFinishesAtLimitedSite(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &homesWorld{world: newWorld(t, "fra")}
		defer w.close()
		w.survive = geo.SurviveNode
		w.start("fra-1")
		w.addLimitedSite("plant")
		w.setHome("plant", "ola", reusedID)
		w.awaitHome(reusedID, "plant")
		w.key = w.keyAt(viaBox)
		ola := w.signIn(viaBox, edge.Claims{User: "ola"})
		old := w.signIn(viaBox, edge.Claims{User: reusedID})
		w.rename(old, "Erasable")
		w.say(old, "plant/line", "before")
		w.say(old, "lobby", "before")
		w.eraseDuringCut()
		w.say(old, "plant/line", "after")
		w.say(ola, "plant/line", "ola")
		say(t, old, client.Message{Room: "lobby", Content: "just before the end of the cut", Level: client.LevelAccepted})
		w.net.Heal()
		w.expect(string(erasurelog.Finished), w.lastErasureRecord)
		w.expectContents("plant/line", "ola")
		w.expectContents("lobby")
		w.expectContents(room.InboxID(reusedID))
	})
}

func TestErasureFinishesAfterRestore(t *testing.T) {
	t.Parallel()
	archive, next := backup.Open(blob.Folder(t.TempDir()), nil), backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := &homesWorld{world: newWorld(t, "iad")}
		defer w.close()
		w.survive = geo.SurviveNone
		w.start("iad-1")
		time.Sleep(15 * time.Second)
		old, ola := w.signIn(0, edge.Claims{User: reusedID}), w.signIn(0, edge.Claims{User: "ola"})
		w.group("team", ola, old)
		question := w.say(old, "team", "question")
		w.answerAsSDKBot(ola, "team", question, "answer")
		say(t, ola, client.Message{Room: "team", Kind: client.KindPin, Detail: &client.Detail{Target: question}})
		w.say(old, "team", "unread")
		closeAll(old, ola)
		before := w.mustBackUp(archive)
		report, err := erase.Said(t.Context(), operating{w.world}, "demo", reusedID)
		if err != nil || report.Continues || w.lastErasureRecord() != string(erasurelog.Finished) {
			t.Errorf("a complete erasure is left open: %+v, %v", report, err)
		}
		w.mustBackUp(archive)
		restore := func(from *backup.Archive, m *backup.Manifest) {
			w.replace()
			time.Sleep(15 * time.Second)
			w.mustRestore(from, m, backup.RestoreOptions{})
			w.expect(string(erasurelog.Finished), w.lastErasureRecord)
		}
		restore(archive, before)
		w.expectContents("team")
		successor, ola := w.signIn(0, edge.Claims{User: reusedID}), w.signIn(0, edge.Claims{User: "ola"})
		w.expectList(ola, "team=0")
		list, err := operateOn(w.world, "iad-1", admin.Erasures, admin.ErasuresArgs{App: "demo"})
		if want := []admin.ErasedUser{{Seq: 1, User: reusedID, TS: report.Noted}}; err != nil || !slices.Equal(list, want) {
			t.Errorf("the new cluster lists %+v, %v; want %+v", list, err, want)
		}

		// The new user loses nothing when the erasure is applied again, nor in a later restore.
		direct := client.DirectRoom("ola", reusedID)
		w.acked(ola.Room("team").Invite(w.soon(), reusedID))
		w.acked(successor.Room("team").Join(w.soon()))
		w.answerAsSDKBot(ola, "team", w.say(successor, "team", "new"), "new answer")
		w.say(successor, direct, "new")
		w.rename(successor, "Successor")
		closeAll(successor, ola)
		w.mustRestore(archive, before, backup.RestoreOptions{})
		w.expect(string(erasurelog.Finished), w.lastErasureRecord)
		restore(next, w.mustBackUp(next))
		successor = w.signIn(0, edge.Claims{User: reusedID})
		w.say(successor, "team", "still a member")
		w.expectContents("team", "new", "new answer", "still a member")
		w.expectName(successor, reusedID, "Successor")
		w.expect("new", func() string { return texts(t, successor, direct) })
	})
}
