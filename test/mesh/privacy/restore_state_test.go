package privacy_test

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// changedByRestore matches epochs, and URLs that the cluster has signed. ReadAll downloads their files.
var changedByRestore = regexp.MustCompile(`"epoch":"\d+"|"/files/[^"]+"(,"until":"[^"]+")?`)

// appState returns all reads of an app's stored state, and the directory's entries, which have secrets
// and revocations that no read returns.
func appState(w *simcluster.StateWorld) map[string]string {
	all := map[string]string{}
	for key, value := range w.ReadAll() {
		if method, _, _ := strings.Cut(key, " "); simcluster.APICalls[method].Kind == simcluster.ReadsApp {
			all[key] = changedByRestore.ReplaceAllString(value, "")
		}
	}
	dir := w.First().Directory()
	for _, app := range dir.Apps() {
		if app.Name == directory.SystemApp {
			continue
		}
		if app.StoreVersion = ""; app.Name == w.Key.App {
			app.Keys = app.Keys[1:] // the first gains a secret
		}
		all["directory "+app.Name] = string(directory.Encode(directory.Change{PutApp: app}))
		for _, e := range dir.Revocations(app.Name) {
			all["revocation "+e.User] = string(directory.Encode(directory.Change{Expel: e}))
		}
	}
	return all
}

// Every kind of state of one node returns in a new cluster of three nodes in two regions. A new API
// method fails simcluster.StateWorld.Fill until it is listed in simcluster.APICalls.
func TestRestoreBringsBackAllState(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.PrepareStateWorld(t, "fra", "fra", "iad")
		defer w.Close()
		peers := w.Peers
		hooks := w.Before
		w.Survive, w.Before = geo.SurviveNode, func(n *simcluster.NodeSetup) {
			hooks(n)
			n.Config.Peers = peers[:1]
		}
		w.Start(peers[0].ID)
		time.Sleep(15 * time.Second)
		w.Fill()
		time.Sleep(time.Minute)
		want := appState(w)
		m := w.MustBackUp(archive)

		w.Before = hooks
		old := w.RepeatSetup()
		if got := w.MustRestore(archive, m, backup.RestoreOptions{}); got != "demo adopted; second created" || len(m.Lacks) > 0 {
			t.Errorf("the restore reports %q; the backup lacks %q", got, m.Lacks)
		}
		time.Sleep(15 * time.Second)
		got := appState(w)
		w.ExpectKeys(true, old, w.Key) // its user gets an inbox, and would be listed
		for key, value := range want {
			if strings.HasPrefix(value, simcluster.FailedRead) || got[key] != value {
				t.Errorf("%s\nbefore: %s\nafter:  %s", key, value, got[key])
			}
		}
	})
}
