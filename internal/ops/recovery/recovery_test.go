package recovery

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/wire"
)

func TestAssessPicksTheNewestLog(t *testing.T) {
	voters := []string{"a", "b", "c", "d", "e"}
	info, err := assess(1, []admin.Survivor{
		{Node: "a", Voters: voters, Epoch: 1, Term: 9, Last: 900},
		{Node: "b", Voters: voters, Epoch: 2, Term: 3, Last: 50, Doubt: "lost writes"},
		{Node: "c", Voters: voters, Epoch: 2, Term: 4, Last: 40},
		{Node: "d", Voters: voters, Epoch: 2, Term: 5, Last: 60, Removed: true},
		{Node: "e", Voters: voters, Epoch: 2, Last: 1},
		{Node: "learner", Voters: voters, Epoch: 2, Term: 4, Last: 30},
	})
	if err != nil || info.Survivor.Node != "c" || info.Epoch != 2 || info.Needed != 3 || !slices.Equal(info.Here, []string{"c"}) || len(info.Others) != 3 {
		t.Errorf("assess = %+v, %v; want c as the survivor and the only available voter", info, err)
	}
	if _, err := assess(1, []admin.Survivor{{Node: "a", Last: 1}}); wire.Code(err) != wire.CodeNotFound {
		t.Errorf("assess of a blank replica = %v, want %s", err, wire.CodeNotFound)
	}
}

func TestImportedAppsGetHomesOfThisMesh(t *testing.T) {
	app := directory.App{Name: "shop", Homes: []string{"sin", "fra"}, Rules: []directory.Rule{{Pattern: "asia/*", Homes: []string{"sin"}}}}
	hasNodesIn := func(region string) bool { return region != "sin" }
	got, err := adaptHomes(app, "iad,gru", hasNodesIn)
	if err != nil || !slices.Equal(got.Homes, []string{"fra"}) || !slices.Equal(got.Rules[0].Homes, []string{"iad", "gru"}) {
		t.Errorf("adaptHomes = %+v, %v", got, err)
	}
	if _, err := adaptHomes(app, "", hasNodesIn); wire.Code(err) != wire.CodeNotFound {
		t.Errorf("adaptHomes without a fallback = %v, want %s", err, wire.CodeNotFound)
	}
}

func TestRecoveredFilesAreListed(t *testing.T) {
	dir := t.TempDir()
	if got := listRecovered(dir, "fra-1"); got == nil || len(got) > 0 {
		t.Errorf("without files: %#v, want an empty list", got)
	}
	events := []Recovered{{App: "demo", Room: "a", Seq: 1}, {App: "demo", Room: "a", Seq: 2}, {App: "demo", Room: "b", Seq: 1}}
	if err := writeRecovered(dir, 3, 17, events); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, RecoveredFolder, "group-4-epoch-1.jsonl.tmp"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	want := []admin.RecoveredInfo{{Node: "fra-1", Group: 3, Epoch: 17, Rooms: 2, Events: 3, File: filepath.Join("recovered", "group-3-epoch-17.jsonl")}}
	if got := listRecovered(dir, "fra-1"); !slices.Equal(got, want) {
		t.Errorf("listRecovered = %+v, want %+v", got, want)
	}
}

func TestExportClosesWhenIdle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := &export{reads: make(chan func(consensus.Reader))}
		start := time.Now()
		go func() {
			time.Sleep(time.Minute)
			e.reads <- func(consensus.Reader) {}
		}()
		e.serve(t.Context(), nil)
		if got, want := time.Since(start), time.Minute+exportIdleTimeout; got != want {
			t.Errorf("the export closed after %v, want %v", got, want)
		}
	})
}
