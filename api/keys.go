package api

import (
	"context"
	"crypto/rand"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

// keysOf asks something whose answer is keys of an app.
func keysOf[A any](ctx context.Context, op admin.Op[A, []admin.KeyInfo], args A) (keys []*apiv1.Key, err error) {
	infos, err := query(ctx, op, args)
	if err != nil {
		return nil, err
	}
	for _, k := range infos {
		keys = append(keys, &apiv1.Key{KeyId: k.ID, Scopes: k.Scopes, Secret: k.Secret})
	}
	return keys, nil
}

func (service) CreateKey(ctx context.Context, r *apiv1.CreateKeyRequest) (*apiv1.Key, error) {
	keys, err := keysOf(ctx, admin.PutAppKey, admin.PutAppKeyArgs{ID: rand.Text(), App: r.App, Key: r.KeyId, Scopes: r.Scopes})
	if err != nil {
		return nil, err
	}
	return keys[0], nil
}

func (service) ListKeys(ctx context.Context, r *apiv1.ListKeysRequest) (*apiv1.ListKeysResponse, error) {
	keys, err := keysOf(ctx, admin.AppKeys, admin.AppArgs{App: r.App})
	return &apiv1.ListKeysResponse{Keys: keys}, err
}

func (service) DeleteKey(ctx context.Context, r *apiv1.DeleteKeyRequest) (*apiv1.ListKeysResponse, error) {
	keys, err := keysOf(ctx, admin.DeleteAppKey, admin.DeleteAppKeyArgs{ID: rand.Text(), App: r.App, Key: r.KeyId, Leaked: r.Leaked})
	return &apiv1.ListKeysResponse{Keys: keys}, err
}

func (service) CreateAppToken(ctx context.Context, r *apiv1.CreateAppTokenRequest) (*apiv1.AppToken, error) {
	is, err := query(ctx, admin.AppToken, admin.AppTokenArgs{App: r.App})
	return &apiv1.AppToken{Token: is.Token, Expires: timeOf(is.Expires)}, err
}
