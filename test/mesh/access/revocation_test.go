package access_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// An authorityLoss is one way of losing authority. Each has an app of its own.
type authorityLoss struct {
	name      string
	holder    string  // "guest", "issuer", "operator", "device", or "" for a user with a token of the key "main"
	ends      wayKind // all other ways must keep working
	mayResume bool    // under the new rules
	apply     func(*accessHolder)
}

var authorityLosses = []authorityLoss{
	{name: "user-erased", ends: viaToken, apply: func(h *accessHolder) { h.operate("users.forget", h.app.Name, "alice") }},
	{name: "user-revoked", ends: viaToken, apply: func(h *accessHolder) {
		_, err := h.backend.DisconnectUser(h.T.Context(), &apiv1.DisconnectUserRequest{User: "alice"})
		ok(h.T, err)
	}},
	{name: "user-suspended", ends: viaToken, apply: func(h *accessHolder) { h.operate("users.suspend", h.app.Name, "alice", "false") }},
	{name: "issuer-user-suspended", holder: "issuer", ends: viaToken, apply: func(h *accessHolder) { h.operate("users.suspend", h.app.Name, "alice", "false") }},
	{name: "other-user-suspended", apply: func(h *accessHolder) { h.operate("users.suspend", h.app.Name, "bob", "false") }},
	{name: "device-signed-out", holder: "device", ends: viaToken, apply: func(h *accessHolder) { h.desk().Asks("204", "end", h.device.Secret) }},
	{name: "other-device-signed-out", holder: "device", apply: func(h *accessHolder) { h.desk().Asks("204", "end", h.newDevice().Secret) }},
	{name: "device-user-suspended", holder: "device", ends: viaToken, apply: func(h *accessHolder) { h.operate("users.suspend", h.app.Name, "alice", "false") }},
	{name: "inviter-leaked", holder: "device", ends: viaToken, apply: func(h *accessHolder) {
		h.change(directory.Change{DeleteKey: directory.AppKey{App: h.app.Name, Key: directory.Key{ID: "spare"}, Leaked: true}})
	}},
	{name: "console-revoked", ends: viaConsole, apply: func(h *accessHolder) { h.operate("console.revoke", h.console.Name) }},
	{name: "other-key-deleted", apply: func(h *accessHolder) { h.edit("apps.keys.delete", "spare") }},
	{name: "harmless-settings", apply: func(h *accessHolder) { h.edit("apps.set", "guests=no", "edit=5", "origins="+accessOrigin) }},
	{name: "key-deleted", ends: viaToken, apply: func(h *accessHolder) { h.edit("apps.keys.delete", "main") }},
	{name: "key-recreated", ends: viaToken, apply: func(h *accessHolder) { h.edit("apps.keys.delete", "main"); h.edit("apps.keys.put", "main") }},
	{name: "scopes-narrowed", ends: viaSession | viaStream, mayResume: true, apply: func(h *accessHolder) {
		h.app.Keys[0].Scopes = []string{"read"}
		h.change(directory.Change{PutApp: h.app})
	}},
	{name: "issuer-deleted", holder: "issuer", ends: viaToken, apply: func(h *accessHolder) { h.edit("apps.issuers.delete", simcluster.ProviderURL) }},
	{name: "audience-changed", holder: "issuer", ends: viaToken, apply: func(h *accessHolder) {
		h.edit("apps.issuers.put", simcluster.ProviderURL, simcluster.ProviderKeys, "else")
	}},
	// New requests get issuer_away, because the new URL is unreachable.
	{name: "key-set-moved", holder: "issuer", ends: viaToken, apply: func(h *accessHolder) {
		h.app.Issuers[0].KeySet += "/moved"
		h.change(directory.Change{PutApp: h.app})
	}},
	{name: "guests-off", holder: "guest", ends: viaSession, apply: func(h *accessHolder) { h.edit("apps.set", "guests=no") }},
	{name: "origin-removed", ends: viaPage, apply: func(h *accessHolder) { h.edit("apps.set", "origins=https://else.test") }},
	{name: "devices-limited", ends: viaSession, mayResume: true, apply: func(h *accessHolder) { h.edit("apps.set", "devices=one") }},
	{name: "app-deleted", ends: viaToken | viaConsole, apply: func(h *accessHolder) { h.change(directory.Change{DeleteApp: h.app.Name}) }},
	// The new app even has the same keys, so only its ID differs.
	{name: "app-recreated", ends: viaSession | viaStream | viaConsole, apply: func(h *accessHolder) {
		h.change(directory.Change{DeleteApp: h.app.Name})
		h.app.ID = rand.Text()
		h.change(directory.Change{PutApp: h.app})
	}},
	// Last, because the console sessions that are opened after this key was created end with it.
	{name: "operator-key-deleted", holder: "operator", ends: viaToken | viaConsole, apply: func(h *accessHolder) { h.edit("apps.keys.delete", "main") }},
}

