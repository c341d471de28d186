package messaging_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/seal"
	"github.com/starling-im/starling/wire"
)

func TestProfileFromTokenClaims(t *testing.T) {
	withProfiles(t, func(t *testing.T, w *simcluster.World, idp *simcluster.Provider) {
		alice := w.Dial("alice", 0)
		defer alice.Close()
		after := func(token, user, want string) client.Profile {
			t.Helper()
			if token != "" && w.SignIn(token).GetWelcome() == nil {
				t.Fatalf("%s cannot sign in", user)
			}
			time.Sleep(2 * time.Second)
			p, err := alice.Profile(t.Context(), user)
			if got := strings.TrimSpace(p.Name + " " + p.Avatar + wire.Code(err)); got != want {
				t.Errorf("%s is %q, want %q", user, got, want)
			}
			return p
		}
		old := w.NamedToken(edge.Claims{User: "bob", Name: "Bob", Picture: "https://example.org/b"})
		first := after(old, "bob", "Bob https://example.org/b")
		if p := after(w.NamedToken(edge.Claims{User: "bob", Name: "Bob", Picture: "http://invalid"}), "bob", "Bob https://example.org/b"); p.Version != first.Version {
			t.Errorf("unchanged claims were written: version %d, then %d", first.Version, p.Version)
		}
		session := w.Asker(&wire.Hello{Token: old})
		defer session.Conn.CloseWithError(0, "")
		refresh := func(token string) {
			if f := session.Ask(&wire.Frame{Body: &wire.Frame_Refresh{Refresh: &wire.Refresh{Token: token}}}); f.GetRefreshed() == nil {
				t.Errorf("refresh: %v", f)
			}
		}
		refresh(w.NamedToken(edge.Claims{User: "bob", Name: "Robert"}))
		after("", "bob", "Robert https://example.org/b")
		after(old, "bob", "Robert https://example.org/b")

		_, err := w.First().Operate(t.Context(), "apps.issuers.put", "1", "demo", simcluster.ProviderURL, simcluster.ProviderKeys, "web", "chat")
		ok(t, err)
		issued := func(claims string) string { // without iat
			return idp.Sign(fmt.Sprintf(`"exp":%d,%s`, time.Now().Add(time.Hour).Unix(), claims))
		}
		eve := issued(`"sub":"eve","name":"Eve","picture":{"data":1}`)
		after(eve, "eve", "Eve")
		after(w.NamedToken(edge.Claims{User: "server", ActAs: "*", Name: "Server"}), "server", "not_found")

		for _, user := range []string{"bob", "eve"} {
			_, err = erase.Said(t.Context(), simcluster.Operating{World: w}, "demo", user)
			ok(t, err)
		}
		if w.SignIn(old).GetError() == nil || w.SignIn(eve).GetError() == nil {
			t.Error("a token from before the erasure is accepted")
		}
		after("", "eve", "not_found")
		after(w.NamedToken(edge.Claims{User: "bob", Name: "Bob"}), "bob", "not_found") // it may be old, from a fast clock
		time.Sleep(wire.ClockSkew + time.Second)
		after(w.NamedToken(edge.Claims{User: "bob", Name: "New Bob"}), "bob", "New Bob")
		w.SetProfileSetting("ignore_profile_claims=yes")
		after(w.NamedToken(edge.Claims{User: "bob", Name: "Ignored"}), "bob", "New Bob")
	})
}

// storedAvatar returns a piece of an avatar as its record has it.
func storedAvatar(w *simcluster.World, path string) string {
	w.T.Helper()
	status, _, body := fetchAvatar(w, 0, path, "")
	if status != http.StatusOK {
		w.T.Fatalf("the avatar: %d %s", status, body)
	}
	text := base64.StdEncoding.EncodeToString(body)
	return text[len(text)-80 : len(text)-50]
}

