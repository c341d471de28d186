package bots_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/backup"
	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/function/sandbox/wasmtest"
	"github.com/starling-im/starling/internal/feature/retention/erase"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// fixedModule returns a WASI module with one export, which rejects sends and names label as the
// reason. It compiles much faster than the JavaScript engine. padding adds incompressible bytes.
func fixedModule(export, label string, padding int) []byte {
	answer, noise := fmt.Sprintf(`{"exports":[%q],"action":"reject","reason":%q}`, export, label), make([]byte, padding)
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	return wasmtest.Module{Data: answer, Sections: map[byte]string{0: wasmtest.Sized("padding") + string(noise)}, Funcs: []wasmtest.Func{
		{From: "starling_v1", Name: "result", Params: wasmtest.I32 + wasmtest.I32},
		{Name: "starling_v1", Params: strings.Repeat(wasmtest.I32, 3), Code: wasmtest.Const(0) + wasmtest.Const(int32(len(answer))) + wasmtest.Call(0)},
	}}.Bytes()
}

func deployFunction(o simcluster.OperatorAt, name string, spec admin.FunctionSpec) (admin.FunctionDeployment, error) {
	ctx, cancel := context.WithTimeout(o.W.T.Context(), 5*time.Minute)
	defer cancel()
	return admin.Deploy(ctx, o, admin.DeployFunctionArgs{App: "demo", Name: name, Spec: spec})
}

// deployGuard deploys a function that rejects all sends with label.
func deployGuard(o simcluster.OperatorAt, label string) admin.FunctionDeployment {
	o.W.T.Helper()
	d, err := deployFunction(o, "guard", admin.FunctionSpec{Source: fixedModule(admin.ExportBeforeSend, label, 0), Secrets: map[string]string{"KEY": simcluster.StoredSecret}})
	ok(o.W.T, err)
	return d
}

// expectGuard checks which code the node with an index runs before a send.
func expectGuard(w *simcluster.World, node int, label string) {
	w.T.Helper()
	c := w.Dial("alice", node)
	defer c.Close()
	ctx, cancel := context.WithTimeout(w.T.Context(), 10*time.Second)
	defer cancel()
	if _, err := c.Publish(ctx, client.Message{Room: "lobby", Content: "hi"}); err == nil || !strings.Contains(err.Error(), label) {
		w.T.Errorf("a send at %s: got %v, want a rejection by %s", w.Peers[node].ID, err, label)
	}
}

// A deployment runs on every node when it returns, reaches a node that was down, runs on a node that
// restarts alone, and survives a restore. No log or data folder has its code or secrets.
func TestFunctionConfigLifecycle(t *testing.T) {
	t.Parallel()
	folder := t.TempDir()
	archive := backup.Open(blob.Folder(folder), nil)
	logs, err := os.Create(filepath.Join(folder, "log"))
	ok(t, err)
	defer logs.Close()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.Before = func(n *simcluster.NodeSetup) { n.Env.Log = slog.New(slog.NewTextHandler(logs, nil)) }
		w.StartAll()
		fra, sin := simcluster.OperatorAt{W: w, Node: "fra-1"}, simcluster.OperatorAt{W: w, Node: "sin-1"}
		deployGuard(fra, "first-code")
		expectGuard(w, 2, "first-code")
		w.Kill("sin-1", 0)
		deployGuard(fra, "second-code")
		w.Start("sin-1")
		time.Sleep(20 * time.Second)
		expectGuard(w, 2, "second-code")
		m, err := archive.Create(t.Context(), simcluster.Operated{TestNode: w.First()}, backup.CreateOptions{})
		ok(t, err)
		expectNoPlaintext(w)
		w.StopAll()
		w.Start("sin-1")
		expectGuard(w, 2, "second-code")

		w.Replace()
		time.Sleep(15 * time.Second)
		if done, err := archive.Restore(t.Context(), simcluster.Operated{TestNode: w.First()}, m, backup.RestoreOptions{}); err != nil || done.Failures > 0 {
			t.Fatalf("restore: %+v, %v", done, err)
		}
		time.Sleep(5 * time.Second)
		expectGuard(w, 1, "second-code")
		if d := deployGuard(sin, "second-code"); !d.Unchanged || d.Function.Version != 2 {
			t.Errorf("deploying the restored code and secret: %+v", d)
		}
		_, err = admin.RollbackFunction.Call(t.Context(), sin, admin.RollbackFunctionArgs{App: "demo", Name: "guard"})
		ok(t, err)
		expectGuard(w, 0, "first-code")

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		ok(t, erase.AppOrdered(ctx, simcluster.Operating{World: w}, "demo"))
		time.Sleep(30 * time.Second)
		ok(t, w.First().Change(t.Context(), "again", directory.Change{PutApp: directory.App{Name: "demo", Homes: []string{"fra"}}}))
		time.Sleep(time.Second)
		if list, err := admin.AllFunctions(t.Context(), sin, "demo"); err != nil || len(list) > 0 {
			t.Errorf("a new app of the same name has %+v, %v", list, err)
		}
		w.StopAll()
	})
	text, err := os.ReadFile(logs.Name())
	ok(t, err)
	if !bytes.Contains(text, []byte(`msg="audit: functions.deploy"`)) || !bytes.Contains(text, []byte(`on="demo guard"`)) {
		t.Error("the log has no audit record of the deployment")
	}
	for _, secret := range []string{simcluster.StoredSecret, "first-code", base64.StdEncoding.EncodeToString(fixedModule(admin.ExportBeforeSend, "first-code", 0))[:24]} {
		if bytes.Contains(text, []byte(secret)) {
			t.Errorf("the log contains %q", secret)
		}
	}
}

