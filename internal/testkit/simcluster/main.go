package simcluster

import (
	"flag"
	"os"
	"runtime/debug"
	"runtime/pprof"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

// RepoRoot is the root of the repository, relative to the package under test.
var RepoRoot = findRepoRoot()

func findRepoRoot() string {
	for _, dir := range []string{"../..", "../../.."} {
		if _, err := os.Stat(dir + "/go.mod"); err == nil {
			return dir
		}
	}
	return "."
}

// Main is the TestMain of the cluster tests. It skips the tests named in scenarios, unless -run
// or -skip is given.
//
// It fails on leaked goroutines. Under the race detector it runs one cluster at a time,
// because the detector aborts a process with more than 8,128 goroutines or too many events.
func Main(m *testing.M, scenarios string) {
	flag.Parse()
	if flag.Lookup("test.run").Value.String() == "" && flag.Lookup("test.skip").Value.String() == "" {
		_ = flag.Set("test.skip", "^("+strings.Join(strings.Fields(scenarios), "|")+")$")
	}
	if UnderRace {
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
//	go test -run . -o bin/ -cpuprofile bin/mesh.cpu ./test/mesh/push && go tool pprof -tags bin/mesh.cpu
func labelProfile(t *testing.T) {
	name, _, _ := strings.Cut(t.Name(), "/")
	pprof.SetGoroutineLabels(pprof.WithLabels(t.Context(), pprof.Labels("test", name)))
}
