package operations_test

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/internal/core/appstore"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// writeWebCertificate writes NAME.crt and NAME.key, for chat.test and its subdomains.
func writeWebCertificate(w *simcluster.World, name string) tls.Certificate {
	root, err := identity.NewRoot("web", time.Now())
	simcluster.OK(w.T, err)
	signer, err := root.ForRegion("web", time.Now())
	simcluster.OK(w.T, err)
	key, err := identity.NewKey()
	simcluster.OK(w.T, err)
	chain, err := signer.Sign(identity.Request{Node: "web", Region: "web", Hosts: []string{"chat.test", "*.chat.test"}, Key: key.Public(), Life: identity.NodeLife}, time.Now())
	simcluster.OK(w.T, err)
	keyPEM, err := identity.EncodeKey(key)
	simcluster.OK(w.T, err)
	w.Write(name+".crt", chain)
	w.Write(name+".key", keyPEM)
	pair, err := tls.X509KeyPair(chain, keyPEM)
	simcluster.OK(w.T, err)
	return pair
}

func expectWebCertificate(w *simcluster.World, when string, c tls.Certificate, want ...string) {
	w.T.Helper()
	var serving []string
	for id, n := range w.Nodes {
		if got, _ := n.Node.Parts.Mesh.Certificate(&tls.ClientHelloInfo{ServerName: "chat.test"}); got.Leaf.Equal(c.Leaf) {
			serving = append(serving, id)
		}
	}
	if slices.Sort(serving); !slices.Equal(serving, want) {
		w.T.Errorf("%s, %v serve the certificate, want %v", when, serving, want)
	}
}

func TestSharedWebCertificate(t *testing.T) {
	t.Parallel()
	archive := backup.Open(blob.Folder(t.TempDir()), nil)
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra")
		defer w.StopAll()
		all, shared := []string{"fra-1", "fra-2", "fra-3"}, ""
		files := map[string]string{"fra-1": "first"}
		w.Survive, w.Other = geo.SurviveNode, w.Key
		w.Other.App, w.Other.ID, w.Other.Secret = directory.SystemApp, "operator-1", make([]byte, 32)
		w.Before = func(s *simcluster.NodeSetup) {
			s.Config.PublicAddress = map[string]string{"fra-1": "chat.test:443", "fra-2": "fra-2.chat.test:443", "fra-3": "other.test:443"}[s.ID()]
			if name := files[s.ID()]; name != "" {
				s.Config.SharedAddress, s.Config.Web = shared, starling.Web{Cert: w.Path(name + ".crt"), Key: w.Path(name + ".key")}
			}
		}
		restart := func(id string, wait time.Duration) { w.Stop(id); w.Start(id); time.Sleep(wait) }
		c := writeWebCertificate(w, "first")
		w.StartAll()
		expectWebCertificate(w, "without shared_address", c, "fra-1")
		if system, _ := w.First().Directory().App(directory.SystemApp); system.StoreVersion != "" {
			t.Error("a cluster that shares nothing uses the store")
		}

		shared = "chat.test:443"
		restart("fra-1", 20*time.Second)
		expectWebCertificate(w, "with it", c, all...)
		w.AwaitFindings("fra-2", 0, "warning web_certificate_missing: node fra-3", "info public_address_missing: node fra-1")
		if m := w.MustBackUp(archive); m.Rooms > 0 {
			t.Errorf("the backup has %d rooms, want none", m.Rooms)
		}

		site := w.AddSite("plant", 1, "demo")[0]
		c = writeWebCertificate(w, "first")
		time.Sleep(15 * time.Second)
		expectWebCertificate(w, "after a renewal", c, all...)
		if values := w.Store(site).List(directory.SystemApp, ""); len(values) > 0 {
			t.Errorf("the site has %v", values)
		}

		c, files["fra-2"] = writeWebCertificate(w, "second"), "second"
		restart("fra-2", 20*time.Second)
		restart("fra-1", 20*time.Second)
		expectWebCertificate(w, "after a node with older files has restarted", c, all...)

		shared = ""
		restart("fra-1", 20*time.Second)
		expectWebCertificate(w, "while one node still has shared_address", c, "fra-2", "fra-3")
		restart("fra-2", 20*time.Second)
		expectWebCertificate(w, "when none has it", c, "fra-2")
		shared, files["fra-1"] = "chat.test:443", "second"
		restart("fra-1", 20*time.Second)
		delete(files, "fra-1")
		simcluster.OK(t, os.Remove(filepath.Join(w.Path("fra-1"), "shared-address")))
		restart("fra-1", 20*time.Second)
		expectWebCertificate(w, "after the publisher's machine was replaced", c, all...)

		w.RotateSecret(0)
		w.CutOffNode("fra-3")
		restart("fra-3", time.Millisecond)
		expectWebCertificate(w, "after a rotation and the restart of a cut-off node", c, all...)
	})
}

