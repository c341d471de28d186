package growth

import (
	"testing"

	"github.com/starling-im/starling/internal/core/cluster"
)

// A waiting region gets no groups for load, so the wait must end even if this node did not move the rooms.
func TestSettledRegionStopsWaitingForSpace(t *testing.T) {
	c := New(Config{Cluster: cluster.New(cluster.Config{})})
	c.partial["fra"] = []uint32{1}
	if err := c.rebalance(t.Context(), "fra"); err != nil || len(c.partial) > 0 {
		t.Errorf("rebalance = %v, and these regions wait: %v", err, c.partial)
	}
}
