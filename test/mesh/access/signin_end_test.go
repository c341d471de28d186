package access_test

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestSignInsOfStolenSite(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(_ *testing.T, w *simcluster.HomesWorld) { stealSignIns(w, "200", "401") })
}

func TestSignInsOfStolenLimitedSite(t *testing.T) {
	simcluster.WithLimitedSite(t, func(_ *testing.T, w *simcluster.LimitedWorld) { stealSignIns(w.HomesWorld, "503.*another node", "200") })
}

// stealSignIns takes the answers to a cloud user's device: at the site, and in the cloud after the theft.
func stealSignIns(w *simcluster.HomesWorld, atSite, afterTheft string) {
	cloud, box := w.SignInDesk(simcluster.ViaCloud), w.SignInDesk(simcluster.ViaBox)
	local, visitor := box.Redeems(box.Invitation(simcluster.InviteeID, "plant")), cloud.Redeems(cloud.Invitation("kai", ""))
	w.AwaitHome(simcluster.InviteeID, "plant")
	w.ExpectIn("plant", room.InboxID(simcluster.InviteeID))
	cloud.ExpectSignedIn(local)
	box.Asks(atSite, "token", visitor.Secret)
	box.Asks("503.*does not serve", "token", strings.Replace(visitor.Secret, ".", ".AAAA", 1))

	removed, err := simcluster.OperateOn(w.World, cloud.Node, admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
	cloud.Matching(".*are signed out", fmt.Sprint(removed.Exposed, err))
	time.Sleep(30 * time.Second)
	cloud.Asks(afterTheft, "token", visitor.Secret)
	cloud.Asks("503", "token", local.Secret)
	_, err = simcluster.OperateOn(w.World, cloud.Node, admin.RecoverSite, admin.RecoverSiteArgs{Site: "plant"})
	ok(w.T, err)
	time.Sleep(30 * time.Second)
	cloud.Asks("401", "token", local.Secret)
	cloud.ExpectSignedIn(cloud.Redeems(cloud.Invitation(simcluster.InviteeID, "")))
}

func TestSignOutWithClockAhead(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(_ *testing.T, w *simcluster.HomesWorld) {
		cloud, box := w.SignInDesk(simcluster.ViaCloud), w.SignInDesk(simcluster.ViaBox)
		box.Invitation(simcluster.InviteeID, "plant")
		w.AwaitHome(simcluster.InviteeID, "plant")
		ahead := directory.Expel("demo", simcluster.InviteeID, time.Now().Add(4*time.Minute).UnixMilli(), time.Now().Add(simcluster.OneDay).UnixMilli())
		ok(w.T, w.First().Change(w.T.Context(), rand.Text(), directory.Change{Expel: ahead}))
		time.Sleep(5 * time.Second)
		device := box.Redeems(box.Invitation(simcluster.InviteeID, ""))
		time.Sleep(5 * time.Second)
		w.CutSite("plant")
		time.Sleep(30 * time.Second)
		cloud.Asks("200", "token", device.Secret)
		cloud.Calls("503", "", "EndSignIn", `{"user":"USER","id":"`+device.ID()+`"}`)
		cloud.Calls("200", "", "DisconnectUser", `{"user":"USER"}`)
		cloud.Asks("401", "token", device.Secret)
	})
}

func TestSignedInAfterClockReset(t *testing.T) {
	simcluster.WithClocks(t, func(w *simcluster.ClockWorld) {
		d := w.SignInDesk(0)
		device := d.Redeems(d.Invitation(simcluster.InviteeID, ""))
		w.StopAll()
		time.Sleep(58 * time.Minute)
		w.SetClock(w.Box, time.Until(time.Unix(600, 0)))
		w.Before = func(s *simcluster.NodeSetup) { s.Config.Limits = starling.Production } // tokens last an hour
		w.StartEach()
		d = w.SignInDesk(0)
		d.Calls("200", simcluster.TokenFor(w.T, w.Key, time.Minute), "SendMessage", `{"room":"lobby","content":"with the true time"}`)
		token := d.Asks("200", "token", device.Secret)
		time.Sleep(5 * time.Minute)
		d.Calls("200", token, "ListSignIns", `{"user":"USER"}`)
	}, "single")
}

