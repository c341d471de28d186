package operations_test

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// expectSendThrough sends a message through one node.
func expectSendThrough(w *simcluster.World, id string) {
	w.T.Helper()
	c := w.Dial("ann", w.PeerIndex(id))
	defer c.Close()
	ctx, cancel := context.WithTimeout(w.T.Context(), 10*time.Second)
	defer cancel()
	if _, err := c.Publish(ctx, client.Message{Room: "lobby", Content: "hello"}); err != nil {
		w.T.Fatalf("a send through %s: %v", id, err)
	}
}

// All nodes move in turn. They and a site then find each other although no configured address is right.
func TestNodesRememberNewAddresses(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		w.StartAll()
		box := w.AddSite("plant", 1, "demo")[0]
		for _, id := range []string{"fra-3", "fra-2", "fra-1"} {
			w.Stop(id)
			w.Readdress(id)
			w.Start(id)
			expectSendThrough(w, id)
			time.Sleep(5 * time.Second)
		}
		for _, id := range w.Running() {
			w.Kill(id, 0)
		}
		w.Write("fra-3/addresses.json", []byte("{")) // the others dial it
		w.StartAll()
		expectSendThrough(w, "fra-3")
		expectSendThrough(w, box)
		w.AwaitFindings("fra-1", 10*time.Second)
	})
}

func TestClonesAreRefusedAndReported(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		w.StartAll()
		box := w.AddSite("plant", 1, "demo")[0]
		defer trickle(w)()
		var want []string
		for i, id := range []string{"fra-1", "fra-3", box} {
			addr := w.UnusedAddr(id)
			w.ExpectCloneRefused(id, addr)
			expectSendThrough(w, id)
			want = append(want, "warning node_duplicate: node "+id)
			w.ExpectText(w.AwaitFindings("fra-2", 0, want...)[i], addr, w.Host(id)+":7400")
		}
	})
}

// A clone stands in for a voter that is cut off. No message is lost when the original returns.
func TestCloneDuringPartition(t *testing.T) {
	t.Parallel()
	simcluster.Holds(t, simcluster.Scenario{Seed: 1, Acts: []simcluster.Act{simcluster.Chat(10 * time.Second), simcluster.Cut(simcluster.Nodes("sin-1")), func(s *simcluster.Story) {
		time.AfterFunc(15*time.Second, s.Net.Heal)
		s.ExpectCloneRefused("sin-1", "10.0.2.2:7400")
	}, simcluster.Chat(5 * time.Second)}})
}

func TestPurgeDoesNotWaitForRevokedNode(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		w.Before = simcluster.FastScans
		w.StartAll()
		expectSendThrough(w, "fra-1")
		w.Kill("fra-3", 0)
		time.Sleep(15 * time.Second)
		ok(w.T, w.First().Change(w.T.Context(), "revoke", directory.Change{RevokeNode: "fra-3"}))
		_, err := simcluster.OperateOn(w, "fra-1", admin.DeleteApp, admin.DeleteAppArgs{ID: "1", App: "demo"})
		ok(w.T, err)
		w.ExpectDemoPurged()
	})
}

func TestReloadReplacesOnlyValidFiles(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		w.Write("content.keys", nil)
		w.ContentKeys = map[string]string{"fra-1": w.Path("content.keys")}
		w.StartAll()
		n := w.First()
		expiry := func() time.Time {
			conn := w.Raw()
			defer conn.CloseWithError(0, "")
			return conn.ConnectionState().TLS.PeerCertificates[0].NotAfter
		}
		old := expiry()
		w.Issue(w.Peers[0])
		ok(w.T, n.Reload(w.T.Context()))
		renewed := expiry()
		if !renewed.After(old) {
			w.T.Errorf("the certificate still ends at %v", renewed)
		}
		for _, ext := range []string{".pem", ".key"} {
			ok(w.T, os.Rename(w.Path("fra-2"+ext), w.Path("fra-1"+ext)))
		}
		w.Write("content.keys", []byte("nonsense"))
		err := n.Reload(w.T.Context())
		if err == nil || !strings.Contains(err.Error(), "is for node fra-2") || !strings.Contains(err.Error(), "content_keys") || !expiry().Equal(renewed) {
			w.T.Errorf("after reloading wrong files: %v; the certificate ends at %v", err, expiry())
		}
		expectSendThrough(w, "fra-1")
	})
}

// A supervisor restarts a refused clone while the original is down.
func TestRefusedCloneStaysStopped(t *testing.T) {
	simcluster.InDoctorWorld(t, func(w *simcluster.World) {
		w.StartAll()
		time.Sleep(10 * time.Second)
		restartClone := w.ExpectCloneRefused("fra-3", w.UnusedAddr("fra-3"))
		w.Stop("fra-3")
		restartClone()
		w.Start("fra-3")
		expectSendThrough(w, "fra-3")
	})
}
