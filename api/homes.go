package api

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

func userHomeOf(h admin.UserHome) *apiv1.UserHome {
	return &apiv1.UserHome{User: h.User, Home: h.Home, Ready: h.Ready}
}

func (service) GetUserHome(ctx context.Context, r *apiv1.GetUserHomeRequest) (*apiv1.UserHome, error) {
	home, err := query(ctx, admin.ShowUserHome, admin.ShowUserHomeArgs{User: r.User})
	return userHomeOf(home), err
}

func (service) SetUserHomes(ctx context.Context, r *apiv1.SetUserHomesRequest) (*apiv1.SetUserHomesResponse, error) {
	homes, err := query(ctx, admin.SetUserHomes, admin.SetUserHomesArgs{Users: r.Users, Home: r.Home})
	response := new(apiv1.SetUserHomesResponse)
	for _, h := range homes {
		response.Homes = append(response.Homes, userHomeOf(h))
	}
	return response, err
}
