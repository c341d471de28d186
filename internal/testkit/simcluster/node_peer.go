package simcluster

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// These methods of TestNode act as the node does towards other nodes.

// AskPeer sends a request over the link to a node, or over the bulk session.
func (n *TestNode) AskPeer(ctx context.Context, node string, f *wire.Frame, bulk bool) (*wire.Frame, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if bulk {
		return n.Parts.Peers.AskBulk(ctx, node, f)
	}
	return n.Parts.Peers.Ask(ctx, node, f)
}

// Request returns a valid request for an operation; see Query.Registry.Request.
func (n *TestNode) Request(name string, fill func(args any)) (*wire.Query, error) {
	return n.Parts.Registry.Request(name, fill)
}

// OpenStream opens a stream to a node.
func (n *TestNode) OpenStream(ctx context.Context, node string, kind byte) (*mesh.Stream, error) {
	return n.Parts.Mesh.Open(ctx, node, kind)
}

// Commit sends a command to its room.
func (n *TestNode) Commit(ctx context.Context, c room.Command) error {
	_, err := n.Parts.Router.SendWait(ctx, c)
	return err
}

// LinkedTo reports whether another node is up and linked to this one.
func (n *TestNode) LinkedTo(node string) bool { return n.Parts.Cluster.Reachable(node) }

// CommitIn proposes a command in a group, wherever its room belongs.
func (n *TestNode) CommitIn(ctx context.Context, group uint32, c room.Command) error {
	_, err := n.Parts.Router.ProposeWait(ctx, group, c)
	return err
}

// AddLearner adds a replica to a group that the node leads, without the rules of placement.
func (n *TestNode) AddLearner(ctx context.Context, group uint32, node string) error {
	return n.Parts.Replicas.Host().AddLearner(ctx, group, node, 0)
}

// RaftStates describes the node's role in some groups.
func (n *TestNode) RaftStates(groups ...uint32) map[uint32]string {
	states := map[uint32]string{}
	for _, s := range n.Parts.Replicas.Host().Status() {
		if slices.Contains(groups, s.ID) {
			states[s.ID] = fmt.Sprintf("%s of %d replicas, term %d, epoch %d, doubt %q", s.State, len(s.Replicas), s.Term, s.Epoch, s.Doubt)
		}
	}
	return states
}

// Redirects reports whether the local replica of a group has a redirect for a room.
func (n *TestNode) Redirects(group uint32, id room.ID) (found bool) {
	_ = n.Parts.Replicas.Host().Read(group, func(r consensus.Reader) { _, found = room.Moved(r, id) })
	return found
}

// Leads reports whether the node leads a group.
func (n *TestNode) Leads(group uint32) bool { return n.Parts.Replicas.Host().Leader(group) == n.id }
