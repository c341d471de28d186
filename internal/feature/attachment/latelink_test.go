package attachment

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/seal"
)

const laterFormat = `{"version":2,"added":true}`

type lateFixture struct {
	*Service
	t *testing.T
}

func newLateFixture(t *testing.T, keys ...string) lateFixture {
	f := lateFixture{startReplicas(t, threeVoters)["a"], t}
	var err error
	f.cache, err = blob.NewCache(t.TempDir(), fileCache, fileCacheLife)
	f.must(err)
	f.parts, f.cfg.Router = new(partCache), new(router.Router)
	f.must(f.lateLinks.open(t.TempDir()))
	f.setKeys(keys...)
	return f
}

func (f lateFixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f lateFixture) setKeys(keys ...string) {
	file := filepath.Join(f.t.TempDir(), "keys")
	f.must(os.WriteFile(file, []byte(strings.Join(keys, "\n")), 0o600))
	f.cfg.Keys = replica.NewKeys(replica.KeysConfig{Cluster: f.cfg.Cluster, File: file})
	f.must(f.cfg.Keys.Load(f.t.Context()))
}

func (f lateFixture) add(app, user string) (name string) {
	name = path.Join(f.lateFolder(app, user), "link")
	f.must(f.saveLateLink(f.t.Context(), app, name, lateLink{User: user}))
	return name
}

func (f lateFixture) has(name string) bool {
	_, err := f.lateLinks.folder.Folder.Get(f.t.Context(), name)
	return !errors.Is(err, fs.ErrNotExist)
}

func TestLateLinksAreErasedAndPurged(t *testing.T) {
	f := newLateFixture(t)
	alice, bob, other := f.add("demo", "alice"), f.add("demo", "bob"), f.add("demo2", "alice")
	check := func(step string, want [3]bool) {
		if got := [3]bool{f.has(alice), f.has(bob), f.has(other)}; got != want {
			t.Errorf("after %s: got %v, want %v", step, got, want)
		}
	}
	_, err := f.eraseLocalFiles(t.Context(), relay.Peer{}, admin.EraseFilesArgs{App: "demo", User: "alice"})
	f.must(err)
	check("erasure", [3]bool{false, true, true})
	f.must(f.beginPurge(cluster.EndedApp{Name: "demo", ID: "earlier"}))
	check("deleting an earlier app", [3]bool{false, true, true})
	f.must(f.beginPurge(cluster.EndedApp{Name: "demo", ID: f.appID("demo")}))
	check("deleting the app", [3]bool{false, false, true})
}

func TestLateLinksAreReencrypted(t *testing.T) {
	old, current := seal.NewKey("demo", time.Unix(1, 0)), seal.NewKey("demo", time.Unix(2, 0))
	f := newLateFixture(t, old)
	name, later := f.add("demo", "alice"), f.add("demo", "bob")
	f.must(f.writeLateObject(t.Context(), "demo", later, []byte(laterFormat)))
	f.setKeys(old, current)
	f.must(f.reencrypt(t.Context(), "demo"))
	f.setKeys(current)
	if l, err := f.loadLateLink(t.Context(), "demo", name); err != nil || l.User != "alice" {
		t.Errorf("got %+v, %v", l, err)
	}
	if text, err := f.readLateObject(t.Context(), "demo", later); err != nil || string(text) != laterFormat {
		t.Errorf("later format: got %s, %v", text, err)
	}
}

func TestUnreadableLateLinksExpire(t *testing.T) {
	f := newLateFixture(t, seal.NewKey("demo", time.Unix(1, 0)))
	keyless, later := f.add("demo", "alice"), f.add("demo", "bob")
	f.setKeys()
	f.must(f.writeLateObject(t.Context(), "demo", later, []byte(laterFormat)))
	for what, name := range map[string]string{"missing key": keyless, "later format": later} {
		if f.tryLink(t.Context(), name, true) {
			t.Errorf("%s: a new link was dropped", what)
		}
		past := time.Now().Add(-2 * maxSilentWait)
		f.must(os.Chtimes(filepath.Join(string(f.lateLinks.folder.Folder), name), past, past))
		if !f.tryLink(t.Context(), name, true) {
			t.Errorf("%s: an expired link was kept", what)
		}
	}
}
