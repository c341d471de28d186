package main

import (
	"encoding/base64"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
)

func TestShowLeavesSecretsOut(t *testing.T) {
	text, err := nodecmd.WriteConfig(sampleConfig())
	if err != nil {
		t.Fatal(err)
	}
	path := writeFile(t, string(text))
	for _, args := range [][]string{{"config", "show", path}, {"config", "show", path, "--json"}} {
		out, code := runHere(t, "", args...)
		if code != exitOK || !strings.Contains(out, "fra-1") || strings.Contains(out, "AAAA") {
			t.Errorf("%q: status %d, output %s", args, code, out)
		}
	}
}

// TestReferenceIsCurrent fails when `go generate ./cmd/edge-node` would change
// a page.
func TestReferenceIsCurrent(t *testing.T) {
	for name, want := range referencePages((&app{new(cli.App)}).root()) {
		path := filepath.Join("..", "..", "docs", "reference", name)
		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if string(got) != want {
			t.Errorf("%s is out of date: run `go generate ./cmd/edge-node`", path)
		}
	}
}

func writeFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// sampleConfig has a value for every key.
func sampleConfig() starling.Config {
	c := starling.DefaultConfig()
	c.Cluster, c.Node, c.Region, c.Listen, c.Data = "c", "fra-1", "fra", "127.0.0.1:7400", "d"
	c.Peers = []starling.Peer{{ID: "fra-1", Region: "fra", Addr: "127.0.0.1:7400"}, {ID: "iad-1", Region: "iad", Addr: "127.0.0.1:7401"}}
	c.TLS = starling.TLS{CA: "ca.crt", Cert: "node.crt", Key: "node.key"}
	c.Regions, c.Seeds, c.Directory = []string{"fra", "iad"}, []string{"127.0.0.1:7401"}, []string{"fra-1"}
	c.GossipKey, c.Survive, c.Limits, c.WAN, c.LogLevel, c.NoSync = "gossip.key", "node", starling.Bench, true, "debug", true
	secret := base64.StdEncoding.EncodeToString(make([]byte, 32))
	c.Apps = []starling.App{{Name: "demo", Open: true, Homes: []string{"fra", "iad"}, Keys: []starling.AppKey{{ID: "k", Secret: secret, Scopes: []string{"read"}}}, Guests: true}}
	c.Costs = []starling.Cost{{To: "iad", Price: 0.05}}
	c.HookNetworks = []string{"10.0.0.0/8"}
	c.ACME.Names, c.ACME.Email = []string{"fra-1.example.org"}, "op@example.org"
	return c
}
