package access_test

import (
	"maps"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

func realmRoles(roles ...string) oidcClaims {
	return oidcClaims{"realm_access": oidcClaims{"roles": roles}}
}

func TestSSORefusals(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		w.shows(0, 200, ssoChat+"sso/offered", "false")
		w.shows(0, 404, ssoChat+"sso/start", "not set up")
		w.configure("demo", admin.SSOSettings{UserClaim: "email", Allow: []admin.SSOMatch{simcluster.SSOStaff}})
		for want, partial := range map[string]admin.SSOSettings{"every account": {UserClaim: "email"}, "new IDs": {Allow: []admin.SSOMatch{simcluster.SSOStaff}}} {
			args := simcluster.SSOClient("demo", partial)
			args.Settings.Everyone = false
			args.Settings.Issuer += "/.well-known/openid-configuration"
			if _, err := simcluster.OperateOn(w.World, "fra-1", admin.PutSSO, args); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("replacing the login with %+v: %v, want %q", partial, err, want)
			}
		}
		for _, address := range []string{"https://other.test" + ssoChat, "//other.test" + ssoChat, "https://chat.test@other.test" + ssoChat, ssoOrigin + "/chat/other/", "%"} {
			w.shows(0, 403, ssoChat+"sso/start?return="+url.QueryEscape(address), "the return address")
		}
		ok(t, simcluster.OperatorAt{W: w.World, Node: "fra-1"}.PutBot("helper", "key"))
		good := realmRoles("staff")
		good["email"], good["email_verified"] = "Ana@Example.com", true
		for want, change := range map[string]oidcClaims{
			"wrong nonce":               {"nonce": "other"},
			"expected audience":         {"aud": "other"},
			"wrong audience":            {"aud": []string{"demo", "other"}, "azp": "other"},
			"different provider":        {"iss": "https://other.test"},
			"expired":                   {"exp": 1},
			"no verified email":         {"email_verified": false},
			"no verified email address": {"email_verified": nil, "userinfo": oidcClaims{"email_verified": true}},
			"may not use this chat":     realmRoles("staffer"),
			"invalid user ID":           {"email": strings.Repeat("a", 300)},
			`"helper" is reserved`:      {"email": "helper"},
			`"console:a" is reserved`:   {"email": "console:a"},
			`"starling/a" is reserved`:  {"email": "starling/a"},
		} {
			claims := maps.Clone(good)
			maps.Copy(claims, change)
			w.shows(0, 403, w.authorize(0, ssoChat, "1", claims), want)
		}
		w.shows(0, 403, strings.Replace(w.authorize(0, ssoChat, "1", good), "code=", "code=x", 1), "invalid_grant")
		w.shows(0, 403, strings.Replace(w.authorize(0, ssoChat, "1", good), "code=", "error=access_denied&x=", 1), "access_denied")
		w.shows(0, 403, strings.Replace(w.authorize(0, ssoChat, "1", good), ssoChat, ssoConsole, 1), "state is wrong")

		first, second := w.authorize(0, ssoChat, "1", oidcClaims{"userinfo": good}), w.authorize(0, ssoChat, "2", good)
		w.shows(0, 403, first+"x", "state is wrong")
		if d := w.finish(0, first); d.User != "ana@example.com" {
			t.Errorf("signed in as %q, want the ID that an import gives", d.User)
		}
		w.shows(0, 403, first, "state is wrong")
		w.newBrowser()
		w.shows(0, 403, second, "state is wrong")

		for want, change := range map[string]func(*admin.PutSSOArgs){
			"invalid issuer": func(a *admin.PutSSOArgs) { a.Settings.Issuer = "http://id.test" },
			"calls itself":   func(a *admin.PutSSOArgs) { a.Settings.Issuer += "/" },
			"invalid URL":    func(a *admin.PutSSOArgs) { a.Settings.URLs[0] += "chat" },
			"cannot give console roles": func(a *admin.PutSSOArgs) {
				a.Settings.Roles = []admin.SSORole{{SSOMatch: simcluster.SSOStaff, Role: "admin"}}
			},
			"register a second client": func(a *admin.PutSSOArgs) { a.App, a.Settings.Everyone = directory.SystemApp, false },
			"has no name claim":        func(a *admin.PutSSOArgs) { a.App = directory.SystemApp },
			"only one of the two":      func(a *admin.PutSSOArgs) { a.Settings.Allow = []admin.SSOMatch{simcluster.SSOStaff} },
		} {
			args := simcluster.SSOClient("demo", admin.SSOSettings{})
			change(&args)
			if _, err := simcluster.OperateOn(w.World, "fra-1", admin.PutSSO, args); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
	})
}

