package mesh_test

import (
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/feature/retention/erasurelog"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// The site is off during the erasure, and starts offline with a time that is days behind.
func TestErasureAllowsForSlowSiteClock(t *testing.T) {
	withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
		w.awaitHome(reusedID, "")
		w.say(w.signIn(viaBox, edge.Claims{User: reusedID}), "plant/line", "old")
		time.Sleep(70 * time.Second)
		w.close()
		time.Sleep(2 * oneDay)
		w.start("fra-1")
		w.first().Clock().ConfirmSystem()
		w.eraseDuringCut()
		w.start(plantBox)
		time.Sleep(10 * time.Second)
		successor := w.signIn(viaBox, edge.Claims{User: reusedID})
		w.say(successor, "plant/line", "new")
		say(t, successor, client.Message{Room: "lobby", Content: "new, accepted", Level: client.LevelAccepted})
		if behind := time.Since(w.nodes[plantBox].node.Clock().Now()); behind < oneDay {
			t.Errorf("the site is only %v behind", behind)
		}
		time.Sleep(10 * time.Second)
		w.net.Heal()
		w.expect(string(erasurelog.Finished), w.lastErasureRecord)
		w.expectContents("plant/line", "new")
		w.expectContents("lobby", "new, accepted")
	})
}

func TestErasureIgnoresFutureTimeInLog(t *testing.T) {
	atOneNode(t, func(t *testing.T, one *world, alice, bob *client.Client) {
		closeAll(alice, bob)
		w := &homesWorld{world: one}
		defer w.close()
		time.Sleep(15 * time.Second)
		setTime := func(ahead time.Duration) {
			w.setClock("iad-1", ahead)
			w.first().Clock().ConfirmSystem()
		}
		setTime(time.Hour)
		_, err := erase.Said(t.Context(), operating{one}, "demo", "carol")
		ok(t, err)
		setTime(0)
		w.say(w.signIn(0, edge.Claims{User: reusedID}), "lobby", "old")
		args := admin.RecordErasureArgs{ID: "interrupted", App: "demo", User: reusedID}
		_, err = operateOn(one, "iad-1", admin.RecordErasure, args)
		ok(t, err)
		time.Sleep(2 * time.Second)
		w.signInDesk(0).calls("200", "", "SendMessage", `{"room":"lobby","content":"new","actAs":"`+reusedID+`"}`)
		w.expect(string(erasurelog.Finished), w.lastErasureRecord)
		w.expectContents("lobby", "new")

		args.Until = time.Now().Add(time.Hour).UnixMilli()
		if _, err = operateOn(one, "iad-1", admin.RecordErasure, args); wire.Code(err) != wire.CodeBadRequest {
			t.Errorf("recording a future erasure: %v", err)
		}
	})
}

func TestErasureSparesLaterImport(t *testing.T) {
	withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
		w.awaitHome(reusedID, "")
		backend, sent := w.signIn(viaCloud, server), time.Now()
		w.cutSite("plant")
		time.Sleep(20 * time.Second)
		var info admin.ForgottenInfo
		var err error
		for !info.Done && err == nil {
			info, err = operateOn(w.world, "fra-1", admin.ForgetUser, admin.ForgetUserArgs{App: "demo", User: reusedID})
		}
		if err != nil || !info.Continues {
			t.Errorf("a backend would repeat the erasure after %+v, %v", info, err)
		}
		by := func(user string) client.Message {
			return client.Message{Room: "archive", ActAs: user, Content: user, Detail: &client.Detail{Sent: sent}}
		}
		say(t, backend, by("ola"))
		if _, err := backend.Publish(w.soon(), by(reusedID)); wire.Code(err) != wire.CodeRejected {
			t.Errorf("importing during the erasure: %v", err)
		}
		w.net.Heal()
		w.expect(string(erasurelog.Finished), w.lastErasureRecord)
		say(t, backend, by(reusedID))
		_, err = operateOn(w.world, "fra-1", admin.RecordErasure, admin.RecordErasureArgs{ID: "restore", App: "demo", User: reusedID, Until: sent.UnixMilli() + 1})
		ok(t, err)
		w.expect(string(erasurelog.Finished), w.lastErasureRecord)
		w.expectContents("archive", "ola", reusedID)
	})
}

func TestErasureCoversRenewedToken(t *testing.T) {
	withHomesWorld(t, nil, func(t *testing.T, w *homesWorld) {
		box := w.signInDesk(viaBox)
		device := box.redeems(box.invitation(reusedID, "plant"))
		w.expectIn("plant", room.InboxID(reusedID))
		w.say(w.signIn(viaBox, edge.Claims{User: "ola"}), "plant/line", "ola")
		w.eraseDuringCut()
		box.calls("200", box.asks("200", "token", device.Secret), "SendMessage", `{"room":"plant/line","content":"late"}`)
		w.net.Heal()
		w.expect(string(erasurelog.Finished), w.lastErasureRecord)
		w.expectContents("plant/line", "ola")
	})
}

func TestErasureWaitsForMovingRoom(t *testing.T) {
	t.Parallel()
	travel(t, func(tr *travelling) {
		const name = "~fra/moving"
		w := &homesWorld{world: tr.world}
		defer func() { closeAll(w.clients...) }()
		time.Sleep(15 * time.Second)
		w.say(w.signIn(0, edge.Claims{User: reusedID}), name, "old")
		_, err := operateOn(w.world, "fra-1", admin.RecordErasure, admin.RecordErasureArgs{ID: "interrupted", App: "demo", User: reusedID})
		ok(t, err)
		time.Sleep(55 * time.Second)
		w.say(w.signIn(0, edge.Claims{User: reusedID}), name, "new")
		tr.lost.Store(true)
		_, _ = operateOn(w.world, "fra-1", admin.MoveRoom, admin.MoveRoomArgs{App: "demo", Room: name, Region: "iad"})
		time.Sleep(25 * time.Second)
		if w.lastErasureRecord() == string(erasurelog.Finished) {
			t.Error("the erasure has finished during the move")
		}
		tr.lost.Store(false)
		w.expect(string(erasurelog.Finished), w.lastErasureRecord)
		w.expectContents(name, "new")
	})
}
