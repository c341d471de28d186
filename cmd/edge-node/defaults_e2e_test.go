//go:build e2e

package main

import (
	"crypto/tls"
	"encoding/json"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
)

// TestDefaultsAreSafe sets up every integration with only its required flags. A stranger, a plain
// member and a failing backend must gain nothing. Each part first shows that the integration works.
func TestDefaultsAreSafe(t *testing.T) {
	t.Parallel()
	s := startShop(t)
	for _, part := range []struct {
		name string
		run  func(*testing.T, *shop)
	}{
		{"rooms", roomsByDefault}, {"backend", backendByDefault}, {"issuer", issuerByDefault},
		{"single sign-on", ssoByDefault}, {"pre-send hook", hookByDefault}, {"function", functionByDefault},
		{"webhook", webhookByDefault}, {"incoming webhook", incomingWebhookByDefault}, {"bot", botByDefault},
		{"MCP", mcpByDefault}, {"push", pushByDefault}, {"email", emailByDefault}, {"metrics", metricsByDefault},
	} {
		t.Run(part.name, func(t *testing.T) { part.run(t, s) })
	}
}

const staffSecret = "the plant closes in May"

// shop is an app whose room "staff" belongs to olga, and has the plain member max. sam is a user
// outside that room.
type shop struct {
	home, origin string
	browser      *http.Client
}

func startShop(t *testing.T) *shop {
	s := &shop{home: t.TempDir()}
	s.origin = "https://" + startMesh(t, s.home, t.TempDir(), "--regions", "fra").Nodes[0].QUIC
	jar, err := cookiejar.New(nil)
	cli.Must(err)
	s.browser = &http.Client{
		Jar:           jar,
		Transport:     &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}, // it names no host
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
	t.Cleanup(s.browser.CloseIdleConnections)
	s.must(t, "apps create shop")
	s.must(t, "rooms create staff --app shop --as olga")
	s.must(t, "rooms add-member staff max --app shop")
	s.must(t, "messages send staff --app shop --as olga", staffSecret)
	return s
}

// try runs a command, which is the words of line followed by more.
func (s *shop) try(t *testing.T, line string, more ...string) (string, bool) {
	out := heard{also: io.Discard}
	args := append(append([]string{"--home", s.home}, strings.Fields(line)...), more...)
	status := run(t.Context(), args, strings.NewReader(""), &out, &out)
	return out.String(), status == exitOK
}

func (s *shop) must(t *testing.T, line string, more ...string) string {
	t.Helper()
	return strings.TrimSpace(output(t, s.home, "", append(strings.Fields(line), more...)...))
}

func (s *shop) refuses(t *testing.T, reason, line string, more ...string) {
	t.Helper()
	if out, ok := s.try(t, line, more...); ok || !strings.Contains(out, reason) {
		t.Errorf("%s: want a refusal with %q, got success %t: %s", line, reason, ok, out)
	}
}

// request sends a request to the node. The header is a list of names and values.
func (s *shop) request(t *testing.T, method, path, body string, header ...string) (*http.Response, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, s.origin+path, strings.NewReader(body))
	cli.Must(err)
	r.Header.Set("Content-Type", "application/json")
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}
	response, err := s.browser.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	return response, string(text)
}

// call calls the HTTP API.
func (s *shop) call(t *testing.T, token, method, body string) (string, bool) {
	t.Helper()
	response, text := s.request(t, "POST", "/starling.api.v1."+method, body, "Authorization", "Bearer "+token)
	return text, response.StatusCode == http.StatusOK
}

func (s *shop) token(t *testing.T, user string) string { return s.must(t, "token --app shop "+user) }

// history returns what a token can read in the room "staff".
func (s *shop) history(t *testing.T, token string) string {
	text, _ := s.call(t, token, "MessageService/ListMessages", `{"room":"staff"}`)
	return text
}

func (s *shop) readsStaff(t *testing.T, token string) bool {
	return strings.Contains(s.history(t, token), staffSecret)
}

func (s *shop) sendAsMax(t *testing.T, text string) bool {
	_, ok := s.call(t, s.token(t, "max"), "MessageService/SendMessage", `{"room":"staff","content":"`+text+`"}`)
	return ok
}

