package consensus

import (
	"context"
	"testing"
)

// All replicas are purged under load before each of 50 crashes. Purging must delete nothing that
// recovery needs.
func TestScrubWhileWriting(t *testing.T) {
	scrubbed := 0
	lost := crashes(t, 0, quickSnapshots, func(c *cluster) {
		for _, name := range c.names {
			if h := c.host(name); h != nil && h.Scrub(context.Background(), 1) == nil {
				scrubbed++
			}
		}
	})
	if len(lost) > 0 || scrubbed < 50 {
		t.Errorf("after %d scrubs %s", scrubbed, summarize(lost))
	}
}
