//go:build e2e && unix

package docs_test

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/internal/webhooksig"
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
	expectEventAfterRollback(t, dir, here.Replace("http://127.0.0.1:7401/crm"), backend)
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

// expectEventAfterRollback delivers what a cluster sends whose disks were rolled back: a later event with
// a seq that the backend has seen. The backend must take it, and still skip a duplicate.
func expectEventAfterRollback(t *testing.T, dir, url string, backend *terminal) {
	text, err := os.ReadFile(filepath.Join(dir, "crm.secret"))
	if err != nil {
		t.Fatal(err)
	}
	key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(strings.TrimSpace(string(text)), "whsec_"))
	if err != nil {
		t.Fatal(err)
	}
	for _, data := range []string{
		`"seq":9,"ts_ms":1,"content":"lost"`, `"seq":9,"ts_ms":1,"content":"duplicate"`,
		`"seq":8,"ts_ms":2,"content":"after the rollback"`,
	} {
		body := fmt.Sprintf(`{"type":"im.starling.message","data":{"room":"old","epoch":1,%s}}`, data)
		request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		request.Close = true
		webhooksig.Sign(request.Header, "id", time.Now(), []byte(body), key)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		response.Body.Close()
	}
	if backend.wait(t, "after the rollback"); strings.Contains(backend.text(), "duplicate") {
		t.Errorf("the backend has processed a duplicate:\n%s", backend.text())
	}
}
