package pki

import (
	"context"
	"encoding/base64"
	"encoding/json"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/wire"
)

func (m *Manager) register() {
	reg := m.cfg.Registry
	query.Handle(reg, admin.JoinTokens, func(context.Context, relay.Peer, admin.NoArgs) ([]admin.TokenInfo, error) {
		return m.listTokens(), nil
	})
	query.Handle(reg, admin.CreateJoinToken, m.createToken)
	query.Handle(reg, admin.DeleteJoinToken, m.deleteToken)
	query.Handle(reg, admin.ShowNode, m.showNode)
	query.Handle(reg, admin.RevokeNode, m.revokeNode)
	query.Handle(reg, admin.GossipKeys, func(context.Context, relay.Peer, admin.NoArgs) (admin.KeysInfo, error) {
		return m.rotationState(), nil
	})
	query.Handle(reg, admin.StepGossipKeys, m.stepRotation)

	query.Handle(reg, peerop.Sign, func(_ context.Context, p relay.Peer, args peerop.SignArgs) ([]byte, error) {
		csr, err := base64.StdEncoding.DecodeString(args.CSR)
		if err != nil {
			return nil, badRequest(err)
		}
		return m.sign(p.Node, csr)
	})
	query.Handle(reg, peerop.Signs, func(_ context.Context, _ relay.Peer, args peerop.SignsArgs) (bool, error) {
		return m.authorities.get(args.Region) != nil, nil
	})
	query.Handle(reg, peerop.Enroll, func(ctx context.Context, _ relay.Peer, args peerop.EnrollArgs) (json.RawMessage, error) {
		return m.enrollAsSigner(ctx, args.Request)
	})
}

func badRequest(err error) error {
	return wire.Errorf(wire.CodeBadRequest, "%v", err)
}
