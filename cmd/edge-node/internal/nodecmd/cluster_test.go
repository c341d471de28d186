package nodecmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/identity"
)

func TestCreateClusterOnMountedDisk(t *testing.T) {
	o := clusterOptions{dir: t.TempDir(), cluster: "c", regions: []string{"fra"}, listen: "127.0.0.1:7400", survive: "node", noApp: true, certLife: identity.NodeLife}
	if err := errors.Join(os.Mkdir(filepath.Join(o.dir, "lost+found"), 0o700), o.check()); err != nil {
		t.Fatal(err)
	}
	failure := errors.New("no certificate")
	o.customize = func(*starling.Config) error { return failure }
	if _, _, err := o.createAtomically(); !errors.Is(err, failure) {
		t.Fatal(err)
	}
	if left, err := os.ReadDir(o.dir); err != nil || len(left) != 1 || left[0].Name() != "lost+found" {
		t.Fatalf("a failed attempt left %v: %v", left, err)
	}
	o.customize = nil
	if _, _, err := o.createAtomically(); err != nil {
		t.Fatal(err)
	}
	if _, _, err := o.createAtomically(); err == nil || !strings.Contains(err.Error(), "not empty") || configFileIn(o.dir) == "" {
		t.Errorf("a second cluster in the same folder: %v", err)
	}
}

func TestInitWithoutDemoApp(t *testing.T) {
	for _, noApp := range []bool{false, true} {
		l := &loaded{}
		l.Config = nodeConfig(t.TempDir(), "c", "fra-1", "fra", "127.0.0.1:7400")
		if err := (&joinOptions{init: []string{"fra"}, noApp: noApp}).initFirstNode(l); err != nil {
			t.Fatal(err)
		}
		if text, err := os.ReadFile(configFileIn(l.Config.Data)); err != nil || strings.Contains(string(text), "demo-1") == noApp {
			t.Errorf("with --no-app=%t, the configuration is %s: %v", noApp, text, err)
		}
	}
}
