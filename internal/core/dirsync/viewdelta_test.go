package dirsync

import (
	"bytes"
	"encoding/json"
	"fmt"
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/peerop"
)

func mustApply(t testing.TB, s *directory.State, changes ...directory.Change) *directory.State {
	t.Helper()
	for _, c := range changes {
		var err error
		if s, err = s.Apply(c); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// largeFleet returns a directory with sites that all have the app demo.
func largeFleet(t testing.TB, sites int) *directory.State {
	app := directory.App{Name: "demo", Homes: []string{"fra"}}
	nodes, groups := []directory.Node{{ID: "fra-1", Region: "fra", Addr: "a:1"}}, []directory.Group{{ID: 1, Region: "fra", Voters: []string{"fra-1"}}}
	var all []directory.Site
	for i := range sites {
		name := fmt.Sprint("shop", i)
		all = append(all, directory.Site{Name: name, Apps: []string{"demo"}, Groups: 1})
		nodes = append(nodes, directory.Node{ID: name + "-1", Region: name, Addr: "b:1"})
		groups = append(groups, directory.Group{ID: uint32(i + 2), Region: name, Voters: []string{name + "-1"}})
		app.Rules = append(app.Rules, directory.Rule{Pattern: name + "/*", Homes: []string{name}})
	}
	snapshot, _ := json.Marshal(map[string]any{"v": 8, "version": 1, "level": 3, "apps": []directory.App{{Name: "demo", Homes: app.Homes}}, "nodes": nodes[:1]})
	s, err := directory.Restore(snapshot, geo.Rank)
	if err == nil { // the format of level 4 comes from the directory itself
		var fields map[string]any
		snapshot, _ = mustApply(t, s, directory.Change{RaiseLevel: directory.LevelRaise{To: directory.LevelDerivedLists, Version: 1}}).Snapshot()
		_ = json.Unmarshal(snapshot, &fields)
		fields["apps"], fields["nodes"], fields["groups"], fields["sites"] = []directory.App{app}, nodes, groups, all
		snapshot, _ = json.Marshal(fields)
		s, err = directory.Restore(snapshot, geo.Rank)
	}
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// viewServer returns a function that encodes a directory for the first site, which has base.
func viewServer(t testing.TB, base *directory.State) func(next *directory.State, asDelta bool) peerop.SiteView {
	d := &Directory{served: servedViews{byNode: map[string][]servedView{}}, encoding: make(chan struct{}, 1)}
	digest := base.Digest()
	return func(next *directory.State, asDelta bool) peerop.SiteView {
		view, err := d.encodeView(cluster.Copy{State: next}, "shop0-1", peerop.SiteDirectoryArgs{Digest: digest, Delta: asDelta})
		if err != nil {
			t.Fatal(err)
		}
		return view
	}
}

var revocation = directory.Change{Expel: directory.Expel("demo", "pia", 1, 9)}

func TestViewDeltas(t *testing.T) {
	old := largeFleet(t, 2048)
	next := mustApply(t, old, revocation)
	base, _ := old.ForSite("shop0")
	wanted, _ := next.ForSite("shop0")
	want, _ := wanted.Snapshot()
	serve := viewServer(t, base)
	if !bytes.Equal(serve(next, true).State, want) {
		t.Error("an unknown base does not get the snapshot")
	}
	if view := serve(old, true); len(view.State)+len(view.Delta) > 0 {
		t.Error("an equal view is sent again")
	}
	if !bytes.Equal(serve(next, false).State, want) {
		t.Error("an earlier release does not get the snapshot")
	}
	view := serve(next, true)
	sent, _ := json.Marshal(view)
	if got, err := applyDelta(base, view); err != nil || !bytes.Equal(got, want) || len(sent) > len(want)/100 {
		t.Errorf("a delta of %d bytes for a view of %d: %v", len(sent), len(want), err)
	}
	other, _ := old.ForSite("shop1")
	if _, err := applyDelta(mustApply(t, other, directory.Change{Reconcile: directory.Pause}), view); err == nil {
		t.Error("a delta applies to another base")
	}
	if _, err := old.Apply(directory.Change{PutSite: directory.Site{Name: "more", Apps: []string{"demo"}, Groups: 1}}); err == nil {
		t.Error("the number of sites has no limit")
	}
}

func TestReplaceAppOfManySites(t *testing.T) {
	s := largeFleet(t, 1000)
	app, _ := s.App("demo")
	was := app.Digest()
	app.Open = true
	c, err := stampedCommand("id", directory.SystemApp, withoutSameRules(s, directory.Change{ReplaceApp: directory.AppReplacement{App: app, Was: was}}), 0)
	if err != nil {
		t.Fatal(err)
	}
	change, _ := directory.Decode([]byte(c.Content))
	if got, _ := mustApply(t, s, change).App("demo"); got.Digest() != app.Digest() {
		t.Errorf("the app has %d rules; open: %v", len(got.Rules), got.Open)
	}
}

// BenchmarkViewDelta measures what one change costs the cloud for each of 1,000 sites of an app.
func BenchmarkViewDelta(b *testing.B) {
	old := largeFleet(b, 1000)
	base, _ := old.ForSite("shop0")
	serve, next := viewServer(b, base), mustApply(b, old, revocation)
	serve(old, true)
	for b.Loop() {
		serve(next, true)
	}
}
