package api

import (
	"cmp"
	"context"
	"crypto/rand"
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/feature/usage/usagereport"
	"github.com/starling-im/starling/internal/gateway/apiv1"
	"github.com/starling-im/starling/wire"
)

var errWhichApp = wire.Errorf(wire.CodeBadRequest, "app is required with an operator token")

// appSet asks something whose answer is what an app has set.
func appSet[A any](ctx context.Context, op admin.Op[A, []admin.AppInfo], args A) (*apiv1.App, error) {
	infos, err := query(ctx, op, args)
	if err != nil {
		return nil, err
	}
	if len(infos) != 1 {
		return nil, errWhichApp
	}
	i := infos[0]
	guestSearch := cmp.Or(i.GuestSearch, directory.GuestSearchAll) // earlier releases name none
	userSearch := cmp.Or(i.UserSearch, admin.UserSearchAuto)
	return &apiv1.App{
		App: i.App, Open: i.Open, Homes: i.Homes, Quota: &apiv1.Quota{Connections: i.Quota.Connections, Sends: i.Quota.Sends, Egress: i.Quota.Egress, Stored: i.Quota.Stored, Files: i.Quota.Files, FileSize: i.Quota.FileSize, Tokens: i.Quota.Tokens,
			FunctionCalls: i.Quota.FunctionCalls, FunctionSteps: i.Quota.FunctionSteps, FunctionMemory: i.Quota.FunctionMemory,
			UserStreams: i.Quota.UserStreams, UserUploadBytes: i.Quota.UserUploadBytes, UserTokens: i.Quota.UserTokens,
			UserFunctionSeconds: i.Quota.UserFunctionSeconds, UserSearches: i.Quota.UserSearches, UserInvitations: i.Quota.UserInvitations,
			CallBytes: i.Quota.CallBytes, UserCallBytes: i.Quota.UserCallBytes,
			UserStoragePercent: i.Quota.UserStoragePercent, GuestConnectionsPercent: i.Quota.GuestConnectionsPercent},
		Settings: &apiv1.AppSettings{EditS: &i.EditS, RecallS: &i.RecallS, KeepS: &i.KeepS, KeepMessages: &i.KeepMessages, Guests: &i.Guests, Devices: &i.Devices, Sealed: &i.Sealed, Origins: &i.Origins, ReservedRooms: &i.ReservedRooms, ChatPage: &i.ChatPage, StreamUnchecked: &i.StreamUnchecked,
			UserSearch: &userSearch, LockProfiles: &i.LockProfiles, IgnoreProfileClaims: &i.IgnoreProfileClaims, LinkPreviews: &i.LinkPreviews, Calls: &i.Calls, TurnUrls: &i.TURNURLs,
			Locality: &i.Locality, DefaultRooms: &i.DefaultRooms, UserInvites: &i.UserInvites, E2Ee: &i.E2EE,
			GuestSearch: &guestSearch, NoEarlyDelivery: &i.NoEarlyDelivery},
	}, nil
}

func (service) GetApp(ctx context.Context, r *apiv1.GetAppRequest) (*apiv1.App, error) {
	return appSet(ctx, admin.ShowApps, admin.ShowAppsArgs{App: r.App})
}

func (service) UpdateApp(ctx context.Context, r *apiv1.UpdateAppRequest) (*apiv1.App, error) {
	if r.Settings == nil && r.Quota == nil && r.TurnSecret == nil {
		return nil, wire.Errorf(wire.CodeBadRequest, "settings or quota is required")
	}
	args := admin.SetAppArgs{ID: rand.Text(), App: r.App}
	r.Settings.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		value := v.String()
		if f.Kind() == protoreflect.BoolKind {
			value = map[bool]string{true: "yes", false: "no"}[v.Bool()]
		}
		args.Settings = append(args.Settings, strings.TrimSuffix(string(f.Name()), "_s")+"="+value)
		return true
	})
	if r.TurnSecret != nil {
		args.Settings = append(args.Settings, "turn_secret="+*r.TurnSecret)
	}
	if r.Quota != nil {
		for fields, i := r.Quota.ProtoReflect().Descriptor().Fields(), 0; i < fields.Len(); i++ {
			args.Settings = append(args.Settings, fmt.Sprintf("%s=%d", fields.Get(i).Name(), r.Quota.ProtoReflect().Get(fields.Get(i)).Uint()))
		}
	}
	return appSet(ctx, admin.SetApp, args)
}

func (service) GetUsage(ctx context.Context, r *apiv1.GetUsageRequest) (*apiv1.Usage, error) {
	infos, err := query(ctx, usagereport.Op, usagePeriod(r.App, r.Since, r.Until))
	if err != nil || len(infos) == 0 {
		return new(apiv1.Usage), err
	}
	if len(infos) > 1 {
		return nil, errWhichApp
	}
	i := infos[0]
	return &apiv1.Usage{
		Messages: i.Messages, Deliveries: i.Deliveries, BytesOut: i.BytesOut, PeakConnections: i.PeakConnections, ConnectionS: uint64(i.ConnectionHours * 3600),
		ApiCalls: i.APICalls, HookCalls: i.HookCalls, StoredEvents: i.StoredEvents, StoredBytes: i.StoredBytes, FileBytes: i.FileBytes,
		InputTokens: i.InputTokens, OutputTokens: i.OutputTokens, FunctionCalls: i.FunctionCalls, FunctionSteps: i.FunctionSteps, FunctionMibMs: i.FunctionMiBMs,
		CallBytes: i.CallBytes, UnreachableNodes: uint32(i.UnreachableNodes),
		OtherEvents: i.OtherEvents, StoredUnknown: i.StoredUnknown, FilesUnknown: i.FilesUnknown,
	}, nil
}
