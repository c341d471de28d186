package tenant

import (
	"strings"
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
)

// The states are unrelated and come without a change, as when a node gets a whole new directory.
func TestOnlyAffectedAppsAreRechecked(t *testing.T) {
	state := func(change func(*directory.App)) *directory.State {
		shop := directory.App{Name: "shop", Homes: []string{"fra"}, Keys: []directory.Key{{ID: "1", Secret: []byte("one")}}}
		change(&shop)
		s, err := directory.New(nil).Apply(directory.Change{Init: directory.Init{
			Nodes: []directory.Node{{ID: "a", Region: "fra", Addr: "a:1"}}, Apps: []directory.App{shop, {Name: "other", Homes: shop.Homes}},
		}})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	same := func(*directory.App) {}
	for name, c := range map[string]struct {
		change func(*directory.App)
		epoch  uint64
		want   string
	}{
		"store version": {change: func(a *directory.App) { a.StoreVersion = "2" }},
		"guests on":     {change: func(a *directory.App) { a.Guests = true }},
		"key added":     {change: func(a *directory.App) { a.Keys = append(a.Keys, directory.Key{ID: "2", Secret: []byte("two")}) }},
		"other secret":  {change: func(a *directory.App) { a.Keys[0].Secret = []byte("two") }, want: "shop"},
		"other app ID":  {change: func(a *directory.App) { a.ID = "next" }, want: "shop"},
		"app gone":      {change: func(a *directory.App) { a.Name = "renamed" }, want: "shop"},
		"new epoch":     {change: same, epoch: 2, want: "other shop"},
	} {
		var rechecked []string
		s := &Service{cfg: Config{
			Cluster: cluster.New(cluster.Config{}), Recheck: func(app string) int { rechecked = append(rechecked, app); return 0 },
		}}
		s.cfg.Cluster.SetCopy(cluster.Copy{Epoch: c.epoch, State: state(c.change)})
		s.directoryChanged(dirsync.Applied{Old: state(same), New: s.cfg.Cluster.State()})
		if got := strings.Join(rechecked, " "); got != c.want {
			t.Errorf("%s: rechecked %q, want %q", name, got, c.want)
		}
	}
}
