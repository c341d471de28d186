package roomcmd

import (
	"os"
	"testing"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
)

// A file is kept under the name that it has, as far as that harms nothing; people read it in a room.
func TestFilesHaveNames(t *testing.T) {
	t.Chdir(t.TempDir())
	cli.Must(os.WriteFile("taken.txt", nil, 0o600))
	for name, want := range map[string]string{
		"notes.txt": "notes.txt", `C:\My Files\notes.txt`: "notes.txt", "../../etc/passwd": "passwd",
		"taken.txt": "id", ".bashrc": "id", "": "id", "..": "id",
	} {
		if got := localFileName(client.File{ID: "id", Name: name}); got != want {
			t.Errorf("%q is kept as %q, not %q", name, got, want)
		}
	}
	e := client.Event{User: "alice", Kind: client.KindMessage, Type: client.TypeFile, Content: client.File{ID: "a1", Name: "notes\x1b.txt", Size: 11}.Message("lobby").Content}
	if got, want := cli.EventLine(e), "alice: [file notes�.txt, 11 bytes, a1]"; got != want {
		t.Errorf("%q, not %q", got, want)
	}
}
