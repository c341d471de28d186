package api

import (
	"context"

	"github.com/skip2/go-qrcode"

	"github.com/starling-im/starling/api/admin"
	apiv1 "github.com/starling-im/starling/api/v1"
)

// qrModulePixels is the width of one square of a QR code.
const qrModulePixels = 4

func (service) CreateInvitation(ctx context.Context, r *apiv1.CreateInvitationRequest) (*apiv1.Invitation, error) {
	i, err := query(ctx, admin.CreateInvitation, admin.CreateInvitationArgs{User: r.User, Origin: r.Origin, ValidS: r.ValidSeconds, Home: r.Home, Name: r.DisplayName})
	if err != nil {
		return nil, err
	}
	image, err := qrcode.Encode(i.URL, qrcode.Medium, -qrModulePixels)
	return &apiv1.Invitation{Id: i.ID, Url: i.URL, QrCode: image, Expires: timeOf(i.Expires)}, err
}

func (service) ListSignIns(ctx context.Context, r *apiv1.ListSignInsRequest) (*apiv1.ListSignInsResponse, error) {
	found, err := query(ctx, admin.SignIns, admin.SignInsArgs{User: r.User})
	response := new(apiv1.ListSignInsResponse)
	for _, s := range found {
		response.SignIns = append(response.SignIns, &apiv1.SignIn{Id: s.ID, Device: s.Device, Created: timeOf(s.Created), LastUsed: timeOf(s.LastUsed), Expires: timeOf(s.Expires)})
	}
	return response, err
}

func (service) EndSignIn(ctx context.Context, r *apiv1.EndSignInRequest) (*apiv1.EndSignInResponse, error) {
	ended, err := query(ctx, admin.EndSignIn, admin.EndSignInArgs{ID: r.Id, User: r.User})
	return &apiv1.EndSignInResponse{Ended: ended}, err
}
