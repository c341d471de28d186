//go:build compat

package compat

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
)

// A holder is a user with one of each stored credential, all created by the last release.
type holder struct {
	user    string
	device  string // the secret of a sign-in
	webhook admin.IncomingWebhook
	// invitations has one for each check, because the first use turns it into a sign-in.
	invitations []string
	// want lists what must still work.
	want string
}

const (
	allCredentials = "sign-in invitation webhook administrator"
	chatOrigin     = "https://app.example.org"
)

// Credentials of the last release stay valid through an upgrade, and revoked ones stay revoked.
func TestCredentialsOfLastRelease(t *testing.T) {
	t.Parallel()
	c := clusterWithOldSite(t, baseline)
	c.do("apps set works --chat-page")
	holders := c.createHolders()
	c.checkHolders("before the upgrade", holders)
	c.cli = current(t)
	c.restart("fra-1", current(t), "--max-feature-level", fmt.Sprint(baseline.level))
	c.checkHolders("at the released level", holders)
	c.restart("fra-1", current(t))
	c.awaitOutput("level", fmt.Sprintf("Feature level %d.", directory.MaxLevel))
	c.checkHolders("at the new level", holders)
}

// createHolders ends credentials in each way. All but the first holder's date from after a site's theft, so
// they have a salt.
func (c *cluster) createHolders() []*holder {
	backend := strings.TrimSpace(c.do("token backend --act-as-any --app works"))
	disconnect := func(user string) {
		c.mustPost("/starling.api.v1.UserService/DisconnectUser", backend, map[string]string{"user": user})
	}
	holders := []*holder{c.newHolder("stolen", backend, "")}
	c.kill("plant-1")
	c.do("sites remove plant --stolen")
	c.retry("sites recover plant") // the erasure needs its group
	add := func(user, token, want string) *holder {
		holders = append(holders, c.newHolder(user, token, want))
		return holders[len(holders)-1]
	}
	add("kept", backend, allCredentials)
	add("disconnected", backend, "")
	disconnect("disconnected")
	add("suspended", backend, "")
	c.do("users suspend suspended --app works")
	add("lifted", backend, "")
	c.do("users suspend lifted --app works")
	c.do("users unsuspend lifted --app works")
	c.do("users suspend returned --app works")
	c.do("users unsuspend returned --app works")
	add("returned", backend, allCredentials)
	add("erased", backend, "")
	c.do("users erase erased --app works --yes")

	removed := add("removed", backend, "")
	var signIns []admin.SignIn
	must(c.t, c.query("users devices removed --app works", &signIns))
	for _, s := range signIns {
		c.do("users devices removed --app works --end " + s.ID)
	}
	c.do("rooms webhooks delete removed " + removed.webhook.ID + " --app works")
	c.do("apps admins remove works removed")

	var keys []admin.KeyInfo
	must(c.t, c.query("apps keys create works second", &keys))
	claims := edge.Claims{User: "backend", ActAs: "*", Expires: time.Now().Add(time.Hour)}
	leaked, err := edge.Mint(edge.Key{ID: "second", App: "works", Secret: []byte(keys[0].Secret)}, claims)
	must(c.t, err)
	add("leaked", leaked, "administrator") // the operator has given the role, not the key
	c.do("apps keys delete works second --leaked")
	return holders
}

// newHolder creates credentials with a backend's token.
func (c *cluster) newHolder(user, token, want string) *holder {
	h := &holder{user: user, want: want}
	const checks = 3
	for range checks + 1 {
		var invitation struct{ URL string }
		request := map[string]string{"user": user, "origin": chatOrigin}
		must(c.t, json.Unmarshal(c.mustPost("/starling.api.v1.SignInService/CreateInvitation", token, request), &invitation))
		_, code, _ := strings.Cut(invitation.URL, "#invite=")
		h.invitations = append(h.invitations, code)
	}
	var device struct{ Secret string }
	must(c.t, json.Unmarshal(c.mustPost("/v1/sign-in/redeem", "", h.nextInvitation()), &device))
	h.device = device.Secret
	c.retry(fmt.Sprintf("rooms create %s --access members --as %[1]s --app works", user))
	create := fmt.Sprintf("rooms webhooks create %s Alerts --as %[1]s --app works", user)
	if user == "leaked" {
		create = "rooms webhooks create leaked Alerts --app works --token " + token
	}
	must(c.t, c.query(create, &h.webhook))
	c.do("apps admins add works " + user)
	return h
}

// nextInvitation returns the request that redeems an unused invitation.
func (h *holder) nextInvitation() map[string]string {
	code := h.invitations[0]
	h.invitations = h.invitations[1:]
	return map[string]string{"secret": code, "nonce": "0123456789abcdef"}
}

func (c *cluster) checkHolders(when string, holders []*holder) {
	c.t.Helper()
	var admins []admin.Administrator
	eventually(c.t, "the administrators", func() error { return c.query("apps admins list works", &admins) })
	for _, h := range holders {
		var working []string
		for _, use := range []struct {
			name, path string
			request    map[string]string
		}{
			{"sign-in", "/v1/sign-in/token", map[string]string{"secret": h.device}},
			{"invitation", "/v1/sign-in/redeem", h.nextInvitation()},
			{"webhook", h.webhook.Path, map[string]string{"text": "alert"}},
		} {
			switch status, body := c.post(use.path, "", use.request); status {
			case http.StatusOK:
				working = append(working, use.name)
			case http.StatusUnauthorized, http.StatusNotFound:
			default:
				c.t.Errorf("%s, the %s of %q gets %d: %s", when, use.name, h.user, status, body)
			}
		}
		if slices.ContainsFunc(admins, func(a admin.Administrator) bool { return a.User == h.user }) {
			working = append(working, "administrator")
		}
		if got := strings.Join(working, " "); got != h.want {
			c.t.Errorf("%s, %q can use %q, want %q", when, h.user, got, h.want)
		}
	}
}

// post sends JSON to fra-1, and repeats that while the node is unavailable.
func (c *cluster) post(path, token string, request map[string]string) (status int, body []byte) {
	c.t.Helper()
	text, err := json.Marshal(request)
	must(c.t, err)
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	eventually(c.t, "an answer to "+path, func() error {
		req, err := http.NewRequest(http.MethodPost, "https://"+c.nodes["fra-1"].addr+path, strings.NewReader(string(text)))
		must(c.t, err)
		req.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + token}}
		resp, err := (&http.Client{Transport: transport, Timeout: waitTimeout}).Do(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		status = resp.StatusCode
		body, err = io.ReadAll(resp.Body)
		if status == http.StatusServiceUnavailable {
			return fmt.Errorf("%s", body)
		}
		return err
	})
	return status, body
}

func (c *cluster) mustPost(path, token string, request map[string]string) []byte {
	c.t.Helper()
	status, body := c.post(path, token, request)
	if status != http.StatusOK {
		c.t.Fatalf("%s: %d: %s", path, status, body)
	}
	return body
}
