package access_test

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// consoleTab is a browser tab that has the console of one node open.
type consoleTab struct {
	t      *testing.T
	b      *simcluster.Backend
	cookie *http.Cookie
	header http.Header
}

func newConsoleTab(w *simcluster.World, node int) *consoleTab {
	return &consoleTab{t: w.T, b: w.Backend(w.Key, simcluster.Server, node), header: http.Header{"Starling-Console": {"1"}}}
}

func (c *consoleTab) do(method, path, body string) (int, string) {
	c.t.Helper()
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.b.URL+"/console/"+path, strings.NewReader(body))
	ok(c.t, err)
	if r.Header = c.header.Clone(); c.cookie != nil {
		r.AddCookie(c.cookie)
	}
	response, err := c.b.HTTP.Do(r)
	ok(c.t, err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	ok(c.t, err)
	for _, c.cookie = range response.Cookies() {
		if !c.cookie.HttpOnly || !c.cookie.Secure || c.cookie.SameSite != http.SameSiteStrictMode {
			c.t.Errorf("unprotected cookie: %v", c.cookie)
		}
	}
	if path == "session" && response.StatusCode == http.StatusOK { // as the page does
		var session struct{ App string }
		ok(c.t, json.Unmarshal(answer, &session))
		c.header.Set("Starling-App", session.App)
	}
	return response.StatusCode, string(answer)
}

func (c *consoleTab) expect(status int, method, path, body string) string {
	c.t.Helper()
	got, answer := c.do(method, path, body)
	if got != status {
		c.t.Errorf("%s %s: status %d, want %d: %s", method, path, got, status, answer)
	}
	return answer
}

func (c *consoleTab) call(status int, method, body string) string {
	c.t.Helper()
	return c.expect(status, "POST", "api/starling.api.v1."+method, body)
}

// consoleLink returns the body of a sign-in request.
func consoleLink(w *simcluster.World, args ...string) string {
	link, err := admin.ConsoleLink.Decode(w.ConsoleOperate("console.link", args...))
	ok(w.T, err)
	return `{"code":"` + link.Code + `"}`
}

func signedIn(w *simcluster.World, node int, args ...string) *consoleTab {
	w.T.Helper()
	c := newConsoleTab(w, node)
	c.expect(200, "POST", "session", consoleLink(w, args...))
	return c
}

func inConsole(t *testing.T, regions []string, test func(*testing.T, *simcluster.World, *simcluster.Words)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, log := simcluster.NewWorld(t, regions...), new(simcluster.Words)
		w.Log = slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})
		w.Other = edge.Key{ID: "other-1", App: "other", Secret: []byte(strings.Repeat("other", 8))}
		w.Before = func(s *simcluster.NodeSetup) {
			s.Config.Apps = append(s.Config.Apps, simcluster.OpenApp(edge.Key{ID: "operator-1", App: directory.SystemApp, Secret: []byte(strings.Repeat("s", 32))}))
			s.Config.Limits, s.Config.NoConsole = starling.Production, s.Config.Region == "sin"
			s.Config.ConsoleNetworks = map[string][]string{"fra": {"10.0.0.0/24"}, "syd": {"192.0.2.0/24"}}[s.Config.Region]
		}
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		defer w.StopAll()
		time.Sleep(5 * time.Second)
		test(t, w, log)
	})
}

func TestConsoleLinkWorksOnceAtAnyNode(t *testing.T) {
	inConsole(t, []string{"fra", "iad", "sin", "syd"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		link, here, there := consoleLink(w, "ana"), newConsoleTab(w, 0), newConsoleTab(w, 1)
		here.expect(200, "GET", "", "")
		here.expect(401, "GET", "session", "")
		there.expect(401, "POST", "session", strings.Replace(link, ".", "A.", 1))
		if got := there.expect(200, "POST", "session", link); !strings.Contains(got, `"role":"operator"`) {
			t.Errorf("signed in as %s", got)
		}
		here.expect(401, "POST", "session", link)
		here.cookie = there.cookie
		here.call(200, "NodeService/ListNodes", "{}")

		for node, status := range map[int]int{2: 404, 3: 403} { // turned off, and limited to another network
			closed := newConsoleTab(w, node)
			closed.cookie = there.cookie
			closed.expect(status, "GET", "", "")
			closed.call(status, "NodeService/ListNodes", "{}")
		}
		here.header = http.Header{} // as a form of another site would send it
		here.call(403, "NodeService/ListNodes", "{}")

		copied := newConsoleTab(w, 0)
		copied.cookie = there.cookie
		there.expect(200, "DELETE", "session", "")
		copied.expect(401, "GET", "session", "")
	})
}

