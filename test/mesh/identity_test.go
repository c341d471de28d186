package mesh_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
)

// expectSendThrough sends a message through one node.
func (w *world) expectSendThrough(id string) {
	w.t.Helper()
	c := w.dial("ann", w.peerIndex(id))
	defer c.Close()
	ctx, cancel := context.WithTimeout(w.t.Context(), 10*time.Second)
	defer cancel()
	if _, err := c.Publish(ctx, client.Message{Room: "lobby", Content: "hello"}); err != nil {
		w.t.Fatalf("a send through %s: %v", id, err)
	}
}

// All nodes move in turn. They and a site then find each other although no configured address is right.
func TestNodesRememberNewAddresses(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		w.startAll()
		box := w.addSite("plant", 1, "demo")[0]
		for _, id := range []string{"fra-3", "fra-2", "fra-1"} {
			w.stop(id)
			w.readdress(id)
			w.start(id)
			w.expectSendThrough(id)
			time.Sleep(5 * time.Second)
		}
		for _, id := range w.running() {
			w.kill(id, 0)
		}
		w.write("fra-3/addresses.json", []byte("{")) // the others dial it
		w.startAll()
		w.expectSendThrough("fra-3")
		w.expectSendThrough(box)
		w.awaitFindings("fra-1", 10*time.Second)
	})
}

func TestClonesAreRefusedAndReported(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		w.startAll()
		box := w.addSite("plant", 1, "demo")[0]
		defer w.trickle()()
		var want []string
		for i, id := range []string{"fra-1", "fra-3", box} {
			addr := w.unusedAddr(id)
			w.expectCloneRefused(id, addr)
			w.expectSendThrough(id)
			want = append(want, "warning node_duplicate: node "+id)
			w.expectText(w.awaitFindings("fra-2", 0, want...)[i], addr, w.host(id)+":7400")
		}
	})
}

// A clone stands in for a voter that is cut off. No message is lost when the original returns.
func TestCloneDuringPartition(t *testing.T) {
	t.Parallel()
	holds(t, scenario{seed: 1, acts: []act{chat(10 * time.Second), cut(nodes("sin-1")), func(s *story) {
		time.AfterFunc(15*time.Second, s.net.Heal)
		s.expectCloneRefused("sin-1", "10.0.2.2:7400")
	}, chat(5 * time.Second)}})
}

func TestPurgeDoesNotWaitForRevokedNode(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		w.before = fastScans
		w.startAll()
		w.expectSendThrough("fra-1")
		w.kill("fra-3", 0)
		time.Sleep(15 * time.Second)
		ok(w.t, w.first().Change(w.t.Context(), "revoke", directory.Change{RevokeNode: "fra-3"}))
		_, err := operateOn(w, "fra-1", admin.DeleteApp, admin.DeleteAppArgs{ID: "1", App: "demo"})
		ok(w.t, err)
		w.expectDemoPurged()
	})
}

func TestReloadReplacesOnlyValidFiles(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		w.write("content.keys", nil)
		w.contentKeys = map[string]string{"fra-1": w.path("content.keys")}
		w.startAll()
		n := w.first()
		expiry := func() time.Time {
			conn := w.raw()
			defer conn.CloseWithError(0, "")
			return conn.ConnectionState().TLS.PeerCertificates[0].NotAfter
		}
		old := expiry()
		w.issue(w.peers[0])
		ok(w.t, n.Reload(w.t.Context()))
		renewed := expiry()
		if !renewed.After(old) {
			w.t.Errorf("the certificate still ends at %v", renewed)
		}
		for _, ext := range []string{".pem", ".key"} {
			ok(w.t, os.Rename(w.path("fra-2"+ext), w.path("fra-1"+ext)))
		}
		w.write("content.keys", []byte("nonsense"))
		err := n.Reload(w.t.Context())
		if err == nil || !strings.Contains(err.Error(), "is for node fra-2") || !strings.Contains(err.Error(), "content_keys") || !expiry().Equal(renewed) {
			w.t.Errorf("after reloading wrong files: %v; the certificate ends at %v", err, expiry())
		}
		w.expectSendThrough("fra-1")
	})
}

// A supervisor restarts a refused clone while the original is down.
func TestRefusedCloneStaysStopped(t *testing.T) {
	inDoctorWorld(t, func(w *world) {
		w.startAll()
		time.Sleep(10 * time.Second)
		restartClone := w.expectCloneRefused("fra-3", w.unusedAddr("fra-3"))
		w.stop("fra-3")
		restartClone()
		w.start("fra-3")
		w.expectSendThrough("fra-3")
	})
}

func TestSimulationRefusesClones(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "plan")
	ok(t, os.WriteFile(file, []byte("nodes fra iad sin\npeople 2\nlength 40s\n20s clone leader\n"), 0o600))
	p, err := readPlan(file)
	ok(t, err)
	if found, did := live(t, p); len(found) > 0 || did["refused clones"] != 1 {
		t.Errorf("violations: %v; outcomes: %v", found, did)
	}
}
