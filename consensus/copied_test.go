package consensus

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling/wire"
)

// Copied succeeds once the chosen replica has the log, and fails while that replica is isolated,
// even though the others have committed.
func TestCopied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, nil, "a", "b", "c")
		c.startAll(threeVoters)
		defer c.stopAll()
		c.mustPropose(c.leader(1), 1, 1, "first")
		leader := c.leader(1)
		far := "a"
		if leader == far {
			far = "b"
		}
		copied := func(node string) error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return c.host(leader).Copied(ctx, 1, func(n string) bool { return n == node })
		}
		if err := copied(far); err != nil {
			t.Error(err)
		}
		if err := copied("nobody"); wire.Code(err) != wire.CodeNotFound {
			t.Errorf("node without a replica: %v", err)
		}
		c.isolate(far, true)
		c.mustPropose(leader, 1, 1, "second")
		if err := copied(far); wire.Code(err) != wire.CodeUnavailable {
			t.Errorf("isolated replica: %v", err)
		}
		c.isolate(far, false)
		time.Sleep(5 * time.Second)
		if err := copied(far); err != nil {
			t.Errorf("reconnected replica: %v", err)
		}
	})
}
