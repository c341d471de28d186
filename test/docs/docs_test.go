// Package docs_test checks the manual: it runs the commands as they are written, and compares the
// references with the code.
package docs_test

import (
	"flag"
	"os"
	"testing"
)

// TestMain runs the tests in the root of the repository, where readers run the commands.
func TestMain(m *testing.M) {
	// Without this log, go test caches no result. It would not notice the change of directory, and
	// so would reuse a pass after the files have changed.
	flag.Parse()
	_ = flag.Set("test.testlogfile", "")
	if err := os.Chdir("../.."); err != nil {
		panic(err)
	}
	m.Run()
}
