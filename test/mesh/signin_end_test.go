package mesh_test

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
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

func TestSignInsOfStolenSite(t *testing.T) {
	withHomesWorld(t, nil, func(_ *testing.T, w *homesWorld) { stealSignIns(w, "200", "401") })
}

func TestSignInsOfStolenLimitedSite(t *testing.T) {
	withLimitedSite(t, func(_ *testing.T, w *limitedWorld) { stealSignIns(w.homesWorld, "503.*another node", "200") })
}

// stealSignIns takes the answers to a cloud user's device: at the site, and in the cloud after the theft.
func stealSignIns(w *homesWorld, atSite, afterTheft string) {
	cloud, box := w.signInDesk(viaCloud), w.signInDesk(viaBox)
	local, visitor := box.redeems(box.invitation(inviteeID, "plant")), cloud.redeems(cloud.invitation("kai", ""))
	w.awaitHome(inviteeID, "plant")
	w.expectIn("plant", room.InboxID(inviteeID))
	cloud.expectSignedIn(local)
	box.asks(atSite, "token", visitor.Secret)
	box.asks("503.*does not serve", "token", strings.Replace(visitor.Secret, ".", ".AAAA", 1))

	removed, err := operateOn(w.world, cloud.node, admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
	cloud.matching(".*are signed out", fmt.Sprint(removed.Exposed, err))
	time.Sleep(30 * time.Second)
	cloud.asks(afterTheft, "token", visitor.Secret)
	cloud.asks("503", "token", local.Secret)
	_, err = operateOn(w.world, cloud.node, admin.RecoverSite, admin.RecoverSiteArgs{Site: "plant"})
	ok(w.t, err)
	time.Sleep(30 * time.Second)
	cloud.asks("401", "token", local.Secret)
	cloud.expectSignedIn(cloud.redeems(cloud.invitation(inviteeID, "")))
}

func TestSignOutWithClockAhead(t *testing.T) {
	withHomesWorld(t, nil, func(_ *testing.T, w *homesWorld) {
		cloud, box := w.signInDesk(viaCloud), w.signInDesk(viaBox)
		box.invitation(inviteeID, "plant")
		w.awaitHome(inviteeID, "plant")
		ahead := directory.Expel("demo", inviteeID, time.Now().Add(4*time.Minute).UnixMilli(), time.Now().Add(oneDay).UnixMilli())
		ok(w.t, w.first().Change(w.t.Context(), rand.Text(), directory.Change{Expel: ahead}))
		time.Sleep(5 * time.Second)
		device := box.redeems(box.invitation(inviteeID, ""))
		time.Sleep(5 * time.Second)
		w.cutSite("plant")
		time.Sleep(30 * time.Second)
		cloud.asks("200", "token", device.Secret)
		cloud.calls("503", "", "EndSignIn", `{"user":"USER","id":"`+device.id()+`"}`)
		cloud.calls("200", "", "DisconnectUser", `{"user":"USER"}`)
		cloud.asks("401", "token", device.Secret)
	})
}

func TestSignedInAfterClockReset(t *testing.T) {
	withClocks(t, func(w *clockWorld) {
		d := w.signInDesk(0)
		device := d.redeems(d.invitation(inviteeID, ""))
		w.stopAll()
		time.Sleep(58 * time.Minute)
		w.setClock(w.box, time.Until(time.Unix(600, 0)))
		w.before = func(s *nodeSetup) { s.Config.Limits = starling.Production } // tokens last an hour
		w.startEach()
		d = w.signInDesk(0)
		d.calls("200", tokenFor(w.t, w.key, time.Minute), "SendMessage", `{"room":"lobby","content":"with the true time"}`)
		token := d.asks("200", "token", device.Secret)
		time.Sleep(5 * time.Minute)
		d.calls("200", token, "ListSignIns", `{"user":"USER"}`)
	}, "single")
}

func TestSignInEndsWithLeakedConsoleKey(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *world, _ *words) {
		d, tab := w.signInDesk(0), w.consoleTab(0)
		system, _ := w.first().Directory().App(directory.SystemApp)
		key := system.Keys[0]
		operator := relay.Peer{App: system.Name, User: "ops", Operator: true, Signer: directory.Fingerprint(key.Secret)}
		answer, err := w.first().Asked(t.Context(), operator, admin.ConsoleLink.Query(admin.ConsoleLinkArgs{Name: "ana", App: "demo"}))
		ok(t, err)
		link, err := admin.ConsoleLink.Decode(answer)
		ok(t, err)
		tab.expect(200, "POST", "session", `{"code":"`+link.Code+`"}`)
		device := d.redeems(regexp.MustCompile(`s1\.[^"]+`).FindString(tab.call(200, "SignInService/CreateInvitation", `{"user":"bob","origin":"https://a.test"}`)))
		w.addSite("plant", 1, "demo")
		box := w.signInDesk(viaBox)
		box.asks("200", "token", device.Secret)

		w.consoleOperate("apps.keys.put", rand.Text(), system.Name, "next")
		_, err = operateOn(w, d.node, admin.DeleteAppKey, admin.DeleteAppKeyArgs{ID: rand.Text(), App: system.Name, Key: key.ID, Leaked: true})
		ok(t, err)
		time.Sleep(5 * time.Second)
		box.asks("401", "token", device.Secret)
		d.expectNoRecords("bob")
	})
}

