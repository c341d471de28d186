package api

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

func clusterSecret(s admin.SecretInfo) *apiv1.ClusterSecret {
	secret := &apiv1.ClusterSecret{Current: s.Current, Rotating: s.Rotating, WaitingFor: s.Waiting, Offline: s.Offline}
	if s.GraceEnd > 0 {
		secret.GraceEnd = timestamppb.New(time.UnixMilli(s.GraceEnd))
	}
	return secret
}

func (service) GetClusterSecret(ctx context.Context, _ *apiv1.GetClusterSecretRequest) (*apiv1.ClusterSecret, error) {
	return convert(ctx, admin.ClusterSecret, admin.NoArgs{}, clusterSecret)
}

func (service) RotateClusterSecret(ctx context.Context, r *apiv1.RotateClusterSecretRequest) (*apiv1.ClusterSecret, error) {
	return convert(ctx, admin.RotateClusterSecret, admin.RotateSecretArgs{GraceSeconds: int64(r.GraceSeconds)}, clusterSecret)
}
