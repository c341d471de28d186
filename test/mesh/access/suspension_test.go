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
	"github.com/starling-im/starling/edge"
	push "github.com/starling-im/starling/internal/feature/push/provider"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// expectSuspended tries a new token at a node.
func expectSuspended(w *simcluster.World, when string, node int, user string, suspended bool) {
	w.T.Helper()
	want := map[bool]int{true: http.StatusForbidden, false: http.StatusOK}[suspended]
	if got := w.StatusFor(w.Key, edge.Claims{User: user}, node, "ListRooms", "{}"); got != want {
		w.T.Errorf("%s: %s gets status %d at %s, want %d", when, user, got, w.Peers[node].ID, want)
	}
}

func TestSuspensionEndsAllAccess(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		troll, api := w.Dial(simcluster.TrollID, 0), w.Backend(w.Key, simcluster.Server, 0)
		defer troll.Close()
		simcluster.Say(t, troll, client.Message{Room: "lobby", Content: "first"})
		file, _ := w.Send(troll, "lobby", "x", []byte("text"))
		urls := w.FileURLs(troll, file.ID)
		simcluster.Say(t, troll, client.Later(simcluster.TrollID, client.Message{Room: "lobby", Content: "scheduled"}, time.Now().Add(10*time.Second)))
		expect := func(method, body, want string) {
			t.Helper()
			if got := api.PostJSON(t, method, strings.ReplaceAll(body, "TROLL", simcluster.TrollID)); !strings.Contains(got, want) {
				t.Errorf("%s %.100s: got %s, want %s", method, body, got, want)
			}
		}
		expect("MessageService/ReportMessage", `{"room":"lobby","seq":1,"reason":"x","actAs":"TROLL"}`, "OK")
		expect("ModerationService/SuspendUser", `{"user":"TROLL"}`, `"since"`)
		expect("ModerationService/GetSuspensions", `{"users":["bob","TROLL"]}`, `[{"user":"`+simcluster.TrollID)
		time.Sleep(20 * time.Second)
		if _, err := troll.Publish(t.Context(), client.Message{Room: "lobby", Content: "x"}); err == nil || !strings.Contains(err.Error(), simcluster.SuspendedText) {
			t.Errorf("the open client's send returned %v", err)
		}
		w.ExpectURLStatus("suspended", 0, http.StatusUnauthorized, urls...)
		expect("MessageService/SendMessage", `{"room":"lobby","content":"x","actAs":"TROLL"}`, simcluster.SuspendedText)
		expect("MessageService/EditMessage", `{"room":"lobby","seq":1,"content":"x","actAs":"TROLL"}`, simcluster.SuspendedText)
		expect("MessageService/CloseReport", `{"reportId":2,"outcome":"none"}`, "OK")
		expect("ProfileService/UpdateProfile", `{"user":"TROLL","name":"Former member"}`, "OK")
		for _, bad := range []string{`{}`, `{"user":"starling/audit"}`, `{"user":"a\n"}`, `{"user":"a","reason":"` + strings.Repeat("x", 1025) + `"}`} {
			expect("ModerationService/SuspendUser", bad, "Bad Request")
		}
		if got := w.StatusFor(w.Other, edge.Claims{User: simcluster.TrollID}, 0, "ListRooms", "{}"); got != http.StatusOK {
			t.Errorf("the same ID in another app gets status %d", got)
		}
		for method, body := range map[string]string{"SuspendUser": `{"user":"x"}`, "GetSuspensions": "{}", "ListAuditEntries": "{}", "ListRooms": `{"query":"x"}`} {
			if got := w.StatusFor(w.Key, edge.Claims{User: "bob"}, 0, method, body); got != http.StatusForbidden {
				t.Errorf("a user's %s gets status %d", method, got)
			}
		}
		w.SetSuspended(simcluster.Server.User, true) // this must not stop the backend
		expect("MessageService/SendMessage", `{"room":"lobby","content":"x"}`, "OK")

		expect("ModerationService/SuspendUser", `{"user":"TROLL","undo":true}`, "OK")
		expectSuspended(w, "lifted", 0, simcluster.TrollID, false)
		time.Sleep(2 * time.Minute)
		if got := api.PostJSON(t, "MessageService/ListMessages", `{"room":"lobby"}`); strings.Contains(got, "scheduled") || !strings.Contains(got, "first") {
			t.Errorf("after the suspension, the room has %s", got)
		}
	})
}

