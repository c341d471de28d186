package client

import (
	"cmp"
	"context"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/room"
)

type (
	// PushRegistration says how to reach a device through Web Push, UnifiedPush, APNs or FCM.
	PushRegistration = admin.PushRegistration
	// PushDevice describes a registered device.
	PushDevice = admin.PushDevice
	// PushKey has the app's public VAPID key, and the providers that it has set up.
	PushKey = admin.PushKeyInfo
	// PushPreferences has a user's default notification level and quiet hours.
	PushPreferences = admin.PushPreferences
	// QuietHours is a daily period without notifications.
	QuietHours = admin.QuietHours
)

// The notification levels of PushPreferences.Level and Conversation.Notify.
const (
	NotifyAll      = room.NotifyAll
	NotifyMentions = room.NotifyMentions // also invitations and, as the default, direct messages
	NotifyNone     = room.NotifyNone
)

// PushKey returns the app's public VAPID key and its push providers, which a device needs to
// subscribe with its push service.
func (c *Client) PushKey(ctx context.Context) (PushKey, error) {
	return admin.PushKey.Call(ctx, c, admin.NoArgs{})
}

// RegisterPush makes nodes send the user's notifications to a device. device is its name, and
// defaults to Config.Device. Registering the name again replaces the address, so call it
// at each start of the app. Other users lose the address, so set Shared if several can be signed in
// at once. A backend registers for a user with admin.RegisterPush.
func (c *Client) RegisterPush(ctx context.Context, device string, r PushRegistration) (PushDevice, error) {
	return admin.RegisterPush.Call(ctx, c, admin.RegisterPushArgs{Device: cmp.Or(device, c.cfg.Device), Registration: r})
}

// UnregisterPush stops notifications to a device, by default Config.Device, and reports whether
// it was registered. Call it before the user signs out.
func (c *Client) UnregisterPush(ctx context.Context, device string) (bool, error) {
	result, err := admin.UnregisterPush.Call(ctx, c, admin.UnregisterPushArgs{Device: cmp.Or(device, c.cfg.Device)})
	return result.Removed, err
}

// PushDevices returns the user's registered devices, sorted by name.
func (c *Client) PushDevices(ctx context.Context) ([]PushDevice, error) {
	list, err := admin.PushDevices.Call(ctx, c, admin.PushDevicesArgs{})
	return list.Devices, err
}

// PushPreferences returns the user's default notification level and quiet hours.
func (c *Client) PushPreferences(ctx context.Context) (PushPreferences, error) {
	return admin.GetPushPreferences.Call(ctx, c, admin.GetPushPreferencesArgs{})
}

// SetPushPreferences changes the fields that are set, for all of the user's devices, and returns
// the result. [Marking] with MarkNotify sets the level of one conversation.
func (c *Client) SetPushPreferences(ctx context.Context, change PushPreferences) (PushPreferences, error) {
	return admin.SetPushPreferences.Call(ctx, c, admin.SetPushPreferencesArgs{Change: change})
}
