package mesh_test

import (
	"flag"
	"testing"

	"go.uber.org/goleak"
)

// repoRoot is the root of the repository, relative to this package.
const repoRoot = "../.."

// TestMain has one mesh go on at a time under the race detector, which ends a process with more
// than 8,128 goroutines, and one with too many events. What a mesh has started ends with it.
func TestMain(m *testing.M) {
	flag.Parse()
	if underRace {
		_ = flag.Set("test.parallel", "1")
	}
	goleak.VerifyTestMain(m)
}
