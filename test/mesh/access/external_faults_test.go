package access_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/core/revocations/entry"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

func createChannels(t *testing.T, owner *client.Client, names ...string) {
	for _, name := range names {
		simcluster.Say(t, owner, client.Message{Room: name, Kind: client.KindCreate, Access: client.AccessMembers})
	}
}

// The backup is older than a mark, a taken channel and an erasure.
func TestExternalUsersAfterErasureAndRestore(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		const rooms = "finance launch website"
		bob := w.Dial("bob", 0)
		createChannels(t, bob, strings.Fields(rooms)...)
		simcluster.CloseAll(bob)
		setExternal(w, "vendor", giving("launch", "website"))
		setExternal(w, "erased", giving("website"))
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		older := w.MustBackUp(archive)

		setExternal(w, "vendor", taking("launch"))
		setExternal(w, "bob", giving("website"))
		simcluster.EraseUser(t, simcluster.Operating{World: w}, "erased")
		stored, _, err := w.First().Store().Get("demo", "external-users")
		if err != nil || strings.Contains(string(stored), "erased") {
			t.Errorf("the erased user is still stored: %s, %v", stored, err)
		}
		time.Sleep(time.Minute)
		returning := w.Dial("erased", 0)
		expectReads(t, returning, rooms, "")
		simcluster.CloseAll(returning)
		w.MustBackUp(archive)
		w.RepeatSetup()
		w.MustRestore(archive, older, backup.RestoreOptions{})
		time.Sleep(time.Minute)
		for user, want := range map[string]string{"vendor": "website", "bob": "", "erased": ""} {
			expectReads(t, w.DialForTest(user, 0), rooms, want)
		}
		if list, _, err := w.DialForTest("bob", 0).Conversations(t.Context(), 0); err != nil || len(list) > 0 {
			t.Errorf("the restored memberships of an external user are listed: %+v, %v", list, err)
		}
		setExternal(w, "erased", giving("launch"))
		expectReads(t, w.DialForTest("erased", 0), rooms, "launch")
		setExternal(w, "erased", promoting)
		expectReads(t, w.DialForTest("erased", 0), rooms, rooms)
	})
}

// A restore can leave an external user in rooms that they were not given.
func TestMembershipAloneNotifiesNoExternalUser(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone, control := w.Device("vendor", push.FCM), w.Device("cy", push.FCM)
		w.SetUpMissedMail(2 * time.Second)
		w.VerifyEmails("vendor", "cy")
		w.As("bob", client.Message{Room: "finance", Kind: client.KindCreate, Access: client.AccessMembers})
		w.As("vendor", client.Message{Room: "finance", Kind: client.KindJoin})
		w.As("cy", client.Message{Room: "finance", Kind: client.KindJoin})
		mark := entry.Entry{Key: entry.Key{Kind: entry.External, ID: entry.UserID("vendor")}, At: time.Now().UnixMilli()}
		simcluster.OperateFirst(w.World, admin.RestoreRevocationLog, admin.RestoreRevocationLogArgs{
			App: "demo", Entries: entry.Encode([]entry.Entry{mark}),
		})
		both := &client.Detail{Mentions: []string{"vendor", "cy"}}
		w.As("bob", client.Message{Room: "finance", Content: secretWord, Detail: both})
		w.Expect("an external user", simcluster.PushSettles, phone)
		if len(w.Providers.Received(control)) == 0 {
			t.Error("a full member was not notified")
		}
		time.Sleep(time.Minute)
		own, others := w.Mail.To(simcluster.EmailOf("vendor")), w.Mail.To(simcluster.EmailOf("cy"))
		if len(own) > 0 || len(others) != 1 {
			t.Errorf("the external user has %d mails, and the full member %d", len(own), len(others))
		}
		inbox, err := w.Connect("vendor").History(t.Context(), client.InboxRoom("vendor"), 0, 0)
		ok(t, err)
		for _, e := range inbox.Events {
			if c := e.Detail.Conversation; c != nil && c.Last != nil {
				t.Errorf("the inbox has the preview %+v", c.Last)
			}
		}
	})
}

func TestExternalUsersAtAnOfflineSite(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		const rooms = "plant/line plant/office"
		kai := w.SignIn(simcluster.ViaBox, edge.Claims{User: "kai"})
		createChannels(t, kai, strings.Fields(rooms)...)
		setExternal(w.World, "vendor", giving("plant/line"))
		time.Sleep(10 * time.Second)
		w.CutSite("plant")
		time.Sleep(30 * time.Second)
		w.PowerCycle(simcluster.ViaBox)
		vendor := w.SignIn(simcluster.ViaBox, edge.Claims{User: "vendor"})
		expectReads(t, vendor, rooms, "plant/line")

		// The site does not know of this user, but the token of their sign-in says so.
		setExternal(w.World, "newcomer", giving())
		d := w.SignInDesk(simcluster.ViaCloud)
		token := d.Redeems(d.Invitation("newcomer", "")).Token
		w.SignInDesk(simcluster.ViaBox).Calls("503.*rights", token, "ListMessages", `{"room":"plant/office"}`)
		got := w.StatusFor(w.Key, edge.Claims{User: "kai"}, simcluster.ViaBox, "ListMessages", `{"room":"plant/office"}`)
		if got != http.StatusOK {
			t.Errorf("a full member gets status %d", got)
		}

		// A moderator's removal holds at once, and reaches the cloud later.
		kai = w.SignIn(simcluster.ViaBox, edge.Claims{User: "kai"})
		simcluster.Say(t, kai, removing(client.KindKick, "plant/line", "vendor"))
		time.Sleep(2 * time.Second)
		expectReads(t, vendor, rooms, "")
		w.Net.Heal()
		time.Sleep(3 * time.Minute)
		expectExternals(w.World, "newcomer[] vendor[]")
		w.SignInDesk(simcluster.ViaBox).Calls("404", token, "ListMessages", `{"room":"plant/office"}`)
	})
}

func TestExternalUserFollowsAMovedChannel(t *testing.T) {
	inConsole(t, []string{"fra", "iad"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		createChannels(t, w.DialForTest("bob", 0), "website", "finance")
		setExternal(w, "vendor", giving("website"))
		time.Sleep(5 * time.Second)
		vendor := w.DialForTest("vendor", 1)
		for _, region := range []string{"iad", "fra"} {
			w.ConsoleOperate("rooms.move", "demo", "website", region)
			time.Sleep(15 * time.Second)
			expectReads(t, vendor, "finance website", "website")
			simcluster.Say(t, vendor, client.Message{Room: client.DirectRoom("bob", "vendor"), Content: region})
		}
		setExternal(w, "vendor", taking("website"))
		time.Sleep(2 * time.Second)
		expectReads(t, vendor, "finance website", "")
	})
}

func TestExternalUsersNeedTheirFeatureLevel(t *testing.T) {
	inOneNodeKeys(t, int(directory.LevelRelease06), func(t *testing.T, w *simcluster.World) {
		args := admin.SetExternalUserArgs{App: "demo", User: "vendor", Change: giving()}
		_, err := simcluster.OperateOn(w, "fra-1", admin.SetExternalUser, args)
		if err == nil || !strings.Contains(wire.AsError(err).Message, "feature level 7") {
			t.Errorf("got %v, want a refusal that names the level", err)
		}
	})
}