// Deployments through all nodes at once lose no version and no code, and leave no garbage.
func TestFunctionConfigWithConcurrentDeployments(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		w.StartAll()
		var deployers sync.WaitGroup
		for id := range w.Nodes {
			deployers.Go(func() {
				for i := range 3 {
					if _, err := deployFunction((simcluster.OperatorAt{W: w, Node: id}), "guard", admin.FunctionSpec{Filename: fmt.Sprint(id, i), Source: fixedModule(admin.ExportBeforeSend, fmt.Sprint(id, i), 0)}); err != nil {
						t.Errorf("%s: %v", id, err)
					}
				}
			})
		}
		deployers.Wait()
		fra, guard := simcluster.OperatorAt{W: w, Node: "fra-1"}, admin.FunctionArgs{App: "demo", Name: "guard"}
		info, err := admin.ShowFunction.Call(t.Context(), fra, guard)
		ok(t, err)
		time.Sleep(3 * time.Second)
		if code := w.Store("fra-1").List("demo", "functions/"); info.Version != 9 || len(info.Versions) != 5 || len(code) != 5 {
			t.Errorf("%d code values for %+v", len(code), info)
		}
		for _, v := range slices.Backward(info.Versions) {
			_, err := admin.RollbackFunction.Call(t.Context(), fra, admin.RollbackFunctionArgs{App: "demo", Name: "guard", Version: v.Version})
			ok(t, err)
			expectGuard(w, 1, v.Filename)
		}
		_, err = admin.DeleteFunction.Call(t.Context(), fra, guard)
		if code := w.Store("sin-1").List("demo", "functions/"); err != nil || len(code) > 0 {
			t.Errorf("after the deletion: %+v, %v", code, err)
		}
		w.StopAll()
	})
}

// A refused file changes nothing in the store, and neither does the active one.
func TestFunctionConfigRefusesBadFiles(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.StartAll()
		fra := simcluster.OperatorAt{W: w, Node: "fra-1"}
		deployGuard(fra, "good-code")
		before := w.Store("fra-1").List("demo", "")
		for want, spec := range map[string]admin.FunctionSpec{
			"guard.ts:2":                {Filename: "guard.ts", Source: []byte("export function onCall(\n  input: string {}")},
			"UTF-8":                     {Source: []byte("export const caf\xe9 = 1")},
			"no trigger is exported":    {Source: fixedModule("onmessage", "", 0)},
			"needs the export schedule": {Source: fixedModule(admin.ExportOnSchedule, "", 0)},
			"module":                    {Source: fixedModule(admin.ExportOnCall, "", 0)[:40]},
			"exceeds the limit":         {Source: make([]byte, admin.MaxFunctionBytes+1)},
			"upload the file again":     {Upload: "gone-1/ABC"},
		} {
			start := time.Now()
			if _, err := deployFunction(fra, "guard", spec); err == nil || !strings.Contains(err.Error(), want) || wire.AsError(err).Retryable || time.Since(start) > time.Second {
				t.Errorf("got %v after %v, want %q", err, time.Since(start), want)
			}
		}
		if d, after := deployGuard(fra, "good-code"), w.Store("fra-1").List("demo", ""); !d.Unchanged || !slices.Equal(before, after) {
			t.Errorf("the store changed from %+v to %+v: %+v", before, after, d)
		}
		expectGuard(w, 0, "good-code")
		w.StopAll()
	})
}

func TestFunctionConfigNeedsTheFeatureLevel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra")
		w.MaxFeatureLevel = 1
		w.StartAll()
		_, err := deployFunction(simcluster.OperatorAt{W: w, Node: "fra-1"}, "guard", admin.FunctionSpec{Source: fixedModule(admin.ExportOnCall, "", 0)})
		errs := []error{err}
		for _, quota := range []string{admin.QuotaFunctionCalls, admin.QuotaFunctionSteps, admin.QuotaFunctionMemory} {
			_, err := w.Hook("apps.set", quota, "demo", quota+"=100")
			errs = append(errs, err)
		}
		for _, err := range errs {
			if err == nil || !strings.Contains(err.Error(), "feature level 2") {
				t.Errorf("got %v, want an error about the feature level", err)
			}
		}
		w.StopAll()
	})
}
