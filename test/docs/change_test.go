//go:build e2e && unix

package docs_test

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// changeOver brings a room of another system here, and then what is new there.
func changeOver(t *testing.T, page *document) {
	dir, here, run := installed(t, page, 3)
	for name, text := range files(t, page) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(here.Replace(text)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var export bytes.Buffer
	z := zip.NewWriter(&export)
	if err := errors.Join(z.AddFS(os.DirFS("cmd/edge-node/internal/importer/testdata/slack")), z.Close()); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "export.zip"), export.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	mesh := run("mesh")
	mesh.wait(t, "chat lobby")
	for _, x := range []struct{ name, says string }{
		{"plan", "only ann@example.org, bob@example.org"}, {"export", "in 5 rooms"},
		{"import", "bob: I do"}, {"again", "already present: 4 events"}, {"mirror", `"seq":"6"`}, {"readers", `"seq":"7"`},
	} {
		step := run(x.name)
		step.end(t)
		step.wait(t, x.says)
	}
	for late := time.Now().Add(patience); ; time.Sleep(again) {
		inbox := run("inbox")
		inbox.end(t)
		if strings.Contains(inbox.text(), "see you tomorrow") {
			inbox.wait(t, "team   1 ")
			break
		}
		if time.Now().After(late) {
			t.Fatalf("bob does not hear of it: %s", inbox.text())
		}
	}
	check := run("check")
	check.end(t)
	check.wait(t, "5\n")
	mesh.interrupt(t)
}
