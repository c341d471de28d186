package privacy_test

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/core/keyring"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// expectStoreUnder checks that the app's stored settings are encrypted under one secret only.
func expectStoreUnder(w *simcluster.World, secret string) {
	w.T.Helper()
	var stored string
	w.First().EachStored(w.T, func(place, data string) {
		if place == "store "+room.StoreRoom {
			stored += data
		}
	})
	if all, current := strings.Count(stored, "cluster secret"), strings.Count(stored, "cluster secret "+secret); all == 0 || current != all {
		w.T.Errorf("%d of %d stored texts are under the secret %s", current, all, secret)
	}
}

// One node misses two rotations, and another then loses its key ring.
func TestSecretRotatesWhileANodeIsOffline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra")
		w.Survive = geo.SurviveNode
		w.UseBucket("")
		w.StartAll()
		defer w.StopAll()
		alice := w.Dial("alice", 0)
		defer alice.Close()
		w.PutValue("fra-1", "before", "one")
		file, _ := w.SendLabeled(alice, "lobby", "plan")
		urls, initial, hashes := w.FileURLs(alice, file.ID), w.GuestResumeToken(), transportHashes(w)
		w.ExpectResumes("the initial secret", initial, true)
		w.Stop("fra-3")

		w.RotateSecret(0)
		w.ExpectResumes("the replaced secret", initial, false)
		w.PutValue("fra-2", "between", "two")
		second, secondURLs := w.GuestResumeToken(), w.FileURLs(alice, file.ID)
		info := w.RotateSecret(20 * time.Second)
		if !slices.Equal(info.Offline, []string{"fra-3"}) || info.GraceEnd == 0 {
			t.Errorf("after the second rotation: %+v", info)
		}
		expectStoreUnder(w, info.Current)
		w.ExpectResumes("a secret in its grace period", second, true)
		w.ExpectURLStatus("in the grace period", 1, http.StatusOK, secondURLs...)

		w.Start("fra-3")
		time.Sleep(20 * time.Second)
		w.Stop("fra-2")
		ok(t, os.Remove(filepath.Join(w.Path("fra-2"), keyring.File)))
		w.Start("fra-2")
		time.Sleep(12 * time.Second)
		w.ExpectResumes("the initial secret, later", initial, false)
		w.ExpectResumes("a secret after its grace period", second, false)
		w.ExpectResumes("the current secret", w.GuestResumeToken(), true)
		w.ExpectURLStatus("under old secrets", 2, http.StatusUnauthorized, slices.Concat(urls, secondURLs)...)
		w.ExpectURLStatus("under the current secret", 2, http.StatusOK, w.FileURLs(alice, file.ID)...)
		w.ExpectValue("before", "one")
		w.ExpectValue("between", "two")
		w.ExpectFile(alice, "lobby", file)
		if slices.ContainsFunc(transportHashes(w), func(h []byte) bool { return bytes.Equal(h, hashes[1]) }) {
			t.Error("browsers still trust a certificate of the initial secret")
		}
		if keys := w.Nodes["fra-3"].Node.Directory().GossipKeys(); keys.Version != 6 || w.Member("fra-1", "fra-3").State != "alive" {
			t.Errorf("fra-3 has gossip key version %d, and is %s", keys.Version, w.Member("fra-1", "fra-3").State)
		}
		if ends := alice.Ends(); ends != (client.Ends{}) {
			t.Errorf("the client was disconnected: %+v", ends)
		}
	})
}

func transportHashes(w *simcluster.World) [][]byte {
	var bootstrap struct {
		Hashes [][]byte `json:"certificate_hashes"`
	}
	_, body := w.Over(0, http.MethodGet, "/v1/bootstrap", nil, "Authorization", "Bearer "+simcluster.TokenFor(w.T, w.Key, time.Hour))
	if err := json.Unmarshal([]byte(body), &bootstrap); err != nil || len(bootstrap.Hashes) < 3 {
		w.T.Fatalf("the bootstrap response is %s", body)
	}
	return bootstrap.Hashes
}

