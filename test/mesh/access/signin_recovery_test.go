package access_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

func makeRecoveryCode(d simcluster.SignInDesk, by simcluster.SignedDevice) string {
	d.T.Helper()
	var made struct{ Code string }
	ok(d.T, json.Unmarshal([]byte(d.Asks("200", "recovery-code", by.Secret)), &made))
	return made.Code
}

// recovered is the response to the action recover.
type recovered struct {
	simcluster.SignedDevice
	User string
	Next string `json:"recovery_code"`
}

func recovers(d simcluster.SignInDesk, code string, nonce ...string) (r recovered) {
	d.T.Helper()
	ok(d.T, json.Unmarshal([]byte(d.Asks("200", "recover", code, nonce...)), &r))
	return r
}

func TestRecoveryCodeRules(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, log *simcluster.Words) {
		d, nonce := w.SignInDesk(0), rand.Text()
		lost, invitation := d.Redeems(d.Invitation("nora", "")), d.Invitation("nora", "")
		d.Asks(`200 \{"other_devices":0,"recovery":true\}`, "account", lost.Secret)
		replaced, code := makeRecoveryCode(d, lost), makeRecoveryCode(d, lost)
		d.Asks(`200.*"recovery_created_ms":\d`, "account", lost.Secret)
		for _, other := range []string{replaced, code[:len(code)-1], invitation, lost.Secret, ""} {
			d.Asks("401.*recovery code is not valid", "recover", other)
		}
		for _, noDevice := range []string{lost.Token, invitation, code} {
			d.Asks("401", "recovery-code", noDevice)
			d.Asks("401", "account", noDevice)
		}
		d.Asks("401", "redeem", code)
		d.Asks("401", "token", code)
		d.Asks("400", "recover", code, "short")

		d.Asks("204", "end", lost.Secret)
		d.Asks("401", "recovery-code", lost.Secret)
		w.SkipTime(400 * simcluster.OneDay)
		first := recovers(d, code, nonce)
		d.Asks("401", "recover", code)
		if again := recovers(d, code, nonce); first.User != "nora" || again.Secret != first.Secret || again.Next != first.Next {
			t.Errorf("the request and its repetition got %v and %v", first, again)
		}
		d.ExpectSignedIn(first.SignedDevice)
		d.Asks("204", "end", first.Secret)
		d.Asks("401", "recover", code, nonce) // a repetition does not undo the sign-out
		second := recovers(d, first.Next)

		for range room.MaxSignIns { // lost devices must not keep their user out
			time.Sleep(time.Second)
			second = recovers(d, second.Next)
		}
		d.Asks(fmt.Sprintf(`200 \{"other_devices":%d,`, room.MaxSignIns-1), "account", second.Secret)
		if secret := strings.Split(second.Next, ".")[4]; strings.Contains(log.String(), secret) || len(w.Found(secret)) > 0 {
			t.Error("the log or the disk has the code")
		}
	})
}

func TestRecoveryCodeAfterSuspensionAndDisconnect(t *testing.T) {
	inConsole(t, []string{"fra"}, func(_ *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d := w.SignInDesk(0)
		old := d.Redeems(d.Invitation("nora", ""))
		code := makeRecoveryCode(d, old)
		w.SetSuspended("nora", true)
		d.Asks("401.*suspended", "recover", code)
		w.SetSuspended("nora", false)
		back := recovers(d, code)
		d.ExpectSignedIn(back.SignedDevice)
		d.Asks("401", "token", old.Secret)

		w.SetSuspended("nora", true)
		d.Calls("200", "", "DisconnectUser", `{"user":"nora"}`)
		w.SetSuspended("nora", false)
		w.SkipTime(400 * simcluster.OneDay) // the revocation has expired
		d.Asks("401.*not valid", "recover", back.Next)
		invited := d.Redeems(d.Invitation("nora", ""))
		d.Asks(`200 \{"other_devices":0,"recovery":true\}`, "account", invited.Secret)
		d.ExpectSignedIn(recovers(d, makeRecoveryCode(d, invited)).SignedDevice)
	})
}

func TestRecoveryCodeWorksOnceAcrossNodes(t *testing.T) {
	simcluster.WithCopies(t, "fra iad sin", func(t *testing.T, w *simcluster.World) {
		w.Survive = geo.SurviveNode
		w.StartAll()
		desks := []simcluster.SignInDesk{w.SignInDesk(0), w.SignInDesk(1), w.SignInDesk(2)}
		code := makeRecoveryCode(desks[0], desks[0].Redeems(desks[0].Invitation("nora", "")))
		for range 3 {
			answers := make([]recovered, 2*len(desks))
			var requests sync.WaitGroup
			for i := range answers {
				requests.Go(func() {
					_ = json.Unmarshal([]byte(desks[i/2].Asks("(200|401)", "recover", code)), &answers[i]) // checked below
				})
			}
			requests.Wait()
			winners := 0
			for _, answer := range answers {
				if answer.Secret != "" {
					winners, code = winners+1, answer.Next
					desks[1].ExpectSignedIn(answer.SignedDevice)
				}
			}
			if winners != 1 {
				t.Fatalf("%d browsers have signed in with one code", winners)
			}
		}
	})
}

