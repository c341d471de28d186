package api

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

func (service) ListAppDeletions(ctx context.Context, r *apiv1.ListAppDeletionsRequest) (*apiv1.ListAppDeletionsResponse, error) {
	all, err := query(ctx, admin.AppDeletions, admin.AppDeletionsArgs{App: r.App})
	if err != nil {
		return nil, err
	}
	list := &apiv1.ListAppDeletionsResponse{}
	for _, d := range all {
		deletion := &apiv1.AppDeletion{App: d.App, Id: d.ID, NameFree: d.NameFree, Purged: d.Purged}
		for _, left := range d.Remains {
			deletion.Remains = append(deletion.Remains, &apiv1.AppRemains{What: left.What, Node: left.Node, Group: left.Group})
		}
		list.Deletions = append(list.Deletions, deletion)
	}
	return list, nil
}
