package mesh_test

import (
	"flag"
	"testing"

	"go.uber.org/goleak"
)

// repoRoot is the root of the repository, relative to this package.
const repoRoot = "../.."

// TestMain fails on leaked goroutines. Under the race detector it runs one cluster at a time,
// because the detector aborts a process with more than 8,128 goroutines or too many events.
func TestMain(m *testing.M) {
	flag.Parse()
	if underRace {
		_ = flag.Set("test.parallel", "1")
	}
	goleak.VerifyTestMain(m)
}
