package webcert

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/configerr"
)

// writeWebFiles writes a new certificate, and a key that belongs to it only if matching is true.
func writeWebFiles(t *testing.T, files *webFiles, life time.Duration, matching bool) {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	root, err := identity.NewRoot("site", time.Now())
	must(err)
	region, err := root.ForRegion("site", time.Now())
	must(err)
	key, err := identity.NewKey()
	must(err)
	chain, err := region.Sign(identity.Request{Node: "box.test", Region: "site", Key: key.Public(), Life: life}, time.Now())
	must(err)
	must(os.WriteFile(files.certFile, chain, 0o600))
	if !matching {
		key, err = identity.NewKey()
		must(err)
	}
	pem, err := identity.EncodeKey(key)
	must(err)
	must(os.WriteFile(files.keyFile, pem, 0o600))
}

// The web certificate is reloaded when its files change, unless they are broken, and the
// node warns before it expires.
func TestWebCertificateIsKept(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		w := &webFiles{certFile: filepath.Join(dir, "web.crt"), keyFile: filepath.Join(dir, "web.key"), onChange: func() {}}
		var configErr *configerr.Error
		if _, err := w.load(); !errors.As(err, &configErr) || configErr.Field != "web" {
			t.Errorf("without files: %v", err)
		}
		writeWebFiles(t, w, time.Hour, false)
		if _, err := w.load(); !errors.As(err, &configErr) || !strings.Contains(err.Error(), "does not match") {
			t.Errorf("with a mismatched key: %v", err)
		}
		writeWebFiles(t, w, 4*time.Hour, true)
		if _, err := w.load(); err != nil {
			t.Fatal(err)
		}
		first := w.current.Load()
		logged := &logLines{}
		ctx, stop := context.WithCancel(t.Context())
		go w.watch(ctx, slog.New(slog.NewTextHandler(logged, nil)))
		after := func(pause time.Duration, want ...string) {
			t.Helper()
			time.Sleep(pause)
			synctest.Wait()
			lines := logged.take()
			if len(lines) != len(want) {
				t.Fatalf("after %v the log has %q, want %q", pause, lines, want)
			}
			for i := range want {
				if !strings.Contains(lines[i], want[i]) {
					t.Errorf("after %v the log has %q, want %q", pause, lines[i], want[i])
				}
			}
		}
		after(2 * time.Hour)
		after(time.Hour, "about to expire")
		writeWebFiles(t, w, 4*time.Hour, false)
		after(time.Minute, "cannot load the web certificate files")
		if w.current.Load() != first {
			t.Error("broken files replaced the valid certificate")
		}
		writeWebFiles(t, w, 4*time.Hour, true)
		after(webPollInterval, "reloaded the web certificate")
		if w.current.Load() == first {
			t.Error("the old certificate is still in use")
		}
		after(time.Minute)
		stop()
		synctest.Wait()
	})
}

// logLines collects the lines logged since the last call of take.
type logLines struct {
	mu    sync.Mutex
	lines []string
}

func (s *logLines) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lines = append(s.lines, string(line))
	return len(line), nil
}

func (s *logLines) take() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	lines := s.lines
	s.lines = nil
	return lines
}
