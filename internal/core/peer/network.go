package peer

import (
	"context"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/mesh"
)

// A Network is the part of [mesh.Mesh] that Peers uses.
//
// No field or method of Peers may name mesh.Mesh or mesh.Stream. Otherwise every package that
// reaches Peers compiles the generic types in quic-go and memberlist again.
type Network interface {
	Open(ctx context.Context, node string, kind byte) (consensus.Stream, error)
	Handle(kind byte, h StreamHandler)
	View() *mesh.View
	Reach(node string) bool
	Uplink() (hub string, traffic []mesh.UplinkUsage)
	StalledAtHub(node string) (stalled, ok bool)
	PacketsFrom(node string) uint64
	LeastRTT(node string) time.Duration
}

// A StreamHandler serves a stream that another node has opened.
type StreamHandler func(ctx context.Context, node string, s consensus.Stream)

// NetworkOf returns m as a Network.
func NetworkOf(m *mesh.Mesh) Network { return meshNetwork{m} }

type meshNetwork struct{ *mesh.Mesh }

func (m meshNetwork) Open(ctx context.Context, node string, kind byte) (consensus.Stream, error) {
	s, err := m.Mesh.Open(ctx, node, kind)
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (m meshNetwork) Handle(kind byte, h StreamHandler) {
	m.Mesh.Handle(kind, func(ctx context.Context, node string, s *mesh.Stream) { h(ctx, node, s) })
}
