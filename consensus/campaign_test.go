package consensus

import (
	"testing"
	"testing/synctest"
)

// A campaign continues across a Raft restart, which is common for new replicas.
func TestCampaignSurvivesRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a")
		c.startAll(oneVoter)
		c.leader(1)
		g := c.host("a").group(1)
		g.instance().stop()()
		ended := make(chan string, 1)
		go func() { g.campaign(); ended <- g.leader() }()
		synctest.Wait()
		select {
		case <-ended:
			t.Fatal("the campaign ended while no Raft ran")
		default:
		}
		g.restart("")
		if l := <-ended; l != "a" {
			t.Errorf("the campaign ended with the leader %q", l)
		}
		c.stopAll()
	})
}
