//go:build compat

package compat

import (
	"fmt"
	"slices"
	"testing"
	"time"
)

// releasedLevel is the feature level that releasedCommit supports.
const releasedLevel = 1

// holdPeriod is how long the level must stay down while a released node is offline.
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
	for name, release := range map[string]func(*cluster){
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

			release(c)
			eventually(t, "the level to rise", func() error {
				var s levelStatus
				if err := c.query("level", &s); err != nil {
					return err
				}
				if s.Level <= releasedLevel || s.Level != s.Supported || len(s.WaitingFor) > 0 {
					return fmt.Errorf("status is %+v", s)
				}
				return nil
			})
			c.retry("messages send lobby after --as alice")
		})
	}
}

// upgradeAllButOfflineNode starts three released nodes, stops fra-3 and upgrades the others.
func upgradeAllButOfflineNode(t *testing.T) *cluster {
	c := newCluster(t, released(t), "fra", "")
	c.join("fra-2", released(t))
	c.join("fra-3", released(t))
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
	if s.Level != releasedLevel || !slices.Equal(s.WaitingFor, []string{"fra-3"}) || !slices.Contains(s.Nodes, levelNode{Node: "fra-3"}) {
		return fmt.Errorf("status is %+v, want level %d, waiting for the offline node fra-3", s, releasedLevel)
	}
	return nil
}