func TestConsoleSessionsEnd(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		ana, ben, unused := signedIn(w, 0, "ana"), signedIn(w, 0, "ben", "demo"), consoleLink(w, "ana")
		w.ConsoleOperate("console.revoke", "ana")
		ana.expect(401, "GET", "session", "")
		ana.expect(401, "POST", "session", unused)
		ben.expect(200, "GET", "session", "")

		time.Sleep(time.Second)
		w.ConsoleOperate("apps.keys.put", "1", directory.SystemApp, "leaked")
		ana = signedIn(w, 0, "ana")
		w.ConsoleOperate("apps.keys.delete", "2", directory.SystemApp, "leaked")
		ana.expect(401, "GET", "session", "")

		w.ConsoleOperate("apps.keys.put", "3", "demo", "next")
		ben.expect(200, "GET", "session", "")
		w.ConsoleOperate("apps.keys.delete", "4", "demo", w.Key.ID)
		ben.expect(401, "GET", "session", "")

		ana, unused = signedIn(w, 0, "ana"), consoleLink(w, "ana")
		idle, clock := signedIn(w, 0, "ben"), w.Clocks["fra-1"]
		advance := func() {
			clock.Mu.Lock()
			defer clock.Mu.Unlock()
			clock.Ahead += 55 * time.Minute
		}
		for range 13 {
			advance()
			ana.expect(200, "GET", "session", "")
		}
		newConsoleTab(w, 0).expect(401, "POST", "session", unused)
		idle.expect(401, "GET", "session", "")
		advance()
		ana.expect(401, "GET", "session", "")
	})
}

// apiMethods returns every method of the API, as SERVICE/METHOD, with the fields of its request.
func apiMethods(t *testing.T) map[string][]string {
	var doc struct {
		Paths      map[string]any
		Components struct {
			Schemas map[string]struct{ Properties map[string]any }
		}
	}
	ok(t, json.Unmarshal(apiv1.OpenAPI, &doc))
	methods := map[string][]string{}
	for path := range doc.Paths {
		request := doc.Components.Schemas[path[strings.LastIndex(path, "/")+1:]+"Request"]
		methods[strings.TrimPrefix(path, "/starling.api.v1.")] = slices.Collect(maps.Keys(request.Properties))
	}
	return methods
}

func TestConsoleRefusesEveryCallOfStrangers(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		nobody, forger, direct, other := newConsoleTab(w, 0), signedIn(w, 0, "eve", "other"), signedIn(w, 0, "eve", "other"), signedIn(w, 0, "eve", "other")
		_, signature, _ := strings.Cut(forger.cookie.Value, ".")
		payload, _, _ := strings.Cut(signedIn(w, 0, "ana").cookie.Value, ".")
		forger.cookie.Value = payload + "." + signature
		other.header.Set("Starling-App", "demo")
		examples := map[string]any{"app": "demo", "group": 1, "node": "fra-1", "user": "u", "room": "r", "name": "n", "region": "fra", "from": "fra", "to": "fra"}
		methods := apiMethods(t)
		for method, fields := range methods {
			request := map[string]any{}
			for _, field := range fields {
				if value, known := examples[field]; known && (method != "AppService/GetUsage" || field == "app") {
					request[field] = value
				}
			}
			body, _ := json.Marshal(request)
			nobody.call(401, method, string(body))
			forger.call(401, method, string(body))
			other.call(409, method, string(body))
			service, _, _ := strings.Cut(method, "/")
			if request["app"] != nil || slices.Contains(strings.Fields("MeshService NodeService GroupService ForecastService HealthService"), service) {
				if status, answer := direct.do("POST", "api/starling.api.v1."+method, string(body)); status != 400 && status != 403 && status != 404 {
					t.Errorf("%s %s by the administrator of another app: status %d: %s", method, body, status, answer)
				}
			}
		}
		if apps := direct.call(200, "AppService/GetApp", "{}"); len(methods) < 100 || !strings.Contains(apps, `"other"`) {
			t.Errorf("tried %d methods; the administrator's own app is %s", len(methods), apps)
		}
	})
}

