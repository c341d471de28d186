package bots_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/grant"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

// Each request goes to another node, as behind a load balancer.
func TestAPIDeploysALargeModule(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ctx := simcluster.NewWorld(t, "fra", "sin"), t.Context()
		w.StartAll()
		var nodes []apiv1.FunctionServiceClient
		for i := range w.Peers {
			b := w.Backend(w.Key, simcluster.Server, i)
			defer b.HTTP.CloseIdleConnections()
			nodes = append(nodes, apiv1.NewFunctionServiceClient(b.HTTP, b.URL))
		}
		next := func() apiv1.FunctionServiceClient { slices.Reverse(nodes); return nodes[0] }
		module, upload := fixedModule(admin.ExportBeforeSend, "large-code", 1<<20), new(apiv1.UploadFunctionResponse)
		for chunk := range slices.Chunk(module, admin.FunctionChunkBytes) {
			var err error
			upload, err = next().UploadFunction(ctx, &apiv1.UploadFunctionRequest{UploadId: upload.UploadId, Size: uint32(len(module)), Offset: upload.Received, Data: chunk})
			ok(t, err)
		}
		deployed, calls := &apiv1.DeployFunctionResponse{Running: true}, 0
		for ; deployed.Running && calls < 20; calls++ {
			var err error
			deployed, err = next().DeployFunction(ctx, &apiv1.DeployFunctionRequest{Name: "guard", UploadId: upload.UploadId})
			ok(t, err)
		}
		if f := deployed.Function; f.GetVersion() != 1 || deployed.Unchanged || f.Kind != "wasm" || f.SourceSha256 != fmt.Sprintf("%x", sha256.Sum256(module)) {
			t.Fatalf("after %d calls: %v", calls, deployed)
		}
		t.Logf("%d calls", calls)
		expectGuard(w, 0, "large-code")
		expectGuard(w, 1, "large-code")

		backend := w.AsServer() // its session allows only small frames
		defer backend.Close()
		again, err := admin.Deploy(ctx, backend, admin.DeployFunctionArgs{Name: "guard", Spec: admin.FunctionSpec{Source: fixedModule(admin.ExportOnCall, "", 200<<10)}})
		if err != nil || again.Function.Version != 2 {
			t.Errorf("through a client: %+v, %v", again, err)
		}
		w.StopAll()
	})
}

// The API never returns a secret, and keeps apps apart.
func TestAPIManagesFunctions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, ctx := simcluster.NewWorld(t, "fra"), t.Context()
		w.Other = edge.Key{ID: "other-1", App: "other", Secret: []byte(strings.Repeat("other", 8))}
		w.StartAll()
		var clients []apiv1.FunctionServiceClient
		for _, b := range []*simcluster.Backend{w.Backend(w.Key, simcluster.Server, 0), w.Backend(w.Other, simcluster.Server, 0), w.Backend(w.Key, edge.Claims{User: "bob"}, 0)} {
			defer b.HTTP.CloseIdleConnections()
			clients = append(clients, apiv1.NewFunctionServiceClient(b.HTTP, b.URL))
		}
		demo, other, bob := clients[0], clients[1], clients[2]
		const source = "export const onCall = (n: number, ctx) => [n + 1, ctx.user]"
		for _, hosts := range [][]string{{"first.test"}, {"first.test", "second.test"}} {
			_, err := demo.DeployFunction(ctx, &apiv1.DeployFunctionRequest{
				Name: "next", Filename: "next.ts", Source: source, Hosts: hosts,
				Secrets: []*apiv1.FunctionSecret{{Name: "A", Value: simcluster.StoredSecret}},
			})
			ok(t, err)
		}
		called, err := demo.CallFunction(ctx, &apiv1.CallFunctionRequest{Name: "next", Room: "lobby", Input: "1", ActAs: "carol"})
		if err != nil || called.Output != `[2,"carol"]` || len(w.Store("fra-1").List("demo", "functions/")) != 1 {
			t.Errorf("CallFunction: %v, %v; the store has %+v", called, err, w.Store("fra-1").List("demo", ""))
		}
		_, err = demo.SetFunctionSecret(ctx, &apiv1.SetFunctionSecretRequest{Name: "next", Secret: "B", Value: simcluster.StoredSecret})
		ok(t, err)
		_, err = demo.DeleteFunctionSecret(ctx, &apiv1.DeleteFunctionSecretRequest{Name: "next", Secret: "A"})
		ok(t, err)
		_, err = demo.RollbackFunction(ctx, &apiv1.RollbackFunctionRequest{Name: "next"})
		ok(t, err)
		_, err = demo.RollbackFunction(ctx, &apiv1.RollbackFunctionRequest{Name: "next"})
		simcluster.Refuses(t, "a rollback of the first version", err, "not_found/not_found")
		expectFunctionCallsRefused(t, other, "demo", "not_found/not_found")
		expectFunctionCallsRefused(t, bob, "", "permission_denied/forbidden")
		list, err := demo.ListFunctions(ctx, &apiv1.ListFunctionsRequest{})
		if got := simcluster.Compact(list); err != nil || strings.Contains(got, simcluster.StoredSecret) || len(list.Functions) != 1 || list.Functions[0].Version != 1 ||
			fmt.Sprint(list.Functions[0].Hosts, list.Functions[0].Secrets) != "[first.test] [B]" {
			t.Errorf("ListFunctions: %s, %v", got, err)
		}
		for _, lacks := range []grant.Scope{grant.Read, grant.Send, grant.Manage} {
			for what, last := range map[string]string{"functions.deploy": `{"source":"eA=="}`, "functions.rollback": "2"} {
				if _, err := w.AskAs(relay.Peer{App: "demo", User: "shop", ActAs: true, Lacks: lacks}, what, "demo", "next", last); wire.Code(err) != wire.CodeForbidden {
					t.Errorf("%s without the scope %v: %v", what, lacks, err)
				}
			}
		}
		_, err = demo.DeleteFunction(ctx, &apiv1.DeleteFunctionRequest{Name: "next"})
		ok(t, err)
		_, err = demo.GetFunction(ctx, &apiv1.GetFunctionRequest{Name: "next"})
		simcluster.Refuses(t, "a deleted function", err, "not_found/not_found")
		w.StopAll()
	})
}

