package mesh_test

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
	"github.com/starling-im/starling/wire"
)

const (
	trollID       = "7d1f0c52-9b3e-4a67-8c15-e2f4a6b8d093"
	suspendedText = "the user is suspended from this app"
)

func (w *world) setSuspended(user string, suspended bool) {
	w.t.Helper()
	_, err := operateOn(w, w.peers[0].ID, admin.SuspendUser, admin.SuspendUserArgs{App: "demo", User: user, Undo: !suspended})
	ok(w.t, err)
}

// expectSuspended tries a new token at a node.
func (w *world) expectSuspended(when string, node int, user string, suspended bool) {
	w.t.Helper()
	want := map[bool]int{true: http.StatusForbidden, false: http.StatusOK}[suspended]
	if got := w.statusFor(w.key, edge.Claims{User: user}, node, "ListRooms", "{}"); got != want {
		w.t.Errorf("%s: %s gets status %d at %s, want %d", when, user, got, w.peers[node].ID, want)
	}
}

func TestSuspensionEndsAllAccess(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *world, _ *words) {
		troll, api := w.dial(trollID, 0), w.backend(w.key, server, 0)
		defer troll.Close()
		say(t, troll, client.Message{Room: "lobby", Content: "first"})
		file, _ := w.send(troll, "lobby", "x", []byte("text"))
		urls := w.fileURLs(troll, file.ID)
		say(t, troll, client.Later(trollID, client.Message{Room: "lobby", Content: "scheduled"}, time.Now().Add(10*time.Second)))
		expect := func(method, body, want string) {
			t.Helper()
			if got := api.postJSON(t, method, strings.ReplaceAll(body, "TROLL", trollID)); !strings.Contains(got, want) {
				t.Errorf("%s %.100s: got %s, want %s", method, body, got, want)
			}
		}
		expect("MessageService/ReportMessage", `{"room":"lobby","seq":1,"reason":"x","actAs":"TROLL"}`, "OK")
		expect("ModerationService/SuspendUser", `{"user":"TROLL"}`, `"since"`)
		expect("ModerationService/GetSuspensions", `{"users":["bob","TROLL"]}`, `[{"user":"`+trollID)
		time.Sleep(20 * time.Second)
		if _, err := troll.Publish(t.Context(), client.Message{Room: "lobby", Content: "x"}); err == nil || !strings.Contains(err.Error(), suspendedText) {
			t.Errorf("the open client's send returned %v", err)
		}
		w.expectURLStatus("suspended", 0, http.StatusUnauthorized, urls...)
		expect("MessageService/SendMessage", `{"room":"lobby","content":"x","actAs":"TROLL"}`, suspendedText)
		expect("MessageService/EditMessage", `{"room":"lobby","seq":1,"content":"x","actAs":"TROLL"}`, suspendedText)
		expect("MessageService/CloseReport", `{"reportId":2,"outcome":"none"}`, "OK")
		expect("ProfileService/UpdateProfile", `{"user":"TROLL","name":"Former member"}`, "OK")
		for _, bad := range []string{`{}`, `{"user":"starling/audit"}`, `{"user":"a\n"}`, `{"user":"a","reason":"` + strings.Repeat("x", 1025) + `"}`} {
			expect("ModerationService/SuspendUser", bad, "Bad Request")
		}
		if got := w.statusFor(w.other, edge.Claims{User: trollID}, 0, "ListRooms", "{}"); got != http.StatusOK {
			t.Errorf("the same ID in another app gets status %d", got)
		}
		for method, body := range map[string]string{"SuspendUser": `{"user":"x"}`, "GetSuspensions": "{}", "ListAuditEntries": "{}", "ListRooms": `{"query":"x"}`} {
			if got := w.statusFor(w.key, edge.Claims{User: "bob"}, 0, method, body); got != http.StatusForbidden {
				t.Errorf("a user's %s gets status %d", method, got)
			}
		}
		w.setSuspended(server.User, true) // this must not stop the backend
		expect("MessageService/SendMessage", `{"room":"lobby","content":"x"}`, "OK")

		expect("ModerationService/SuspendUser", `{"user":"TROLL","undo":true}`, "OK")
		w.expectSuspended("lifted", 0, trollID, false)
		time.Sleep(2 * time.Minute)
		if got := api.postJSON(t, "MessageService/ListMessages", `{"room":"lobby"}`); strings.Contains(got, "scheduled") || !strings.Contains(got, "first") {
			t.Errorf("after the suspension, the room has %s", got)
		}
	})
}

func TestSuspensionWithholdsPushes(t *testing.T) {
	inPushWorld(t, onePushNode, nil, func(t *testing.T, w *pushWorld) {
		phone := w.device(trollID, push.FCM)
		w.setSuspended(trollID, true)
		w.tell("alice", trollID, "one")
		_, err := pushCall(w, pushBackend, admin.TestPush, admin.TestPushArgs{User: trollID})
		ok(t, err)
		w.expect("suspended", pushSettles, phone)
		w.setSuspended(trollID, false)
		w.tell("alice", trollID, "two")
		w.expect("lifted", pushSettles, phone, "alice: two (2)")
	})
}

func TestSuspensionReachesSites(t *testing.T) {
	withPlantBox(t, func(t *testing.T, w *stateWorld) {
		shop := w.addLimitedSite("shop")
		ola, troll := w.sessionAtBox(w.key, "ola"), w.sessionAtBox(w.key, trollID)
		_, err := operateOn(w.world, plantBox, admin.SuspendUser, admin.SuspendUserArgs{App: "demo", User: trollID})
		ok(t, err)
		w.expectSuspended("suspended at the site", 0, trollID, true)
		_, err = operateOn(w.world, shop, admin.SuspendUser, admin.SuspendUserArgs{App: "demo", User: trollID, Undo: true})
		w.cutSite("plant")
		time.Sleep(20 * time.Second)
		if wire.Code(err) != wire.CodeForbidden || !w.nodes[shop].node.Directory().Suspended("demo", trollID) {
			t.Errorf("the limited site lacks the suspension, or could lift it: %v", err)
		}
		w.expectSuspended("offline", 1, trollID, true)
		w.expectSendAtBox("a suspended user", troll, false)
		w.setSuspended("ola", true)
		w.expectSendAtBox("a user who was suspended during the cut", ola, true)
		w.net.Heal()
		time.Sleep(30 * time.Second)
		if _, err := ola.History(t.Context(), "plant/line", 0, 1); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("after the cut, a read of the open session returned %v", err)
		}
	})
}

// Restoring an older backup neither undoes nor repeats a suspension.
func TestSuspensionOutlastsRestore(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *world, _ *words) {
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		w.setSuspended("ola", true)
		older := w.mustBackUp(archive)
		w.setSuspended("ola", false)
		w.setSuspended(trollID, true)
		w.mustBackUp(archive)
		w.replace()
		time.Sleep(15 * time.Second)
		w.mustRestore(archive, older, backup.RestoreOptions{})
		w.stopAll()
		w.startAll()
		w.expectSuspended("restored", 0, "ola", false)
		w.expectSuspended("restored", 0, trollID, true)
	})
}
