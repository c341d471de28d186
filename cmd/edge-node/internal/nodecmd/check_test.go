package nodecmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling"
)

func TestDoubts(t *testing.T) {
	cfg := starling.Config{WAN: true, Survive: "none", Peers: []starling.Peer{{Region: "fra"}, {Region: "atlantis"}, {Region: "atlantis"}}}
	if got := configWarnings(cfg); len(got) != 1 || !strings.Contains(got[0], "no delay for atlantis:") || !strings.Contains(got[0], "fra") {
		t.Errorf("a WAN with an unknown region: %q", got)
	}
	cfg.WAN = false
	if got := configWarnings(cfg); len(got) != 0 {
		t.Errorf("without a WAN: %q", got)
	}
}

func TestPeersAtOneAddress(t *testing.T) {
	peers := []starling.Peer{{ID: "a", Addr: "one:443"}, {ID: "b", Addr: "one:444"}, {ID: "c", Addr: "one:443"}}
	if got := configWarnings(starling.Config{Peers: peers}); len(got) != 1 || !strings.Contains(got[0], "a and c have the same address") {
		t.Errorf("the warnings are %q", got)
	}
}

func TestFragile(t *testing.T) {
	peers := func(regions ...string) (all []starling.Peer) {
		for _, r := range regions {
			all = append(all, starling.Peer{Region: r})
		}
		return all
	}
	for _, tt := range []struct {
		survive string
		peers   []starling.Peer
		says    string
	}{
		{"region", peers("fra", "iad", "sin"), ""},
		{"region", peers("fra", "fra", "iad"), "the peers are in 2"},
		{"node", peers("fra", "fra", "fra"), ""},
		{"node", peers("fra", "fra", "fra", "iad"), "but iad has 1"},
		{"none", peers("fra"), ""},
	} {
		if got := FaultToleranceWarning(starling.Config{Survive: tt.survive, Peers: tt.peers}); (got == "") != (tt.says == "") || !strings.Contains(got, tt.says) {
			t.Errorf("%s with %v: %q, want %q", tt.survive, tt.peers, got, tt.says)
		}
	}
	if got := FaultToleranceWarning(starling.Config{Survive: "node", Peers: peers("fra"), Regions: []string{"fra"}}); got != "" {
		t.Errorf("in a cluster, whose nodes are no peers: %q", got)
	}
}

func TestAstray(t *testing.T) {
	dir := t.TempDir()
	yaml := "listen: 10.0.0.2:7400\n"
	if err := os.WriteFile(filepath.Join(dir, NodeFile), []byte(yaml), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		listen, addr string
		astray       bool
	}{
		{"10.0.0.2:7400", "10.0.0.2:7400", false},
		{"10.0.0.3:7400", "10.0.0.2:7400", true},
		{"10.0.0.2:7401", "10.0.0.2:7400", true},
		{"0.0.0.0:7400", "10.0.0.2:7400", false},
		{":7401", "10.0.0.2:7400", true},
		{"10.0.0.3:7400", "203.0.113.9:443", false}, // of a machine that sends on to this one
	} {
		cfg := starling.Config{Node: "fra-1", Data: dir, Listen: tt.listen, Peers: []starling.Peer{{ID: "fra-1", Addr: tt.addr}}}
		if got := listenWarning("", cfg); (got != "") != tt.astray {
			t.Errorf("listens at %s, dialled at %s: %q", tt.listen, tt.addr, got)
		}
		if got := listenWarning("node.yaml", cfg); got != "" {
			t.Errorf("with a file of its own: %q", got)
		}
	}
}
