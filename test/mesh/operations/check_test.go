package operations_test

import (
	"encoding/json"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/starling-im/starling"
	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/wire"
)

// TestNodesCheckThemselves runs the consistency check. A healthy mesh passes; an inconsistent node
// is reported with the component and the problem.
func TestNodesCheckThemselves(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := simcluster.NewWorld(t, "fra", "iad", "sin")
		for _, p := range w.Peers {
			w.Start(p.ID)
		}
		defer w.StopAll()
		c := w.Dial("alice", 0)
		defer c.Close()
		_, err := c.Publish(t.Context(), client.Message{Room: "lobby", Content: "hi"})
		ok(t, err)
		ask := func() (nodes []starling.CheckInfo) {
			t.Helper()
			answer, err := w.Nodes["fra-1"].Node.Operate(t.Context(), "check")
			ok(t, err)
			ok(t, json.Unmarshal(answer, &nodes))
			return nodes
		}
		if all := ask(); len(all) != 3 {
			t.Fatalf("not three nodes are spoken of: %+v", all)
		}
		for _, n := range ask() {
			if !n.Answers || len(n.Problems) > 0 {
				t.Errorf("%+v", n)
			}
		}
		// No node ever stores a pending message twice. This node finds such a duplicate on its disk.
		sin := []string{"10.0.2.1"}
		ok(t, w.Nodes["sin-1"].Node.KeepTwice("lobby", "again"))
		w.Kill("sin-1", 0)
		w.Net.Cut(sin, []string{"10.0.0.1", "10.0.1.1"})
		w.Start("sin-1")
		time.Sleep(time.Second)
		if err := w.Nodes["sin-1"].Node.Check(); err == nil || !strings.HasPrefix(err.Error(), `pending: pending sends to room "lobby" of demo: `) {
			t.Errorf("a message that waits twice: %v", err)
		}
		if is := ask()[2]; is.Answers {
			t.Errorf("a node that is cut off has answered: %+v", is)
		}
		w.Net.Heal()
		time.Sleep(time.Minute)
		if is := ask()[2]; !is.Answers || len(is.Problems) > 0 {
			t.Errorf("after the heal: %+v", is)
		}
		w.Kill("sin-1", 0)      // permanently
		time.Sleep(time.Minute) // until the node is known to be down
		_, err = w.Nodes["fra-1"].Node.Operate(t.Context(), "node.revoke", "1", "sin-1")
		ok(t, err)
		time.Sleep(time.Minute)
		if all := ask(); len(all) != 2 {
			t.Errorf("after sin-1 was revoked: %+v", all)
		}
		if _, err := c.Query(t.Context(), "check"); wire.Code(err) != wire.CodeForbidden {
			t.Errorf("a user is told of it: %v", err)
		}
	})
}
