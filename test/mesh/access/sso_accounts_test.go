package access_test

import (
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/room"
)

const anaAddress = "ana@example.com"

func withAddress(address string) oidcClaims {
	return oidcClaims{"email": address, "email_verified": true, "preferred_username": address}
}

func (w *ssoWorld) expectUser(subject, address, want string) ssoDevice {
	w.T.Helper()
	d := w.login(0, subject, withAddress(address))
	if d.User != want {
		w.T.Errorf("subject %s with %s signs in as %q, want %q", subject, address, d.User, want)
	}
	return d
}

func (w *ssoWorld) expectTaken(subject, address string) {
	w.T.Helper()
	w.shows(0, 403, w.authorize(0, ssoChat, subject, withAddress(address)), "sso transfer, with your subject "+subject)
}

func (w *ssoWorld) expectInUse(subject, address string) {
	w.T.Helper()
	w.shows(0, 403, w.authorize(0, ssoChat, subject, withAddress(address)), "has signed in by another way")
}

func (w *ssoWorld) bind(user, subject string) {
	w.T.Helper()
	simcluster.OperateFirst(w.World, admin.BindAccount, admin.BindAccountArgs{App: "demo", User: user, Subject: subject})
}

func TestAccountBelongsToOnePerson(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		w.configure("demo", admin.SSOSettings{UserClaim: "email"})
		first := w.expectUser("1", anaAddress, anaAddress)
		w.expectTaken("2", anaAddress)
		w.expectUser("1", "ana.berg@example.com", anaAddress)
		w.renew(0, 200, first)

		empty := w.expectUser("2", "new@example.com", "new@example.com")
		w.bind(anaAddress, "2")
		w.renew(0, 401, first)
		w.renew(0, 401, empty)
		second := w.expectUser("2", "new@example.com", anaAddress)
		w.bind(anaAddress, "2") // a repetition
		w.renew(0, 200, second)
		w.expectTaken("1", anaAddress)
		w.expectTaken("6", "new@example.com") // the account's former user is not free

		w.bind(anaAddress, "")
		w.renew(0, 401, second)
		third := w.expectUser("3", anaAddress, anaAddress)
		simcluster.OperateFirst(w.World, admin.ReleaseAccounts, admin.SSOArgs{App: "demo"})
		time.Sleep(time.Second)
		w.renew(0, 401, third)
		w.expectUser("4", anaAddress, anaAddress)

		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		m := w.MustBackUp(archive)
		w.RepeatSetup()
		clear(w.routes)
		w.MustRestore(archive, m, backup.RestoreOptions{})
		w.configure("demo", admin.SSOSettings{UserClaim: "email"})
		w.expectTaken("5", anaAddress)
		w.expectUser("4", "renamed@example.com", anaAddress)

		simcluster.EraseUser(t, simcluster.Operating{World: w.World}, anaAddress)
		time.Sleep(2 * time.Second)
		w.expectUser("4", "renamed@example.com", "renamed@example.com")
		w.expectUser("5", anaAddress, anaAddress)
	})
}

func TestAddressTakesNoUserWhoHasSignedIn(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		const left, byToken, moved = "left@example.com", "token@example.com", "moved@example.com"
		const invited, suspended, later = "invited@example.com", "suspended@example.com", "later@example.com"
		desk := w.SignInDesk(0)
		w.configure("demo", admin.SSOSettings{UserClaim: "email"})
		desk.Asks("204", "end", desk.Redeems(desk.Invitation(left, "")).Secret)
		desk.Redeems(desk.Invitation(anaAddress, ""))
		desk.Redeems(desk.Invitation(moved, ""))
		desk.Invitation(invited, "")
		desk.Invitation(suspended, "")
		w.SetSuspended(suspended, true)
		session := w.DialForTest(byToken, 0)
		ok(t, session.Present(client.Presence{Own: client.Online}))
		time.Sleep(time.Minute)
		simcluster.CloseAll(session)
		time.Sleep(time.Minute)

		for _, address := range []string{left, byToken, anaAddress, moved} {
			w.expectInUse("newcomer", address)
		}
		w.shows(0, 403, w.authorize(0, ssoChat, "newcomer", withAddress(suspended)), "suspended")
		w.expectUser("1", invited, invited)
		w.bind(anaAddress, "2")
		w.expectUser("2", anaAddress, anaAddress)
		w.bind(left, "")
		w.expectUser("3", left, left)

		simcluster.OperateFirst(w.World, admin.ReleaseAccounts, admin.SSOArgs{App: "demo"})
		time.Sleep(time.Minute)
		desk.Redeems(desk.Invitation(later, ""))
		w.expectUser("4", moved, moved)
		w.expectUser("5", byToken, byToken)
		w.expectInUse("newcomer", later)
	})
}

