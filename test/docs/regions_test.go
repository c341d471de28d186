//go:build e2e && unix

package docs_test

import "testing"

// closeARegion follows regions.md.
func closeARegion(t *testing.T, page *document) {
	_, _, run := installed(t, page, 1)
	dev := run("dev")
	dev.wait(t, "chat lobby")
	for _, step := range [][2]string{{"list", "BORROWS"}, {"close", "edge-node leave sin-1"}, {"open", "Region sin is open."}, {"spread", "already spread"}} {
		x := run(step[0])
		x.end(t)
		x.wait(t, step[1])
	}
	dev.interrupt(t)
}
