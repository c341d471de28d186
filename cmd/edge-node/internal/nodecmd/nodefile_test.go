package nodecmd

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// A new cluster has automatic groups, in a form that release 0.2.0 accepts. A setting overrides that.
func TestAutoGroups(t *testing.T) {
	for _, c := range []struct {
		created int
		environ []string
		want    int
	}{{0, nil, 0}, {4, nil, 4}, {0, []string{"STARLING_GROUPS_PER_REGION=2"}, 2}} {
		cfg := sampleConfig()
		cfg.Data, cfg.GroupsPerRegion = t.TempDir(), c.created
		if err := WriteNodeFile(cfg); err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(cfg.Data, NodeFile)
		if text, _ := os.ReadFile(path); strings.Contains(string(text), "groups_per_region: 0") {
			t.Errorf("%+v: the file has a value that 0.2.0 refuses", c)
		}
		l, err := loadConfig(path, c.environ, pflag.NewFlagSet("", pflag.ContinueOnError))
		if err != nil {
			t.Fatal(err)
		}
		if l.Config.GroupsPerRegion != c.want {
			t.Errorf("%+v: groups_per_region is %d", c, l.Config.GroupsPerRegion)
		}
	}
}
