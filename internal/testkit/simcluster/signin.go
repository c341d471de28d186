package simcluster

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const InviteeID = "3f6b1d28-7c45-4e90-a1b3-5d82c9e07f64"

// SignInDesk makes the requests of devices and administrators at one node.
type SignInDesk struct {
	*World
	App, Node string
	API       *Backend
}

// SignedDevice is the response to redeeming an invitation.
type SignedDevice struct{ Secret, Token string }

func (d SignedDevice) ID() string { return strings.Split(d.Secret, ".")[3] }

func (w *World) SignInDesk(node int) SignInDesk {
	if app, _ := w.First().Directory().App("demo"); !app.ChatPage {
		w.AwaitDirectory("feature level 4", func(s *directory.State) bool { return s.Level() >= directory.LevelDerivedLists })
		app.ChatPage = true
		OK(w.T, w.First().Change(w.T.Context(), rand.Text(), directory.Change{PutApp: app}))
		time.Sleep(2 * time.Second)
	}
	return SignInDesk{w, "demo", w.Peers[node].ID, w.Backend(w.Key, Server, node)}
}

func (d SignInDesk) Invitation(user, home string) string {
	d.T.Helper()
	i, err := OperateOn(d.World, d.Node, admin.CreateInvitation, admin.CreateInvitationArgs{App: d.App, User: user, Home: home, Name: "Ines", Origin: "https://chat.test"})
	OK(d.T, err)
	return strings.TrimPrefix(i.URL, "https://chat.test/chat/"+d.App+"/#invite=")
}

// answer returns the status and the body of a request. Without a token, it is the backend's.
func (d SignInDesk) answer(path, token, contentType, body string) string {
	d.T.Helper()
	r, err := http.NewRequest(http.MethodPost, d.API.URL+path, strings.NewReader(body))
	OK(d.T, err)
	if r.Header.Set("Content-Type", contentType); token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := d.API.HTTP.Do(r)
	OK(d.T, err)
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	OK(d.T, err)
	return fmt.Sprint(response.StatusCode, " ", string(text))
}

func (d SignInDesk) Matching(want, got string) (body string) {
	d.T.Helper()
	if !regexp.MustCompile("(?s)^" + want).MatchString(got) {
		d.T.Errorf("at %s: got %.300s, want %s", d.Node, got, want)
	}
	return got[len("200 "):]
}

// Posts sends JSON without a valid token, and checks the status and the body of the response.
func (d SignInDesk) Posts(want, path, body string) string {
	d.T.Helper()
	return d.PostsAs(want, path, "application/json", body)
}

// PostsAs is Posts with another content type.
func (d SignInDesk) PostsAs(want, path, contentType, body string) string {
	d.T.Helper()
	return d.Matching(want, d.answer(path, "none", contentType, body))
}

func (d SignInDesk) Asks(want, action, secret string, nonce ...string) string {
	d.T.Helper()
	body := fmt.Sprintf(`{"secret":%q,"nonce":%q,"device":"Ines's phone"}`, secret, append(nonce, rand.Text())[0])
	return d.Posts(want, "/v1/sign-in/"+action, body)
}

func (d SignInDesk) Calls(want, token, method, body string) string {
	d.T.Helper()
	path := "/" + string(APISchema()[method].Parent().FullName()) + "/" + method
	return d.Matching(want, d.answer(path, token, "application/json", strings.ReplaceAll(body, "USER", InviteeID)))
}

func (d SignInDesk) Redeems(code string, nonce ...string) (device SignedDevice) {
	d.T.Helper()
	OK(d.T, json.Unmarshal([]byte(d.Asks("200", "redeem", code, nonce...)), &device))
	return device
}

func (d SignInDesk) ExpectSignedIn(device SignedDevice) {
	d.T.Helper()
	d.Calls("200", d.Asks("200", "token", device.Secret), "SendMessage", `{"room":"plant/line","content":"x"}`)
}

func (d SignInDesk) InvitationByBackend(user string, seconds int) string {
	d.T.Helper()
	body := d.Calls("200.*qrCode", "", "CreateInvitation", fmt.Sprintf(`{"user":%q,"origin":"https://a.test","validSeconds":%d}`, user, seconds))
	return regexp.MustCompile(`s1\.[^"]+`).FindString(body)
}

