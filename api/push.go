package api

import (
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/gateway/apiv1"
)

func (service) GetPushConfig(ctx context.Context, r *apiv1.GetPushConfigRequest) (*apiv1.PushConfig, error) {
	info, err := query(ctx, admin.PushConfig, admin.PushConfigArgs{App: r.App})
	return pushConfigMessage(info), err
}

func (service) ConfigurePush(ctx context.Context, r *apiv1.ConfigurePushRequest) (*apiv1.PushConfig, error) {
	change := admin.PushChange{Privacy: r.Privacy, Remove: r.Remove, SharedDevices: r.SharedDevices}
	if m := r.Webpush; m != nil {
		change.WebPush = &admin.WebPushSetup{Subject: m.Subject, PrivateKey: m.PrivateKey}
	}
	if m := r.Apns; m != nil {
		change.APNs = &admin.APNsSetup{Key: m.Key, KeyID: m.KeyId, TeamID: m.TeamId, Topic: m.Topic, URL: m.Url}
		if len(m.OtherTopics) > 0 {
			change.APNs.OtherTopics = &m.OtherTopics
		}
	}
	if m := r.Fcm; m != nil {
		change.FCM = &admin.FCMSetup{ServiceAccount: m.ServiceAccount, URL: m.Url}
	}
	info, err := query(ctx, admin.ConfigurePush, admin.ConfigurePushArgs{App: r.App, Change: change})
	return pushConfigMessage(info), err
}

func pushConfigMessage(info admin.PushConfigInfo) *apiv1.PushConfig {
	m := &apiv1.PushConfig{App: info.App, Enabled: info.Enabled, Privacy: info.Privacy, SharedDevices: info.SharedDevices}
	if p := info.WebPush; p != nil {
		m.Webpush = &apiv1.WebPushConfig{Subject: p.Subject, PublicKey: p.PublicKey}
	}
	if p := info.APNs; p != nil {
		m.Apns = &apiv1.ApnsConfig{TeamId: p.TeamID, KeyId: p.KeyID, Topic: p.Topic, OtherTopics: p.Topics()[1:], Url: p.URL}
	}
	if p := info.FCM; p != nil {
		m.Fcm = &apiv1.FcmConfig{ProjectId: p.ProjectID, ClientEmail: p.ClientEmail, Url: p.URL}
	}
	return m
}

func (service) GetPushKey(ctx context.Context, _ *apiv1.GetPushKeyRequest) (*apiv1.PushKey, error) {
	info, err := query(ctx, admin.PushKey, admin.NoArgs{})
	return &apiv1.PushKey{Key: info.Key, Providers: info.Providers}, err
}

func (service) RegisterPushDevice(ctx context.Context, r *apiv1.RegisterPushDeviceRequest) (*apiv1.PushDevice, error) {
	d, err := query(ctx, admin.RegisterPush, admin.RegisterPushArgs{User: r.User, Device: r.Device, Registration: admin.PushRegistration{
		Provider: r.Provider, Address: r.Address, P256dh: r.P256Dh, Auth: r.Auth, Environment: r.Environment, FID: r.Fid, Exclusive: r.Exclusive,
		ThreadBadge: r.ThreadBadge, Topic: r.Topic, Shared: r.Shared,
	}})
	return pushDeviceMessage(d), err
}

func (service) UnregisterPushDevice(ctx context.Context, r *apiv1.UnregisterPushDeviceRequest) (*apiv1.UnregisterPushDeviceResponse, error) {
	result, err := query(ctx, admin.UnregisterPush, admin.UnregisterPushArgs{User: r.User, Device: r.Device})
	return &apiv1.UnregisterPushDeviceResponse{Removed: result.Removed}, err
}

func (service) ListPushDevices(ctx context.Context, r *apiv1.ListPushDevicesRequest) (*apiv1.ListPushDevicesResponse, error) {
	list, err := query(ctx, admin.PushDevices, admin.PushDevicesArgs{User: r.User})
	response := new(apiv1.ListPushDevicesResponse)
	for _, d := range list.Devices {
		response.Devices = append(response.Devices, pushDeviceMessage(d))
	}
	return response, err
}

func pushDeviceMessage(d admin.PushDevice) *apiv1.PushDevice {
	return &apiv1.PushDevice{
		Device: d.Device, Provider: d.Provider, Host: d.Host, Environment: d.Environment, Address: d.Address,
		Registered: timeOf(d.RegisteredMs), Incomplete: d.Incomplete, ThreadBadge: d.ThreadBadge, Topic: d.Topic,
	}
}

func (service) TestPush(ctx context.Context, r *apiv1.TestPushRequest) (*apiv1.TestPushResponse, error) {
	test, err := query(ctx, admin.TestPush, admin.TestPushArgs{User: r.User, Device: r.Device})
	response := &apiv1.TestPushResponse{Node: test.Node}
	for _, o := range test.Results {
		response.Results = append(response.Results, &apiv1.PushOutcome{Device: o.Device, Provider: o.Provider, Outcome: o.Outcome, Reason: o.Reason, TookMs: uint32(o.Ms)})
	}
	return response, err
}

func (service) ListPushResults(ctx context.Context, r *apiv1.ListPushResultsRequest) (*apiv1.ListPushResultsResponse, error) {
	results, err := query(ctx, admin.PushResults, admin.PushResultsArgs{User: r.User})
	response := new(apiv1.ListPushResultsResponse)
	for _, o := range results {
		response.Results = append(response.Results, &apiv1.PushResult{Time: timeOf(o.TimeMs), Device: o.Device, Provider: o.Provider, Outcome: o.Outcome, Reason: o.Reason, Kind: o.Kind})
	}
	return response, err
}

func (service) GetPushPreferences(ctx context.Context, r *apiv1.GetPushPreferencesRequest) (*apiv1.PushPreferences, error) {
	p, err := query(ctx, admin.GetPushPreferences, admin.GetPushPreferencesArgs{User: r.User})
	return pushPreferencesMessage(p), err
}

func (service) SetPushPreferences(ctx context.Context, r *apiv1.SetPushPreferencesRequest) (*apiv1.PushPreferences, error) {
	change := admin.PushPreferences{Level: r.Level}
	if q := r.QuietHours; q != nil {
		change.QuietHours = &admin.QuietHours{Start: q.Start, End: q.End, TimeZone: q.TimeZone}
	}
	p, err := query(ctx, admin.SetPushPreferences, admin.SetPushPreferencesArgs{User: r.User, Change: change})
	return pushPreferencesMessage(p), err
}

func pushPreferencesMessage(p admin.PushPreferences) *apiv1.PushPreferences {
	m := &apiv1.PushPreferences{Level: p.Level}
	if q := p.QuietHours; q != nil {
		m.QuietHours = &apiv1.QuietHours{Start: q.Start, End: q.End, TimeZone: q.TimeZone}
	}
	return m
}
