package consensus

import (
	"context"
	"os"
	"testing"
)

// All replicas are purged under load before each of 20 crashes, or 50 with STARLING_LONG. Purging
// must delete nothing that recovery needs.
func TestScrubWhileWriting(t *testing.T) {
	rounds, scrubbed := 20, 0
	if os.Getenv("STARLING_LONG") != "" {
		rounds = 50
	}
	lost := crashes(t, 0, rounds, commonCrashPoints, quickSnapshots, func(c *cluster) {
		for _, name := range c.names {
			if h := c.host(name); h != nil && h.Scrub(context.Background(), 1) == nil {
				scrubbed++
			}
		}
	})
	if len(lost) > 0 || scrubbed < rounds {
		t.Errorf("after %d scrubs %s", scrubbed, summarize(lost))
	}
}
