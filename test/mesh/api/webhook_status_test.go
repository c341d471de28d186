package api_test

import (
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// fixedStatus is an endpoint that responds to every request with one status.
type fixedStatus struct{ status, calls atomic.Int32 }

func (f *fixedStatus) RoundTrip(*http.Request) (*http.Response, error) {
	f.calls.Add(1)
	return &http.Response{StatusCode: int(f.status.Load()), Body: http.NoBody}, nil
}

// A webhook that responded with 410 stays disabled when the nodes restart, and gets its
// backlog after it is put again.
func TestGoneWebhookStaysDisabled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, backend := simcluster.NewWorld(t, "fra", "fra", "fra"), new(fixedStatus)
		backend.status.Store(http.StatusGone)
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Transport = backend }
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(10 * time.Second)
		simcluster.PutCRM(w, "1", "https://crm.test/")
		alice := w.Dial("alice", 0)
		simcluster.Say(t, alice, client.Message{Room: "hall", Content: "hello"})
		alice.Close()
		time.Sleep(5 * time.Second)
		for _, p := range w.Peers {
			w.Stop(p.ID)
			w.Start(p.ID)
			time.Sleep(10 * time.Second)
		}
		h := simcluster.OperateFirst(w, admin.Hooks, admin.AppArgs{App: "demo"})[0]
		if !h.Disabled || !strings.Contains(h.Failure, "410") || backend.calls.Load() != 1 {
			t.Errorf("after %d calls, the webhook is %+v", backend.calls.Load(), h)
		}
		backend.status.Store(http.StatusOK)
		h = simcluster.PutCRM(w, "2", "https://crm.test/")
		time.Sleep(5 * time.Second)
		if h.Disabled || h.Failure != "" || backend.calls.Load() != 2 {
			t.Errorf("after another put and %d calls, the webhook is %+v", backend.calls.Load(), h)
		}
		w.StopAll()
	})
}

// Both put and check name the node whose hook_networks forbids a URL. No event is sent.
func TestHookNetworksDifferBetweenNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "fra", "fra")
		w.Before = func(n *simcluster.NodeSetup) {
			if n.Env.Transport = nil; n.ID() != "fra-3" {
				n.Config.HookNetworks = []string{"127.0.0.1/32"}
			}
		}
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		time.Sleep(10 * time.Second)
		if got := simcluster.PutCRM(w, "1", "http://127.0.0.1/").Warning; !strings.Contains(got, "from fra-3: ") || !strings.Contains(got, "hook_networks") {
			t.Errorf("put warns %q", got)
		}
		time.Sleep(time.Second)
		for _, n := range simcluster.OperateFirst(w, admin.Check, admin.NoArgs{}) {
			if !n.Answers || (len(n.Warnings) == 1) != (n.Node == "fra-3") {
				t.Errorf("check reports %+v", n)
			}
		}
		w.StopAll()
	})
}
