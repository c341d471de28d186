//go:build e2e

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/importer"
)

// pastMessages are more than a room takes at once, so that an import can be killed on its way.
const pastMessages = 3000

// An import is killed on its way and begun again: then all is there once, in order, as it was said
// and when. What export writes can be imported too, and what cannot be is named by its line.
func TestImport(t *testing.T) {
	t.Parallel()
	home, dir := t.TempDir(), t.TempDir()
	m := startMesh(t, home, t.TempDir(), "--regions", "fra", "--limits", "production")
	file := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	var text strings.Builder
	text.WriteString(`{"room":"team","kind":"create","access":"members","user":"ann","ts":1101000000000,"client_msg_id":"made"}` + "\n")
	text.WriteString(`{"room":"team","kind":"join","user":"bob","ts":1101000000000,"client_msg_id":"joined"}` + "\n")
	for i := range pastMessages {
		answers := ""
		if i%10 == 9 {
			answers = fmt.Sprintf(`,"detail":{"reply_to":%d}`, 100+i-5)
		}
		fmt.Fprintf(&text, `{"room":"team","user":"ann","text":"number %d","ts":%d,"client_msg_id":"m%d","seq":%d%s}`+"\n", i, 1101000000001+i, i, 100+i, answers)
	}
	past := file("past.jsonl", text.String())

	killed := program(t, home, "import", past)
	if err := killed.Start(); err != nil {
		t.Fatal(err)
	}
	for strings.Count(output(t, home, "", "export", "team", "--json"), "\n") == 0 {
	}
	_ = killed.Process.Kill()
	_ = killed.Wait()
	done := lines[importer.Result](t, output(t, home, "", "import", past, "--json"))[0]
	if done.Present == 0 || done.Events == 0 || done.Present+done.Events != pastMessages+2 {
		t.Errorf("begun again it has %+v", done)
	}
	was := output(t, home, "", "export", "team", "--json")
	for i, e := range lines[cli.ExportedEvent](t, was)[2:] {
		if e.Text != fmt.Sprintf("number %d", i) || e.User != "ann" || e.TS != int64(1101000000001+i) || i%10 == 9 && e.Detail.ReplyTo != e.Seq-5 {
			t.Fatalf("event %d is %+v", i, e)
		}
	}

	// The same under another name, since the first is taken.
	copied := lines[importer.Result](t, output(t, home, "", "import", file("copy.jsonl", strings.ReplaceAll(was, `"room":"team"`, `"room":"copy"`)), "--json"))[0]
	now := output(t, home, "", "export", "copy", "--json")
	if copied.Events != pastMessages+2 || strings.Count(now, "\n") != pastMessages+2 {
		t.Errorf("of an export there is %+v", copied)
	}
	checkUnreadAfterImport(t, home)
	const more = `{"room":"team","user":"ann","text":"one more","ts":1201000000000,"client_msg_id":"more"}` + "\n"
	for _, x := range []struct{ text, says string }{
		{more, "line 1, room team: too_old: "},
		{more + "no\n", "line 2: "},
		{more + `{"room":"team","user":"ann","text":"before","ts":1101000000000}`, "line 2: the event is older"},
		{`{"room":"team","user":"ann","text":"when?"}`, "line 1: ts is missing"},
		{strings.Replace(more, "}", `,"detail":{"reply_to":7}}`, 1), "line 1: the event refers to seq 7"},
		{strings.Replace(more, "}", `,"detail":{"mentions":["bob","bob"]}}`, 1), "line 1: bad_request: bob is mentioned twice"},
		{strings.Replace(more, "ann", "", 1), "line 1: user is missing"},
		{strings.Replace(more, "team", "nowhere\x7f", 1), "control character"},
	} {
		out, said, err := tried(t, home, "import", file("wrong.jsonl", x.text))
		if err == nil || !strings.Contains(out+said, x.says) {
			t.Errorf("of %s it says %q and %q, %v", x.text, out, said, err)
		}
	}
	importStandardInput(t, home)
	m.stop(t)
}

// importStandardInput checks that no line of standard input is sent before all are valid.
func importStandardInput(t *testing.T, home string) {
	const piped = "\uFEFF" + `{"room":"piped","access":"open","user":"ann","text":"hi","ts":1101000000}` + "\r\n"
	invalid := program(t, home, "import", "-")
	invalid.Stdin = strings.NewReader(piped + "no\r\n")
	if err := invalid.Run(); err == nil {
		t.Error("invalid standard input is accepted")
	}
	if got := output(t, home, piped, "import", "-"); got != "imported: 2 events in 1 room\n" {
		t.Errorf("import of standard input printed %q", got)
	}
}

func checkUnreadAfterImport(t *testing.T, home string) {
	output(t, home, "", "messages", "send", "team", "hello", "--as", "ann")
	inbox := ""
	for !strings.Contains(inbox, "hello") {
		inbox = output(t, home, "", "inbox", "list", "--as", "bob", "--json")
	}
	for _, c := range lines[cli.ExportedConversation](t, inbox) {
		if want := map[string]int{"team": 1, "copy": 0}[c.Room]; c.Unread != want {
			t.Errorf("in %s are %d to be read, not %d", c.Room, c.Unread, want)
		}
		if c.Room == "team" && c.Read != c.Head-1 {
			t.Errorf("the read position %d is not at the end of the imported history, %d", c.Read, c.Head-1)
		}
	}
}
