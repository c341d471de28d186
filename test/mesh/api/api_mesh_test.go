package api_test

import (
	"strings"
	"testing"
	"time"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// An operator sees the nodes, group leaders, distances between nodes, the route of a message that
// nobody chose to trace, and what no longer exists. Other callers see none of it.
func TestAPIShowsTheMesh(t *testing.T) {
	simcluster.InAPI(t, directory.SystemApp, func(t *testing.T, w *simcluster.World) {
		ctx := t.Context()
		op, shop := w.Backend(w.Other, edge.Claims{User: "op", Role: edge.Operator}, 0), w.Backend(w.Key, simcluster.Server, 2)
		defer op.HTTP.CloseIdleConnections()
		defer shop.HTTP.CloseIdleConnections()
		ack, err := shop.SendMessage(ctx, &apiv1.SendMessageRequest{Room: "~fra/lobby", ActAs: "alice", Content: "hello"})
		ok(t, err)
		time.Sleep(time.Second) // every replica has the message
		seesMesh(t, op)
		trace := seesWay(t, op, ack.Seq)

		_, err = shop.GetMesh(ctx, &apiv1.GetMeshRequest{})
		simcluster.Refuses(t, "an app asks for the mesh", err, "permission_denied/forbidden")
		_, err = shop.ListTraces(ctx, &apiv1.ListTracesRequest{})
		simcluster.Refuses(t, "an app asks for traces", err, "permission_denied/forbidden")
		_, err = shop.GetTrace(ctx, &apiv1.GetTraceRequest{Trace: trace})
		simcluster.Refuses(t, "an app asks for a trace", err, "permission_denied/forbidden")

		w.Stop("sin-1")
		m, err := op.GetMesh(ctx, &apiv1.GetMeshRequest{})
		ok(t, err)
		for _, n := range m.Nodes {
			if gone := n.Node == "sin-1"; gone != (n.Load == nil) || gone != (n.State != "alive") {
				t.Errorf("after sin-1 has gone a node is %v", n)
			}
		}
	})
}

// seesMesh checks the view of a healthy mesh.
func seesMesh(t *testing.T, op *simcluster.Backend) {
	t.Helper()
	m, err := op.GetMesh(t.Context(), &apiv1.GetMeshRequest{})
	ok(t, err)
	if len(m.Nodes) != 3 || len(m.Links) != 6 || len(m.Groups) == 0 || m.Cut {
		t.Errorf("the mesh is %v", m)
	}
	for _, n := range m.Nodes {
		if n.Load == nil || n.Place.GetCity() == "" || n.State != "alive" {
			t.Errorf("a node is %v", n)
		}
	}
	for _, g := range m.Groups {
		if g.Leader == "" || len(g.Replicas) != 3 || g.Region != "" && !strings.HasPrefix(g.Leader, g.Region) {
			t.Errorf("a group is %v", g)
		}
	}
	for _, l := range m.Links {
		far, _ := geo.Pops().RTT(l.From[:3], l.To[:3])
		if off := l.RttMs - float64(far.Microseconds())/1000; off < -5 || off > 25 || l.SentBytes == 0 {
			t.Errorf("%v apart, and a link is %v", far, l)
		}
	}
}

// seesWay finds alice's message and returns its trace.
func seesWay(t *testing.T, op *simcluster.Backend, seq uint64) string {
	t.Helper()
	ctx := t.Context()
	traces, err := op.ListTraces(ctx, &apiv1.ListTracesRequest{Room: "~fra/lobby", MessageSeq: seq})
	ok(t, err)
	if len(traces.Messages) != 1 || traces.Messages[0].User != "alice" || traces.Messages[0].Node != "sin-1" {
		t.Fatalf("the traces are %v", traces)
	}
	way, err := op.GetTrace(ctx, &apiv1.GetTraceRequest{Trace: traces.Messages[0].Trace})
	ok(t, err)
	did := map[string]int{}
	for _, h := range way.Hops {
		did[h.What]++
	}
	if did["edge"] != 1 || did["propose"] != 1 || did["apply"] != 3 || did["ack"] != 1 || way.Hops[0].To != "fra-1" {
		t.Errorf("the way is %v", way)
	}
	_, err = op.GetTrace(ctx, &apiv1.GetTraceRequest{Trace: strings.Repeat("0", 32)})
	simcluster.Refuses(t, "a trace of nothing", err, "not_found/not_found")
	if none, err := op.ListTraces(ctx, &apiv1.ListTracesRequest{Room: "~fra/lobby", MessageSeq: seq + 1}); err != nil || len(none.Messages) > 0 {
		t.Errorf("a message that nobody sent: %v, %v", none, err)
	}
	return traces.Messages[0].Trace
}