func TestSSOFollowsTheProvider(t *testing.T) {
	withSSO(t, []string{"fra", "iad"}, func(t *testing.T, w *ssoWorld) {
		settings, staff := admin.SSOSettings{Allow: []admin.SSOMatch{simcluster.SSOStaff}}, realmRoles("staff")
		w.configure("demo", settings)
		ana := w.finish(1, w.authorize(0, ssoChat, "ana", staff))
		disabled, demoted := w.login(0, "ben", staff), w.login(0, "cy", staff)
		w.renew(0, 200, disabled)
		w.provider.change(func() { delete(w.provider.accounts, "ben"); w.provider.accounts["cy"] = realmRoles() })
		w.skip(5 * time.Minute)
		w.renew(0, 401, disabled)
		w.renew(1, 401, demoted)
		var tabs sync.WaitGroup
		for tab := range 4 {
			tabs.Go(func() { w.renew(tab%2, 200, ana) })
		}
		tabs.Wait()

		for _, status := range []int{500, 429, 401, 404} { // none of them is about the user
			w.provider.change(func() { w.provider.failure = status })
			w.skip(55 * time.Minute)
			w.renew(0, 200, ana)
		}
		w.skip(30 * time.Minute)
		w.renew(0, 503, ana)
		settings.OutageGraceSeconds = 24 * 60 * 60
		w.provider.fail("/token", 500)
		w.configure("demo", settings)
		w.skip(19 * time.Hour)
		w.renew(0, 200, ana)
		w.skip(time.Hour)
		w.renew(0, 503, ana)
		settings.OutageGraceSeconds = 0
		w.provider.fail("", 0)
		w.provider.change(func() { w.provider.failure = 0 })
		w.renew(0, 200, ana)

		settings.Scopes = []string{"email"}
		w.configure("demo", settings)
		unrefreshable := w.login(0, "dee", staff)
		w.skip(11 * time.Hour)
		w.renew(0, 200, unrefreshable)
		w.skip(2 * time.Hour)
		w.renew(0, 401, unrefreshable)
		w.renew(1, 200, ana)

		w.ConsoleOperate("sso.delete", "demo")
		w.configure("demo", settings)
		w.skip(5 * time.Minute)
		w.renew(1, 401, ana)
	})
}

func TestSSOAtSites(t *testing.T) {
	for name, add := range map[string]func(*ssoWorld){
		"trusted": func(w *ssoWorld) { w.AddSite("plant", 1, "demo") },
		"limited": func(w *ssoWorld) { w.AddLimitedSite("plant") },
	} {
		t.Run(name, func(t *testing.T) {
			withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
				add(w)
				w.configure("demo", admin.SSOSettings{HomeClaim: "site"})
				w.configure(directory.SystemApp, admin.SSOSettings{})
				w.shows(1, 200, ssoChat+"sso/offered", "true")
				w.shows(1, 404, ssoConsole+"sso/start", "not set up")
				pia, disabled := w.login(1, "pia", oidcClaims{"site": "plant"}), w.login(1, "ben", oidcClaims{"site": "plant"})
				w.CutSite("plant")
				w.provider.change(func() { delete(w.provider.accounts, "ben") })
				time.Sleep(2 * time.Minute)
				w.skip(9 * 24 * time.Hour)
				w.renew(1, 200, pia)
				w.renew(1, 200, disabled)
				w.skip(24 * time.Hour)
				w.renew(1, 503, pia)
				w.Net.Heal()
				time.Sleep(2 * time.Minute)
				w.renew(1, 200, pia)
				w.renew(1, 401, disabled)
			})
		})
	}
}

func TestSSOConsole(t *testing.T) {
	withSSO(t, []string{"fra", "iad"}, func(t *testing.T, w *ssoWorld) {
		const session = ssoConsole + "session"
		login := func(roles ...string) string { return w.authorize(0, ssoConsole, "ana", realmRoles(roles...)) }
		w.configure(directory.SystemApp, admin.SSOSettings{})
		w.shows(1, 403, login("admin", "staff"), "no console role")
		w.fetch(0, 401, session, "")

		roles := []admin.SSORole{{SSOMatch: admin.SSOMatch{Claim: simcluster.SSOStaff.Claim, Value: "ops"}, Role: "admin"}, {SSOMatch: simcluster.SSOStaff, Role: "moderator", App: "demo"}}
		w.configure(directory.SystemApp, admin.SSOSettings{Roles: roles})
		w.shows(1, 403, login("admin"), "no console role")
		w.shows(1, 303, login("staff"), "/console/#/apps")
		w.shows(0, 200, session, `"access":"moderator","app":"demo"`)
		for user, status := range map[string]int{"troll": 200, "console:boss": 400} {
			w.fetch(0, status, ssoConsole+"api/starling.api.v1.ModerationService/SuspendUser", `{"user":"`+user+`"}`)
		}
		w.skip(50 * time.Minute)
		w.fetch(0, 200, session, "")
		w.skip(11 * time.Minute)
		w.fetch(0, 401, session, "")

		for _, end := range []func(){
			func() { w.ConsoleOperate("console.revoke", "ana") },
			func() { w.configure(directory.SystemApp, admin.SSOSettings{Roles: roles[:1]}) },
			func() { w.ConsoleOperate("sso.delete", directory.SystemApp) },
		} {
			w.fetch(1, 303, login("staff", "ops"), "")
			w.shows(0, 200, session, `"role":"operator"`)
			end()
			time.Sleep(2 * time.Second)
			w.fetch(1, 401, session, "")
		}
	})
}

func TestSSOSurvivesRotationAndRestart(t *testing.T) {
	withSSO(t, []string{"fra"}, func(t *testing.T, w *ssoWorld) {
		w.configure("demo", admin.SSOSettings{})
		w.configure(directory.SystemApp, admin.SSOSettings{Roles: []admin.SSORole{{SSOMatch: simcluster.SSOStaff, Role: "read-only"}}})
		ana, callback := w.login(0, "ana", nil), w.authorize(0, ssoConsole, "ben", realmRoles("staff"))
		w.renew(0, 200, ana)
		w.RotateSecret(0)
		w.Stop("fra-1")
		w.Start("fra-1")
		time.Sleep(10 * time.Second)
		w.skip(5 * time.Minute)
		w.renew(0, 200, ana)
		w.fetch(0, 303, callback, "")
		w.shows(0, 200, ssoConsole+"session", `"access":"read-only"`)
	})
}
