package access_test

import (
	"encoding/json"
	"fmt"
	"html"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

const ssoOrigin, ssoChat, ssoConsole = "https://chat.test", "/chat/demo/", "/console/"

// ssoWorld is a cluster with an identity provider, which sites cannot reach, and one browser.
type ssoWorld struct {
	*simcluster.World
	provider oidcProvider
	skipped  atomic.Int64
	jar      http.CookieJar
	routes   map[int]http.RoundTripper
}

func withSSO(t *testing.T, regions []string, test func(*testing.T, *ssoWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, log := &ssoWorld{World: simcluster.NewWorld(t, regions...), routes: map[int]http.RoundTripper{}}, new(simcluster.Words)
		now := func() time.Time { return time.Now().Add(time.Duration(w.skipped.Load())) }
		w.provider = oidcProvider{now: now, accounts: map[string]oidcClaims{}, grants: map[string]url.Values{}}
		w.Survive, w.Log = geo.SurviveNode, slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelDebug})
		w.Before = func(s *simcluster.NodeSetup) {
			s.ReadClocks = func() (time.Time, time.Time) { return now(), now() }
			if s.Env.Transport = llmtest.Transport(http.NotFoundHandler()); s.Config.Region != "plant" {
				s.Env.Transport = &w.provider
				s.Config.Apps = append(s.Config.Apps, simcluster.OpenApp(edge.Key{ID: "operator-1", App: directory.SystemApp, Secret: []byte(strings.Repeat("s", 32))}))
			}
		}
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		defer w.StopAll()
		w.AwaitDirectory("feature level 4", func(s *directory.State) bool { return s.Level() >= directory.LevelDerivedLists })
		w.ConsoleOperate("apps.set", "page", "demo", "chat_page=yes")
		w.newBrowser()
		test(t, w)
		w.noSecretIn(log.String())
	})
}

func (w *ssoWorld) noSecretIn(text string) {
	w.T.Helper()
	for line := range strings.Lines(text) {
		if strings.Contains(line, simcluster.OidcSecret) || strings.Contains(line, url.QueryEscape(simcluster.OidcSecret)) {
			w.T.Errorf("a secret is in %s", line)
		}
	}
}

func (w *ssoWorld) newBrowser() { w.jar, _ = cookiejar.New(nil) }

// skip moves all clocks, without the cost of simulating that time.
func (w *ssoWorld) skip(d time.Duration) { w.skipped.Add(int64(d)) }

func (w *ssoWorld) configure(app string, s admin.SSOSettings) {
	w.T.Helper()
	info, err := simcluster.OperateOn(w.World, "fra-1", admin.PutSSO, simcluster.SSOClient(app, s))
	ok(w.T, err)
	w.noSecretIn(fmt.Sprint(info, string(w.ConsoleOperate("sso", app))))
	time.Sleep(2 * time.Second)
}

// fetch sends a GET, or a POST if there is a body. It returns the response's Location or else its body.
func (w *ssoWorld) fetch(node, status int, address, body string) string {
	w.T.Helper()
	if w.routes[node] == nil {
		w.routes[node] = w.Backend(w.Key, simcluster.Server, node).HTTP.Transport
	}
	r, err := http.NewRequest("GET", ssoOrigin+strings.TrimPrefix(address, ssoOrigin), strings.NewReader(body))
	ok(w.T, err)
	if r.Header.Set("Starling-Console", "1"); body != "" {
		r.Method = "POST"
		r.Header.Set("Starling-App", "demo")
	}
	browser := http.Client{Transport: w.routes[node], Jar: w.jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	response, err := browser.Do(r)
	ok(w.T, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	ok(w.T, err)
	answer := response.Header.Get("Location") + html.UnescapeString(string(text))
	if w.noSecretIn(answer); response.StatusCode != status {
		w.T.Errorf("%s: status %d, want %d: %s", r.URL.Path, response.StatusCode, status, answer)
	}
	return answer
}

func (w *ssoWorld) shows(node, status int, address, want string) {
	w.T.Helper()
	if got := w.fetch(node, status, address, ""); !strings.Contains(got, want) {
		w.T.Errorf("got %s, want %q", got, want)
	}
}

// authorize starts a login on a page, and returns its callback.
func (w *ssoWorld) authorize(node int, page, subject string, claims oidcClaims) string {
	w.T.Helper()
	login, err := url.Parse(w.fetch(node, 303, page+"sso/start?return="+url.QueryEscape(ssoOrigin+page+"?room=a&url=b#/apps"), ""))
	ok(w.T, err)
	return w.provider.authorize(login.Query(), subject, claims)
}

type ssoDevice struct{ User, Secret string }

func (w *ssoWorld) finish(node int, callback string) (d ssoDevice) {
	w.T.Helper()
	code := strings.TrimPrefix(w.fetch(node, 303, callback, ""), ssoChat+"?room=a#login=")
	ok(w.T, json.Unmarshal([]byte(w.fetch(node, 200, "/v1/sign-in/redeem", `{"secret":"`+code+`","nonce":"0123456789abcdef"}`)), &d))
	return d
}

func (w *ssoWorld) login(node int, subject string, claims oidcClaims) ssoDevice {
	w.T.Helper()
	return w.finish(node, w.authorize(node, ssoChat, subject, claims))
}

func (w *ssoWorld) renew(node, status int, d ssoDevice) {
	w.T.Helper()
	w.fetch(node, status, "/v1/sign-in/token", `{"secret":"`+d.Secret+`"}`)
}
