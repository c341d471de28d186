//go:build e2e && unix

package docs_test

import (
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/starling-im/starling/internal/feature/bot/llm/llmtest"
)

// tryAI follows the guide with a scripted model server in place of llama.cpp.
func tryAI(t *testing.T, page *document) {
	model := new(llmtest.Server)
	model.Enqueue(llmtest.Reply{Text: "A small bird."})
	server := httptest.NewServer(model)
	t.Cleanup(server.Close)
	dir, _, _ := installed(t, page, 1)
	alone := fmt.Sprintf("export STARLING_HOME=%q\n", t.TempDir())
	dev := startIn(t, dir, alone+strings.Replace(page.command(t, "dev", 0), "http://127.0.0.1:8080", server.URL, 1))
	dev.wait(t, "The bot assistant uses the model "+llmtest.Model)
	alice := startIn(t, dir, alone+page.command(t, "chat", 0))
	alice.say(t, "@assistant What is a starling?")
	alice.wait(t, "A small bird.")
	alice.leave(t)
	dev.interrupt(t)
}
