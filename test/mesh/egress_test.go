package mesh_test

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/egress"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// These tests give nodes no address but that of their own server, so that a node with a broken
// guard still reaches nothing else.

// unlistedServer starts a server that fails the test if it accepts a connection.
func unlistedServer(t *testing.T) *httptest.Server {
	s := httptest.NewUnstartedServer(http.NotFoundHandler())
	s.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			t.Error("the unlisted server accepted a connection")
		}
	}
	s.Config.SetKeepAlivesEnabled(false) // an idle connection would stop virtual time
	s.Start()
	t.Cleanup(s.Close)
	return s
}

// expectEgressRefusal fails unless the text of outcome has a refusal that names an address.
func expectEgressRefusal(t *testing.T, what string, outcome any, address string) {
	t.Helper()
	if text := fmt.Sprint(outcome); !strings.Contains(text, egress.ErrRefused.Error()) || !strings.Contains(text, address) {
		t.Errorf("%s: got %s, want a refusal that names %s", what, text, address)
	}
}

func TestSimulatedNodeDialsAndResolvesNothing(t *testing.T) {
	t.Parallel()
	unlisted := unlistedServer(t)
	addr := unlisted.Listener.Addr().String()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Before = func(n *simcluster.NodeSetup) { n.Config.HookNetworks = []string{"127.0.0.1/32"} }
		w.StartAll()
		defer w.StopAll()

		simcluster.PutCRM(w, "1", unlisted.URL)
		simcluster.OperateFirst(w, admin.PutIssuer, admin.PutIssuerArgs{
			ID: "2", App: "demo", Issuer: "https://" + addr, KeySet: "https://" + addr + "/keys", Audiences: []string{"chat"},
		})
		simcluster.Say(t, w.DialForTest("alice", 0), client.Message{Room: "hall", Content: "hello"})
		time.Sleep(5 * time.Second)
		expectEgressRefusal(t, "webhook", simcluster.OperateFirst(w, admin.Hooks, admin.AppArgs{App: "demo"})[0].Failure, addr)
		expectEgressRefusal(t, "key set", simcluster.OperateFirst(w, admin.Issuers, admin.IssuersArgs{App: "demo"})[0].Failure, addr)

		login := simcluster.SSOClient("demo", admin.SSOSettings{UserClaim: "email", Allow: []admin.SSOMatch{simcluster.SSOStaff}})
		login.Settings.Issuer = "https://" + addr
		_, err := simcluster.OperateOn(w, "fra-1", admin.PutSSO, login)
		expectEgressRefusal(t, "SSO", err, addr)

		// Without the guard, the invalid port ends the call before any lookup.
		const peer = "peer.test:invalid"
		_, err = w.First().Parts.Mesh.EnrollAgain(t.Context(), peer, nil)
		expectEgressRefusal(t, "peer", err, peer)
	})
}

// The nodes are built but never run, so they make no request even without the guard.
func TestSimulatedNodeRefusesClientsWithOwnDialers(t *testing.T) {
	t.Parallel()
	unlisted := unlistedServer(t)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.StartAll()
		setup := w.Nodes["fra-1"].Setup
		w.StopAll()
		for named, change := range map[string]func(*starling.Config){
			unlisted.URL + "/s3": func(c *starling.Config) { c.Files, c.FilesEndpoint = "s3://bucket", unlisted.URL+"/s3" },
			unlisted.URL + "/ca": func(c *starling.Config) { c.ACME.Names, c.ACME.Authority = []string{"chat.test"}, unlisted.URL+"/ca" },
			"WAN":                func(c *starling.Config) { c.WAN = true },
		} {
			cfg := setup.Config
			change(&cfg)
			_, err := simcluster.NewTestNode(cfg, setup.Env)
			expectEgressRefusal(t, "new node", err, named)
		}
	})
}