func serveForTest(t *testing.T, h http.Handler) string {
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return server.URL
}

func roomsByDefault(t *testing.T, s *shop) {
	sam := s.token(t, "sam")
	if !s.readsStaff(t, s.token(t, "max")) {
		t.Fatal("a member cannot read the room")
	}
	if _, joined := s.call(t, sam, "RoomService/AddMember", `{"room":"staff","user":"sam"}`); joined || s.readsStaff(t, sam) {
		t.Error("a stranger joined or read a room that was created without a type")
	}
	if _, ok := s.call(t, sam, "MessageService/SendMessage", `{"room":"staf","content":"x"}`); ok {
		t.Error("a message to a mistyped ID created a room")
	}
	s.must(t, "users list --app shop")
	s.refuses(t, "", "users list --app shop --as sam")
}

func backendByDefault(t *testing.T, s *shop) {
	backend := s.must(t, "token backend --app shop --act-as-any")
	setRole := func(actor, role string) bool {
		_, ok := s.call(t, backend, "RoomService/SetRole", `{"room":"staff","user":"max","actAs":"`+actor+`","role":"`+role+`"}`)
		return ok
	}
	if !setRole("olga", "ROLE_ADMIN") || !setRole("olga", "ROLE_MEMBER") {
		t.Fatal("the owner cannot set roles through the backend")
	}
	if setRole("max", "ROLE_OWNER") {
		t.Error("a member became the owner through the backend")
	}
}

func issuerByDefault(t *testing.T, s *shop) {
	p := startIdentityProvider(t)
	put := "apps issuers put shop " + p.url + " " + p.url + "/keys"
	s.refuses(t, "audience", put)
	s.must(t, put+" --audience chat")
	waitFor(t, "access with a token for the chat", func() bool {
		return s.readsStaff(t, p.sign(map[string]any{"sub": "max", "aud": "chat"}))
	})
	if s.readsStaff(t, p.sign(map[string]any{"sub": "max", "aud": "payroll"})) {
		t.Error("a token for another service reads the room")
	}
}

func ssoByDefault(t *testing.T, s *shop) {
	p := startIdentityProvider(t)
	s.must(t, "apps set shop --chat-page")
	put := "sso put " + p.url + " --app shop --client-id chat --public --url " + s.origin
	s.refuses(t, "--allow", put)
	s.must(t, put+" --allow hd=example.org")
	signIn := func(claims map[string]any) int {
		start, _ := s.request(t, "GET", "/chat/shop/sso/start", "")
		to, err := start.Location()
		if err != nil {
			return start.StatusCode
		}
		claims["aud"], claims["nonce"] = "chat", to.Query().Get("nonce")
		back := url.Values{"state": {to.Query().Get("state")}, "code": {p.sign(claims)}}
		response, _ := s.request(t, "GET", "/chat/shop/sso/callback?"+back.Encode(), "")
		return response.StatusCode
	}
	waitFor(t, "login of a colleague", func() bool {
		return signIn(map[string]any{"sub": "1001", "hd": "example.org"}) == http.StatusSeeOther
	})
	if status := signIn(map[string]any{"sub": "2002"}); status != http.StatusForbidden {
		t.Errorf("a stranger's login has the status %d", status)
	}
}

// checkFailsClosed expects a check that rewrites each message to "checked", and fails for "broken".
func (s *shop) checkFailsClosed(t *testing.T) {
	olga := s.token(t, "olga")
	before := strings.Count(s.history(t, olga), "checked")
	waitFor(t, "rewritten message", func() bool {
		return s.sendAsMax(t, "hello") && strings.Count(s.history(t, olga), "checked") > before
	})
	if s.sendAsMax(t, "broken") || strings.Contains(s.history(t, olga), "broken") {
		t.Error("a message passed although its check failed")
	}
}

func hookByDefault(t *testing.T, s *shop) {
	backend := serveForTest(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "broken") {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		_, _ = io.WriteString(w, `{"action": "rewrite", "content": "checked"}`)
	}))
	s.must(t, "webhooks put shop review "+backend+" --before-send")
	defer s.must(t, "webhooks delete shop review")
	s.checkFailsClosed(t)
}

