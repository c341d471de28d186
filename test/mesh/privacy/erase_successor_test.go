package privacy_test

import (
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// namesake is a backend with the erased user's ID. Nobody else can write under it during the erasure.
var namesake = edge.Claims{User: reusedID, ActAs: "*"}

// The site is off during the erasure, and starts offline with a time that is days behind.
func TestErasureAllowsForSlowSiteClock(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		w.AwaitHome(reusedID, "")
		w.Say(w.SignIn(simcluster.ViaBox, edge.Claims{User: reusedID}), "plant/line", "old")
		time.Sleep(70 * time.Second)
		w.Close()
		time.Sleep(2 * simcluster.OneDay)
		w.Start("fra-1")
		w.First().Clock().ConfirmSystem()
		eraseDuringCut(w)
		w.Start(simcluster.PlantBox)
		time.Sleep(10 * time.Second)
		successor := w.SignIn(simcluster.ViaBox, edge.Claims{User: reusedID})
		w.Say(successor, "plant/line", "new")
		simcluster.Say(t, successor, client.Message{Room: "lobby", Content: "new, accepted", Level: client.LevelAccepted})
		if behind := time.Since(w.Nodes[simcluster.PlantBox].Node.Clock().Now()); behind < simcluster.OneDay {
			t.Errorf("the site is only %v behind", behind)
		}
		time.Sleep(10 * time.Second)
		w.Net.Heal()
		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, "plant/line", "new")
		expectContents(w, "lobby", "new, accepted")
	})
}

func TestErasureIgnoresFutureTimeInLog(t *testing.T) {
	simcluster.AtOneNode(t, func(t *testing.T, one *simcluster.World, alice, bob *client.Client) {
		simcluster.CloseAll(alice, bob)
		w := &simcluster.HomesWorld{World: one}
		defer w.Close()
		time.Sleep(15 * time.Second)
		setTime := func(ahead time.Duration) {
			w.SetClock("iad-1", ahead)
			w.First().Clock().ConfirmSystem()
		}
		setTime(time.Hour)
		_, err := erase.Said(t.Context(), simcluster.Operating{World: one}, "demo", "carol")
		ok(t, err)
		setTime(0)
		w.Say(w.SignIn(0, edge.Claims{User: reusedID}), "lobby", "old")
		args := admin.RecordErasureArgs{ID: "interrupted", App: "demo", User: reusedID}
		_, err = simcluster.OperateOn(one, "iad-1", admin.RecordErasure, args)
		ok(t, err)
		time.Sleep(2 * time.Second)
		w.Say(w.SignIn(0, namesake), "lobby", "new")
		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, "lobby", "new")

		args.Until = time.Now().Add(time.Hour).UnixMilli()
		if _, err = simcluster.OperateOn(one, "iad-1", admin.RecordErasure, args); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("recording a future erasure: %v", err)
		}
	})
}

func TestErasureSparesLaterImport(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		w.AwaitHome(reusedID, "")
		backend, sent := w.SignIn(simcluster.ViaCloud, simcluster.Server), time.Now()
		w.CutSite("plant")
		time.Sleep(20 * time.Second)
		var info admin.ForgottenInfo
		var err error
		for !info.Done && err == nil {
			info, err = simcluster.OperateOn(w.World, "fra-1", admin.ForgetUser, admin.ForgetUserArgs{App: "demo", User: reusedID})
		}
		if err != nil || !info.Continues {
			t.Errorf("a backend would repeat the erasure after %+v, %v", info, err)
		}
		by := func(user string) client.Message {
			return client.Message{Room: "archive", ActAs: user, Content: user, Detail: &client.Detail{Sent: sent}}
		}
		simcluster.Say(t, backend, client.Message{
			Room: "archive", Kind: client.KindCreate, Access: client.AccessOpen, Detail: &client.Detail{Sent: sent},
		})
		simcluster.Say(t, backend, by("ola"))
		if _, err := backend.Publish(w.Soon(), by(reusedID)); wire.Code(err) != wire.CodeRejected {
			t.Errorf("importing during the erasure: %v", err)
		}
		w.Net.Heal()
		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		simcluster.Say(t, backend, by(reusedID))
		_, err = simcluster.OperateOn(w.World, "fra-1", admin.RecordErasure, admin.RecordErasureArgs{ID: "restore", App: "demo", User: reusedID, Until: sent.UnixMilli() + 1})
		ok(t, err)
		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, "archive", "ola", reusedID)
	})
}

func TestErasureCoversRenewedToken(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		box := w.SignInDesk(simcluster.ViaBox)
		device := box.Redeems(box.Invitation(reusedID, "plant"))
		w.ExpectIn("plant", room.InboxID(reusedID))
		w.Say(w.SignIn(simcluster.ViaBox, edge.Claims{User: "ola"}), "plant/line", "ola")
		eraseDuringCut(w)
		box.Calls("200", box.Asks("200", "token", device.Secret), "SendMessage", `{"room":"plant/line","content":"late"}`)
		w.Net.Heal()
		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, "plant/line", "ola")
	})
}

