//go:build e2e && unix

package docs_test

import (
	"fmt"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
)

// configureBots runs the page against a scripted model server.
func configureBots(t *testing.T, page *document) {
	model := new(llmtest.Server)
	server := httptest.NewServer(model)
	defer server.Close()
	dir, _, _ := installed(t, page, 1)
	here := strings.NewReplacer("http://127.0.0.1:8080", server.URL)
	for name, text := range files(t, page) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(here.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	home := fmt.Sprintf("export STARLING_HOME=%q\n", t.TempDir())
	run := func(name string) *terminal { return startIn(t, dir, home+here.Replace(page.command(t, name, 0))) }
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	for _, step := range []struct{ name, want string }{
		{"put", "You said: Say hello"}, {"key", "stored"}, {"file", "local-small answered"},
		{"unchecked", "STREAM-UNCHECKED"}, {"quota", "1000000"}, {"delete", "deleted bot helper"},
	} {
		shell := run(step.name)
		shell.end(t)
		shell.wait(t, step.want)
		if strings.Contains(shell.text(), "sk-example") {
			t.Errorf("step %s shows the key:\n%s", step.name, shell.text())
		}
	}
	if requests := model.Requests(); len(requests) != 2 || requests[1].Key != "sk-example" {
		t.Errorf("the model server received %+v, want a second request with the key", requests)
	}
	mesh.interrupt(t)
}