// unboundDevice signs in, and leaves the user as release 0.4.0 would.
func (w *ssoWorld) unboundDevice(subject, address string) ssoDevice {
	w.T.Helper()
	device := w.expectUser(subject, address, address)
	_, err := w.First().Parts.Router.SendWait(w.T.Context(), room.PutRecord("demo", address, room.RecordAccount, "sso", ""))
	ok(w.T, err)
	return device
}

// The device was last used before its owner's address changed, and the address is another person's by now.
func TestDormantDeviceTakesNoUser(t *testing.T) {
	withSSO(t, []string{"fra"}, func(_ *testing.T, w *ssoWorld) {
		w.configure("demo", admin.SSOSettings{UserClaim: "email"})
		dormant := w.unboundDevice("1", anaAddress)
		w.expectUser("1", "ana.berg@example.com", "ana.berg@example.com")
		w.renew(0, 401, dormant)
		w.expectInUse("2", anaAddress) // and not bound to the device's account
		w.expectUser("1", "ana.berg@example.com", "ana.berg@example.com")
	})
}

func TestEarlierDeviceBindsItsUser(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		w.configure("demo", admin.SSOSettings{UserClaim: "email"})
		device := w.unboundDevice("1", anaAddress)
		w.provider.change(func() { delete(w.provider.accounts, "1") })
		w.renew(0, 401, device)
		w.expectTaken("2", anaAddress)
	})
}

func TestLoginNameFindsImportedUser(t *testing.T) {
	withSSO(t, []string{"fra"}, func(_ *testing.T, w *ssoWorld) {
		w.configure("demo", admin.SSOSettings{UserClaim: "preferred_username"})
		w.SignInDesk(0).Calls("200", "", "UpdateProfile", `{"user":"`+anaAddress+`","name":"Ana"}`)
		w.expectUser("1", "Ana@Example.com", anaAddress)
		w.expectTaken("2", "ANA@example.com")
		w.expectUser("3", "Bo@Example.com", "Bo@Example.com")
		w.expectUser("3", "bo@example.com", "Bo@Example.com")
	})
}

func TestSSORefusalsNameTheirCause(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		w.configure("demo", admin.SSOSettings{UserClaim: "email", Allow: []admin.SSOMatch{{Claim: "groups", Value: "staff"}}})
		claims := oidcClaims{"email": anaAddress, "_claim_names": oidcClaims{"groups": "src1"}, "_claim_sources": oidcClaims{"src1": oidcClaims{"endpoint": "https://graph.test"}}}
		w.shows(0, 403, w.authorize(0, ssoChat, "1", claims), "xms_edov")
		claims["xms_edov"] = true
		w.shows(0, 403, w.authorize(0, ssoChat, "1", claims), "too many")

		link := simcluster.OperateFirst(w.World, admin.TrySSO, admin.SSOArgs{App: "demo"})
		try := func(want string) {
			t.Helper()
			login, err := url.Parse(w.fetch(0, 303, link, ""))
			ok(t, err)
			w.shows(0, 200, w.provider.authorize(login.Query(), "1", claims), want)
		}
		claims["groups"] = []string{"guests"}
		try(`Rule groups=staff does not match ["guests"]`)
		claims["groups"] = "staff"
		try(`signs in as "` + anaAddress)
		w.SetSuspended(anaAddress, true)
		try("is suspended")
		w.SetSuspended(anaAddress, false)
		w.shows(0, 403, strings.Replace(link, "trial=", "trial=1", 1), "has expired")

		w.provider.change(func() { w.provider.deadGrant = "invalid_request" })
		device := w.login(0, "2", claims) // the trial has bound nobody
		w.provider.change(func() { clear(w.provider.grants) })
		w.renew(0, 401, device)
		w.skip(time.Hour)
		w.shows(0, 403, link, "has expired")
	})
}

func TestLoginAfterSignOutAsksWhoIsThere(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		w.configure("demo", admin.SSOSettings{})
		expectPrompt := func(want string) {
			t.Helper()
			w.shows(0, 303, ssoChat+"sso/start?return="+url.QueryEscape(ssoOrigin+ssoChat), "&prompt="+want+"&")
		}
		device := w.login(0, "ana", nil)
		expectPrompt("consent")
		w.fetch(0, 204, "/v1/sign-in/end", `{"secret":"`+device.Secret+`"}`)
		expectPrompt("consent+login")
		w.login(0, "bo", nil)
		expectPrompt("consent")
	})
}
