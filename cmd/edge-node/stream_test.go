//go:build e2e && unix

package main

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"
	"time"
)

// lastMessage returns the newest line of "messages list", without its time and seq.
func lastMessage(t *testing.T, home, room string) string {
	t.Helper()
	return strings.Join(strings.Fields(output(t, home, "", "messages", "list", room, "--limit", "1"))[2:], " ")
}

func TestSendStream(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	startMesh(t, home, t.TempDir(), "--regions", "fra")
	send := func(ctx context.Context, in io.Reader) (string, int) {
		var out strings.Builder
		status := run(ctx, []string{"--home", home, "messages", "send", "notes", "--stream", "--as", "ann"}, in, &out, &out)
		return out.String(), status
	}
	for _, c := range []struct {
		input         string
		status        int
		says, message string
	}{
		{"héllo 你好\x1b[2J", exitOK, "seq 1\n", "ann: héllo 你好\uFFFD[2J"},
		{" \n", exitFailed, "nothing was sent: standard input is empty", "[2J"},
		{"\xc4\xe3", exitFailed, "nothing was sent: standard input is not valid UTF-8 at byte 1", "[2J"},
		{"ok\xe4\xbd", exitFailed, "at byte 3 (0xe4); message 3 ended as failed", "ann: ok (failed)"},
		{strings.Repeat("x", 33<<10), exitFailed, "limit of 32768 bytes; message 5 ended as too_long", "xx (too long)"},
	} {
		out, status := send(t.Context(), iotest.OneByteReader(strings.NewReader(c.input)))
		if last := lastMessage(t, home, "notes"); status != c.status || !strings.Contains(out, c.says) || !strings.HasSuffix(last, c.message) {
			t.Errorf("%.20q: status %d, %q, and the room ends with %.60q", c.input, status, out, last)
		}
	}

	// whileOpen calls stop once the message is open.
	whileOpen := func(stop func(interrupt func()), want string) {
		t.Helper()
		ctx, interrupt := context.WithTimeout(t.Context(), time.Minute)
		defer interrupt()
		in, feed := io.Pipe()
		defer feed.Close()
		said := make(chan string, 1)
		go func() { out, _ := send(ctx, in); said <- out }()
		_, _ = io.WriteString(feed, "so far")
		for lastMessage(t, home, "notes") != "ann: (streaming)" && ctx.Err() == nil {
		}
		stop(interrupt)
		if out := <-said; !strings.Contains(out, want) || !strings.HasSuffix(lastMessage(t, home, "notes"), "(cancelled)") {
			t.Errorf("got %q, want %q", out, want)
		}
	}
	whileOpen(func(interrupt func()) { interrupt() }, "interrupted; message 7 ended as cancelled")
	whileOpen(func(func()) {
		if got := output(t, home, "", "messages", "cancel", "notes", "9"); got != "seq 9 cancelled\n" {
			t.Errorf("cancel printed %q", got)
		}
	}, "message 9 ended as cancelled before the end of the input")

	if got := output(t, home, "", "messages", "show", "notes", "1", "--json"); !strings.HasSuffix(got, `"detail":{"stream":{"state":"done"}}}`+"\n") {
		t.Errorf("the JSON of a finished message is %s", got)
	}
	importStreams(t, home)
	followStream(t, home)
}

// importStreams imports the export of the room notes under another name.
func importStreams(t *testing.T, home string) {
	file := filepath.Join(t.TempDir(), "copy.jsonl")
	if err := os.WriteFile(file, []byte(strings.ReplaceAll(output(t, home, "", "export", "notes", "--json"), `"notes"`, `"copy"`)), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if status := run(t.Context(), []string{"--home", home, "import", file}, nil, &out, &out); status != exitOK || !strings.Contains(out.String(), "streamed message is imported as") {
		t.Errorf("import: status %d, %s", status, &out)
	}
	if got := output(t, home, "", "messages", "list", "copy"); strings.Count(got, "ann: ") != 5 || !strings.Contains(got, "ann: héllo 你好") {
		t.Errorf("the copy has\n%.500s", got)
	}
}

// followStream checks that a chat script prints a streamed message as one line.
func followStream(t *testing.T, home string) {
	chat := program(t, home, "chat", "notes", "--as", "bob")
	in, _ := chat.StdinPipe()
	out, _ := chat.StdoutPipe()
	if err := chat.Start(); err != nil {
		t.Fatal(err)
	}
	defer time.AfterFunc(time.Minute, func() { _ = chat.Process.Kill() }).Stop()
	lines := bufio.NewScanner(out)
	_, _ = io.WriteString(in, "subscribed\n")
	lines.Scan()
	output(t, home, "in one line", "messages", "send", "notes", "--stream", "--as", "ann")
	if lines.Scan(); !strings.HasSuffix(lines.Text(), " 12  ann: in one line") {
		t.Errorf("the chat printed %q", lines.Text())
	}
}