func expectFunctionCallsRefused(t *testing.T, c apiv1.FunctionServiceClient, app, codes string) {
	t.Helper()
	s := &simcluster.Transcript{Ctx: t.Context(), Room: "no room"}
	simcluster.Does(s, c.ListFunctions, &apiv1.ListFunctionsRequest{App: app})
	simcluster.Does(s, c.GetFunction, &apiv1.GetFunctionRequest{App: app, Name: "next"})
	simcluster.Does(s, c.UploadFunction, &apiv1.UploadFunctionRequest{App: app, Size: 1})
	simcluster.Does(s, c.DeployFunction, &apiv1.DeployFunctionRequest{App: app, Name: "next", Source: "export function onCall() {}"})
	simcluster.Does(s, c.RollbackFunction, &apiv1.RollbackFunctionRequest{App: app, Name: "next", Version: 2})
	simcluster.Does(s, c.SetFunctionSecret, &apiv1.SetFunctionSecretRequest{App: app, Name: "next", Secret: "C", Value: "x"})
	simcluster.Does(s, c.DeleteFunctionSecret, &apiv1.DeleteFunctionSecretRequest{App: app, Name: "next", Secret: "B"})
	simcluster.Does(s, c.ListFunctionLogs, &apiv1.ListFunctionLogsRequest{App: app})
	simcluster.Does(s, c.ListFunctionFailures, &apiv1.ListFunctionFailuresRequest{App: app})
	simcluster.Does(s, c.ReplayFunctionFailures, &apiv1.ReplayFunctionFailuresRequest{App: app, Name: "next"})
	simcluster.Does(s, c.DeleteFunction, &apiv1.DeleteFunctionRequest{App: app, Name: "next"})
	for i := 1; i < len(s.Lines); i += 2 {
		if s.Lines[i] != "! "+codes {
			t.Errorf("%s: %.200s, want %s", s.Lines[i-1], s.Lines[i], codes)
		}
	}
}

// Runs on all nodes count towards one quota and one bill. A client
// does not wait for the quota, and the next day starts afresh.
func TestFunctionUsageQuotaAndCost(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(23*time.Hour + 58*time.Minute) // virtual time starts at midnight
		firstDay := timestamppb.Now()
		w := simcluster.NewWorld(t, "fra", "iad")
		w.StartAll()
		for name, export := range map[string]string{"guard": admin.ExportBeforeSend, "fixed": admin.ExportOnCall} {
			_, err := deployFunction(simcluster.OperatorAt{W: w, Node: "fra-1"}, name, admin.FunctionSpec{Source: fixedModule(export, name+"-code", 0)})
			ok(t, err)
		}
		_, err := w.Hook("apps.set", "1", "demo", "function_calls=3")
		ok(t, err)
		alice := w.Dial("alice", 0)
		_, err = alice.Create(t.Context(), "lobby", client.AccessOpen)
		ok(t, err)
		call := func(id string) error {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			var output struct{ Reason string }
			err := alice.CallFunction(ctx, client.FunctionCall{Room: "lobby", Function: "fixed", ID: id}, &output)
			if err == nil && output.Reason != "fixed-code" || ctx.Err() != nil {
				t.Errorf("call %q: %+v, %v", id, output, err)
			}
			return err
		}
		ok(t, call("first"))
		expectGuard(w, 0, "guard-code")
		expectGuard(w, 1, "guard-code")
		time.Sleep(3 * time.Second)
		if err := call(""); !errors.Is(err, client.ErrRateLimited) || !strings.Contains(err.Error(), "quota of 3 function calls per day") {
			t.Errorf("over the quota: %v", err)
		}
		metrics := httptest.NewRecorder()
		w.First().Metrics().ServeHTTP(metrics, httptest.NewRequest("GET", "/metrics", nil))
		if want := `starling_quota_used_ratio{app="demo",quota="function_calls"} 1` + "\n"; !strings.Contains(metrics.Body.String(), want) {
			t.Errorf("the metrics lack %s", want)
		}
		time.Sleep(2 * time.Minute)
		ok(t, errors.Join(call(""), alice.Close()))

		b := w.Backend(w.Key, simcluster.Server, 1)
		defer b.HTTP.CloseIdleConnections()
		if u, err := b.GetUsage(t.Context(), &apiv1.GetUsageRequest{}); err != nil || u.FunctionCalls != 4 || u.FunctionSteps == 0 {
			t.Errorf("GetUsage: %v, %v", u, err)
		}
		costs := apiv1.NewCostServiceClient(b.HTTP, b.URL)
		bill, err := costs.ListCosts(t.Context(), &apiv1.ListCostsRequest{Prices: "function_calls: 0.10 per 1\ndecimals: 2", Until: firstDay})
		if err != nil || len(bill.Costs) != 1 || bill.Costs[0].Total != "0.30" || !slices.Contains(bill.Costs[0].Unpriced, "function_steps") {
			t.Errorf("ListCosts: %v, %v", bill, err)
		}
		_, err = costs.ListCosts(t.Context(), &apiv1.ListCostsRequest{Prices: "function_calls: 0,10"})
		simcluster.Refuses(t, "a bad price", err, "invalid_argument/bad_request")
		w.StopAll()
	})
}
