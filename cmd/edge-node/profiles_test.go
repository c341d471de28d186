package main

import (
	"bytes"
	"image"
	"image/png"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// profileVerbs sets, finds, exports and imports profiles on a running cluster.
func profileVerbs(t *testing.T, home string) {
	dir := t.TempDir()
	write := func(name, content string) string {
		cli.Must(os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600))
		return filepath.Join(dir, name)
	}
	img := image.NewGray(image.Rect(0, 0, 400, 300)) // too large for a frame
	for i := range img.Pix {
		img.Pix[i] = uint8(rand.Uint32())
	}
	var photo bytes.Buffer
	cli.Must(png.Encode(&photo, img))
	output(t, home, "", "users", "set", "ann", "--name", "Ann Smith", "--avatar", write("photo.png", photo.String()), "--field", "team=a,b=c")
	expectOutputs(t, home, [][2]string{
		{"users show ann", "Ann Smith"}, {"users show ann --as bob --json", `{"user":"ann","known":true,"name":"Ann Smith","avatar":"/files/avatar/`},
		{"users show an --json", `"known":false`}, {"users list smi --as bob", "ann\tAnn Smith\n"}, {"users list --limit 2 --json", `"fields":{"team":"a,b=c"}`},
		{"users set ann", "!nothing to change"}, {"users set ann --field team", "!KEY=VALUE"}, {"users set ann --as bob --name X", "!does not allow"},
		{"users set ann --name X --avatar " + write("notes.txt", "text"), "!not a JPEG, PNG, GIF or WebP"},
		{"users set ann --avatar http://example.org/a.png", "!https://"},
		{"users import " + write("bad.jsonl", `{"user":"x","nmae":"X"}`), `!line 1: unknown key "nmae"`},
		{"users import " + write("list.jsonl", output(t, home, "", "users", "list", "--json")), "skipped 1 avatar"},
		{"apps set demo --user-search backend", "backend"}, {"users list --as bob", "!--user-search users"}, {"apps set demo --user-search all", "!auto, users or backend"},
	})
	exported := output(t, home, "", "users", "export", "ann", "--json")
	output(t, home, strings.ReplaceAll(exported, `"user":"ann"`, `"user":"copy"`), "users", "import", "-")
	p := lines[client.Profile](t, output(t, home, "", "users", "show", "copy", "--json"))[0]
	if p.Name != "Ann Smith" || p.Fields["team"] != "a,b=c" || !strings.HasPrefix(p.Avatar, "/files/avatar/") {
		t.Errorf("the imported profile is %+v", p)
	}
}