func TestSignInTakesPushAndFileURLsWithIt(t *testing.T) {
	inPushWorld(t, []string{"fra"}, nil, func(t *testing.T, w *pushWorld) {
		d, phone := w.signInDesk(0), w.providers.NewDevice("webpush")
		device := d.redeems(d.invitation(inviteeID, ""))
		peer := edge.Identity{App: "demo", User: inviteeID, SignIn: device.id(), Signer: directory.Fingerprint(w.key.Secret)}
		_, err := pushCall(w, peer, admin.RegisterPush, admin.RegisterPushArgs{Device: "phone", Registration: pushtest.Registration(phone)})
		ok(t, err)
		upload, err := pushCall(w, peer, admin.BeginUpload, admin.BeginUploadArgs{Room: "lobby", Name: "x", Size: 1, SHA256: strings.Repeat("a", 64)})
		ok(t, err)
		w.expectURLStatus("signed in", 0, 200, upload.URL)
		w.tell("bob", inviteeID, "before")
		w.expect("signed in", time.Minute, phone, "bob: before (1)")

		for range 70 {
			d.asks("(200|429)", "token", device.Secret)
		}
		d.asks("429", "token", device.Secret)
		d.asks("204", "end", device.Secret)
		w.tell("bob", inviteeID, "after")
		w.expect("signed out", time.Minute, phone)
		w.expectURLStatus("signed out", 0, 401, upload.URL)
	})
}

func TestSignInLimitAndRevocationLife(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *world, _ *words) {
		d := w.signInDesk(0)
		for range room.MaxSignIns {
			time.Sleep(time.Second)
			d.redeems(d.invitation(inviteeID, ""))
		}
		for _, home := range []string{"", "fra"} {
			_, err := operateOn(w, d.node, admin.CreateInvitation, admin.CreateInvitationArgs{App: d.app, User: inviteeID, Home: home, Origin: "https://a.test"})
			if wire.Code(err) != wire.CodeTooMany || w.first().Directory().HasUserHomes(d.app) {
				t.Errorf("home %q: got %v, want a refusal that changes nothing", home, err)
			}
		}
		for user, want := range map[string]bool{inviteeID: true, "without-devices": false} {
			d.calls("200", "", "DisconnectUser", `{"user":"`+user+`"}`)
			if kept := w.first().Directory().Expelled(d.app, user, time.Now().Add(100*oneDay).UnixMilli()) > 0; kept != want {
				t.Errorf("the revocation of %s outlasts a device: %t", user, kept)
			}
		}
	})
}
