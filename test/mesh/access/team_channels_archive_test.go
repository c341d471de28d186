package access_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func publicChannel(id string) client.Message {
	return client.Message{Room: id, Kind: client.KindCreate, Access: client.AccessMembers}
}

func archiving(id string) client.Message {
	return setting(id, room.SettingArchived, room.ArchivedValue)
}

func reopening(id string) client.Message { return setting(id, room.SettingArchived, "") }

// expectReason sends a message that must be refused for a reason.
func expectReason(t *testing.T, c *client.Client, m client.Message, reason string) {
	t.Helper()
	if _, err := c.Publish(t.Context(), m); err == nil || wire.AsError(err).Reason != reason {
		t.Errorf("%v %q of %s in %s: got %v, want the reason %s", m.Kind, m.Content, c.User(), m.Room, err, reason)
	}
}

func expectArchived(t *testing.T, c *client.Client, id string) {
	t.Helper()
	expectReason(t, c, client.Message{Room: id, Content: "anybody here?"}, wire.ReasonArchived)
}

func TestArchivedChannelIsClosedToPeopleAndWebhooks(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		addAdmin(w, "ann")
		desk, ann, bob := w.SignInDesk(0), w.DialForTest("ann", 0), w.DialForTest("bob", 0)
		simcluster.Say(t, bob, publicChannel("ops"))
		seq := simcluster.Say(t, bob, client.Message{Room: "ops", Content: "the launch notes"})
		hook, err := admin.CreateIncomingWebhook.Call(t.Context(), bob, admin.CreateIncomingWebhookArgs{Room: "ops", Name: "Alerts"})
		ok(t, err)
		later := &client.Detail{Until: time.Now().Add(time.Minute), Conversation: &client.Conversation{Room: "ops"}}
		simcluster.Say(t, bob, client.Message{Room: "inbox/bob", Kind: client.KindLater, Content: "scheduled", Detail: later})
		w.ConsoleOperate("apps.set", "defaults", "demo", "default_rooms=ops,general")

		expectAnswer(t, bob, wire.CodeForbidden, "team.channels.set general archived_for_all true")
		expectAnswer(t, ann, wire.CodeBadRequest, "team.channels.set ops archived_for_all yes")
		expectAnswer(t, ann, "", "team.channels.set ops archived_for_all true")
		expectArchived(t, bob, "ops")
		desk.Posts("410 channel_is_archived", hook.Path, anAlert)
		if _, err := bob.Room("ops").Upload(t.Context(), "a.txt", "text/plain", strings.NewReader("a")); err == nil {
			t.Error("the owner can upload")
		}
		cy := w.DialForTest("cy", 0)
		time.Sleep(2 * time.Minute)
		list := expectAnswer(t, cy, "", "channels")
		if !strings.Contains(list, `"joined":true`) || !strings.Contains(list, `{"room":"ops","members":1,"archived":true}`) {
			t.Errorf("a newcomer must be in general and not in ops, which is marked: %s", list)
		}
		if found, err := cy.Search(t.Context(), client.Search{Query: "launch"}); err != nil || len(found.Hits) != 1 {
			t.Errorf("the search finds %+v, %v", found, err)
		}
		if events := w.Events(cy, "ops"); uint64(len(events)) != seq+1 {
			t.Errorf("something follows the archiving: %+v", events)
		}
		simcluster.Say(t, bob, simcluster.Recalling("ops", seq))

		simcluster.Say(t, bob, reopening("ops"))
		desk.Posts("200 ok", hook.Path, anAlert)
		simcluster.Say(t, bob, client.Message{Room: "ops", Content: "back"})
		time.Sleep(time.Minute)
		if texts := simcluster.Texts(t, cy, "ops"); strings.Contains(texts, "scheduled") {
			t.Errorf("the refused scheduled message came after all: %s", texts)
		}
		page, err := admin.AuditEntries.Call(t.Context(), w.First().Parts.Registry.As(simcluster.PushBackend), admin.AuditEntriesArgs{})
		ok(t, err)
		var audited []string
		for _, e := range page.Entries {
			if e.Fields["room"] == "ops" {
				audited = append(audited, e.By+" "+e.Action)
			}
		}
		if got, want := fmt.Sprint(audited), "[bob ReopenRoom ann ArchiveRoom]"; got != want {
			t.Errorf("the audit log has %s, want %s", got, want)
		}
	})
}

func TestArchivedChannelAfterMoveErasureAndRestore(t *testing.T) {
	inConsole(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		ann, bob := w.Dial("ann", 0), w.Dial("bob", 1)
		for _, m := range []client.Message{publicChannel("ops"), {Room: "ops", Content: "ann's secret"}} {
			simcluster.Say(t, ann, m)
		}
		simcluster.Say(t, bob, client.Message{Room: "ops", Kind: client.KindJoin})
		simcluster.Say(t, ann, archiving("ops"))
		w.MoveDemoRoom("ops", "iad")
		expectArchived(t, bob, "ops")

		simcluster.EraseUser(t, simcluster.Operating{World: w}, "ann")
		expectArchived(t, bob, "ops")
		expectRoom(w, "ops", "archived_for_all=true bob:owner")
		if texts := simcluster.Texts(t, bob, "ops"); strings.Contains(texts, "secret") {
			t.Errorf("the erasure has left %s", texts)
		}

		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		saved := w.MustBackUp(archive)
		simcluster.CloseAll(ann, bob)
		w.RepeatSetup()
		w.MustRestore(archive, saved, backup.RestoreOptions{})
		bob = w.DialForTest("bob", 0)
		expectArchived(t, bob, "ops")
		simcluster.Say(t, bob, client.Message{Room: "ops", Kind: client.KindDelete})
	})
}

func TestArchivingAndACutUplink(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		kai, pia := w.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"}), w.SignIn(simcluster.ViaBox, edge.Claims{User: "pia"})
		simcluster.Say(t, kai, publicChannel("ops"))
		simcluster.Say(t, pia, client.Message{Room: "ops", Kind: client.KindJoin})
		simcluster.Say(t, pia, publicChannel("plant/deck"))
		w.CutSite("plant")
		time.Sleep(30 * time.Second)

		simcluster.Say(t, pia, archiving("plant/deck"))
		expectArchived(t, pia, "plant/deck")
		simcluster.Say(t, kai, archiving("ops"))
		outcome := make(chan error, 1)
		pia.Send(t.Context(), client.Message{Room: "ops", Content: "written offline"}, func(_ client.Ack, err error) { outcome <- err })
		w.Net.Heal()
		if err := <-outcome; err == nil || wire.AsError(err).Reason != wire.ReasonArchived {
			t.Errorf("a message from the time of the cut: %v", err)
		}
	})
}

func TestArchivingNeedsItsFeatureLevel(t *testing.T) {
	inOneNodeKeys(t, int(directory.LevelRelease06), func(t *testing.T, w *simcluster.World) {
		makeTeam(w)
		ann := w.DialForTest("ann", 0)
		simcluster.Say(t, ann, publicChannel("ops"))
		if _, err := ann.Publish(t.Context(), archiving("ops")); err == nil || !strings.Contains(err.Error(), "feature level 7") {
			t.Errorf("got %v, want a refusal that names the level", err)
		}
		simcluster.Say(t, ann, publicChannel("OPS")) // the locks need that level too
	})
}