func TestSecretRotationNeedsItsLevelAndStaysOutOfBackups(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.Survive, w.MaxFeatureLevel = geo.SurviveNone, int(directory.LevelConsumers)
		w.StartAll()
		defer w.StopAll()
		w.PutValue("fra-1", "key", "value")
		for grace, want := range map[int64]string{0: wire.CodeUnavailable, -1: wire.CodeBadRequest, 1 << 62: wire.CodeBadRequest} {
			if _, err := simcluster.OperateOn(w, "fra-1", admin.RotateClusterSecret, admin.RotateSecretArgs{GraceSeconds: grace}); wire.Code(err) != want {
				t.Errorf("a grace of %d s at level 2: got %v, want %s", grace, err, want)
			}
		}
		if _, err := os.Stat(filepath.Join(w.Path("fra-1"), keyring.File)); err == nil {
			t.Error("a cluster at level 2 has a key ring")
		}
		w.Stop("fra-1")
		w.MaxFeatureLevel = 0
		w.StartAll()
		w.RotateSecret(0)
		archive := backup.Open(blob.Folder(t.TempDir()), nil)
		manifest := w.MustBackUp(archive)
		w.Replace()
		time.Sleep(5 * time.Second)
		w.MustRestore(archive, manifest, backup.RestoreOptions{})
		time.Sleep(time.Second)
		w.ExpectValue("key", "value")
	})
}

// The node that remains has a directory from before the rotation, but another still has the key ring.
func TestRotationSurvivesDirectoryRecovery(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra")
		w.Survive = geo.SurviveNode
		w.StartAll()
		defer w.StopAll()
		initial := w.GuestResumeToken()
		w.Stop("fra-3")
		info := w.RotateSecret(0)
		w.PutValue("fra-1", "key", "value")
		w.StopAll()
		w.Start("fra-3")
		time.Sleep(15 * time.Second)
		w.Recovers("fra-3", "0")
		w.Start("fra-1")
		w.Start("fra-2")
		time.Sleep(40 * time.Second)
		if got := w.Nodes["fra-3"].Node.Directory().Secret().Current; got != info.Current {
			t.Fatalf("the recovered directory has the secret %s, want %s", got, info.Current)
		}
		w.ExpectResumes("the initial secret", initial, false)
		for id := range w.Nodes {
			if state := w.Member(id, "fra-3").State; state != "alive" {
				t.Errorf("%s sees fra-3 as %s: their gossip keys may differ", id, state)
			}
		}
		w.PutValue("fra-3", "other", "") // the recovery has also lost the first value's announcement
		time.Sleep(time.Second)
		w.ExpectValue("key", "value")
	})
}

func TestSiteCatchesUpWithARotation(t *testing.T) {
	simcluster.WithPlantBox(t, func(t *testing.T, w *simcluster.StateWorld) {
		w.RotateSecret(0) // with the site online
		old := w.GuestResumeToken()
		w.ExpectResumes("the cloud's token", old, true)
		w.CutSite("plant")
		if info := w.RotateSecret(0); !slices.Equal(info.Offline, []string{simcluster.PlantBox}) {
			t.Errorf("after the rotation: %+v", info)
		}
		w.PutValue("fra-1", "key", "value")
		w.Net.Heal()
		time.Sleep(20 * time.Second)
		w.ExpectResumes("the replaced secret", old, false)
		w.ExpectResumes("the site's token", w.ResumeTokenAt(1, &wire.Hello{App: "demo"}), true)
		w.ExpectValue("key", "value")
		if _, err := simcluster.OperateOn(w.World, simcluster.PlantBox, admin.RotateClusterSecret, admin.RotateSecretArgs{}); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("a rotation at the site: %v", err)
		}
	})
}

func TestSiteWithoutKeyRingRefusesFiles(t *testing.T) {
	simcluster.WithCopies(t, "fra", func(t *testing.T, w *simcluster.World) {
		box := w.StartPlant(1)[0]
		pia := w.Dial("pia", w.PeerIndex(box))
		scan, _ := w.SendLabeled(pia, "plant/files", "scan")
		simcluster.CloseAll(pia)
		w.CutSite("plant")
		w.Stop(box)
		ok(t, os.Remove(filepath.Join(w.Path(box), keyring.File)))
		w.Start(box)
		time.Sleep(5 * time.Second)
		caller := w.Nodes[box].Node.Parts.Registry.As(relay.Peer{App: "demo", User: "pia"})
		_, err := admin.BeginUpload.Call(t.Context(), caller, admin.BeginUploadArgs{Room: "plant/files", Name: "a", Size: 1, SHA256: strings.Repeat("a", 64)})
		if err == nil || !strings.Contains(err.Error(), "key ring") {
			t.Errorf("an upload without the key ring: %v", err)
		}
		w.Net.Heal()
		time.Sleep(time.Minute)
		pia = w.Dial("pia", w.PeerIndex(box))
		defer pia.Close()
		w.ExpectFile(pia, "plant/files", scan)
	})
}