func TestErasureWaitsForMovingRoom(t *testing.T) {
	t.Parallel()
	simcluster.Travel(t, func(tr *simcluster.Travelling) {
		const name = "~fra/moving"
		w := &simcluster.HomesWorld{World: tr.World}
		defer func() { simcluster.CloseAll(w.Clients...) }()
		time.Sleep(15 * time.Second)
		w.Say(w.SignIn(0, edge.Claims{User: reusedID}), name, "old")
		_, err := simcluster.OperateOn(w.World, "fra-1", admin.RecordErasure, admin.RecordErasureArgs{ID: "interrupted", App: "demo", User: reusedID})
		ok(t, err)
		time.Sleep(55 * time.Second)
		w.Say(w.SignIn(0, namesake), name, "new")
		tr.Lost.Store(true)
		_, _ = simcluster.OperateOn(w.World, "fra-1", admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: name, Region: "iad"})
		time.Sleep(25 * time.Second)
		if w.LastErasureRecord() == string(erasurelog.Finished) {
			t.Error("the erasure has finished during the move")
		}
		tr.Lost.Store(false)
		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		expectContents(w, name, "new")
	})
}

// The site's room still has the erased user as a member.
func TestIDIsRefusedUntilErasureHasFinished(t *testing.T) {
	withSync := func(w *simcluster.World) { w.Sync = true }
	simcluster.WithHomesWorld(t, withSync, func(t *testing.T, w *simcluster.HomesWorld) {
		w.AwaitHome(reusedID, "")
		old := w.SignIn(simcluster.ViaBox, edge.Claims{User: reusedID})
		ola := w.SignIn(simcluster.ViaBox, edge.Claims{User: "ola"})
		w.Group("plant/team", ola, old)
		w.Say(ola, "plant/team", "for members")
		simcluster.CloseAll(old, ola)
		eraseDuringCut(w)
		time.Sleep(time.Minute)
		expectRead(w, simcluster.ViaCloud, "503", "still being erased")
		w.PowerCycle(simcluster.ViaCloud)
		time.Sleep(10 * time.Second)
		expectRead(w, simcluster.ViaCloud, "503", "still being erased")
		w.Say(w.SignIn(simcluster.ViaCloud, edge.Claims{User: "kai"}), "lobby", "others are not affected")
		expectBackendRefused(w, simcluster.ViaCloud)

		w.Net.Heal()
		w.Expect(string(erasurelog.Finished), w.LastErasureRecord)
		time.Sleep(5 * time.Second)
		expectRead(w, simcluster.ViaCloud, "404", "not_found")
		expectRead(w, simcluster.ViaBox, "404", "not_found")
	})
}

// An erasure is interrupted before it has reached a room. A backup has its beginning, and not its end.
func TestIDIsRefusedAfterInterruptionButNotAfterRestore(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, one *simcluster.World) {
		one.StartAll()
		w := &simcluster.HomesWorld{World: one}
		time.Sleep(15 * time.Second)
		old, ola := w.SignIn(0, edge.Claims{User: reusedID}), w.SignIn(0, edge.Claims{User: "ola"})
		w.Group("plant/team", ola, old)
		simcluster.CloseAll(old, ola)
		simcluster.OperateFirst(one, admin.RecordErasure, admin.RecordErasureArgs{ID: "1", App: "demo", User: reusedID})
		time.Sleep(35 * time.Second)
		expectRead(w, 0, "503", "still being erased")
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		unfinished := one.MustBackUp(archive)
		one.RepeatSetup()
		one.MustRestore(archive, unfinished, backup.RestoreOptions{})
		time.Sleep(5 * time.Second)
		expectRead(w, 0, "404", "not_found")
	})
}

// expectBackendRefused sends, reads and searches with the backend's token, as reusedID.
func expectBackendRefused(w *simcluster.HomesWorld, node int) {
	w.T.Helper()
	desk := w.SignInDesk(node)
	for method, fields := range map[string]string{
		"SendMessage": `"content":"early"`, "ListMessages": `"pageSize":1`, "SearchMessages": `"query":"others"`,
	} { // the API retries a retryable refusal until its deadline
		body := desk.Calls("504", "", method, `{"room":"lobby","actAs":"`+reusedID+`",`+fields+`}`)
		if !strings.Contains(body, "still being erased") {
			w.T.Errorf("%s for an ID that is being erased returns %s", method, body)
		}
	}
}

// expectRead reads the room plant/team with a new token of reusedID.
func expectRead(w *simcluster.HomesWorld, node int, status, text string) {
	w.T.Helper()
	token, err := edge.Mint(w.Key, edge.Claims{User: reusedID, Expires: time.Now().Add(time.Hour)})
	ok(w.T, err)
	body := w.SignInDesk(node).Calls(status, token, "ListMessages", `{"room":"plant/team"}`)
	if !strings.Contains(body, text) {
		w.T.Errorf("the ID's next user gets %s, want %q", body, text)
	}
}
