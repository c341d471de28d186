package replica

import (
	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/room"
)

// ChooseSuccessor chooses who follows a user who is about to lose their role in a room. It must not block.
type ChooseSuccessor func(r room.Reader, id room.ID, user string) room.Succession

// ChooseSuccessorWith registers the function that chooses new owners. It must be called before the node runs.
func (r *Replicas) ChooseSuccessorWith(choose ChooseSuccessor) { r.successor = choose }

// nameSuccessor adds a room.Succession to a command that may leave its room without an owner. Doing that
// on the leader costs no round trip, covers queued sends, and replaces whatever another node has named.
func (r *Replicas) nameSuccessor(group uint32, command []byte) []byte {
	if !room.AppointsSuccessor(command) {
		return command
	}
	c, err := room.DecodeCommand(command)
	if err != nil { // the group refuses it
		return command
	}
	c.Succession = nil
	if r.cfg.Cluster.Supports(directory.LevelRelease08) {
		c.Succession = new(room.Succession)
		if user := c.Demotes(); user != "" && r.successor != nil {
			// After an error, the proposal fails too.
			_ = r.Read(group, func(store consensus.Reader) { *c.Succession = r.successor(store, c.ID, user) })
		}
	}
	return c.Append(nil)
}
