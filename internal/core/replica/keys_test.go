package replica

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/seal"
)

func loadKeys(t *testing.T, text string, log *strings.Builder) (*Keys, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "keys")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	k := NewKeys(KeysConfig{Cluster: cluster.New(cluster.Config{Now: time.Now}), File: path, Log: slog.New(slog.NewTextHandler(log, nil))})
	return k, k.Load(t.Context())
}

func TestKeysSavedOnWindows(t *testing.T) {
	line := seal.NewKey("demo", time.Unix(0, 0))
	for name, text := range map[string]string{
		"BOM":          "\uFEFF" + line + "\r\n",
		"concatenated": "# first file\r\n\uFEFF" + line,
		"CR":           "# comment\r" + line + "\r",
		"UTF-16":       "\xff\xfe" + strings.Join(strings.Split(line+"\r\n", ""), "\x00") + "\x00",
	} {
		if k, err := loadKeys(t, text, new(strings.Builder)); err != nil || !k.Ring().Has("demo", time.Now()) {
			t.Errorf("%s: got keys for %q, %v", name, k.Ring().Apps(), err)
		}
	}
}

func TestKeyOfUnknownAppIsReportedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		k, err := loadKeys(t, seal.NewKey("demo", time.Now())+"\n"+seal.NewKey("dmeo", time.Now()), &log)
		if err != nil {
			t.Fatal(err)
		}
		c := k.cfg.Cluster
		state, err := c.State().Apply(directory.Change{Init: directory.Init{
			Apps:   []directory.App{{Name: "demo", Homes: []string{"eu"}}},
			Nodes:  []directory.Node{{ID: "n1", Region: "eu", Addr: "127.0.0.1:1"}},
			Groups: []directory.Group{{ID: 1, Region: "eu", Voters: []string{"n1"}}},
		}})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 3*keyReloadInterval)
		defer cancel()
		time.AfterFunc(time.Second, func() {
			c.SetCopy(cluster.Copy{State: state})
			c.Notify(false)
		})
		if err := k.Run(ctx); err != nil {
			t.Fatal(err)
		}
		if got := log.String(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "app=dmeo") {
			t.Errorf("got the log %q", got)
		}
	})
}
