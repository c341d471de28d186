package usage

import (
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/wire"
)

func TestFunctionQuotas(t *testing.T) {
	// A call has 10 steps and half a MiB-millisecond, which counts only if remainders carry over.
	for name, c := range map[string]struct{ limit, calls uint64 }{
		admin.QuotaFunctionCalls: {3, 3}, admin.QuotaFunctionSteps: {25, 3}, admin.QuotaFunctionMemory: {1, 2000},
	} {
		now := time.Date(2026, 1, 2, 23, 0, 0, 0, time.UTC)
		view := cluster.New(cluster.Config{Node: "fra-1", Now: func() time.Time { return now }})
		app := directory.App{Name: "shop", Homes: []string{"fra"}}
		*admin.QuotaField(&app.Quota, name) = c.limit
		state, err := view.State().Apply(directory.Change{Init: directory.Init{
			Apps:   []directory.App{app},
			Nodes:  []directory.Node{{ID: "fra-1", Region: "fra", Addr: "127.0.0.1:1"}},
			Groups: []directory.Group{{ID: 1, Region: "fra", Voters: []string{"fra-1"}}},
		}})
		if err != nil {
			t.Fatal(err)
		}
		view.SetCopy(cluster.Copy{State: state})
		m := &Meter{cfg: Config{Cluster: view}, accounts: map[string]*account{"shop": {}}}
		var calls uint64
		for ; m.AdmitFunction("shop") == nil && calls <= c.calls; calls++ {
			m.CountFunction("shop", 10, mebibyte/2)
		}
		if calls != c.calls {
			t.Fatalf("%s admitted %d calls, want %d", name, calls, c.calls)
		}
		if e := wire.AsError(m.AdmitFunction("shop")); e.Quota != name || e.RetryAfterMs != 3600_000 || m.AdmitTokens("shop") != nil {
			t.Errorf("%s: %+v", name, e)
		}
		if now = now.Add(time.Hour); m.AdmitFunction("shop") != nil {
			t.Errorf("%s is still used up on the next day", name)
		}
	}
}