// An accessHolder has the credentials that an authorityLoss is about.
type accessHolder struct {
	*simcluster.World
	authorityLoss
	app               directory.App
	token, spareToken string
	console           admin.ConsoleLinkArgs
	backend           *simcluster.Backend
	device            simcluster.SignedDevice
	stream            uint64 // the seq of an open streamed message in the lobby
}

func newAccessHolder(w *simcluster.World, loss authorityLoss) *accessHolder {
	h := &accessHolder{World: w, authorityLoss: loss, console: admin.ConsoleLinkArgs{Name: loss.name, App: loss.name}}
	h.app = directory.App{Name: loss.name, ID: rand.Text(), Open: true, Homes: []string{"fra"}, Settings: directory.Settings{Guests: true, ChatPage: true}}
	claims := edge.Claims{User: "alice", Expires: time.Now().Add(time.Hour)}
	if loss.holder == "operator" {
		h.app, _ = w.First().Directory().App(directory.SystemApp)
		h.app.Keys, h.console.App, claims.Role = append([]directory.Key(nil), h.app.Keys...), "", edge.Operator
	}
	newKey := func(id string) (edge.Key, string) {
		key := edge.Key{ID: id, App: h.app.Name, Secret: []byte(rand.Text() + rand.Text())}
		h.app.Keys = append(h.app.Keys, directory.Key{ID: id, Secret: key.Secret})
		token, err := edge.Mint(key, claims)
		ok(w.T, err)
		return key, token
	}
	key, token := newKey("main")
	spare, spareToken := newKey("spare")
	h.spareToken = spareToken
	switch loss.holder {
	case "guest":
	case "issuer":
		h.app.Issuers = []directory.Issuer{{URL: simcluster.ProviderURL, KeySet: simcluster.ProviderKeys, Audiences: []string{loss.name}, AudienceClaim: "client_id"}}
		h.token = simcluster.NewProvider().Sign(fmt.Sprintf(`"sub":"alice","client_id":%q,"exp":%d`, loss.name, claims.Expires.Unix()))
	default:
		h.token = token
	}
	h.change(directory.Change{PutApp: h.app})
	if loss.holder != "operator" {
		h.backend = w.Backend(key, simcluster.Server, 0)
		opened, err := apiv1.NewStreamServiceClient(h.backend.HTTP, h.backend.URL).OpenStream(w.T.Context(), &apiv1.OpenStreamRequest{Room: "lobby", ActAs: "writer"})
		ok(w.T, err)
		h.stream = opened.Seq
	}
	if loss.holder == "device" {
		h.backend = w.Backend(spare, simcluster.Server, 0) // it invites, and the other key signs the tokens
		h.device = h.newDevice()
		h.token = h.device.Token
	}
	time.Sleep(200 * time.Millisecond) // until the other nodes have the app
	return h
}

func (h *accessHolder) desk() simcluster.SignInDesk {
	return simcluster.SignInDesk{World: h.World, App: h.app.Name, Node: "fra-1", API: h.backend}
}

func (h *accessHolder) newDevice() simcluster.SignedDevice {
	return h.desk().Redeems(h.desk().InvitationByBackend("alice", 0))
}

func (h *accessHolder) hello() *wire.Hello { return &wire.Hello{Token: h.token, App: h.app.Name} }

func (h *accessHolder) operate(what string, args ...string) { h.ConsoleOperate(what, args...) }

// edit calls an operation that changes the holder's app.
func (h *accessHolder) edit(what string, args ...string) {
	h.operate(what, append([]string{rand.Text(), h.app.Name}, args...)...)
}

func (h *accessHolder) change(c directory.Change) {
	ok(h.T, h.First().Change(h.T.Context(), rand.Text(), c))
}

// An accessCell is one way of being connected to one node, under one loss.
type accessCell struct {
	name, want string
	probe      accessProbe
}

// connect opens every way for a holder.
func (p *accessPoint) connect(h *accessHolder) (cells []accessCell) {
	for _, way := range accessWays {
		c := accessCell{name: fmt.Sprintf("%s, %s at %s", h.name, way.name, p.id), want: accessOpen, probe: way.open(p, h)}
		if way.kind&h.ends != 0 {
			c.want = accessEnded
		}
		if c.probe != nil {
			cells = append(cells, c)
		}
	}
	return cells
}

