package sites_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// fetchingCheck is a beforeSend that fails while the backend does.
const fetchingCheck = `export async function beforeSend(m, ctx) {
  if (!(await ctx.fetch('https://web.test/check')).ok) throw new Error('the backend is down')
}`

// checkWorld has one ordinary node, and a backend for pre-send checks that is down at first.
type checkWorld struct {
	*simcluster.FunctionWorld
	backend atomic.Pointer[http.HandlerFunc]
}

func withChecks(t *testing.T, level directory.Level, test func(*testing.T, *checkWorld)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &checkWorld{FunctionWorld: simcluster.PrepareFunctionWorld(t, "fra")}
		w.Survive, w.MaxFeatureLevel = geo.SurviveNode, int(level)
		w.answer(0, http.StatusServiceUnavailable, "")
		w.Web.HandleFunc("/check", func(rw http.ResponseWriter, r *http.Request) { (*w.backend.Load())(rw, r) })
		w.StartAll()
		defer w.Close()
		w.AwaitDirectory("the feature level", func(s *directory.State) bool { return s.Level() == level })
		test(t, w)
	})
}

func (w *checkWorld) answer(delay time.Duration, status int, body string) {
	w.backend.Store(new(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		select {
		case <-time.After(delay):
		case <-r.Context().Done():
			return
		}
		rw.WriteHeader(status)
		fmt.Fprint(rw, body)
	})))
}

// checkHook completes a pre-send hook.
func checkHook(h directory.Hook) directory.Hook {
	h.Name, h.Kind, h.URL = "review", directory.BeforeSend, "https://web.test/check"
	h.Secrets = [][]byte{make([]byte, 32)}
	return h
}

func (w *checkWorld) putHook(h directory.Hook) error {
	args := admin.PutHookArgs{ID: rand.Text(), App: "demo", Hook: checkHook(h)}
	_, err := simcluster.OperateOn(w.World, "fra-1", admin.PutHook, args)
	time.Sleep(2 * time.Second) // for sites to learn of it
	return err
}

func (w *checkWorld) deploy(spec admin.FunctionSpec) error {
	spec.Filename, spec.Source = "check.js", []byte(fetchingCheck)
	_, err := admin.Deploy(w.T.Context(), w.Operator(), admin.DeployFunctionArgs{App: "demo", Name: "check", Spec: spec})
	time.Sleep(5 * time.Second)
	return err
}

func (w *checkWorld) addSite(name string, limited bool) error {
	args := w.SiteArgs(name, 1, "demo")
	args.Options.Limited = limited
	_, err := simcluster.OperateOn(w.World, "fra-1", admin.AddSite, args)
	return err
}

// expectSend checks whether a message through a node is stored.
func (w *checkWorld) expectSend(when, node, room string, passes bool) {
	w.T.Helper()
	c := w.Dial("alice", w.PeerIndex(node))
	defer c.Close()
	ctx, cancel := context.WithTimeout(w.T.Context(), 20*time.Second)
	defer cancel()
	if _, err := c.Publish(ctx, client.Message{Room: room, Content: when}); (err == nil) != passes {
		w.T.Errorf("%s, a send through %s returns %v", when, node, err)
	}
}

func (w *checkWorld) expectRefusal(err error, code, text string) {
	w.T.Helper()
	if wire.Code(err) != code || !strings.Contains(err.Error(), text) {
		w.T.Errorf("got %v, want %s with %q", err, code, text)
	}
}

// finding returns the text of doctor's first finding with a code, or "".
func (w *checkWorld) finding(code string) string {
	findings := w.Diagnose("fra-1").Findings
	if i := slices.IndexFunc(findings, func(f admin.Finding) bool { return f.Code == code }); i >= 0 {
		return fmt.Sprint(findings[i].Summary, findings[i].Evidence)
	}
	return ""
}

func (w *checkWorld) expectFinding(code string, texts ...string) {
	w.T.Helper()
	got := w.finding(code)
	missing := slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(got, text) })
	if missing || len(texts) == 0 && got != "" {
		w.T.Errorf("the finding %s is %q, want %q", code, got, texts)
	}
}

