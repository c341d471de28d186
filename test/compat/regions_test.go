//go:build compat

package compat

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
)

// spreadPeriod is longer than a spread cluster waits before it lends voters.
const spreadPeriod = 35 * time.Second

// A cluster from before global groups keeps its data in place until it is spread, and then closes its first region.
func TestSpreadAndCloseAfterUpgrade(t *testing.T) {
	t.Parallel()
	old := releases[slices.IndexFunc(releases, func(r release) bool { return r.level == int(directory.LevelRelease05) })]
	if !old.mayBuild(t) {
		return
	}
	c, others := newCluster(t, old.build(t), "fra", ""), []string{"iad", "sin", "gru"}
	for i, region := range others {
		c.retry("cluster region " + region)
		if c.join(region+"-1", old.build(t)); i == 0 {
			c.waitPlaced()
		}
	}
	c.retry("apps create shop")
	c.retry("messages send ~fra/ward before --as alice --app demo")
	before := c.awaitVoters(1, "fra-1")

	c.cli = current(t)
	for id := range c.nodes {
		c.restart(id, current(t))
	}
	requireText(t, c.retry("regions spread --dry-run"), directory.GlobalRegion, "shop", "the price")
	for end, tick := time.Now().Add(spreadPeriod), time.Tick(5*time.Second); time.Now().Before(end); <-tick {
		if now := c.awaitVoters(1, "fra-1"); !reflect.DeepEqual(now, before) {
			t.Fatalf("the upgrade has changed the replicas from %v to %v", before, now)
		}
	}
	requireText(t, c.do("regions list"), "until you run edge-node regions spread")
	c.do("regions spread")
	c.awaitVoters(3, "fra-1")
	if status := c.do("status"); strings.Contains(status, "\n"+directory.GlobalRegion) {
		t.Errorf("status lists the global groups as a region:\n%s", status)
	}

	typo, refusal := c.try("regions close far")
	requireText(t, fmt.Sprint(typo, refusal), `has no region "far"`)
	requireText(t, c.do("regions close fra --to iad"), "edge-node cluster region sin --again", " leave fra-1")
	requireText(t, c.do("regions close fra --json"), `"done":true`)
	for _, region := range others {
		c.retry(fmt.Sprintf("cluster region %s --again --data %[1]s-1 --offline fra-1/offline", region))
	}
	c.retry("leave fra-1 --data iad-1")
	if findings, failure := c.try("doctor --data iad-1"); strings.Contains(fmt.Sprint(findings, failure), "node_down") {
		t.Errorf("doctor misses the node that has left: %s %v", findings, failure)
	}
	c.kill("fra-1")
	c.awaitVoters(3, "iad-1")
	c.retry("messages send ~fra/ward after --as alice --app demo --data iad-1")
	requireText(t, c.retry("export ~fra/ward --app demo --data iad-1"), "before", "after")
	c.retry("apps create later --data iad-1")
}

func requireText(t *testing.T, text string, parts ...string) {
	t.Helper()
	t.Log(text)
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("the output lacks %q", part)
		}
	}
}

// awaitVoters waits until each group of rooms has a number of voters, and returns the nodes with replicas.
func (c *cluster) awaitVoters(want int, at string) (holders map[uint32][]string) {
	c.t.Helper()
	eventually(c.t, fmt.Sprint(want, " voters in each group"), func() error {
		var groups []admin.GroupInfo
		if err := c.query("groups --data "+at, &groups); err != nil {
			return err
		}
		holders = map[uint32][]string{}
		for _, g := range groups[1:] {
			voters := 0
			for _, r := range g.Replicas {
				if holders[g.ID] = append(holders[g.ID], r.Node); r.Voter {
					voters++
				}
			}
			if voters != want || len(g.Missing) > 0 {
				return fmt.Errorf("group %d is %+v", g.ID, g)
			}
		}
		return nil
	})
	return holders
}
