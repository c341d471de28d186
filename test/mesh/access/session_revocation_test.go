package access_test

import (
	"sync"
	"testing"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// While the directory has no leader, a user's sessions are still revoked and older tokens are
// rejected. Nodes that were down learn of the revocation when they return.
func TestAPIDisconnectsWithoutLeader(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		shop := w.Backend(w.Key, simcluster.Server, 1)
		defer shop.HTTP.CloseIdleConnections()
		old := simcluster.TokenFor(t, w.Key, time.Hour)
		mallory := w.Dial("mallory", 1)
		defer mallory.Close()
		w.Kill("fra-1", 100)
		w.Kill("sin-1", 100)
		time.Sleep(30 * time.Second)
		r := &apiv1.DisconnectUserRequest{User: "mallory"}
		if ended, err := shop.DisconnectUser(t.Context(), r); err != nil || ended.Sessions != 1 || ended.Done {
			t.Errorf("without a leader: %v, %v", ended, err)
		}
		time.Sleep(time.Minute)
		conn, err := w.RawTo(t.Context(), 1)
		ok(t, err)
		if code, _ := w.RefusalOn(conn, simcluster.Hello(old)); code != wire.CodeTokenExpired {
			t.Errorf("where it was heard an older token gets %q", code)
		}
		w.Start("fra-1")
		w.Start("sin-1")
		time.Sleep(time.Minute)
		if code, _ := w.Refusal(simcluster.Hello(old)); code != wire.CodeTokenExpired {
			t.Errorf("at a node that was away an older token gets %q", code)
		}
		if ended, err := shop.DisconnectUser(t.Context(), r); err != nil || ended.Sessions != 1 || !ended.Done {
			t.Errorf("with a leader: %v, %v", ended, err)
		}
	})
}

// For its first seconds, a revocation that cannot be stored is only in the memory of the nodes that it has reached.
func TestRevocationCountsBeforeItIsStored(t *testing.T) {
	simcluster.InAPI(t, "other", func(t *testing.T, w *simcluster.World) {
		shop := w.Backend(w.Key, simcluster.Server, 1)
		defer shop.HTTP.CloseIdleConnections()
		old := simcluster.TokenFor(t, w.Key, time.Hour)
		w.Kill("fra-1", 100)
		w.Kill("sin-1", 100)
		time.Sleep(30 * time.Second)
		var disconnect sync.WaitGroup
		defer disconnect.Wait()
		disconnect.Go(func() {
			ended, err := shop.DisconnectUser(t.Context(), &apiv1.DisconnectUserRequest{User: "mallory"})
			if err != nil || ended.Done {
				t.Errorf("without a leader: %v, %v", ended, err)
			}
		})
		time.Sleep(time.Second)
		conn, err := w.RawTo(t.Context(), 1)
		ok(t, err)
		// The refusal is retryable at first, because a new token could look as old.
		if code, _ := w.RefusalOn(conn, simcluster.Hello(old)); code != wire.CodeUnavailable {
			t.Errorf("an older token gets %q", code)
		}
	})
}