// expectAccess probes cells, which must all be open before the change.
func expectAccess(t *testing.T, cells []accessCell, changed bool) {
	t.Helper()
	for _, c := range cells {
		if !changed {
			c.want = accessOpen
		}
		if got := c.probe(); got != c.want {
			t.Errorf("%s (changed: %v): %.300s, want %s", c.name, changed, got, c.want)
		}
	}
}

// inRevocationWorld runs a test with an access point for each of three nodes.
func inRevocationWorld(t *testing.T, survive geo.Survive, issuers http.RoundTripper, test func(*testing.T, *simcluster.World, []*accessPoint)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra")
		w.Other = edge.Key{ID: "operator-1", App: directory.SystemApp, Secret: []byte(strings.Repeat("other", 8))}
		w.Survive, w.Before = survive, func(n *simcluster.NodeSetup) { n.Env.Transport = issuers }
		ctx, cancel := context.WithCancel(t.Context())
		var work sync.WaitGroup
		var points []*accessPoint
		for i, p := range w.Peers {
			w.Start(p.ID)
			points = append(points, newAccessPoint(w, ctx, &work, i))
		}
		defer w.StopAll()
		defer work.Wait()
		defer cancel()
		time.Sleep(10 * time.Second)
		test(t, w, points)
	})
}

// Every way of being connected meets every way of losing authority, on a connected node and on one
// that is cut off during the change. What has lost nothing stays connected.
func TestRevocationMatrix(t *testing.T) {
	inRevocationWorld(t, geo.SurviveRegion, simcluster.NewProvider(), func(t *testing.T, w *simcluster.World, points []*accessPoint) {
		var holders []*accessHolder
		var connected, cutOff []accessCell
		for _, loss := range authorityLosses {
			h := newAccessHolder(w, loss)
			holders = append(holders, h)
			connected, cutOff = append(connected, points[1].connect(h)...), append(cutOff, points[2].connect(h)...)
		}
		expectAccess(t, append(connected, cutOff...), false)
		w.Net.Cut([]string{w.Host("fra-3")}, []string{w.Host("fra-1"), w.Host("fra-2")})
		time.Sleep(4 * time.Second) // for elections
		for _, h := range holders {
			h.apply(h)
		}
		time.Sleep(2 * time.Second)
		expectAccess(t, connected, true)

		w.Net.Heal()
		version := w.First().Directory().Version()
		for healed := time.Now(); w.Nodes["fra-3"].Node.Directory().Version() < version; time.Sleep(50 * time.Millisecond) {
			if time.Since(healed) > time.Minute {
				t.Fatal("fra-3 does not learn of the changes")
			}
		}
		time.Sleep(2 * time.Second)
		expectAccess(t, cutOff, true)
		t.Logf("checked %d combinations", len(connected)+len(cutOff))
	})
}

// An issuer replaces its key under the same ID. Each node learns of that from its own next fetch.
func TestRevocationByKeySet(t *testing.T) {
	var issuer atomic.Pointer[simcluster.Provider]
	issuer.Store(simcluster.NewProvider())
	fetch := simcluster.Tripper(func(r *http.Request) (*http.Response, error) { return issuer.Load().RoundTrip(r) })
	inRevocationWorld(t, geo.SurviveRegion, fetch, func(t *testing.T, w *simcluster.World, points []*accessPoint) {
		h := newAccessHolder(w, authorityLoss{name: "issuer-key-dropped", holder: "issuer", ends: viaToken})
		cells := append(points[1].connect(h), points[2].connect(h)...)
		alice := w.DialWith(func(cfg *client.Config) {
			cfg.Token = func(context.Context) (string, error) { return h.token, nil }
		}, edge.Key{}, "alice", 0)
		file, _ := w.Send(alice, "lobby", "x", []byte("text"))
		urls := w.FileURLs(alice, file.ID)
		simcluster.CloseAll(alice)
		time.Sleep(10 * time.Second) // the pause between two fetches
		expectAccess(t, cells, false)
		w.ExpectURLStatus("before", 1, http.StatusOK, urls...)
		w.Net.Cut([]string{w.Host("fra-3")}, []string{w.Host("fra-1"), w.Host("fra-2")})
		issuer.Store(&simcluster.Provider{Key: ed25519.NewKeyFromSeed([]byte(strings.Repeat("next", 8)))})
		_, claims, _ := strings.Cut(h.token, ".")
		for _, p := range points { // an unknown key ID causes a fetch
			p.greet(p.dialSSE(), &wire.Hello{Token: base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"EdDSA","kid":"2"}`)) + "." + claims})
		}
		time.Sleep(2 * time.Second)
		expectAccess(t, cells, true)
		w.ExpectURLStatus("withdrawn", 1, http.StatusUnauthorized, urls...)
		w.Net.Heal()
	})
}
