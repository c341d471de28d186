package api

import (
	"context"
	"encoding/base64"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

func profileOf(p admin.Profile) *apiv1.Profile {
	return &apiv1.Profile{User: p.User, Name: p.Name, Avatar: p.Avatar, Fields: p.Fields, Version: p.Version, Restricted: p.Restricted, Stale: p.Stale, Deactivated: p.Deactivated}
}

func (service) GetProfile(ctx context.Context, r *apiv1.GetProfileRequest) (*apiv1.Profile, error) {
	list, err := query(ctx, admin.Profiles, admin.ProfilesArgs{Users: []string{r.User}, Fresh: true})
	switch {
	case err != nil:
		return nil, err
	case len(list.Profiles) > 0:
		return profileOf(list.Profiles[0]), nil
	case len(list.Unknown) > 0:
		return nil, wire.Errorf(wire.CodeNotFound, "user %q has no profile and no inbox", r.User)
	}
	return nil, wire.Errorf(wire.CodeUnavailable, "the group that stores the profile of %q is not responding", r.User).After(time.Second)
}

func (service) GetProfiles(ctx context.Context, r *apiv1.GetProfilesRequest) (*apiv1.GetProfilesResponse, error) {
	all := new(apiv1.GetProfilesResponse)
	for users := r.Users; len(users) > 0; {
		list, err := query(ctx, admin.Profiles, admin.ProfilesArgs{Users: users, Fresh: r.Fresh})
		if err != nil {
			return nil, err
		}
		for _, p := range list.Profiles {
			all.Profiles = append(all.Profiles, profileOf(p))
		}
		all.Unknown, all.Unavailable = append(all.Unknown, list.Unknown...), append(all.Unavailable, list.Unavailable...)
		users = list.More
	}
	return all, nil
}

func (service) UpdateProfile(ctx context.Context, r *apiv1.UpdateProfileRequest) (*apiv1.Profile, error) {
	update := admin.ProfileUpdate{Name: r.Name, Avatar: r.Avatar, Fields: r.Fields, Clear: r.Clear}
	p, err := query(ctx, admin.SetProfile, admin.SetProfileArgs{User: r.User, Update: update})
	return profileOf(p), err
}

func (service) SetAvatar(ctx context.Context, r *apiv1.SetAvatarRequest) (*apiv1.Profile, error) {
	p, err := query(ctx, admin.SetAvatar, admin.SetAvatarArgs{User: r.User, Image: base64.StdEncoding.EncodeToString(r.Image)})
	return profileOf(p), err
}

func (service) ListUsers(ctx context.Context, r *apiv1.ListUsersRequest) (*apiv1.ListUsersResponse, error) {
	page, err := query(ctx, admin.ListUsers, admin.ListUsersArgs{Query: r.Query, Cursor: r.PageToken, Limit: r.Limit, Suspended: r.Suspended})
	list := &apiv1.ListUsersResponse{NextPageToken: page.Cursor, Incomplete: page.Incomplete}
	for _, p := range page.Users {
		list.Users = append(list.Users, profileOf(p))
	}
	return list, err
}
