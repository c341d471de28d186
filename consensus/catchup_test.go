package consensus

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A response to FindTip is lost while a group starts. The replica retries well before the request
// times out.
func TestPositionQueryIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a", "b", "c")
		var dropping atomic.Bool
		dropping.Store(true)
		c.config = func(cfg *Config) {
			from := cfg.Node
			cfg.Dial = func(_ context.Context, to string, snapshot bool) (Stream, error) {
				if from == "a" && to == "c" && dropping.Load() {
					return nil, errCut
				}
				return c.dial(from, to, snapshot)
			}
		}
		c.launch(threeVoters)
		defer c.stopAll()
		time.Sleep(10 * time.Millisecond)
		if c.lossOf("c") == "" {
			t.Fatal("c has its answers: the test proves nothing")
		}
		dropping.Store(false)
		start := time.Now()
		eventually(t, "c has cleared its loss state", func() bool { return c.lossOf("c") == "" })
		if took := time.Since(start); took > requestTimeout*3/4 {
			t.Errorf("c cleared its loss state after %v", took)
		}
	})
}