// An erased profile is on no disk and in no result, also after restoring an earlier backup, which
// brings back the other profiles.
func TestErasedProfileIsGone(t *testing.T) {
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	withProfiles(t, func(t *testing.T, w *simcluster.World, _ *simcluster.Provider) {
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer alice.Close()
		const secret = "dGhlIHNlY3JldCBvZiBib2I"
		setDisplayName(t, bob, secret+"1")
		setDisplayName(t, bob, secret+"2")
		setDisplayName(t, alice, "Alice")
		bobs, alices := setAvatarFile(t, bob, 1).Avatar, setAvatarFile(t, alice, 2).Avatar
		ok(t, bob.Close())
		pixels := storedAvatar(w, bobs)
		cached, err := alice.ProfileCache().Get(t.Context(), "bob")
		if err != nil || cached.Known["bob"].Avatar != bobs || len(w.Found(secret)) == 0 || len(w.Found(pixels)) == 0 {
			t.Fatalf("before the erasure: %+v, %v, on disk in %q and %q", cached, err, w.Found(secret), w.Found(pixels))
		}
		before, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		_, err = erase.User(t.Context(), simcluster.Operating{World: w}, "demo", "bob")
		ok(t, err)
		gone := func(when string) {
			t.Helper()
			time.Sleep(time.Minute)
			if where := append(w.Found(secret), w.Found(pixels)...); len(where) > 0 {
				t.Errorf("%s, it is in %q", when, where)
			}
			cached, err := alice.ProfileCache().Get(t.Context(), "bob")
			status, _, _ := fetchAvatar(w, 0, bobs, "")
			if users := listedUsers(t, alice, ""); err != nil || len(cached.Unknown) != 1 || status != http.StatusNotFound || users != "alice=Alice" {
				t.Errorf("%s: cached %+v, %v; avatar %d; users %q", when, cached, err, status, users)
			}
			storedAvatar(w, alices)
		}
		gone("after the erasure")
		_, err = archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		w.Replace()
		time.Sleep(10 * time.Second)
		if done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, before, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		gone("after the restore")
		setDisplayName(t, alice, "Alice again")
	})
}

// In an encrypted app on three nodes, a cache follows a profile while its inbox moves.
func TestProfileCacheFollowsChanges(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewSealed(t, seal.NewKey("demo", time.Now()))
		defer w.StopAll()
		w.AwaitProfiles()
		w.SetProfileSetting("user_search=users")
		time.Sleep(5 * time.Second) // until every replica has heard from its leader
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 2)
		defer alice.Close()
		defer bob.Close()
		changes, states := make(chan client.Profile, 16), make(chan string, 16)
		cache := alice.ProfileCache()
		cache.OnChange(func(p client.Profile) { changes <- p })
		expect := func(want client.Profile) {
			t.Helper()
			select {
			case p := <-changes:
				if got, err := cache.Get(t.Context(), "bob"); err != nil || fmt.Sprint(p) != fmt.Sprint(want) || fmt.Sprint(got.Known["bob"]) != fmt.Sprint(want) {
					t.Fatalf("told %+v, cached %+v, %v; want %+v", p, got, err, want)
				}
			case <-time.After(15 * time.Second):
				t.Fatalf("no change to %+v arrived", want)
			}
		}
		if got, err := cache.Get(t.Context(), "bob"); err != nil || len(got.Unknown) != 1 {
			t.Fatalf("at first: %+v, %v", got, err)
		}
		const secret = "dGhlIHNlY3JldCBvZiBib2I"
		expect(setDisplayName(t, bob, secret))
		simcluster.Say(t, bob, client.SeenBy("bob", client.SeenByNobody))
		p := setAvatarFile(t, bob, 1)
		expect(p)
		ok(t, alice.Present(client.Presence{Watch: []string{"bob"}, Each: func(user string, _ client.State, _ time.Time) { states <- user }}))
		if time.Sleep(time.Second); len(states) == 0 {
			t.Error("Present does not report a user whom the cache was watching")
		}
		w.MoveInboxAway("bob")
		for i := range w.Peers {
			c := w.Dial("carol", i)
			if got, err := c.Profiles(t.Context(), "bob", "typo"); err != nil || fmt.Sprint(got.Known["bob"]) != fmt.Sprint(p) || len(got.Unknown) != 1 || listedUsers(t, c, "dGh") != "bob="+secret {
				t.Errorf("after the move, node %d has %+v, %v", i, got, err)
			}
			ok(t, c.Close())
		}
		expect(setDisplayName(t, bob, secret+" moved"))
		if where := append(w.Found(secret), w.Found(storedAvatar(w, p.Avatar))...); len(where) > 0 {
			t.Errorf("plain text in %q", where)
		}
		_, err := erase.Said(t.Context(), simcluster.Operating{World: w}, "demo", "bob")
		ok(t, err)
		time.Sleep(time.Second)
		if got, err := alice.Profiles(t.Context(), "bob"); err != nil || len(got.Unknown) != 1 {
			t.Errorf("erased after the move: %+v, %v", got, err)
		}
	})
}

