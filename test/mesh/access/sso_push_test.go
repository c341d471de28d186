package access_test

import (
	"net/http"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
)

// ssoPushWorld is an ssoWorld with push providers.
type ssoPushWorld struct {
	*ssoWorld
	push *simcluster.PushWorld
}

func withSSOPush(t *testing.T, regions []string, test func(*testing.T, ssoPushWorld)) {
	s := &ssoWorld{routes: map[int]http.RoundTripper{}}
	simcluster.InPushWorld(t, regions, func(w *simcluster.PushWorld) {
		s.World = w.World
		s.provider = oidcProvider{
			now: time.Now, accounts: map[string]oidcClaims{}, grants: map[string]url.Values{}, others: w.Providers,
		}
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = &s.provider }
	}, func(t *testing.T, w *simcluster.PushWorld) {
		w.SignInDesk(0) // turns the chat page on
		s.newBrowser()
		s.configure("demo", admin.SSOSettings{})
		test(t, ssoPushWorld{s, w})
	})
}

// phone registers a push device for a sign-in. The result sends its user a text, and expects notifications.
func (w ssoPushWorld) phone(user, secret string) func(text string, want ...string) {
	device := w.push.Providers.NewDevice("webpush")
	peer := relay.Peer{App: "demo", User: user, SignIn: simcluster.SignedDevice{Secret: secret}.ID()}
	registration := admin.RegisterPushArgs{Device: "phone", Registration: pushtest.Registration(device)}
	_, err := simcluster.PushCall(w.push, peer, admin.RegisterPush, registration)
	ok(w.T, err)
	return func(text string, want ...string) {
		w.T.Helper()
		w.push.Tell("bob", user, text)
		w.push.Expect(user+", "+text, 20*time.Second, device, want...)
	}
}

// pause lets time pass with all nodes off, so that they also forget the provider's answers.
func (w ssoPushWorld) pause(d time.Duration) {
	simcluster.CloseAll(w.push.Clients...)
	w.StopAll()
	time.Sleep(d)
	w.push.StartAll()
	clear(w.routes)
	w.ActAs = "*"
	w.push.Server = w.push.Connect("backend")
}

func TestSSOPushFollowsTheProvider(t *testing.T) {
	withSSOPush(t, []string{"fra"}, func(t *testing.T, w ssoPushWorld) {
		ana, ben, desk := w.login(0, "ana", nil), w.login(0, "ben", nil), w.SignInDesk(0)
		enabled, disabled := w.phone("ana", ana.Secret), w.phone("ben", ben.Secret)
		invited := w.phone("cy", desk.Redeems(desk.Invitation("cy", "")).Secret)
		token := desk.Asks("200", "token", ben.Secret)
		disabled("before", "bob: before (1)")
		desk.Calls("200", token, "ListPushDevices", `{"user":"ben"}`)
		anasToken := desk.Asks("200", "token", ana.Secret)

		w.provider.change(func() { delete(w.provider.accounts, "ben") })
		w.pause(5 * time.Minute)
		disabled("after")
		w.renew(0, 401, ben)
		enabled("soon", "bob: soon (1)")

		w.pause(6 * time.Minute)
		w.SignInDesk(0).Calls("401", anasToken, "ListPushDevices", `{"user":"ana"}`)
		w.provider.fail("/token", 500)
		w.pause(5 * time.Minute)
		enabled("outage", ":  (2)")
		invited("outage", "bob: outage (1)")
		w.provider.fail("", 0)
		enabled("back", "bob: back (3)")

		w.pause(5 * simcluster.OneDay)
		enabled("idle", "bob: idle (4)")
		w.provider.fail("/token", 500)
		w.pause(4 * simcluster.OneDay)
		enabled("long outage")
		w.provider.fail("", 0)
		w.renew(0, 200, ana) // with the refresh token that the last notification has stored
	})
}

// The provider accepts each refresh token once, so a second request would sign the device out.
func TestSSOPushAndTabsShareOneRefresh(t *testing.T) {
	withSSOPush(t, []string{"fra", "fra", "fra"}, func(_ *testing.T, w ssoPushWorld) {
		ana := w.login(0, "ana", nil)
		notify := w.phone("ana", ana.Secret)
		w.pause(6 * time.Minute)
		time.Sleep(10 * time.Second)
		var tabs sync.WaitGroup
		for node := range 3 {
			w.shows(node, 200, ssoChat+"sso/offered", "true") // fills w.routes
		}
		for node := range 3 {
			tabs.Go(func() { w.renew(node, 200, ana) })
		}
		notify("first", "bob: first (1)")
		tabs.Wait()
		w.pause(6 * time.Minute)
		notify("second", "bob: second (2)")
		w.renew(1, 200, ana)
	})
}

func TestSSOPushWithoutRefreshTokenHasNoText(t *testing.T) {
	withSSOPush(t, []string{"fra"}, func(_ *testing.T, w ssoPushWorld) {
		w.configure("demo", admin.SSOSettings{Scopes: []string{"email"}})
		notify := w.phone("ana", w.login(0, "ana", nil).Secret)
		notify("early", "bob: early (1)")
		w.pause(10 * time.Minute)
		notify("late", ":  (2)")
		w.pause(12 * time.Hour)
		notify("ended")
	})
}

// A restored device is like one of release 0.7.0: no node can ask its provider until it asks for a token.
func TestBackupHasNoKeyToRefreshTokens(t *testing.T) {
	withSSOPush(t, []string{"fra"}, func(t *testing.T, w ssoPushWorld) {
		ana := w.login(0, "ana", nil)
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		manifest := w.MustBackUp(archive)
		simcluster.CloseAll(w.push.Clients...)
		w.RepeatSetup()
		w.MustRestore(archive, manifest, backup.RestoreOptions{KeepSignIns: true})
		w.pause(time.Minute)
		w.push.Configure(w.push.Providers.Setup())
		notify := w.phone("ana", ana.Secret)
		notify("restored", ":  (1)")
		w.renew(0, 200, ana)
		notify("opened", "bob: opened (2)")
	})
}
