package repo_test

import (
	"flag"
	"log"
	"os"
	"testing"
)

// TestMain runs the tests in the root of the repository, to which all their paths are relative.
func TestMain(m *testing.M) {
	// Without this log, go test caches no result. It would not notice the change of directory, and
	// so would reuse a pass after the files have changed.
	flag.Parse()
	_ = flag.Set("test.testlogfile", "")
	if err := os.Chdir("../.."); err != nil {
		log.Fatal(err)
	}
	m.Run()
}