// A node outside a profile's permitted regions gets only the ID. If the profile's group is down,
// lookups and lists return the other users, and connections with claims are not delayed.
func TestProfilesInAnotherRegion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "iad", "fra", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		defer w.StopAll()
		w.AwaitProfiles()
		w.SetProfileSetting("user_search=users")
		w.Add("fra", "allow=fra", "survive=none")
		ok(t, w.Put("inbox/eu-*", "fra", "allow=fra", "survive=none"))
		time.Sleep(5 * time.Second)
		alice, eva := w.Dial("alice", 0), w.Dial("eu-eva", 1)
		defer alice.Close()
		setDisplayName(t, alice, "Alice")
		setDisplayName(t, eva, "Geheim")
		avatar := setAvatarFile(t, eva, 1).Avatar
		time.Sleep(time.Second)
		p, err := alice.Profile(t.Context(), "eu-eva")
		status, _, _ := fetchAvatar(w, 0, avatar, "")
		if err != nil || !p.Restricted || p.Name+p.Avatar != "" || status != http.StatusUnavailableForLegalReasons {
			t.Errorf("outside the region: %+v, %v; avatar %d", p, err, status)
		}
		if got := listedUsers(t, alice, "") + "|" + listedUsers(t, alice, "geh") + "|" + listedUsers(t, eva, "geh"); got != "alice=Alice, eu-eva||eu-eva=Geheim" {
			t.Errorf("lists: %s", got)
		}
		simcluster.Say(t, alice, withMention("lobby", "hi @", "eu-eva"))
		time.Sleep(time.Second)
		expectSearch(t, alice, "geheim", "")
		expectSearch(t, eva, "geheim", "hi @eu-eva")
		ok(t, eva.Close())
		w.Kill("fra-1", 100)
		start := time.Now()
		if w.SignIn(w.NamedToken(edge.Claims{User: "eu-eva", Name: "Eva"})).GetWelcome() == nil || time.Since(start) > 100*time.Millisecond {
			t.Errorf("signing in took %v", time.Since(start))
		}
		found, err := alice.Profiles(t.Context(), "alice", "eu-eva")
		if err != nil || found.Known["alice"].Name != "Alice" || fmt.Sprint(found.Unavailable) != "[eu-eva]" || time.Since(start) > 5*time.Second {
			t.Errorf("after %v: %+v, %v", time.Since(start), found, err)
		}
		if got := listedUsers(t, alice, ""); got != "alice=Alice, (incomplete)" {
			t.Errorf("the list is %q", got)
		}
	})
}

func TestProfileOutlivesMessageRetention(t *testing.T) {
	withProfiles(t, func(t *testing.T, w *simcluster.World, _ *simcluster.Provider) {
		alice := w.Dial("alice", 0)
		defer alice.Close()
		w.SetProfileSetting("keep=60")
		setDisplayName(t, alice, "Alice")
		avatar := setAvatarFile(t, alice, 1).Avatar
		simcluster.Say(t, alice, client.Message{Room: "lobby", Content: "hello"})
		time.Sleep(15 * time.Minute)
		page, err := alice.History(t.Context(), "lobby", 0, 0)
		if err != nil || strings.Contains(fmt.Sprint(page.Events), "hello") {
			t.Fatalf("the message has not expired: %+v, %v", page, err)
		}
		if got := listedUsers(t, alice, ""); got != "alice=Alice" {
			t.Errorf("the users are %q", got)
		}
		storedAvatar(w, avatar)
	})
}