func functionByDefault(t *testing.T, s *shop) {
	file := filepath.Join(t.TempDir(), "review.js")
	cli.Must(os.WriteFile(file, []byte(`export function beforeSend(message) {
		if (message.content === 'broken') throw new Error('a bug')
		return { action: 'rewrite', content: 'checked' }
	}`), 0o600))
	s.must(t, "functions deploy shop review", file)
	defer s.must(t, "functions delete shop review")
	s.checkFailsClosed(t)
}

func webhookByDefault(t *testing.T, s *shop) {
	var signed, unsigned atomic.Bool
	backend := serveForTest(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Webhook-Signature") == "" {
			unsigned.Store(true)
		} else {
			signed.Store(true)
		}
	}))
	s.must(t, "webhooks put shop crm "+backend)
	defer s.must(t, "webhooks delete shop crm")
	waitFor(t, "event", func() bool { return s.sendAsMax(t, "hello") && (signed.Load() || unsigned.Load()) })
	if unsigned.Load() {
		t.Error("a request has no signature, so a stranger could forge it")
	}
}

func incomingWebhookByDefault(t *testing.T, s *shop) {
	s.refuses(t, "", "rooms webhooks create staff Alerts --app shop --as max")
	var hook struct{ URL string }
	cli.Must(json.Unmarshal([]byte(s.must(t, "rooms webhooks create staff Alerts --app shop --as olga --json")), &hook))
	address, err := url.Parse(hook.URL)
	cli.Must(err)
	if response, text := s.request(t, "POST", address.Path, `{"text":"an alert"}`); response.StatusCode != http.StatusOK {
		t.Fatalf("the webhook %s does not work: %s", hook.URL, text)
	}
	s.request(t, "POST", address.Path+"x", `{"text":"forged"}`)
	if strings.Contains(s.history(t, s.token(t, "olga")), "forged") {
		t.Error("a stranger posted without the secret")
	}
}

func botByDefault(t *testing.T, s *shop) {
	const room = "dm/6/helper/olga"
	impostor := s.token(t, "helper")
	s.must(t, "bots put shop helper --model m --url "+serveForTest(t, &llmtest.Server{})+"/v1")
	defer s.must(t, "bots delete shop helper")
	waitFor(t, "answer of the bot", func() bool {
		s.must(t, "messages send --app shop --as olga "+room, staffSecret)
		return strings.Contains(s.must(t, "messages list --app shop --as olga "+room), "You said")
	})
	if text, _ := s.call(t, impostor, "MessageService/ListMessages", `{"room":"`+room+`"}`); strings.Contains(text, staffSecret) {
		t.Error("a person with the bot's name reads its conversations")
	}
}

func mcpByDefault(t *testing.T, s *shop) {
	s.must(t, "mcp --app shop --as max")
	s.refuses(t, "--as", "mcp --app shop")
}

func pushByDefault(t *testing.T, s *shop) {
	const register = " phone --app shop --provider other --address the-work-phone"
	s.must(t, "push setup other --app shop")
	s.must(t, "push register olga"+register)
	if !strings.Contains(s.must(t, "push list olga --app shop --json"), "phone") {
		t.Fatal("the phone is not registered")
	}
	s.must(t, "push register max"+register)
	if devices := s.must(t, "push list olga --app shop --json"); strings.Contains(devices, "phone") {
		t.Errorf("the phone's next user gets the former one's notifications: %s", devices)
	}
}

func emailByDefault(t *testing.T, s *shop) {
	relay, mailed := startRelayWithoutTLS(t)
	s.refuses(t, "STARTTLS", "email setup "+relay+" --app shop --from chat@example.org --to ops@example.org")
	if mailed.Load() {
		t.Error("a mail was sent without encryption")
	}
}

func metricsByDefault(t *testing.T, s *shop) {
	if response, _ := s.request(t, "GET", "/metrics", ""); response.StatusCode != http.StatusOK {
		t.Fatalf("this machine gets the status %d", response.StatusCode)
	}
	response, _ := s.request(t, "GET", "/metrics", "", "X-Forwarded-For", "203.0.113.1")
	if response.StatusCode != http.StatusForbidden {
		t.Errorf("a stranger behind a proxy gets the status %d", response.StatusCode)
	}
}
