package mesh_test

import (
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

// TestMain fails on leaked goroutines. Under the race detector it runs one cluster at a time,
// because the detector aborts a process with more than 8,128 goroutines or too many events.
func TestMain(m *testing.M) {
	flag.Parse()
	// A node that opens a real bucket by mistake must not look for this machine's credentials.
	_ = os.Setenv("AWS_ACCESS_KEY_ID", "test")
	_ = os.Setenv("AWS_SECRET_ACCESS_KEY", "test")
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
//	go test -o bin/ -cpuprofile bin/mesh.cpu ./test/mesh && go tool pprof -tags bin/mesh.cpu
func labelProfile(t *testing.T) {
	name, _, _ := strings.Cut(t.Name(), "/")
	pprof.SetGoroutineLabels(pprof.WithLabels(t.Context(), pprof.Labels("test", name)))
}
