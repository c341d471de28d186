package operations_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// Each group of a mesh survives what its policy says: the loss of a node, of a region, or nothing.
// No replica is in a forbidden region.
func TestEachGroupHasItsPolicy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewFourRegions(t)
		if err := w.Put("local/*", "fra", "survive=node"); wire.Code(err) != wire.CodeNotFound || !strings.Contains(err.Error(), "edge-node groups add --region fra --survive node") {
			t.Errorf("a rule without groups: %v", err)
		}
		for class, why := range map[string]string{
			"survive=xx": "node, region or none", "forbid=idd": `unknown region "idd"`, "forbid=fra": "must allow the groups' home region",
		} {
			var added []starling.AddedInfo
			if err := w.Ask("iad-1", "groups.add", &added, class, "fra", "1", class); wire.Code(err) != wire.CodeBadRequest || !strings.Contains(err.Error(), why) {
				t.Errorf("%s: %v", class, err)
			}
		}
		node := w.Add("fra", "survive=node")
		none := w.Add("sin", "survive=none")
		few := w.Add("iad", "survive=node", "forbid=fra,gru")
		far := w.Add("fra", "forbid=iad") // the mesh's default fault tolerance, outside iad
		ok(t, w.Put("local/*", "fra", "survive=node"))
		ok(t, w.Put("log/*", "sin", "survive=none"))
		ok(t, w.Put("box/*", "iad", "forbid=gru,fra", "survive=node"))
		ok(t, w.Put("eu/*", "fra", "transit", "forbid=iad", "survive=region"))
		c := w.Dial("alice", 1)
		time.Sleep(2 * time.Second)
		for room, group := range map[string]uint32{"local/a": node.ID, "log/a": none.ID, "box/a": few.ID, "eu/a": far.ID} {
			if _, err := c.Publish(t.Context(), client.Message{Room: room, Content: "hello"}); err != nil {
				t.Error(err)
			}
			if g, err := w.Nodes["iad-1"].Node.GroupOf("demo", room); err != nil || g != group {
				t.Errorf("%s is in group %d, %v", room, g, err)
			}
		}
		for group, want := range map[uint32][4]string{
			node.ID: {"fra-1 fra-2 fra-3", "iad-1", "", "not yet replicated to iad-1"},
			none.ID: {"sin-1", "", "", "if it is lost permanently, so are the rooms"},
			few.ID:  {"iad-1", "sin-1", "requires 3 voters", "not yet replicated to sin-1"},
		} {
			p := w.Plan(group)
			if got := strings.Join(simcluster.Sorted(p.Voters), " "); got != want[0] || strings.Join(p.Learners, " ") != want[1] || !strings.Contains(p.UnderReplicated, want[2]) || !strings.Contains(strings.Join(p.Losses, "; "), want[3]) {
				t.Errorf("group %d, want %q: %+v", group, want, p)
			}
		}
		if p := w.Plan(far.ID); len(p.Voters) != 3 || slices.Contains(p.Voters, "iad-1") || p.UnderReplicated != "" || p.Losses[0] != "the rooms tolerate the loss of one node or one region" {
			t.Errorf("three regions without iad: %+v", p)
		}
		var groups []starling.GroupInfo
		ok(t, w.Ask("iad-1", "groups", &groups))
		if i := slices.IndexFunc(groups, func(g starling.GroupInfo) bool { return g.ID == few.ID }); groups[i].Survive != "node" || !slices.Equal(groups[i].Forbid, []string{"fra", "gru"}) {
			t.Errorf("groups say %+v", groups[i])
		}

		says := func(room string) error {
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()
			_, err := c.Publish(ctx, client.Message{Room: room, Content: "again"})
			return err
		}
		w.Kill("fra-2", 0) // lose a node
		ok(t, says("local/a"))
		w.Kill("sin-1", 0) // lose a region, and its single voter
		ok(t, says("eu/a"))
		ok(t, says("~iad/any"))
		if err := says("log/a"); err == nil {
			t.Error("what was to survive nothing has survived")
		}
		_ = c.Close()
		w.StopAll()
	})
}
