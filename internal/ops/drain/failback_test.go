package drain

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/mesh"
)

func TestWhichSessionsFailBack(t *testing.T) {
	up := func(ids ...string) (members []mesh.Member) {
		for _, id := range ids {
			members = append(members, mesh.Member{ID: id, Region: "fra", Linked: true, State: mesh.Alive, Outbound: id == "firewalled"})
		}
		return members
	}
	for name, c := range map[string]struct {
		before, during, after []mesh.Member
		want                  string
	}{
		"the region returns":               {up("a", "b"), nil, up("b", "a"), "a"},
		"the region was down for long":     {nil, nil, up("a"), "a"},
		"the region stays down":            {up("a"), nil, nil, ""},
		"only the node is lost":            {up("a", "b"), up("b"), up("b"), "b"},
		"the client travels":               {up("a", "b"), up("a"), up("a", "b"), ""},
		"the client was sent back in vain": {up("b"), up("b"), up("b"), ""},
		"no node can be dialed":            {up("a"), nil, up("firewalled"), ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var set failoverSet
				set.observe(c.before)
				time.Sleep(time.Hour)
				for range maxBalanceBatch + 1 {
					set.add(new(fakeSession), &edge.Failover{Node: "a", Region: "fra"})
				}
				for _, view := range [][]mesh.Member{c.before, c.during, c.after} { // the clients notice first
					set.observe(view)
					time.Sleep(balanceInterval)
					if due := set.due(); len(due) > 0 {
						t.Fatal("sessions are due before the region is stable")
					}
				}
				time.Sleep(failbackDelay)
				due := set.due()
				if n := len(due[target{node: c.want}]); c.want == "" && len(due) > 0 || c.want != "" && n != maxBalanceBatch {
					t.Errorf("%d nodes get clients, and %q gets %d", len(due), c.want, n)
				}
			})
		})
	}
}
