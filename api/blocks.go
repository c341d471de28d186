package api

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

func (service) BlockUser(ctx context.Context, r *apiv1.BlockUserRequest) (*apiv1.BlockUserResponse, error) {
	result, err := query(ctx, admin.Block, admin.BlockArgs{Other: r.Other, User: r.User})
	return &apiv1.BlockUserResponse{Changed: result.Changed}, err
}

func (service) UnblockUser(ctx context.Context, r *apiv1.UnblockUserRequest) (*apiv1.UnblockUserResponse, error) {
	result, err := query(ctx, admin.Unblock, admin.BlockArgs{Other: r.Other, User: r.User})
	return &apiv1.UnblockUserResponse{Changed: result.Changed}, err
}

func (service) ListBlocks(ctx context.Context, r *apiv1.ListBlocksRequest) (*apiv1.ListBlocksResponse, error) {
	page, err := query(ctx, admin.Blocks, admin.BlocksArgs{User: r.User, After: r.PageToken})
	if err != nil {
		return nil, err
	}
	list := new(apiv1.ListBlocksResponse)
	for _, b := range page.Blocks {
		list.Blocks = append(list.Blocks, &apiv1.BlockedUser{User: b.User, Since: timeOf(b.Since)})
		if page.More {
			list.NextPageToken = b.User
		}
	}
	return list, nil
}