// snapshotNode returns a function that puts a stopped node's data back, except its copy of the store.
func snapshotNode(w *simcluster.World, id string) (putBack func()) {
	disk, saved := w.Disks[id].Copy(), w.Path(id+".saved")
	simcluster.OK(w.T, os.RemoveAll(filepath.Join(w.Path(id), appstore.Folder)))
	simcluster.OK(w.T, os.CopyFS(saved, os.DirFS(w.Path(id))))
	return func() {
		w.Disks[id] = disk
		simcluster.OK(w.T, os.Rename(filepath.Join(w.Path(id), appstore.Folder), filepath.Join(saved, appstore.Folder)))
		simcluster.OK(w.T, os.RemoveAll(w.Path(id)))
		simcluster.OK(w.T, os.Rename(saved, w.Path(id)))
	}
}

// After the store's room is lost, writing one value keeps the other, even if the writer has no copy of it.
func TestSystemValuesOutliveTheirRoom(t *testing.T) {
	t.Parallel()
	const before, after = `{"v":1}`, `{"v":1,"changed":true}`
	for written, other := range map[string]string{appstore.LoginSettings: appstore.WebCertificates, appstore.WebCertificates: appstore.LoginSettings} {
		synctest.Test(t, func(t *testing.T) {
			w := simcluster.NewWorld(t, "fra", "fra", "fra")
			defer w.StopAll()
			w.Survive, w.Other = geo.SurviveNode, w.Key
			w.Other.App, w.Other.ID, w.Other.Secret = directory.SystemApp, "operator-1", make([]byte, 32)
			put := func(name, value string, revision uint64) uint64 {
				info, err := w.Store("fra-1").PutIf(t.Context(), directory.SystemApp, name, []byte(value), revision)
				simcluster.OK(t, err)
				time.Sleep(3 * time.Second)
				return info.Revision
			}
			w.StartAll()
			simcluster.OK(t, w.Store("fra-1").Announce(t.Context(), directory.SystemApp))
			time.Sleep(3 * time.Second)
			w.StopAll()
			snapshots := []func(){snapshotNode(w, "fra-1"), snapshotNode(w, "fra-2"), snapshotNode(w, "fra-3")}
			w.StartAll()
			put(other, before, 0)
			revision := put(written, before, 0)
			w.StopAll()
			for _, putBack := range snapshots {
				putBack()
			}

			for _, id := range []string{"fra-1", "fra-2"} {
				simcluster.OK(t, os.RemoveAll(filepath.Join(w.Path(id), appstore.Folder)))
				w.Start(id)
			}
			time.Sleep(20 * time.Second)
			put(written, after, revision)
			if values := w.Store("fra-1").List(directory.SystemApp, ""); len(values) != 1 {
				t.Fatalf("the room was not lost: it has %v", values)
			}
			w.Start("fra-3")
			time.Sleep(20 * time.Second)
			for id := range w.Nodes {
				for name, want := range map[string]string{written: after, other: before} {
					if got, _, err := w.Store(id).Get(directory.SystemApp, name); string(got) != want {
						t.Errorf("%s has %q (%v) as %s, want %q", id, got, err, name, want)
					}
				}
			}
		})
	}
}
