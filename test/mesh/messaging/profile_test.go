package messaging_test

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"image"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// withProfiles runs a test on one node with two apps, once it can store profiles.
func withProfiles(t *testing.T, test func(t *testing.T, w *simcluster.World, idp *simcluster.Provider)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, idp := simcluster.NewWorld(t, "iad"), simcluster.NewProvider()
		w.Survive, w.Other = geo.SurviveNone, edge.Key{ID: "other", App: "other", Secret: []byte(strings.Repeat("o", 32))}
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport, n.Config.Limits = idp, starling.Production }
		w.Start("iad-1")
		defer w.StopAll()
		w.AwaitProfiles()
		w.SetProfileSetting("user_search=users")
		_, err := w.First().Operate(t.Context(), "apps.set", "search", "other", "user_search=users")
		ok(t, err)
		test(t, w, idp)
	})
}

func setDisplayName(t *testing.T, c *client.Client, name string) client.Profile {
	t.Helper()
	p, err := c.SetProfile(t.Context(), "", client.ProfileUpdate{Name: &name})
	ok(t, err)
	return p
}

func setAvatarFile(t *testing.T, c *client.Client, seed int) client.Profile {
	t.Helper()
	p, err := c.SetAvatar(t.Context(), "", bytes.NewReader(simcluster.AvatarFile(t, seed)))
	ok(t, err)
	return p
}

// fetchAvatar requests a path from node i without a valid token.
func fetchAvatar(w *simcluster.World, i int, path, etag string) (status int, header http.Header, body []byte) {
	w.T.Helper()
	b := w.Backend(w.Key, edge.Claims{User: "nobody"}, i)
	r, err := http.NewRequestWithContext(w.T.Context(), http.MethodGet, b.URL+path, nil)
	ok(w.T, err)
	r.Header.Set("Authorization", "none")
	r.Header.Set("If-None-Match", etag)
	response, err := b.HTTP.Do(r)
	ok(w.T, err)
	defer response.Body.Close()
	body, err = io.ReadAll(response.Body)
	ok(w.T, err)
	return response.StatusCode, response.Header, body
}

// listedUsers returns the first page of a search.
func listedUsers(t *testing.T, c *client.Client, text string) string {
	t.Helper()
	page, err := c.ListUsers(t.Context(), client.UserQuery{Text: text})
	ok(t, err)
	var all []string
	for _, p := range page.Users {
		all = append(all, strings.TrimSuffix(p.User+"="+p.Name, "="))
	}
	if page.Incomplete {
		all = append(all, "(incomplete)")
	}
	return strings.Join(all, ", ")
}