// A browser's tabs share one cookie, which a sign-in replaces.
func TestConsoleActsOnlyOnTheNamedApp(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		const suspend, check = "ModerationService/SuspendUser", "ModerationService/GetSuspensions"
		isSuspended := func(app string) bool {
			return strings.Contains(signedIn(w, 0, "vi", app).call(200, check, `{"users":["bob"]}`), `"bob"`)
		}
		demo, cluster, latest := signedIn(w, 0, "ana", "demo"), signedIn(w, 0, "ana"), signedIn(w, 0, "ana", "other")
		operator := cluster.cookie
		for _, stale := range []*consoleTab{demo, cluster} {
			stale.cookie = latest.cookie
			stale.call(409, suspend, `{"user":"bob"}`)
			stale.call(409, "RoomService/ListRooms", "{}")
		}
		if isSuspended("demo") || isSuspended("other") {
			t.Error("a tab with a replaced session has suspended a user")
		}
		demo.cookie = operator
		demo.call(200, suspend, `{"user":"bob"}`)
		if !isSuspended("demo") || isSuspended("other") {
			t.Error("with an operator's cookie, the tab has not acted on its own app alone")
		}
	})
}

func TestConsoleAuditsChanges(t *testing.T) {
	inConsole(t, []string{"fra"}, func(t *testing.T, w *simcluster.World, log *simcluster.Words) {
		ana := signedIn(w, 0, "ana")
		ana.call(200, "AppService/CreateKey", `{"app":"demo","keyId":"second"}`)
		ana.header.Set("Starling-App", directory.SystemApp)
		ana.call(404, "RoomService/ListRooms", "{}")
		ana.header.Set("Starling-App", "demo")
		ana.call(200, "MessageService/SendMessage", `{"room":"lobby","content":"private words"}`)
		ana.call(200, "RoomService/BanMember", `{"room":"lobby","user":"troll"}`)
		ana.call(200, "RoomService/BanMember", `{"room":"lobby","user":"troll","undo":true}`)
		ana.call(404, "RoomService/DeleteRoom", `{"room":"nowhere"}`)
		ana.call(404, "RoomService/DeleteRoom", `{"room":"nowhere"}`)
		ana.call(200, "RoomService/ListRooms", "{}")
		text := log.String()
		for _, want := range []string{
			`msg="audit: console sign-in" node=fra-1 by=console:ana`,
			`msg="audit: console CreateKey" node=fra-1 by=console:ana on="app=demo keyId=second" result=done`,
			`msg="audit: console BanMember" node=fra-1 by=demo/console:ana on="room=lobby user=troll" result=done`,
			`on="room=lobby user=troll undo=true" result=done`,
			`msg="audit: console DeleteRoom" node=fra-1 by=demo/console:ana on="room=nowhere" result=not_found`,
		} {
			if !strings.Contains(text, want) {
				t.Errorf("the log lacks %s", want)
			}
		}
		if strings.Contains(text, "private words") || strings.Contains(text, "ListRooms") || strings.Count(text, "room=nowhere") != 2 || t.Failed() {
			t.Errorf("the log is:\n%s", text)
		}
	})
}

