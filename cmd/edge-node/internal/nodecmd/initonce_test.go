package nodecmd

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// resolveFirstNode does what run --init does before it starts the node.
func resolveFirstNode(t *testing.T, data string) (*loaded, error) {
	t.Helper()
	a := &app{new(cli.App)}
	cmd := a.runCommand()
	cmd.SetContext(t.Context())
	if err := cmd.ParseFlags([]string{"--data", data}); err != nil {
		t.Fatal(err)
	}
	return a.resolveConfig(cmd, "", joinOptions{init: []string{"fra"}})
}

func TestInitMarkerPreventsSecondCluster(t *testing.T) {
	marker, first, empty := filepath.Join(t.TempDir(), "created"), t.TempDir(), t.TempDir()
	t.Setenv(initMarkerVariable, marker)
	for _, start := range []string{"a new cluster", "a cluster from before the marker"} {
		_ = os.Remove(marker)
		if _, err := resolveFirstNode(t, first); err != nil {
			t.Fatal(start, err)
		}
		if _, err := resolveFirstNode(t, empty); err == nil || !strings.Contains(err.Error(), "the cluster exists") {
			t.Fatalf("a new disk after %s: %v", start, err)
		}
	}
	if _, err := resolveFirstNode(t, first); err != nil {
		t.Errorf("a restart: %v", err)
	}
	t.Setenv("STARLING_TOKEN", "invalid@127.0.0.1:1")
	if _, err := resolveFirstNode(t, empty); !errors.As(err, new(*RefusedError)) || configFileIn(empty) != "" {
		t.Errorf("a new disk with a token did not try to join: %v", err)
	}
}

func TestNoAppVariable(t *testing.T) {
	for text, apps := range map[string]int{"": 2, "false": 2, "true": 1} { // one is the system app
		t.Setenv(noAppVariable, text)
		if l, err := resolveFirstNode(t, t.TempDir()); err != nil || len(l.Config.Apps) != apps {
			t.Errorf("%q: want %d apps, got %+v, %v", text, apps, l, err)
		}
	}
	t.Setenv(noAppVariable, "yes please")
	if _, err := resolveFirstNode(t, t.TempDir()); err == nil {
		t.Error("an invalid value created a cluster")
	}
}

func TestFirstAppIsOpenOnlyOnRequest(t *testing.T) {
	for text, open := range map[string]bool{"": false, "false": false, "true": true} {
		t.Setenv(openAppVariable, text)
		if l, err := resolveFirstNode(t, t.TempDir()); err != nil || l.Config.Apps[0].Open != open {
			t.Errorf("%q: want an app with open=%t, got %+v, %v", text, open, l, err)
		}
	}
}