func TestProfilesAreSetAndFound(t *testing.T) {
	withProfiles(t, func(t *testing.T, w *simcluster.World, _ *simcluster.Provider) {
		alice, mia := w.Dial("alice", 0), w.DialOf(w.Other, "mia", 0)
		defer alice.Close()
		defer mia.Close()
		b := w.Backend(w.Key, edge.Claims{User: "server", ActAs: "*"}, 0)
		api := apiv1.NewProfileServiceClient(b.HTTP, b.URL)
		first := setDisplayName(t, alice, " Alice Müller ")
		if again := setDisplayName(t, alice, "Alice Müller"); first.Name != "Alice Müller" || again.Version != first.Version {
			t.Errorf("set twice: %+v, then %+v", first, again)
		}
		_, err := api.UpdateProfile(t.Context(), &apiv1.UpdateProfileRequest{User: "u7", Name: new("王小明"), Fields: map[string]string{"team": "a", "desk": "1"}})
		ok(t, err)
		changed, err := api.UpdateProfile(t.Context(), &apiv1.UpdateProfileRequest{User: "u7", Fields: map[string]string{"desk": ""}})
		if err != nil || changed.Name != "王小明" || fmt.Sprint(changed.Fields) != "map[team:a]" {
			t.Errorf("a partial update gives %v, %v", changed, err)
		}
		simcluster.Say(t, alice, client.Message{Room: client.DirectRoom("alice", "carol"), Content: "hello"})
		_, err = alice.Query(t.Context(), "reports.add", client.DirectRoom("alice", "carol"), "1", "spam", "") // gives a system user data
		ok(t, err)
		time.Sleep(3 * time.Second)
		found, err := alice.Profiles(t.Context(), "u7", "carol", "carl", "mia", "u7", "starling/reports")
		if err != nil || len(found.Known) != 2 || found.Known["u7"].Name != "王小明" || found.Known["carol"].DisplayName() != "carol" || fmt.Sprint(found.Unknown) != "[carl mia starling/reports]" {
			t.Errorf("lookup: %+v, %v", found, err)
		}
		for text, want := range map[string]string{"": "alice=Alice Müller, carol, u7=王小明", "mull": "alice=Alice Müller", "小明": "u7=王小明", "car": "carol", "star": ""} {
			if got := listedUsers(t, alice, text); got != want {
				t.Errorf("search for %q: %q, want %q", text, got, want)
			}
		}
		if _, err := mia.Profile(t.Context(), "alice"); wire.Code(err) != wire.CodeNotFound || listedUsers(t, mia, "") != "" {
			t.Errorf("another app finds users: %v", err)
		}
		page, err := api.ListUsers(t.Context(), &apiv1.ListUsersRequest{Limit: 2})
		ok(t, err)
		if page, err = api.ListUsers(t.Context(), &apiv1.ListUsersRequest{PageToken: page.NextPageToken}); err != nil || len(page.Users) != 1 || page.NextPageToken != "" {
			t.Errorf("the second page: %v, %v", page, err)
		}
		var users []string
		for i := range 40 { // more than one response holds
			users = append(users, fmt.Sprint("big", i))
			_, err = api.UpdateProfile(t.Context(), &apiv1.UpdateProfileRequest{User: users[i], Fields: map[string]string{"bio": strings.Repeat("x", 2000)}})
			ok(t, err)
		}
		all, err := api.GetProfiles(t.Context(), &apiv1.GetProfilesRequest{Users: users})
		ok(t, err)
		if found, err = alice.Profiles(t.Context(), users...); err != nil || len(found.Known) != 40 || len(all.Profiles) != 40 {
			t.Errorf("got %d and %d of 40 large profiles: %v", len(found.Known), len(all.Profiles), err)
		}
	})
}

func TestProfilePermissions(t *testing.T) {
	withProfiles(t, func(t *testing.T, w *simcluster.World, _ *simcluster.Provider) {
		rooms, err := grant.RoomsOf(map[string][]string{"lobby": {"read", "send"}})
		ok(t, err)
		user, guest := relay.Peer{App: "demo", User: "alice"}, relay.Peer{App: "demo", User: "guest-1", Guest: true}
		server, limited := relay.Peer{App: "demo", User: "server", ActAs: true}, relay.Peer{App: "demo", User: "bob", Rooms: rooms}
		expect := func(want string, p relay.Peer, what string, args ...string) {
			t.Helper()
			if answer, err := w.AskAs(p, what, args...); !strings.Contains(answer+wire.Code(err), want) {
				t.Errorf("%s %s %.40q: %s %v, want %s", p.User, what, args, answer, err, want)
			}
		}
		image := base64.StdEncoding.EncodeToString(simcluster.AvatarFile(t, 1))
		expect(`"name":"A"`, user, "users.set", "", `{"name":"A","fields":{"k":"v"}}`)
		expect("forbidden", user, "users.set", "bob", `{"name":"B"}`)
		expect("forbidden", user, "users.avatar.set", "bob", image)
		expect("forbidden", server, "users.set", "starling/erased", `{"name":"B"}`)
		expect("forbidden", guest, "users.set", "", `{"name":"G"}`)
		expect("forbidden", guest, "users.list")
		expect(`"name":"A","version"`, guest, "users.profiles", `["alice"]`)
		expect(`"fields":{"k":"v"}`, limited, "users.profiles", `["alice"]`)
		expect("forbidden", limited, "users.list")
		expect("forbidden", relay.Peer{App: "demo", User: "bob", Lacks: grant.Read}, "users.profiles", `["alice"]`)
		expect("too_many", user, "users.profiles", "["+strings.Repeat(`"a",`, 200)+`"a"]`)
		expect("bad_request", user, "users.list", "", "nonsense")
		expect("bad_request", user, "users.avatar.set", "", base64.StdEncoding.EncodeToString([]byte("<svg/>")))
		w.PutHook("words", directory.Hook{Name: "words", Kind: directory.Filter, Words: []string{"casino"}})
		expect("rejected", user, "users.set", "", `{"name":"Best Casino"}`)
		expect("rejected", user, "users.set", "", `{"fields":{"best casino":"x"}}`)
		w.PutHook("mask", directory.Hook{Name: "mask", Kind: directory.Filter, Words: []string{"poker"}, Mask: true})
		expect("rejected", user, "users.set", "", `{"fields":{"poker":"x"}}`)
		expect(`"fields":{"k":"v"}`, user, "users.set", "", `{"fields":{"best casino":"","poker":""}}`)
		w.SetProfileSetting("user_search=backend")
		expect("forbidden", user, "users.list")
		expect("alice", server, "users.list")
		w.SetProfileSetting("lock_profiles=yes")
		expect("forbidden", user, "users.set", "", `{"name":"B"}`)
		expect("forbidden", user, "users.avatar.set", "", image)
		expect(`"name":"B"`, server, "users.set", "alice", `{"name":"B"}`)
		w.SetProfileSetting("lock_profiles=no")
		for range 20 {
			_, _ = w.AskAs(user, "users.set", "", `{"name":"C"}`)
		}
		expect("rate_limited", user, "users.set", "", `{"name":"D"}`)
	})
}

