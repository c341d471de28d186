//go:build e2e && unix

package docs_test

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
)

// addKnowledge runs the commands of the page, with a scripted server in place of the embedding model.
func addKnowledge(t *testing.T, page *document) {
	model := httptest.NewServer(new(llmtest.Server))
	defer model.Close()
	dir, here, _ := installed(t, page, 6)
	alone := fmt.Sprintf("export STARLING_HOME=%q\n", t.TempDir())
	run := func(name string) *terminal {
		return startIn(t, dir, alone+strings.ReplaceAll(here.Replace(page.command(t, name, 0)), "http://127.0.0.1:8081", model.URL))
	}
	cluster := run("cluster")
	cluster.wait(t, "chat lobby")
	for _, step := range [][2]string{{"add", `{"source":"manual/refunds.md","score":`}, {"remove", "help: 1 removed"}, {"embed", "all-MiniLM-L6-v2"}} {
		command := run(step[0])
		command.end(t)
		command.wait(t, step[1])
	}
	cluster.interrupt(t)
}