func TestSendsWaitForAFailingHook(t *testing.T) {
	withChecks(t, directory.LevelRelease08, func(t *testing.T, w *checkWorld) {
		ok(t, w.putHook(directory.Hook{}))
		alice := w.User("alice", 0)
		var acked atomic.Bool
		alice.Send(t.Context(), client.Message{Room: "lobby", Content: "card"}, func(_ client.Ack, err error) {
			acked.Store(err == nil)
		})
		time.Sleep(20 * time.Second)
		w.expectFinding("webhook_failing", "pre-send hook review", "messages wait", "status 503")
		w.answer(0, http.StatusOK, "OK")
		time.Sleep(20 * time.Second)
		w.expectFinding("webhook_failing", "messages wait", "not a valid decision")
		w.answer(time.Minute, http.StatusOK, "")
		time.Sleep(30 * time.Second)
		w.expectFinding("webhook_failing", "messages wait", "no response in time")

		w.answer(3*time.Second, http.StatusOK, `{"action": "rewrite", "content": "masked"}`)
		time.Sleep(30 * time.Second)
		if texts, _ := w.History(alice, "lobby"); !acked.Load() || !slices.Equal(texts, []string{"masked"}) {
			t.Errorf("the room has %q; acknowledged: %t", texts, acked.Load())
		}
		w.expectFinding("webhook_failing")

		w.answer(0, http.StatusServiceUnavailable, "")
		ok(t, w.putHook(directory.Hook{FailOpen: true}))
		for range 3 {
			w.expectSend("with fail_open", "fra-1", "lobby", true)
		}
		w.expectFinding("webhook_failing", "accepted unchecked")
		w.expectRefusal(w.putHook(directory.Hook{FailOpen: true, Closed: true}), wire.CodeBadRequest, "only one")
	})
}

func TestDoctorNamesAFunctionThatRefusesSends(t *testing.T) {
	withChecks(t, directory.LevelRelease08, func(t *testing.T, w *checkWorld) {
		w.Deploy("odd", `export const beforeSend = () => ({ action: 'shrug' })`)
		for range 3 {
			w.expectSend("with an invalid result", "fra-1", "lobby", false)
		}
		w.expectFinding("function_failing", "function odd", "messages are refused", "invalid result")
	})
}

func TestChecksSayWhatHappensAtSites(t *testing.T) {
	withChecks(t, directory.LevelRelease08, func(t *testing.T, w *checkWorld) {
		ok(t, w.putHook(directory.Hook{}))
		w.expectRefusal(w.addSite("plant", false), wire.CodeConflict, "--fail-open-at-sites")
		ok(t, w.putHook(directory.Hook{Closed: true}))
		w.expectRefusal(w.addSite("shop", true), wire.CodeConflict, "would skip")
		box := w.AddSite("plant", 1, "demo")[0]
		w.expectSend("with closed", box, "plant/a", false)
		w.expectRefusal(w.putHook(directory.Hook{}), wire.CodeConflict, `site "plant" is cut off`)

		ok(t, w.putHook(directory.Hook{FailOpenAtSites: true}))
		w.expectSend("with fail_open_at_sites", "fra-1", "lobby", false)
		hosts := []string{"web.test"}
		w.expectRefusal(w.deploy(admin.FunctionSpec{Hosts: hosts}), wire.CodeConflict, "--fail-closed")
		ok(t, w.deploy(admin.FunctionSpec{Hosts: hosts, FailClosed: true}))
		w.expectSend("with a closed function", box, "plant/a", false)
		w.expectRefusal(w.addSite("shop", true), wire.CodeConflict, "would skip the function check")
		ok(t, w.deploy(admin.FunctionSpec{Hosts: hosts, FailOpenAtSites: true}))

		w.AddLimitedSite("shop")
		w.expectRefusal(w.putHook(directory.Hook{}), wire.CodeConflict, "--fail-open-at-sites")
		w.expectRefusal(w.deploy(admin.FunctionSpec{}), wire.CodeConflict, "would skip")
		back := admin.RollbackFunctionArgs{App: "demo", Name: "check", Version: 1}
		_, err := admin.RollbackFunction.Call(t.Context(), w.Operator(), back)
		w.expectRefusal(err, wire.CodeConflict, "would skip")
		w.expectFinding("presend_bypassed")

		w.CutSite("plant")
		time.Sleep(time.Minute)
		w.expectSend("during a cut", box, "plant/a", true)
	})
}

// A hook as release 0.7.0 stored it closes on ordinary nodes, and stays open at the site.
func TestOlderHookNeedsADecision(t *testing.T) {
	withChecks(t, directory.LevelRelease07, func(t *testing.T, w *checkWorld) {
		box := w.AddSite("plant", 1, "demo")[0]
		older := directory.AppHook{App: "demo", Hook: checkHook(directory.Hook{WithinMs: 500})}
		w.MustChange(directory.Change{PutHook: older})
		time.Sleep(2 * time.Second)
		w.expectSend("after the upgrade", "fra-1", "lobby", false)
		w.expectSend("after the upgrade", box, "plant/a", true)
		w.expectFinding("presend_timeout_short", "pre-send hook review", "500 ms")
		w.expectFinding("presend_bypassed", "pre-send hook review", "site plant")

		w.expectRefusal(w.putHook(directory.Hook{FailOpen: true}), wire.CodeUnavailable, "feature level 8")
		w.expectRefusal(w.deploy(admin.FunctionSpec{FailOpen: true}), wire.CodeUnavailable, "feature level 8")
		ok(t, w.putHook(directory.Hook{WithinMs: 5000}))
		w.expectFinding("presend_timeout_short")
		w.expectFinding("presend_bypassed", "site plant")
		ok(t, w.putHook(directory.Hook{Closed: true}))
		w.expectFinding("presend_bypassed")
		w.expectSend("after the decision", box, "plant/a", false)
	})
}