func TestAvatarsAreServedBySignedURL(t *testing.T) {
	withProfiles(t, func(t *testing.T, w *simcluster.World, _ *simcluster.Provider) {
		alice := w.Dial("alice", 0)
		defer alice.Close()
		first := setAvatarFile(t, alice, 1).Avatar
		status, header, body := fetchAvatar(w, 0, first, "")
		config, _, err := image.DecodeConfig(bytes.NewReader(body))
		if status != http.StatusOK || err != nil || config.Width != 32 || config.Height != 32 || header.Get("Content-Type") != "image/jpeg" ||
			header.Get("Cache-Control") != "private, max-age=3600" || header.Get("Cross-Origin-Resource-Policy") != "cross-origin" {
			t.Fatalf("%d %v %+v %v", status, header, config, err)
		}
		expect := func(want int, path, etag string) {
			t.Helper()
			if status, _, body := fetchAvatar(w, 0, path, etag); status != want {
				t.Errorf("got %d %.80q, want %d", status, body, want)
			}
		}
		expect(http.StatusNotModified, first, header.Get("ETag"))
		signed, err := base64.RawURLEncoding.DecodeString(strings.TrimPrefix(first, "/files/avatar/"))
		ok(t, err)
		expect(http.StatusForbidden, "/files/avatar/"+base64.RawURLEncoding.EncodeToString(bytes.Replace(signed, []byte("demo"), []byte("other"), 1)), "")
		// Concurrent changes lose no field, and leave a URL that works.
		var changes sync.WaitGroup
		for i := range 4 {
			changes.Go(func() { setAvatarFile(t, alice, 2+i) })
			changes.Go(func() {
				if _, err := alice.SetProfile(t.Context(), "", client.ProfileUpdate{Fields: map[string]string{fmt.Sprint(i): "x"}}); err != nil {
					t.Error(err)
				}
			})
		}
		changes.Wait()
		p, err := alice.Profile(t.Context(), "alice")
		if err != nil || len(p.Fields) != 4 {
			t.Errorf("%+v, %v", p, err)
		}
		expect(http.StatusOK, p.Avatar, "")
		expect(http.StatusNotFound, first, header.Get("ETag"))
		linked, err := alice.SetProfile(t.Context(), "", client.ProfileUpdate{Avatar: new("https://example.org/a.png")})
		if err != nil || linked.Avatar != "https://example.org/a.png" {
			t.Errorf("%+v, %v", linked, err)
		}
		expect(http.StatusNotFound, p.Avatar, "")
		if slices.ContainsFunc(w.Events(alice, client.InboxRoom("alice")), func(e client.Event) bool { return strings.HasPrefix(e.Content, "data:") }) {
			t.Error("the inbox still has a replaced image")
		}
	})
}
