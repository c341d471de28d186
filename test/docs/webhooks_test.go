//go:build e2e && unix

package docs_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// tellBackends has a backend hear what was said before it was there, and have a say.
func tellBackends(t *testing.T, page *document) {
	dir, here, run := installed(t, page, 2)
	for name, text := range files(t, page) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(here.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	run("put").end(t)
	backend := run("backend")
	backend.wait(t, "im.starling.message 1 alice is anybody there?")
	look := run("look")
	look.end(t)
	look.wait(t, "received a response in")
	look.wait(t, "(all)")
	backend.interrupt(t)
	backend = run("backend")
	backend.wait(t, "ready")
	replay := run("replay")
	replay.end(t)
	replay.wait(t, "rooms scheduled for redelivery: 1")
	backend.wait(t, "im.starling.message 1 alice is anybody there?")
	ask := run("ask")
	<-ask.ended // its last command is refused
	for _, want := range []string{"alice: (a card number)", "rejected: no advertisements here"} {
		ask.wait(t, want)
	}
	if strings.Contains(ask.text(), "alice: cheap watches") {
		t.Errorf("what the backend does not want is there:\n%s", ask.text())
	}
	filter := run("filter")
	filter.end(t)
	filter.wait(t, "alice: ****, see ****************")
	run("offline").end(t)
	backend.wait(t, "im.starling.offline 1 alice are you there?")
	backend.interrupt(t)
	mesh.interrupt(t)
}
