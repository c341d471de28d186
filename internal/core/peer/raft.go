package peer

import (
	"context"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/mesh"
)

// RaftHost is the part of [consensus.Host] that serves other nodes' streams.
type RaftHost interface {
	Serve(node string, s consensus.Stream) error
	ServeSnapshot(node string, s consensus.Stream) error
	Hurry(group uint32)
}

// raftHandler returns a handler that passes a stream to the consensus host.
func (p *Peers) raftHandler(serve func(RaftHost, string, consensus.Stream) error) StreamHandler {
	return func(_ context.Context, node string, s consensus.Stream) {
		defer s.Close()
		if err := serve(p.cfg.Host(), node, p.watched(node, s)); err != nil {
			p.cfg.Log.Debug("raft stream ended", "peer", node, "err", err)
		}
	}
}

// DialRaft opens a stream to a node for Raft messages or for a snapshot.
func (p *Peers) DialRaft(ctx context.Context, node string, snapshot bool) (consensus.Stream, error) {
	kind := mesh.StreamRaft
	if snapshot {
		kind = mesh.StreamSnapshot
	}
	s, err := p.mesh.Open(ctx, node, kind)
	if err != nil {
		return nil, err
	}
	return p.watched(node, s), nil
}