// ExpectNoRecords checks that a user's sign-ins stay ended when the directory forgets the revocation.
func (d SignInDesk) ExpectNoRecords(user string) {
	d.T.Helper()
	records, err := d.Nodes[d.Node].Node.Parts.Router.Records(d.T.Context(), d.App, user, room.RecordSignIns, "", true)
	if err != nil || len(records) > 0 {
		d.T.Errorf("%s has %d sign-ins: %v", user, len(records), err)
	}
}

// Confided is a text that must not leak. It is incompressible, so that it can be found on disks.
const Confided = "dGhlIHNlY3JldCBvZiBib2I"

// AtOneNode runs a test with two users on a single-node mesh.
func AtOneNode(t *testing.T, test func(t *testing.T, w *World, alice, bob *client.Client)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := NewWorld(t, "iad")
		w.Survive = geo.SurviveNone
		w.Start("iad-1")
		defer w.StopAll()
		alice, bob := w.Dial("alice", 0), w.Dial("bob", 0)
		defer alice.Close()
		defer bob.Close()
		test(t, w, alice, bob)
	})
}

// AskAs queries the first node as the given peer.
func (w *World) AskAs(p relay.Peer, what string, args ...string) (string, error) {
	answer, err := w.First().Asked(w.T.Context(), p, &wire.Query{What: what, Args: args})
	return string(answer), err
}

// Heard returns the contents of the events received within ten seconds.
func Heard(t *testing.T, f *client.Follow) (texts []string) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	for {
		e, err := f.Next(ctx)
		if err != nil {
			return texts
		}
		texts = append(texts, e.Content)
	}
}

func (w *World) ConsoleOperate(what string, args ...string) []byte {
	w.T.Helper()
	answer, err := w.Nodes["fra-1"].Node.Operate(w.T.Context(), what, args...)
	OK(w.T, err)
	return answer
}

// Provider is an in-memory identity provider with one key.
type Provider struct {
	Key  ed25519.PrivateKey
	Away atomic.Bool
}

const (
	ProviderURL  = "https://login.example.com"
	ProviderKeys = ProviderURL + "/keys"
)

// NewProvider returns a token issuer with a fixed key.
func NewProvider() *Provider { return &Provider{Key: ed25519.NewKeyFromSeed(make([]byte, 32))} }

func (p *Provider) RoundTrip(r *http.Request) (*http.Response, error) {
	if p.Away.Load() || r.URL.String() != ProviderKeys {
		return nil, errors.New("no route to host")
	}
	answer := httptest.NewRecorder()
	x := base64.RawURLEncoding.EncodeToString(p.Key.Public().(ed25519.PublicKey))
	fmt.Fprintf(answer, `{"keys":[{"kty":"OKP","crv":"Ed25519","kid":"1","x":%q}]}`, x)
	return answer.Result(), nil
}

// Token returns a token for a user, issued by the provider.
func (p *Provider) Token(user string) string {
	return p.Sign(fmt.Sprintf(`"sub":%q,"exp":%d`, user, time.Now().Add(time.Minute).Unix()))
}

// Sign returns a token with the provider's usual claims and some more, given as JSON members.
func (p *Provider) Sign(claims string) string {
	text := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"EdDSA","kid":"1"}`)) + "." + base64.RawURLEncoding.EncodeToString(
		fmt.Appendf(nil, `{"iss":%q,"aud":"chat",%s,"act_as":"*"}`, ProviderURL, claims))
	return text + "." + base64.RawURLEncoding.EncodeToString(ed25519.Sign(p.Key, []byte(text)))
}

// SignIn sends Hello to the first node, retries while the node asks the client to retry soon, and
// returns the response.
func (w *World) SignIn(token string) *wire.Frame {
	w.T.Helper()
	for {
		conn := w.Raw()
		s, err := conn.OpenStreamSync(w.T.Context())
		OK(w.T, err)
		_, err = s.Write(Hello(token))
		OK(w.T, err)
		f, err := wire.NewReader(s, wire.ClientFrame).Frame()
		OK(w.T, err)
		OK(w.T, conn.CloseWithError(wire.CloseNormal, ""))
		if f.GetError().GetCode() != wire.CodeOverloaded {
			return f
		}
		time.Sleep(time.Duration(f.GetError().RetryAfterMs) * time.Millisecond)
	}
}