func TestSignInEndsWithLeakedConsoleKey(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d, tab := w.SignInDesk(0), newConsoleTab(w, 0)
		system, _ := w.First().Directory().App(directory.SystemApp)
		key := system.Keys[0]
		operator := relay.Peer{App: system.Name, User: "ops", Operator: true, Signer: directory.Fingerprint(key.Secret)}
		answer, err := w.First().Asked(t.Context(), operator, admin.ConsoleLink.Query(admin.ConsoleLinkArgs{Name: "ana", App: "demo"}))
		ok(t, err)
		link, err := admin.ConsoleLink.Decode(answer)
		ok(t, err)
		tab.expect(200, "POST", "session", `{"code":"`+link.Code+`"}`)
		device := d.Redeems(regexp.MustCompile(`s1\.[^"]+`).FindString(tab.call(200, "SignInService/CreateInvitation", `{"user":"bob","origin":"https://a.test"}`)))
		w.AddSite("plant", 1, "demo")
		box := w.SignInDesk(simcluster.ViaBox)
		box.Asks("200", "token", device.Secret)

		w.ConsoleOperate("apps.keys.put", rand.Text(), system.Name, "next")
		_, err = simcluster.OperateOn(w, d.Node, admin.DeleteAppKey, admin.DeleteAppKeyArgs{ID: rand.Text(), App: system.Name, Key: key.ID, Leaked: true})
		ok(t, err)
		time.Sleep(5 * time.Second)
		box.Asks("401", "token", device.Secret)
		d.ExpectNoRecords("bob")
	})
}

func TestSignInTakesPushAndFileURLsWithIt(t *testing.T) {
	simcluster.InPushWorld(t, []string{"fra"}, nil, func(t *testing.T, w *simcluster.PushWorld) {
		d, phone := w.SignInDesk(0), w.Providers.NewDevice("webpush")
		device := d.Redeems(d.Invitation(simcluster.InviteeID, ""))
		peer := edge.Identity{App: "demo", User: simcluster.InviteeID, SignIn: device.ID(), Signer: directory.Fingerprint(w.Key.Secret)}
		_, err := simcluster.PushCall(w, peer, admin.RegisterPush, admin.RegisterPushArgs{Device: "phone", Registration: pushtest.Registration(phone)})
		ok(t, err)
		upload, err := simcluster.PushCall(w, peer, admin.BeginUpload, admin.BeginUploadArgs{Room: "lobby", Name: "x", Size: 1, SHA256: strings.Repeat("a", 64)})
		ok(t, err)
		w.ExpectURLStatus("signed in", 0, 200, upload.URL)
		w.Tell("bob", simcluster.InviteeID, "before")
		w.Expect("signed in", time.Minute, phone, "bob: before (1)")

		for range 70 {
			d.Asks("(200|429)", "token", device.Secret)
		}
		d.Asks("429", "token", device.Secret)
		d.Asks("204", "end", device.Secret)
		w.Tell("bob", simcluster.InviteeID, "after")
		w.Expect("signed out", time.Minute, phone)
		w.ExpectURLStatus("signed out", 0, 401, upload.URL)
	})
}

func TestSignInLimit(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d := w.SignInDesk(0)
		for range room.MaxSignIns {
			time.Sleep(time.Second)
			d.Redeems(d.Invitation(simcluster.InviteeID, ""))
		}
		for _, home := range []string{"", "fra"} {
			_, err := simcluster.OperateOn(w, d.Node, admin.CreateInvitation, admin.CreateInvitationArgs{App: d.App, User: simcluster.InviteeID, Home: home, Origin: "https://a.test"})
			if wire.Code(err) != wire.CodeTooMany || w.First().Directory().HasUserHomes(d.App) {
				t.Errorf("home %q: got %v, want a refusal that changes nothing", home, err)
			}
		}
	})
}

// The directory drops expired revocations. The log of feature level 5 keeps all.
func TestRevocationInDirectoryOutlastsDevices(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		w.MaxFeatureLevel = 4
		w.StartAll()
		d := w.SignInDesk(0)
		d.Redeems(d.Invitation(simcluster.InviteeID, ""))
		for user, want := range map[string]bool{simcluster.InviteeID: true, "without-devices": false} {
			d.Calls("200", "", "DisconnectUser", `{"user":"`+user+`"}`)
			if kept := w.First().Directory().Expelled(d.App, user, time.Now().Add(100*simcluster.OneDay).UnixMilli()) > 0; kept != want {
				t.Errorf("the revocation of %s outlasts a device: %t", user, kept)
			}
		}
	})
}
