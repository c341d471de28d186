package mesh_test

import (
	_ "embed"
	"flag"
	"os"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

// repoRoot is the root of the repository, relative to this package.
const repoRoot = "../.."

// scenarios names the tests that take more than about 1.5 s of CPU time, one per line. They run only
// if -run selects them, as `.ci/run scenarios` does.
//
//go:embed testdata/scenarios.txt
var scenarios string

// TestMain fails on leaked goroutines. Under the race detector it runs one cluster at a time,
// because the detector aborts a process with more than 8,128 goroutines or too many events.
func TestMain(m *testing.M) {
	flag.Parse()
	if flag.Lookup("test.run").Value.String() == "" && flag.Lookup("test.skip").Value.String() == "" {
		_ = flag.Set("test.skip", "^("+strings.Join(strings.Fields(scenarios), "|")+")$")
	}
	if underRace {
		_ = flag.Set("test.parallel", "1")
	} else if os.Getenv("GOGC") == "" {
		// Each collection scans the stacks of thousands of goroutines, so trade memory for time.
		debug.SetGCPercent(400)
		debug.SetMemoryLimit(2 << 30)
	}
	goleak.VerifyTestMain(m)
}

// labelProfile attributes the CPU time of this goroutine, and of those that it starts, to the
// top-level test. To list the CPU time of each test:
//
//	go test -run . -o bin/ -cpuprofile bin/mesh.cpu ./test/mesh && go tool pprof -tags bin/mesh.cpu
func labelProfile(t *testing.T) {
	name, _, _ := strings.Cut(t.Name(), "/")
	pprof.SetGoroutineLabels(pprof.WithLabels(t.Context(), pprof.Labels("test", name)))
}
