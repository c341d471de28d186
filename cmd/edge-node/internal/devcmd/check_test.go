package devcmd

import (
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
)

// plannedNode is the configuration of a node as dev makes it, and its plan.
func plannedNode(t *testing.T) (starling.Config, *Plan) {
	t.Helper()
	p, err := NewPlan(Options{
		Regions: []string{"fra", "iad", "sin"}, Nodes: 1, Data: t.TempDir(), Limits: starling.Bench, LogLevel: "error", Replace: time.Minute, CertLife: time.Hour,
		FlagSet: func(string) bool { return false },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Release)
	return p.Configs[0], p
}

// All nodes of a mesh on one machine have the file of content keys, wherever each is started.
func TestDevContentKeys(t *testing.T) {
	t.Chdir(t.TempDir())
	p, err := NewPlan(Options{
		Regions: []string{"fra", "iad"}, Nodes: 1, Data: "mesh", Limits: starling.Bench, LogLevel: "error", Replace: time.Minute, CertLife: time.Hour,
		FlagSet: func(string) bool { return false }, contentKeys: "keys",
	})
	if err != nil {
		t.Fatal(err)
	}
	defer p.Release()
	for _, cfg := range p.Configs {
		if !filepath.IsAbs(cfg.ContentKeys) || filepath.Base(cfg.ContentKeys) != "keys" {
			t.Errorf("%s has its content keys in %q", cfg.Node, cfg.ContentKeys)
		}
	}
}

func TestCheckNode(t *testing.T) {
	cfg, p := plannedNode(t)
	before, err := os.ReadDir(cfg.Data)
	if err != nil {
		t.Fatal(err)
	}
	if err := nodecmd.CheckNode(cfg); err != nil {
		t.Errorf("a node as dev makes it: %v", err)
	}
	if after, _ := os.ReadDir(cfg.Data); len(after) != len(before) {
		t.Errorf("the check left %v, there was %v", after, before)
	}
	_, stranger := plannedNode(t)
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		change func(*starling.Config)
		says   string
	}{
		"another node's certificate":  {func(c *starling.Config) { c.TLS = p.Configs[1].TLS }, "iad-1"},
		"another CA":                  {func(c *starling.Config) { c.TLS.CA = stranger.Configs[0].TLS.CA }, "cannot verify certificate"},
		"no certificate":              {func(c *starling.Config) { c.TLS.Cert = file }, "tls"},
		"no key of gossip":            {func(c *starling.Config) { c.GossipKey = file }, "gossip_key"},
		"a web certificate alone":     {func(c *starling.Config) { c.Web.Cert = c.TLS.Cert }, "web requires both"},
		"a web certificate of nobody": {func(c *starling.Config) { c.Web = starling.Web{Cert: file, Key: c.TLS.Key} }, "web cannot be used"},
		"another cluster":             {func(c *starling.Config) { c.Cluster = "other" }, "cluster"},
		"a price below nothing":       {func(c *starling.Config) { c.Costs = []starling.Cost{{To: "iad", Price: -1}} }, "costs[0] has the invalid price -1"},
		"no number as a price":        {func(c *starling.Config) { c.Costs = []starling.Cost{{To: "iad", Price: math.NaN()}} }, "costs[0] has the invalid price NaN"},
		"a price for nobody":          {func(c *starling.Config) { c.Costs = []starling.Cost{{Price: 1}} }, "costs[0] requires the field to"},
		"two prices":                  {func(c *starling.Config) { c.Costs = []starling.Cost{{To: "iad"}, {To: "iad", Price: 1}} }, "costs[1] has the duplicate destination"},
		"data in a file":              {func(c *starling.Config) { c.Data = filepath.Join(file, "data") }, "data"},
	} {
		bad := cfg
		tt.change(&bad)
		if err := nodecmd.CheckNode(bad); err == nil || !strings.Contains(err.Error(), tt.says) {
			t.Errorf("%s: %v, want %q", name, err, tt.says)
		}
	}
}