// TestAPIOperatesNodesAndGroups calls the operators' methods in an order in which each has an effect to show.
func TestAPIOperatesNodesAndGroups(t *testing.T) {
	inConsole(t, []string{"fra", "fra", "iad", "gru"}, func(t *testing.T, w *simcluster.World, _ *simcluster.Words) {
		c, lobby := signedIn(w, 0, "ana"), `"app":"demo","room":"~fra/lobby"`
		c.header.Set("Starling-App", "demo")
		c.call(400, "MessageService/SendMessage", `{"room":"~fra/lobby","content":"x","trace":"12"}`)
		c.call(200, "MessageService/SendMessage", `{"room":"~fra/lobby","content":"x","trace":"`+strings.Repeat("ab", 16)+`"}`)
		c.header.Del("Starling-App")
		c.call(400, "GroupService/MoveLeader", `{"node":"fra-1"}`) // a missing group is not the directory
		for _, step := range [][3]string{
			{"MeshService/GetTrace", `"trace":"` + strings.Repeat("ab", 16) + `"`, `"what":"apply"`},
			{"NodeService/ListNodes", "", `"node":"gru-1"`},
			{"NodeService/GetNode", `"node":"iad-1"`, `"stage":"serving"`},
			{"NodeService/ListNodeChecks", "", `"answered":true`},
			{"NodeService/ListRoundTrips", `"from":"fra-1","to":"iad-1"`, `"to":"iad-1"`},
			{"NodeService/ListLinkEvents", "", `"class":"raft"`},
			{"NodeService/ListPendingSends", "", "{"},
			{"NodeService/GetFeatureLevel", "", fmt.Sprintf(`"gru-1":%d`, directory.MaxLevel)},
			{"NodeService/GetGossipKeys", "", "{"},
			{"NodeService/RotateGossipKeys", `"version":0`, `"rotating":true`},
			{"GroupService/ListGroups", "", `"group":3`},
			{"GroupService/GetGroupPlan", `"group":0`, `"wantVoters":["`},
			{"GroupService/SetReconciliation", `"paused":true`, "{"},
			{"GroupService/GetRoomPlacement", lobby, `"paused":true`},
			{"GroupService/SetReconciliation", "", "{"},
			{"GroupService/GetRoomAdvice", lobby, `"region":"gru"`},
			{"GroupService/GetRoomPath", lobby + `,"region":"iad"`, `"node":"iad-1"`},
			{"GroupService/MoveRoom", lobby + `,"region":"iad"`, `"moved":true`},
			{"GroupService/MoveLeader", `"group":2,"node":"gru-1"`, `"leader":"gru-1"`},
			{"GroupService/AddGroups", `"region":"fra","count":1`, `"group":4`},
			{"GroupService/SettlePlacement", "", `"settled":true`},
			{"GroupService/PurgeGroup", `"group":2`, `"purge":"1"`},
			{"GroupService/ListPurges", "", `"wanted":"1"`},
			{"GroupService/ListRecoveredFiles", "", "{"},
			{"TenantService/SetIssuer", `"app":"demo","issuer":{"issuer":"https://id.test","jwksUri":"http://127.0.0.1:1/keys","audiences":["chat"],"audienceClaim":"azp"}`, `"audienceClaim":"azp"`},
			{"TenantService/ListIssuers", `"app":"demo"`, `"issuer":"https://id.test"`},
			{"TenantService/DeleteIssuer", `"app":"demo","issuer":"https://id.test"`, "{"},
			{"TenantService/ListErasures", `"app":"demo"`, "{"},
			{"NodeService/DrainNode", `"node":"fra-2","windowS":1`, `"node":"fra-2"`},
		} {
			status, answer := 0, ""
			for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Second) {
				status, answer = c.do("POST", "api/starling.api.v1."+step[0], "{"+step[1]+"}")
				if answer = strings.ReplaceAll(answer, " ", ""); status == 200 && strings.Contains(answer, step[2]) {
					break
				}
			}
			if status != 200 || !strings.Contains(answer, step[2]) {
				t.Errorf("%s: status %d, want %s in %s", step[0], status, step[2], answer)
			}
		}
		_ = w.Died("fra-2", time.Minute)
	})
}
