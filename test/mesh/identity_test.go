package mesh_test

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSimulationRefusesClones(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "plan")
	ok(t, os.WriteFile(file, []byte("nodes fra iad sin\npeople 2\nlength 40s\n20s clone leader\n"), 0o600))
	p, err := readPlan(file)
	ok(t, err)
	if found, did := live(t, p); len(found) > 0 || did["refused clones"] != 1 {
		t.Errorf("violations: %v; outcomes: %v", found, did)
	}
}
