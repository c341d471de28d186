//go:build compat

package compat

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/starling-im/starling/directory"
)

// outdated is the last release that does not support the highest feature level.
var outdated = releases[slices.IndexFunc(releases, func(r release) bool { return r.level < int(directory.MaxLevel) })]

// holdPeriod is how long the level must stay down while an outdated node is offline.
const holdPeriod = 10 * time.Second

// levelStatus is the output of "edge-node level --json".
type levelStatus struct {
	Level      int         `json:"level"`
	Supported  int         `json:"supported"`
	Nodes      []levelNode `json:"nodes"`
	WaitingFor []string    `json:"waiting_for"`
}

type levelNode struct {
	Node   string `json:"node"`
	Online bool   `json:"online"`
}

func TestOfflineNodeHoldsFeatureLevel(t *testing.T) {
	t.Parallel()
	if !outdated.mayBuild(t) {
		return
	}
	for name, unblock := range map[string]func(*cluster){
		"until upgraded": func(c *cluster) { c.start("fra-3", current(c.t)) },
		"until revoked":  func(c *cluster) { c.retry("node revoke fra-3") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := upgradeAllButOfflineNode(t)
			eventually(t, "fra-3 alone to hold the level", func() error { return checkHeld(c) })
			for end, tick := time.Now().Add(holdPeriod), time.Tick(time.Second); time.Now().Before(end); <-tick {
				must(t, checkHeld(c))
			}

			unblock(c)
			eventually(t, "the level to rise", func() error {
				var s levelStatus
				if err := c.query("level", &s); err != nil {
					return err
				}
				if s.Level <= outdated.level || s.Level != s.Supported || len(s.WaitingFor) > 0 {
					return fmt.Errorf("status is %+v", s)
				}
				return nil
			})
			c.retry("messages send lobby after --as alice")
		})
	}
}

// upgradeAllButOfflineNode starts three outdated nodes, stops fra-3 and upgrades the others.
func upgradeAllButOfflineNode(t *testing.T) *cluster {
	c := newCluster(t, outdated.build(t), "fra", "")
	c.join("fra-2", outdated.build(t))
	c.join("fra-3", outdated.build(t))
	c.waitPlaced()
	c.retry("messages send lobby before --as alice")
	for _, id := range []string{"fra-3", "fra-2", "fra-1"} {
		c.kill(id)
	}
	c.cli = current(t)
	c.start("fra-1", current(t))
	c.start("fra-2", current(t))
	return c
}

// checkHeld returns nil if the offline node fra-3, and no other, keeps the level down.
func checkHeld(c *cluster) error {
	var s levelStatus
	if err := c.query("level", &s); err != nil {
		return err
	}
	if s.Level != outdated.level || !slices.Equal(s.WaitingFor, []string{"fra-3"}) || !slices.Contains(s.Nodes, levelNode{Node: "fra-3"}) {
		return fmt.Errorf("status is %+v, want level %d, waiting for the offline node fra-3", s, outdated.level)
	}
	return nil
}
