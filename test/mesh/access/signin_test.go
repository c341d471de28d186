package access_test

import (
	"crypto/rand"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

func TestInvitationRules(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, log *simcluster.Words) {
		w.StopAll()
		w.Log = slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})
		w.StartAll()
		d, nonce := w.SignInDesk(0), rand.Text()
		code := d.Invitation(simcluster.InviteeID, "")
		d.Asks("401", "token", code)
		d.Asks("400", "redeem", code, "short")
		d.Asks("401.*complete", "redeem", code[:len(code)-1])
		phone := d.Redeems(code, nonce)
		if again := d.Redeems(code, nonce); again.Secret != phone.Secret {
			t.Error("a repeated request got another secret")
		}
		d.Asks("401.*already been used", "redeem", code)
		d.Asks("401", "redeem", phone.Secret)
		d.Asks("401", "token", code)
		d.Asks("204", "end", code) // a used invitation has no power over the device
		d.ExpectSignedIn(phone)
		d.Calls("200.*Ines", phone.Token, "GetProfiles", `{"users":["USER"]}`)

		d.Calls("403", phone.Token, "CreateInvitation", `{"user":"USER","origin":"https://a.test"}`)
		d.Calls("403", phone.Token, "ListSignIns", `{"user":"bob"}`)
		d.Calls("403", phone.Token, "EndSignIn", `{"user":"bob","id":"`+phone.ID()+`"}`)
		d.Calls("400", phone.Token, "EndSignIn", `{"user":"USER"}`)
		narrow, err := edge.Mint(w.Key, edge.Claims{User: "s", ActAs: "*", Rooms: map[string][]string{"*": {"manage"}}, Expires: time.Now().Add(time.Hour)})
		ok(t, err)
		d.Calls("403", narrow, "CreateInvitation", `{"user":"USER","origin":"https://a.test"}`)
		for _, bad := range []string{`"user":"a","origin":"http://a.test"`, `"user":"starling/audit","origin":"https://a.test"`, `"user":"a","origin":"https://a.test","validSeconds":2592001`} {
			d.Calls("400", "", "CreateInvitation", "{"+bad+"}")
		}
		brief := d.InvitationByBackend(simcluster.InviteeID, 1)
		time.Sleep(2 * time.Second)
		d.Asks("401.*has expired", "redeem", brief)

		for range 70 {
			d.Asks("(401|429)", "token", rand.Text())
		}
		d.Asks("429", "token", rand.Text())
		d.ExpectSignedIn(phone) // at the same address

		oldest := d.Invitation(simcluster.InviteeID, "")
		for range room.MaxSignIns {
			time.Sleep(time.Second)
			d.Invitation(simcluster.InviteeID, "")
		}
		d.Asks("401", "redeem", oldest)
		d.Calls("200.*s phone", phone.Token, "ListSignIns", `{"user":"USER"}`)

		owner := w.Dial(simcluster.InviteeID, 0)
		defer owner.Close()
		inbox, err := owner.History(t.Context(), room.InboxID(simcluster.InviteeID), 0, 200)
		ok(t, err)
		for _, secret := range []string{strings.Split(code, ".")[4], strings.Split(phone.Secret, ".")[4], phone.Token, nonce, "s phone"} {
			if strings.Contains(log.String()+fmt.Sprint(inbox.Events), secret) || len(w.Found(secret)) > 0 {
				t.Errorf("the log, the inbox or the disk has %q", secret)
			}
		}
	})
}

func TestSignInsEnd(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, log *simcluster.Words) {
		d := w.SignInDesk(0)
		d.Calls("200", "", "ConfigurePush", `{"webpush":{"subject":"mailto:ops@example.com"}}`)
		lost, kept := d.Redeems(d.Invitation(simcluster.InviteeID, "")), d.Redeems(d.Invitation(simcluster.InviteeID, ""))
		d.Calls("200", lost.Token, "RegisterPushDevice", `{"user":"USER","device":"sign-in-`+lost.ID()+`","provider":"other","address":"x"}`)
		d.Calls("200", lost.Token, "RegisterPushDevice", `{"user":"USER","device":"any name","provider":"other","address":"y"}`)
		d.Calls("200.*true", kept.Token, "EndSignIn", `{"user":"USER","id":"`+lost.ID()+`"}`)
		d.Asks("401", "token", lost.Secret)
		d.Matching(".*signins.end", log.String())
		d.Calls("401", lost.Token, "ListSignIns", `{"user":"USER"}`)
		d.Calls("200 {}", kept.Token, "ListPushDevices", `{"user":"USER"}`)

		for _, end := range []func(){
			func() { d.Calls("200.*done", "", "DisconnectUser", `{"user":"USER"}`) },
			func() {
				w.SetSuspended(simcluster.InviteeID, true)
				d.Asks("401.*suspended", "token", kept.Secret)
				w.SetSuspended(simcluster.InviteeID, false)
			},
			func() {
				_, err := erase.User(t.Context(), simcluster.Operating{World: w}, "demo", simcluster.InviteeID)
				ok(t, err)
			},
		} {
			device, unused := d.Redeems(d.Invitation(simcluster.InviteeID, "")), d.Invitation(simcluster.InviteeID, "")
			d.ExpectSignedIn(device)
			end()
			d.Asks("401", "token", device.Secret)
			d.Asks("401", "redeem", unused)
			d.ExpectNoRecords(simcluster.InviteeID)
		}

		ofBackend, ofOperator := d.Redeems(d.InvitationByBackend(simcluster.InviteeID, 0)), d.Redeems(d.Invitation(simcluster.InviteeID, ""))
		w.ConsoleOperate("apps.keys.put", rand.Text(), "demo", "next")
		for i, want := range []string{"200", "401"} {
			_, err := simcluster.OperateOn(w, d.Node, admin.DeleteAppKey, admin.DeleteAppKeyArgs{ID: rand.Text(), App: "demo", Key: w.Key.ID, Leaked: i == 1})
			ok(t, err)
			d.Asks(want, "token", ofBackend.Secret)
			d.ExpectSignedIn(ofOperator)
		}

		w.SkipTime(60 * simcluster.OneDay)
		d.Asks("200", "token", ofOperator.Secret)
		w.SkipTime(60 * simcluster.OneDay)
		d.Asks("200", "token", ofOperator.Secret)
		w.SkipTime(91 * simcluster.OneDay)
		d.Asks("401", "token", ofOperator.Secret)

		last := d.Redeems(d.Invitation(simcluster.InviteeID, ""))
		app, _ := w.First().Directory().App("demo")
		app.ID, app.RevocationLog = rand.Text(), false
		for _, c := range []directory.Change{{DeleteApp: app.Name}, {PutApp: app}} {
			ok(t, w.First().Change(t.Context(), rand.Text(), c))
			d.Asks("401", "token", last.Secret)
		}
	})
}

