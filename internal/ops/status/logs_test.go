package status

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// A subscriber gets the records at or above its level, whatever the node's own level is.
// Levels without a subscriber stay disabled.
func TestLogsReachWhoFollows(t *testing.T) {
	l := NewLogs()
	var own bytes.Buffer
	log := slog.New(l.Handler(slog.NewTextHandler(&own, &slog.HandlerOptions{Level: slog.LevelWarn}))).With("node", "a")
	if log.Enabled(t.Context(), slog.LevelInfo) {
		t.Error("level info is enabled without a subscriber")
	}
	debug, _ := l.subscribe(slog.LevelDebug)
	warn, _ := l.subscribe(slog.LevelWarn)
	log.Debug("one", "n", 1)
	log.WithGroup("g").Warn("two", "n", 2)
	l.unsubscribe(debug)
	if log.Enabled(t.Context(), slog.LevelInfo) || !log.Enabled(t.Context(), slog.LevelWarn) {
		t.Error("the enabled level is not that of the remaining subscriber")
	}
	l.unsubscribe(warn)
	log.Error("three")
	for _, c := range []struct{ who, got, want string }{
		{"debug", string(debug.take()), `"msg":"one","node":"a","n":1` + "\n" + `"msg":"two","node":"a","g":{"n":2}` + "\n"},
		{"warn", string(warn.take()), `"msg":"two","node":"a","g":{"n":2}` + "\n"},
		{"the node", own.String(), "msg=two node=a g.n=2\nmsg=three node=a\n"},
		{"the recent log", string(l.recent()), `"msg":"two","node":"a","g":{"n":2}` + "\n" + `"msg":"three","node":"a"` + "\n"},
	} {
		var got strings.Builder
		for line := range strings.Lines(c.got) {
			i := strings.Index(line, `"msg"`)
			if i < 0 {
				i = strings.Index(line, "msg=")
			}
			got.WriteString(strings.Replace(line[i:], "}\n", "\n", 1))
		}
		if got.String() != c.want {
			t.Errorf("%s got %q, want %q", c.who, got.String(), c.want)
		}
	}
}

// A slow subscriber does not block logging, and learns how many lines it lost and where.
func TestLogOfWhoDoesNotTakeIt(t *testing.T) {
	l := NewLogs()
	r, _ := l.subscribe(slog.LevelInfo)
	line := bytes.Repeat([]byte("x"), maxLogBacklog/8)
	for range 8 + 5 {
		_, _ = logWriter{l}.Write(line)
	}
	_, _ = logWriter{l}.Write([]byte("short")) // would fit, but follows a gap
	got := r.take()
	if !bytes.HasPrefix(got, bytes.Repeat(line, 8)) || !bytes.Contains(got[maxLogBacklog:], []byte(`"msg":"6 lines were lost","lost":6}`+"\n")) {
		t.Errorf("after %d bytes: %q", maxLogBacklog, got[min(len(got), maxLogBacklog):])
	}
	_, _ = logWriter{l}.Write([]byte("then"))
	if got := r.take(); string(got) != "then" {
		t.Errorf("after the gap: %q", got)
	}
}

func TestLogIsServed(t *testing.T) {
	l := NewLogs()
	server := httptest.NewServer(l)
	defer server.Close()
	get := func(level string, stop context.Context) *http.Response {
		q, err := http.NewRequestWithContext(stop, http.MethodGet, server.URL+"?level="+level, nil)
		if err != nil {
			t.Fatal(err)
		}
		answer, err := http.DefaultClient.Do(q)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = answer.Body.Close() })
		return answer
	}
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	if a := get("loud", ctx); a.StatusCode != http.StatusBadRequest {
		t.Errorf("the level loud: %s", a.Status)
	}
	log := slog.New(l.Handler(slog.DiscardHandler))
	for i := range maxLogSubscribers {
		a := get("debug", ctx)
		log.Debug("hello")
		var line [1 << 10]byte
		if n, err := a.Body.Read(line[:]); err != nil || !bytes.Contains(line[:n], []byte(`"level":"DEBUG","msg":"hello"`)) {
			t.Fatalf("reader %d: %q, %v", i, line[:n], err)
		}
	}
	if a := get("", ctx); a.StatusCode != http.StatusServiceUnavailable {
		t.Errorf("one too many: %s", a.Status)
	}
	stop()
	server.Close() // waits for the handlers
	if l.hasSubscriber(slog.LevelError) {
		t.Error("a subscriber remains after all clients disconnected")
	}
}

// BenchmarkLogNobodyFollows measures a record at a disabled level.
func BenchmarkLogNobodyFollows(b *testing.B) {
	log := slog.New(NewLogs().Handler(slog.DiscardHandler))
	for b.Loop() {
		log.Debug("hello", "n", 1)
	}
}

// Only the end of a long log stays in memory.
func TestEndOfLog(t *testing.T) {
	l := NewLogs()
	log := slog.New(l.Handler(slog.NewTextHandler(io.Discard, nil)))
	const lines = 10_000
	for i := range lines {
		log.Info("line", "n", i, "is", strings.Repeat("x", 100))
	}
	end := l.recent()
	if len(end) < recentLogBytes || len(end) > 2*recentLogBytes+1000 || !bytes.HasPrefix(end, []byte(`{"time"`)) || !bytes.Contains(end, fmt.Appendf(nil, `"n":%d,`, lines-1)) {
		t.Errorf("%d bytes are kept: %.100s", len(end), end)
	}
}
