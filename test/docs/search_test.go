//go:build e2e && unix

package docs_test

import (
	"strings"
	"testing"
)

// searchMessages runs the search guide.
func searchMessages(t *testing.T, page *document) {
	_, _, run := installed(t, page, 0)
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	first := run("first")
	first.end(t)
	first.wait(t, "alice: The deployment failed again")
	if newer, _, _ := strings.Cut(first.text(), "alice: The deployment"); !strings.Contains(newer, "ops 1  bob: Deploy on Friday") {
		t.Errorf("the newest hit is not the first:\n%s", first.text())
	}
	filters := run("filters")
	filters.end(t)
	filters.wait(t, "bob: Deploy on Friday")
	filters.wait(t, `"highlights":[{"field":"text","start":9,"end":15}]`)
	mesh.interrupt(t)
}
