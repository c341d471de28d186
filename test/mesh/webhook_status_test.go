package mesh_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
)

// fixedStatus is an endpoint that responds to every request with one status.
type fixedStatus struct{ status, calls atomic.Int32 }

func (f *fixedStatus) RoundTrip(*http.Request) (*http.Response, error) {
	f.calls.Add(1)
	return &http.Response{StatusCode: int(f.status.Load()), Body: http.NoBody}, nil
}

// operateFirst runs an operation as an operator at the first running node.
func operateFirst[A, R any](w *world, op admin.Op[A, R], args A) (result R) {
	w.t.Helper()
	q := op.Query(args)
	b, err := w.first().Operate(w.t.Context(), q.What, q.Args...)
	ok(w.t, err)
	ok(w.t, json.Unmarshal(b, &result))
	return result
}

func putCRM(w *world, id, url string) admin.HookInfo {
	h := directory.Hook{Name: "crm", Kind: directory.Webhook, URL: url, Events: []string{"message"}, Secrets: [][]byte{make([]byte, 32)}}
	return operateFirst(w, admin.PutHook, admin.PutHookArgs{ID: id, App: "demo", Hook: h})[0]
}

// A webhook that responded with 410 stays disabled when the nodes restart, and gets its
// backlog after it is put again.
func TestGoneWebhookStaysDisabled(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, backend := newWorld(t, "fra", "fra", "fra"), new(fixedStatus)
		backend.status.Store(http.StatusGone)
		w.before = func(n *nodeSetup) { n.Env.Transport = backend }
		for _, p := range w.peers {
			w.start(p.ID)
		}
		time.Sleep(10 * time.Second)
		putCRM(w, "1", "https://crm.test/")
		alice := w.dial("alice", 0)
		say(t, alice, client.Message{Room: "hall", Content: "hello"})
		alice.Close()
		time.Sleep(5 * time.Second)
		for _, p := range w.peers {
			w.stop(p.ID)
			w.start(p.ID)
			time.Sleep(10 * time.Second)
		}
		h := operateFirst(w, admin.Hooks, admin.AppArgs{App: "demo"})[0]
		if !h.Disabled || !strings.Contains(h.Failure, "410") || backend.calls.Load() != 1 {
			t.Errorf("after %d calls, the webhook is %+v", backend.calls.Load(), h)
		}
		backend.status.Store(http.StatusOK)
		h = putCRM(w, "2", "https://crm.test/")
		time.Sleep(5 * time.Second)
		if h.Disabled || h.Failure != "" || backend.calls.Load() != 2 {
			t.Errorf("after another put and %d calls, the webhook is %+v", backend.calls.Load(), h)
		}
		w.stopAll()
	})
}

// Both put and check name the node whose hook_networks forbids a URL. No event is sent.
func TestHookNetworksDifferBetweenNodes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, "fra", "fra", "fra")
		w.before = func(n *nodeSetup) {
			if n.Env.Transport = nil; n.ID() != "fra-3" {
				n.Config.HookNetworks = []string{"127.0.0.1/32"}
			}
		}
		for _, p := range w.peers {
			w.start(p.ID)
		}
		time.Sleep(10 * time.Second)
		if got := putCRM(w, "1", "http://127.0.0.1/").Warning; !strings.Contains(got, "from fra-3: ") || !strings.Contains(got, "hook_networks") {
			t.Errorf("put warns %q", got)
		}
		time.Sleep(time.Second)
		for _, n := range operateFirst(w, admin.Check, admin.NoArgs{}) {
			if !n.Answers || (len(n.Warnings) == 1) != (n.Node == "fra-3") {
				t.Errorf("check reports %+v", n)
			}
		}
		w.stopAll()
	})
}
