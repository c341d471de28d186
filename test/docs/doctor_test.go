//go:build e2e && unix

package docs_test

import (
	"strings"
	"testing"
)

// askTheDoctor runs the doctor on a fresh cluster, and after a node has died.
func askTheDoctor(t *testing.T, page *document) {
	_, _, run := installed(t, page, 6)
	cluster := run("cluster")
	cluster.wait(t, "chat lobby")
	healthy := run("healthy")
	healthy.end(t)
	healthy.wait(t, "No findings. 3 of 3 nodes responded")

	start(t, strings.Replace(page.command(t, "kill", 0), "PID", cluster.pid(t, "sin-1"), 1)).end(t)
	ill := run("ill")
	ill.end(t)
	for _, part := range []string{"1. WARNING node_down: Node sin-1 is down.", "edge-node nodes show sin-1", "exit status 4"} {
		ill.wait(t, part)
	}
	cluster.interrupt(t)
}
