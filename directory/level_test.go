package directory_test

import (
	"bytes"
	"errors"
	"testing"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
)

func TestLevelRaise(t *testing.T) {
	before, err := directory.New(geo.Rank).Apply(directory.Change{Init: directory.Init{
		Nodes:  []directory.Node{{ID: "fra-1", Region: "fra", Addr: "10.0.0.1:7400"}},
		Groups: []directory.Group{{ID: 1, Region: "fra", Voters: []string{"fra-1"}}},
	}})
	if err != nil {
		t.Fatal(err)
	}
	raise := func(s *directory.State, r directory.LevelRaise) (*directory.State, error) {
		change, err := directory.Decode(directory.Encode(directory.Change{RaiseLevel: r}))
		if err != nil {
			t.Fatal(err)
		}
		return s.Apply(change)
	}
	for code, r := range map[string]directory.LevelRaise{
		directory.CodeConflict:    {To: directory.LevelConsumers, Version: before.Version() + 1},
		directory.CodeBadRequest:  {To: directory.LevelChat, Version: before.Version()},
		directory.CodeNewerFormat: {To: directory.MaxLevel + 1, Version: before.Version()},
	} {
		if s, err := raise(before, r); !errors.Is(err, &directory.Refusal{Code: code}) || s.Level() != 0 {
			t.Errorf("%+v: level %d, error %v; want level 0, %s", r, s.Level(), err, code)
		}
	}
	r := directory.LevelRaise{To: directory.LevelConsumers, Version: before.Version()}
	after, err := raise(before, r)
	if err != nil || after.Level() != directory.LevelConsumers {
		t.Fatalf("level %d, error %v", after.Level(), err)
	}
	if again, err := raise(after, r); err != nil || again != after {
		t.Errorf("a repeated raise changed the directory, or failed: %v", err)
	}
	snapshot, _ := after.Snapshot()
	if restored, err := directory.Restore(snapshot, geo.Rank); err != nil || restored.Level() != directory.LevelConsumers {
		t.Errorf("the snapshot %s lost the level: %v", snapshot, err)
	}
	if snapshot, _ := before.Snapshot(); bytes.Contains(snapshot, []byte("level")) {
		t.Errorf("older releases cannot read the snapshot %s", snapshot)
	}
}
