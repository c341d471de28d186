package api

import (
	"cmp"
	"context"
	"crypto/rand"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

func joinToken(i admin.TokenInfo) *apiv1.JoinToken {
	return &apiv1.JoinToken{Id: i.ID, Region: i.Region, Many: i.Many, Signer: i.Signer, Expires: timeOf(i.Expires), Node: i.Node, Token: i.Token}
}

func joinTokens[A any](ctx context.Context, op admin.Op[A, []admin.TokenInfo], args A) (*apiv1.ListJoinTokensResponse, error) {
	infos, err := query(ctx, op, args)
	if err != nil {
		return nil, err
	}
	list := new(apiv1.ListJoinTokensResponse)
	for _, i := range infos {
		list.Tokens = append(list.Tokens, joinToken(i))
	}
	return list, nil
}

func (service) ListJoinTokens(ctx context.Context, _ *apiv1.ListJoinTokensRequest) (*apiv1.ListJoinTokensResponse, error) {
	return joinTokens(ctx, admin.JoinTokens, admin.NoArgs{})
}

func (service) CreateJoinToken(ctx context.Context, r *apiv1.CreateJoinTokenRequest) (*apiv1.JoinToken, error) {
	is, err := query(ctx, admin.CreateJoinToken, admin.CreateJoinTokenArgs{
		ID: rand.Text(), Region: r.Region, Seconds: int64(cmp.Or(r.LifeS, 3600)), Signer: r.Signer, Many: r.Many,
	})
	if err != nil {
		return nil, err
	}
	return joinToken(is), nil
}

func (service) DeleteJoinToken(ctx context.Context, r *apiv1.DeleteJoinTokenRequest) (*apiv1.ListJoinTokensResponse, error) {
	return joinTokens(ctx, admin.DeleteJoinToken, admin.DeleteJoinTokenArgs{ID: rand.Text(), Token: r.Id})
}
