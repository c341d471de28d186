package operations_test

import (
	"encoding/json"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// A node is revoked during a chat. All nodes stop talking to it, and another node replaces it as a
// voter long before it would be declared lost.
func TestRevokedNodeIsReplaced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 4)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		p := w.Until("three voters", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 3 && p.Next == "" })
		bad := p.Voters[slices.IndexFunc(p.Voters, func(v string) bool { return v != p.Leader })]
		stop := w.Chatter(slices.IndexFunc(w.Peers, func(n starling.Peer) bool { return n.ID == w.Free(p) }))
		b, err := w.Nodes[p.Leader].Node.Operate(t.Context(), "node.revoke", "r1", bad)
		ok(t, err)
		var info starling.NodeInfo
		ok(t, json.Unmarshal(b, &info))
		if !info.Revoked || len(info.Stranded) > 0 {
			t.Errorf("%+v", info)
		}
		if err := w.Died(bad, time.Second); err == nil {
			w.Stop(bad) // its links were cut before it learned why
		} else if wire.Code(err) != wire.CodeRevoked {
			t.Errorf("%s ends with %v", bad, err)
		}
		w.Until("three voters without it", 10*time.Second, func(p starling.GroupPlan) bool {
			return len(p.Voters) == 3 && !slices.Contains(p.Voters, bad) && p.Next == ""
		})
		t.Logf("%d sends", stop())
		w.Start(bad)
		if err := w.Died(bad, 10*time.Second); err != nil && wire.Code(err) != wire.CodeRevoked {
			t.Errorf("%s ends with %v", bad, err)
		} else if err == nil {
			for _, id := range w.Running() {
				if m := w.Member(id, bad); id != bad && m.RTT > 0 {
					t.Errorf("%s has a link to it: %+v", id, m)
				}
			}
		}
		w.StopAll()
	})
}

// Revoking one of a group's two voters reports the consequences to the operator.
func TestRevokingTellsWhatItStrands(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewRegion(t, 2)
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		p := w.Until("two voters", 20*time.Second, func(p starling.GroupPlan) bool { return len(p.Voters) == 2 && p.Next == "" })
		bad := p.Voters[slices.IndexFunc(p.Voters, func(v string) bool { return v != p.Leader })]
		b, err := w.Nodes[p.Leader].Node.Operate(t.Context(), "node.revoke", "r1", bad)
		ok(t, err)
		var info starling.NodeInfo
		ok(t, json.Unmarshal(b, &info))
		if !slices.Contains(info.Stranded, 1) {
			t.Errorf("%+v", info)
		}
		if err := w.Died(bad, 10*time.Second); err != nil && wire.Code(err) != wire.CodeRevoked {
			t.Error("it ended with", err)
		}
		w.StopAll()
	})
}
