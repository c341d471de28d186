package knowledgecmd

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/wire"
)

// fakeNode joins the pieces that it receives.
type fakeNode struct {
	texts map[string]string
	calls int
}

func (n *fakeNode) Query(_ context.Context, what string, args ...string) ([]byte, error) {
	if what != admin.AddKnowledge.Name {
		return []byte("{}"), nil
	}
	a, err := admin.AddKnowledge.ParseArgs(&wire.Query{Args: args})
	if n.calls++; err != nil || len(args[2]) > wire.BulkFrame-1024 || len(a.Batch.Documents) > admin.MaxKnowledgeBatch {
		return nil, fmt.Errorf("a call has %d bytes and %d documents: %v", len(args[2]), len(a.Batch.Documents), err)
	}
	var result admin.KnowledgeAdded
	for _, d := range a.Batch.Documents {
		if d.Piece != nil && d.Piece.Offset != len(n.texts[d.Source]) {
			return nil, fmt.Errorf("a piece has the offset %d", d.Piece.Offset)
		}
		if n.texts[d.Source] += d.Text; d.Piece == nil || d.Piece.Size == len(n.texts[d.Source]) {
			result.Added++
		}
	}
	return json.Marshal(result)
}

func TestAddSendsWhatItCanRead(t *testing.T) {
	t.Chdir(t.TempDir())
	long := strings.Repeat("<<<<<<<字", 50_000)
	files := map[string]string{"docs/long.md": long, "docs/empty.txt": "", "docs/logo.png": "x", "docs/.git/a.md": "x", "docs/~$lock.docx": "x", "NOTES": "notes", "none/a.bin": "x"}
	for i := range 600 {
		files[fmt.Sprintf("docs/sub/%d.md", i)] = "small"
	}
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var stdout, stderr strings.Builder
	node := &fakeNode{texts: map[string]string{}}
	u := &upload{app: &app{&cli.App{Stdout: &stdout, Stderr: &stderr}}, caller: node, args: admin.AddKnowledgeArgs{App: "demo", Base: "help"}, seen: map[string]bool{}}
	err := u.run(t.Context(), []string{"missing.pdf", "./docs/", "NOTES", "NOTES", "none"})
	if err == nil || err.Error() != "could not read 3 files" || stdout.String() != "help: 602 added, 0 replaced, 0 unchanged\n" {
		t.Errorf("got %q, %v", stdout.String(), err)
	}
	for _, want := range []string{"missing.pdf", "./docs/empty.txt: the file is empty", "none: the folder has no", "skipped 2 files"} {
		if !strings.Contains(stderr.String(), want) {
			t.Errorf("%q lacks %q", stderr.String(), want)
		}
	}
	if node.texts["./docs/long.md"] != long || node.texts["NOTES"] != "notes" || node.calls != 6 {
		t.Errorf("the node has %d documents after %d calls", len(node.texts), node.calls)
	}
}

func TestJSONHasNoTerminalControls(t *testing.T) {
	var stdout strings.Builder
	err := (&app{&cli.App{Stdout: &stdout}}).PrintJSON(admin.KnowledgeHit{Source: "a", Score: 1, Text: "<\x1b[2J\u009b\u202e\n字"})
	if want := `{"source":"a","score":1,"text":"<\u001b[2J\u009b\u202e\n字"}` + "\n"; err != nil || stdout.String() != want {
		t.Errorf("got %q, %v", stdout.String(), err)
	}
}