func TestRestoreRevivesNoSignIn(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d, archive := w.SignInDesk(0), backup.Open(blob.Folder(t.TempDir()), nil)
		d.Asks("204", "end", d.Invitation(simcluster.InviteeID, ""))
		device, code := d.Redeems(d.Invitation(simcluster.InviteeID, "")), d.Invitation(simcluster.InviteeID, "")
		before := w.MustBackUp(archive)
		d.Asks("204", "end", device.Secret)
		d.Redeems(code)
		w.Replace()
		time.Sleep(15 * time.Second)
		w.MustRestore(archive, before, backup.RestoreOptions{})
		d = w.SignInDesk(0)
		d.Calls("200.*Ines", "", "GetProfiles", `{"users":["USER"]}`)
		d.Asks("401", "token", device.Secret)
		d.Calls("401", device.Token, "ListSignIns", `{"user":"USER"}`)
		d.Asks("401", "redeem", code)
		d.ExpectNoRecords(simcluster.InviteeID)
		d.ExpectSignedIn(d.Redeems(d.Invitation(simcluster.InviteeID, "")))
	})
}

func TestSignedInAtSiteForSevenDays(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, signedInForSevenDays)
}

func TestSignedInAtLimitedSiteForSevenDays(t *testing.T) {
	simcluster.WithLimitedSite(t, func(t *testing.T, w *simcluster.LimitedWorld) { signedInForSevenDays(t, w.HomesWorld) })
}

// To save CPU time, the nodes are off between the days.
func signedInForSevenDays(_ *testing.T, w *simcluster.HomesWorld) {
	simcluster.CloseAll(w.Clients...)
	cloud, box := w.SignInDesk(simcluster.ViaCloud), w.SignInDesk(simcluster.ViaBox)
	local, leaver := box.Redeems(box.Invitation("ola", "plant")), box.Redeems(box.Invitation(simcluster.InviteeID, "plant"))
	moved, visitor := cloud.Redeems(cloud.Invitation("mo", "")), cloud.Redeems(cloud.Invitation("kai", ""))
	unused := cloud.Invitation("mo", "plant")
	w.AwaitHome("mo", "plant")
	w.ExpectIn("plant", room.InboxID("mo"), room.InboxID("ola"), room.InboxID(simcluster.InviteeID))
	cloud.ExpectSignedIn(local)
	box.ExpectSignedIn(moved)

	w.CutSite("plant")
	time.Sleep(30 * time.Second)
	box.ExpectSignedIn(box.Redeems(unused))
	box.Asks("503", "token", visitor.Secret)
	cloud.Asks("200", "token", leaver.Secret) // from the cloud's copy
	cloud.Calls("200", "", "DisconnectUser", `{"user":"USER"}`)
	for _, days := range []time.Duration{1, 2, 4} {
		w.StopAll()
		time.Sleep(days*simcluster.OneDay + time.Hour)
		w.Start(cloud.Node)
		w.Start(box.Node)
		time.Sleep(5 * time.Second)
		box = w.SignInDesk(simcluster.ViaBox)
		box.Calls("(401|503)", local.Token, "ListSignIns", `{"user":"USER"}`)
		box.ExpectSignedIn(local)
		box.ExpectSignedIn(moved)
	}
	box.ExpectSignedIn(box.Redeems(box.Invitation("ola", "plant")))
	box.Asks("204", "end", moved.Secret)
	box.Asks("401", "token", moved.Secret)
	cloud = w.SignInDesk(simcluster.ViaCloud)
	cloud.Calls("200", "", "DisconnectUser", `{"user":"nobody"}`) // drops the expired revocations
	cloud.Asks("401", "token", leaver.Secret)
	cloud.Asks("503", "token", moved.Secret) // the copy is too old

	w.Net.Heal()
	time.Sleep(time.Minute)
	box.Asks("401", "token", leaver.Secret)
	box.ExpectNoRecords(simcluster.InviteeID)
	cloud.Asks("401", "token", moved.Secret)
	cloud.ExpectSignedIn(local)
}