func TestSuspensionWithholdsPushes(t *testing.T) {
	simcluster.InPushWorld(t, simcluster.OnePushNode, nil, func(t *testing.T, w *simcluster.PushWorld) {
		phone := w.Device(simcluster.TrollID, push.FCM)
		w.SetSuspended(simcluster.TrollID, true)
		w.Tell("alice", simcluster.TrollID, "one")
		_, err := simcluster.PushCall(w, simcluster.PushBackend, admin.TestPush, admin.TestPushArgs{User: simcluster.TrollID})
		ok(t, err)
		w.Expect("suspended", simcluster.PushSettles, phone)
		w.SetSuspended(simcluster.TrollID, false)
		w.Tell("alice", simcluster.TrollID, "two")
		w.Expect("lifted", simcluster.PushSettles, phone, "alice: two (2)")
	})
}

func TestSuspensionReachesSites(t *testing.T) {
	simcluster.WithPlantBox(t, func(t *testing.T, w *simcluster.StateWorld) {
		shop := w.AddLimitedSite("shop")
		ola, troll := w.SessionAtBox(w.Key, "ola"), w.SessionAtBox(w.Key, simcluster.TrollID)
		_, err := simcluster.OperateOn(w.World, simcluster.PlantBox, admin.SuspendUser, admin.SuspendUserArgs{App: "demo", User: simcluster.TrollID})
		ok(t, err)
		expectSuspended(w.FunctionWorld.BotWorld.World, "suspended at the site", 0, simcluster.TrollID, true)
		_, err = simcluster.OperateOn(w.World, shop, admin.SuspendUser, admin.SuspendUserArgs{App: "demo", User: simcluster.TrollID, Undo: true})
		w.CutSite("plant")
		time.Sleep(20 * time.Second)
		atShop := w.PeerIndex(shop)
		status := w.StatusFor(w.KeyAt(atShop), edge.Claims{User: simcluster.TrollID, Home: "shop"}, atShop, "ListRooms", "{}")
		if wire.Code(err) != wire.CodeForbidden || status != http.StatusForbidden {
			t.Errorf("the limited site lacks the suspension (status %d), or could lift it: %v", status, err)
		}
		expectSuspended(w.FunctionWorld.BotWorld.World, "offline", 1, simcluster.TrollID, true)
		w.ExpectSendAtBox("a suspended user", troll, false)
		w.SetSuspended("ola", true)
		w.ExpectSendAtBox("a user who was suspended during the cut", ola, true)
		w.Net.Heal()
		time.Sleep(30 * time.Second)
		if _, err := ola.History(t.Context(), "plant/line", 0, 1); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("after the cut, a read of the open session returned %v", err)
		}
	})
}

// Restoring an older backup neither undoes nor repeats a suspension.
func TestSuspensionOutlastsRestore(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		w.SetSuspended("ola", true)
		older := w.MustBackUp(archive)
		w.SetSuspended("ola", false)
		w.SetSuspended(simcluster.TrollID, true)
		w.MustBackUp(archive)
		w.Replace()
		time.Sleep(15 * time.Second)
		w.MustRestore(archive, older, backup.RestoreOptions{})
		w.StopAll()
		w.StartAll()
		expectSuspended(w, "restored", 0, "ola", false)
		expectSuspended(w, "restored", 0, simcluster.TrollID, true)
	})
}
