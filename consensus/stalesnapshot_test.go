package consensus

import (
	"io"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"github.com/starling-im/starling/wire"
)

// A deposed leader sends a snapshot over a link that has stalled.
func TestStaleSnapshotDoesNotBlockLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, joining, "a", "b", "c")
		c.startAll(threeVoters)
		defer c.stopAll()
		leader := c.leader(1)
		r := c.host(leader).group(1).instance()
		data, link := io.Pipe()
		defer link.Close()
		head := &wire.InstallSnapshot{Term: r.CurrentTerm() - 1, SizeBytes: 1 << 20, Configuration: raft.EncodeConfiguration(r.GetConfiguration().Configuration())}
		go func() {
			reply, err := c.host(leader).receive("c", &wire.RaftMessage{Group: 1, Id: 1, Body: &wire.RaftMessage_Snapshot{Snapshot: head}}, data, nil)
			if got, _ := reply.(*raft.InstallSnapshotResponse); got == nil || got.Success || got.Term <= head.Term {
				t.Errorf("the reply is %+v, %v", reply, err)
			}
		}()
		synctest.Wait()
		c.mustPropose(leader, 1, 10, "m")
	})
}
