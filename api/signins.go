package api

import (
	"context"

	"github.com/skip2/go-qrcode"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

// qrModulePixels is the width of one square of a QR code.
const qrModulePixels = 4

// maxSignInStates limits the users in one call of GetSignInStates.
const maxSignInStates = 100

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

// GetSignInStates does not retry, so that one unreachable inbox does not delay the others.
func (service) GetSignInStates(ctx context.Context, r *apiv1.GetSignInStatesRequest) (*apiv1.GetSignInStatesResponse, error) {
	if err := atMost(maxSignInStates, len(r.Users), "users"); err != nil {
		return nil, err
	}
	requests := make([]*wire.Frame, len(r.Users))
	for i, user := range r.Users {
		requests[i] = &wire.Frame{Body: &wire.Frame_Query{Query: admin.SignIns.Query(admin.SignInsArgs{User: user})}}
	}
	answers, errs := ctx.Value(callKey{}).(*call).AskAll(ctx, requests)
	response := new(apiv1.GetSignInStatesResponse)
	for i, user := range r.Users {
		if err := errs[i]; err != nil {
			if e := wire.AsError(err); !e.Retryable && e.Code != wire.CodeUnavailable {
				return nil, err
			}
			response.States = append(response.States, &apiv1.SignInState{User: user, Unavailable: true})
			continue
		}
		signIns, err := admin.SignIns.Decode(answers[i].GetAnswer().GetJson())
		if err != nil {
			return nil, err
		}
		response.States = append(response.States, signInState(user, signIns))
	}
	return response, nil
}

func signInState(user string, signIns []admin.SignIn) *apiv1.SignInState {
	var devices uint32
	var lastUsed, invitedUntil int64
	for _, s := range signIns {
		if s.LastUsed == 0 {
			invitedUntil = max(invitedUntil, s.Expires)
			continue
		}
		devices++
		lastUsed = max(lastUsed, s.LastUsed)
	}
	return &apiv1.SignInState{User: user, Devices: devices, LastUsed: timeOf(lastUsed), InvitedUntil: timeOf(invitedUntil)}
}
