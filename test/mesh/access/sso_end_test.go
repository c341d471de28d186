package access_test

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
)

func TestSSOWithPartlyFailingProvider(t *testing.T) {
	withSSO(t, []string{"fra"}, func(_ *testing.T, w *ssoWorld) {
		w.configure("demo", admin.SSOSettings{UserClaim: "uid", NameClaim: "name", HomeClaim: "site", Allow: []admin.SSOMatch{{Claim: "group", Value: "staff"}}})
		claims := oidcClaims{"uid": "ana", "group": "staff", "site": "Works Remotely"}
		w.provider.fail("/keys", 500)
		w.shows(0, 503, w.authorize(0, ssoChat, "1", claims), "provider's keys")
		w.provider.fail("/userinfo", 500)
		ana := w.login(0, "1", claims) // without a name, and with an unknown home
		w.SignInDesk(0).ExpectSignedIn(simcluster.SignedDevice{Secret: ana.Secret})
		w.skip(time.Hour)
		w.provider.fail("/token", 400)
		w.renew(0, 200, ana)

		// The rotated refresh token outlives the node's memory, and a refresh needs no user claim.
		w.provider.fail("/userinfo", 500)
		w.provider.change(func() { w.provider.accounts["1"] = oidcClaims{"userinfo": oidcClaims{"group": "staff"}} })
		w.skip(2 * simcluster.OneDay)
		w.renew(0, 503, ana)
		w.Stop("fra-1")
		w.Start("fra-1")
		time.Sleep(10 * time.Second)
		clear(w.routes)
		w.provider.fail("", 0)
		w.renew(0, 200, ana)

		w.provider.fail("/userinfo", 403)
		w.skip(time.Hour)
		w.renew(0, 401, ana)
	})
}

func TestSSOEndsWithLeakedKey(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		system, _ := w.First().Directory().App(directory.SystemApp)
		key, settings := system.Keys[0], admin.SSOSettings{Roles: []admin.SSORole{{SSOMatch: simcluster.SSOStaff, Role: "admin"}}}
		thief := relay.Peer{App: system.Name, User: "ops", Operator: true, Signer: directory.Fingerprint(key.Secret)}
		for app, s := range map[string]admin.SSOSettings{system.Name: settings, "demo": {}} {
			_, err := w.First().Asked(t.Context(), thief, admin.PutSSO.Query(simcluster.SSOClient(app, s)))
			ok(t, err)
		}
		w.ConsoleOperate("apps.keys.put", rand.Text(), system.Name, "next")
		time.Sleep(2 * time.Second)
		device, callback := w.login(0, "ana", nil), w.authorize(0, ssoConsole, "ana", realmRoles("staff"))
		desk := w.SignInDesk(0)
		token := desk.Asks("200", "token", device.Secret)
		desk.Calls("200", token, "ListPushDevices", `{"user":"ana"}`)
		_, err := simcluster.OperateOn(w.World, "fra-1", admin.DeleteAppKey, admin.DeleteAppKeyArgs{ID: rand.Text(), App: system.Name, Key: key.ID, Leaked: true})
		ok(t, err)
		time.Sleep(2 * time.Second)
		desk.Calls("401", token, "ListPushDevices", `{"user":"ana"}`) // the sign-in ends at once, and with it its push devices
		w.shows(0, 404, callback, "is off")
		w.ConsoleOperate("sso.delete", system.Name)
		w.configure("demo", admin.SSOSettings{})
		w.renew(0, 401, device)
	})
}

func TestSSOAfterTheftAndRestore(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		settings, staff := admin.SSOSettings{Allow: []admin.SSOMatch{simcluster.SSOStaff}}, realmRoles("staff")
		w.configure("demo", settings)
		before, archive := w.login(0, "ana", staff), backup.Open(blob.Folder(t.TempDir()), nil)
		manifest := w.MustBackUp(archive)
		w.Write("gossip.key", []byte(base64.StdEncoding.EncodeToString([]byte(strings.Repeat("7", 32)))))
		w.Replace()
		time.Sleep(15 * time.Second)
		w.MustRestore(archive, manifest, backup.RestoreOptions{})
		time.Sleep(5 * time.Second)
		clear(w.routes)
		w.renew(0, 401, before)
		w.renew(0, 200, w.login(0, "ana", staff))
		w.shows(0, 403, w.authorize(0, ssoChat, "ben", nil), "may not use this chat")

		w.ConsoleOperate("apps.set", "turn", "demo", "turn_urls=turn:turn.test", "turn_secret=north-wind")
		w.AddSite("plant", 1, "demo")
		removed, err := simcluster.OperateOn(w.World, "fra-1", admin.RemoveSite, admin.RemoveSiteArgs{Site: "plant", Stolen: true})
		for _, remedy := range []string{"sso put", "--turn-secret-file"} {
			if !strings.Contains(fmt.Sprint(removed.Exposed), remedy) {
				t.Errorf("%q is not in %v: %v", remedy, removed.Exposed, err)
			}
		}
		w.shows(0, 404, ssoChat+"sso/start", "is off")
		w.configure("demo", settings)
		w.renew(0, 200, w.login(0, "ana", staff))
	})
}
