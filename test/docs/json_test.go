//go:build e2e && unix

package docs_test

import (
	"os"
	"path/filepath"
	"testing"
)

// speakJSON has the page's client say something to a mesh, and hear another user, and does the same
// with curl.
func speakJSON(t *testing.T, page *document) {
	dir, here, run := installed(t, page, 3)
	for name, text := range files(t, page) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(here.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	chat := run("chat")
	chat.wait(t, "alice: hello from JSON")
	run("answer").end(t)
	chat.wait(t, "bob: hello alice")
	chat.interrupt(t)
	listen := run("listen")
	listen.wait(t, "event: open")
	run("post").end(t)
	listen.wait(t, `"content":"hello from curl"`)
	listen.interrupt(t)
	mesh.interrupt(t)
}
