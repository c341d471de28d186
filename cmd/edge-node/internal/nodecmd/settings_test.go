package nodecmd

import (
	"encoding/base64"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"github.com/starling-im/starling"
)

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

func writeFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func flagsOf(t *testing.T, args ...string) *pflag.FlagSet {
	t.Helper()
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	settingFlags(flags)
	if err := flags.Parse(args); err != nil {
		t.Fatal(err)
	}
	return flags
}

func TestConfigComesBackAsWritten(t *testing.T) {
	want := sampleConfig()
	text, err := WriteConfig(want)
	if err != nil {
		t.Fatal(err)
	}
	l, err := loadConfig(writeFile(t, string(text)), nil, flagsOf(t))
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(l.Config, want) {
		t.Errorf("got %+v\nwant %+v\nfrom\n%s", l.Config, want, text)
	}
	if err := l.Config.Check(); err != nil {
		t.Error(err)
	}
}

func TestConsoleIsTurnedOffByFlagOrVariable(t *testing.T) {
	byFlag, err := loadConfig("", nil, flagsOf(t, "--no-console"))
	if err != nil || !byFlag.Config.NoConsole {
		t.Errorf("--no-console has no effect: %v", err)
	}
	byVariable, err := loadConfig("", []string{"STARLING_NO_CONSOLE=true"}, flagsOf(t))
	if err != nil || !byVariable.Config.NoConsole {
		t.Errorf("STARLING_NO_CONSOLE has no effect: %v", err)
	}
}

func TestConfigPrecedence(t *testing.T) {
	path := writeFile(t, "node: file\nregion: file\ncluster: file\ntls:\n  cert: file\n")
	environ := []string{"STARLING_REGION=env", "STARLING_CLUSTER=env", "STARLING_TLS_KEY=env", "STARLING_GROUPS_PER_REGION=7", "STARLING_WAN=true", "STARLING_SEEDS=a:1, b:2", "STARLING_REGIONS=", "STARLING_HOME=/x", "NODE=no"}
	l, err := loadConfig(path, environ, flagsOf(t, "--cluster", "flag", "--tls-ca", "flag", "--advertise-clients", "c:3,d:4"))
	if err != nil {
		t.Fatal(err)
	}
	c := l.Config
	for _, tt := range []struct{ key, got, want, from string }{
		{"limits", c.Limits, starling.Production, fromDefault},
		{"node", c.Node, "file", fromFile},
		{"tls.cert", c.TLS.Cert, "file", fromFile},
		{"region", c.Region, "env", fromEnv},
		{"tls.key", c.TLS.Key, "env", fromEnv},
		{"cluster", c.Cluster, "flag", fromFlag},
		{"tls.ca", c.TLS.CA, "flag", fromFlag},
		{"seeds", fmt.Sprint(c.Seeds), "[a:1 b:2]", fromEnv},
		{"regions", fmt.Sprint(c.Regions), "[]", fromEnv},
		{"advertise_clients", fmt.Sprint(c.AdvertiseClients), "[c:3 d:4]", fromFlag},
	} {
		if tt.got != tt.want || l.from[tt.key] != tt.from {
			t.Errorf("%s is %q from %s, want %q from %s", tt.key, tt.got, l.from[tt.key], tt.want, tt.from)
		}
	}
	if c.GroupsPerRegion != 7 || !c.WAN {
		t.Errorf("groups_per_region is %d, wan %v; want 7, true", c.GroupsPerRegion, c.WAN)
	}
}

func TestConfigRefuses(t *testing.T) {
	for text, want := range map[string]string{
		"nodde: x\n":                "nodde",
		"peers:\n  - {idd: x}\n":    "idd",
		"groups_per_region: many\n": "groups_per_region",
		"node: [\n":                 "node.yaml",
	} {
		if _, err := loadConfig(writeFile(t, text), nil, flagsOf(t)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: error %v, want one about %q", text, err, want)
		}
	}
	if _, err := loadConfig(writeFile(t, "node: x\n"), []string{"STARLING_WAN=maybe"}, flagsOf(t)); err == nil || !strings.Contains(err.Error(), "$STARLING_WAN") {
		t.Errorf("a bad variable: error %v", err)
	}
	if _, err := loadConfig("nowhere.yaml", nil, flagsOf(t)); err == nil {
		t.Error("a missing file is no error")
	}
}