func TestRecoveryCodeAtOfflineSite(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, recoverAtOfflineSite)
}

func TestRecoveryCodeAtOfflineLimitedSite(t *testing.T) {
	simcluster.WithLimitedSite(t, func(t *testing.T, w *simcluster.LimitedWorld) { recoverAtOfflineSite(t, w.HomesWorld) })
}

func recoverAtOfflineSite(_ *testing.T, w *simcluster.HomesWorld) {
	cloud, box := w.SignInDesk(simcluster.ViaCloud), w.SignInDesk(simcluster.ViaBox)
	moved := makeRecoveryCode(cloud, cloud.Redeems(cloud.Invitation("mo", "")))
	visitor := makeRecoveryCode(cloud, cloud.Redeems(cloud.Invitation("kai", "")))
	cloud.Invitation("mo", "plant")
	w.AwaitHome("mo", "plant")
	w.ExpectIn("plant", room.InboxID("mo"))

	w.CutSite("plant")
	time.Sleep(30 * time.Second)
	cloud.Asks("503", "recover", moved) // the cloud's copy cannot know whether the code was used
	box.Asks("503", "recover", visitor)
	back := recovers(box, moved)
	box.ExpectSignedIn(back.SignedDevice)
	madeOffline := makeRecoveryCode(box, back.SignedDevice)

	w.Net.Heal()
	time.Sleep(time.Minute)
	cloud.Asks("401", "recover", moved)
	cloud.Asks("401", "recover", back.Next)
	last := recovers(cloud, madeOffline)

	_, err := simcluster.OperateOn(w.World, cloud.Node, admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
	ok(w.T, err)
	time.Sleep(30 * time.Second)
	_, err = simcluster.OperateOn(w.World, cloud.Node, admin.RecoverSite, admin.RecoverSiteArgs{Site: "plant"})
	ok(w.T, err)
	time.Sleep(30 * time.Second)
	cloud.Asks("401", "recover", last.Next)
}

func TestStolenSiteEndsAllRecoveryCodes(t *testing.T) {
	simcluster.WithHomesWorld(t, nil, func(t *testing.T, w *simcluster.HomesWorld) {
		d := w.SignInDesk(simcluster.ViaCloud)
		code := makeRecoveryCode(d, d.Redeems(d.Invitation("kai", "")))
		_, err := simcluster.OperateOn(w.World, d.Node, admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
		ok(t, err)
		d.Asks("401", "recover", code)
		recovers(d, makeRecoveryCode(d, d.Redeems(d.Invitation("kai", ""))))
	})
}

func TestRestoreRevivesNoRecoveryCode(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		d, archive := w.SignInDesk(0), backup.Open(blob.Folder(t.TempDir()), nil)
		device := d.Redeems(d.Invitation("nora", ""))
		code := makeRecoveryCode(d, device)
		before := w.MustBackUp(archive)
		recovers(d, code)
		w.Replace()
		time.Sleep(15 * time.Second)
		w.MustRestore(archive, before, backup.RestoreOptions{KeepSignIns: true})
		d = w.SignInDesk(0)
		records, err := w.First().Parts.Router.Records(t.Context(), d.App, "nora", room.RecordRecovery, "", true)
		if err != nil || len(records) > 0 {
			t.Errorf("the inbox has %d recovery codes: %v", len(records), err)
		}
		d.Asks("401", "recover", code)
		d.Asks(`200 \{"other_devices":0,"recovery":true\}`, "account", device.Secret)
		recovers(d, makeRecoveryCode(d, device))
	})
}

func TestSingleSignOnUsersGetNoRecoveryCode(t *testing.T) {
	withSSO(t, []string{"fra"}, func(_ *testing.T, w *ssoWorld) {
		d := w.SignInDesk(0)
		invited, contractor := d.Redeems(d.Invitation("ana", "")), d.Redeems(d.Invitation("cy", ""))
		earlier := makeRecoveryCode(d, invited)
		w.configure("demo", admin.SSOSettings{})
		login := w.login(0, "ana", nil)
		for _, secret := range []string{login.Secret, invited.Secret} {
			d.Asks("403.*single sign-on", "recovery-code", secret)
			d.Asks(`200 \{"other_devices":1,"single_sign_on":true\}`, "account", secret)
		}
		d.Asks("403.*single sign-on", "recover", earlier)
		recovers(d, makeRecoveryCode(d, contractor))
	})
}

func TestRecoveryCodesNeedLevel7(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(_ *testing.T, w *simcluster.World) {
		w.MaxFeatureLevel = 6
		w.StartAll()
		d := w.SignInDesk(0)
		device := d.Redeems(d.Invitation("nora", ""))
		d.Asks(`200 \{"other_devices":0\}`, "account", device.Secret)
		d.Asks("503.*level", "recovery-code", device.Secret)
	})
}
