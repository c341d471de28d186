// Package docs_test checks the manual: it runs the commands as they are written, and compares the
// references with the code.
package docs_test

import (
	"os"
	"testing"
)

// TestMain runs the tests in the root of the repository, where readers run the commands.
func TestMain(m *testing.M) {
	if err := os.Chdir("../.."); err != nil {
		panic(err)
	}
	m.Run()
}
