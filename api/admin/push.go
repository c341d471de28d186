package admin

// The push providers of a device.
const (
	PushWebPush     = "webpush"     // a browser
	PushUnifiedPush = "unifiedpush" // an app with a UnifiedPush distributor; it uses the Web Push settings
	PushAPNs        = "apns"
	PushFCM         = "fcm"
	PushOther       = "other" // nodes only store the address, and the app's backend sends
)

// The privacy levels say what a notification reveals.
const (
	PushPrivacyText   = "text"   // the title, the sender and the text
	PushPrivacySender = "sender" // the title and the sender
	PushPrivacyNone   = "none"   // only that there is a message
	// PushPrivacyDefault is none for encrypted apps and for rooms bound to regions, and otherwise text.
	PushPrivacyDefault = "default"
)

// The outcomes of a test notification.
const (
	PushSent     = "sent"     // the provider accepted it
	PushGone     = "gone"     // the address is no longer valid
	PushRejected = "rejected" // repeating it would not help
	PushRetry    = "retry"    // a temporary failure
	PushSkipped  = "skipped"  // the device's provider is other
)

// PushConfigArgs are the arguments of PushConfig.
type PushConfigArgs struct {
	App string `arg:"app"`
}

// PushConfigInfo describes an app's push settings. It has no secrets.
type PushConfigInfo struct {
	App string `json:"app"`
	// Enabled means that ConfigurePush has been called, so that devices can register.
	Enabled bool         `json:"enabled"`
	Privacy string       `json:"privacy"`
	WebPush *WebPushInfo `json:"webpush,omitempty"`
	APNs    *APNsInfo    `json:"apns,omitempty"`
	FCM     *FCMInfo     `json:"fcm,omitempty"`
	// SharedDevices is as in PushChange.
	SharedDevices bool `json:"shared_devices,omitzero"`
}

// WebPushInfo describes the settings for Web Push and UnifiedPush.
type WebPushInfo struct {
	Subject   string `json:"subject"`
	PublicKey string `json:"public_key"`
}

// APNsInfo describes the settings for the Apple Push Notification service.
type APNsInfo struct {
	TeamID string `json:"team_id"`
	KeyID  string `json:"key_id"`
	Topic  string `json:"topic"`
	URL    string `json:"url,omitempty"`
	// OtherTopics is as in APNsSetup.
	OtherTopics *[]string `json:"other_topics,omitempty"`
}

// Topics returns the default topic, followed by the others.
func (i APNsInfo) Topics() []string {
	if i.OtherTopics == nil {
		return []string{i.Topic}
	}
	return append([]string{i.Topic}, *i.OtherTopics...)
}

// FCMInfo describes the settings for Firebase Cloud Messaging.
type FCMInfo struct {
	ProjectID   string `json:"project_id"`
	ClientEmail string `json:"client_email"`
	URL         string `json:"url,omitempty"`
}

// ConfigurePushArgs are the arguments of ConfigurePush.
type ConfigurePushArgs struct {
	App    string     `arg:"app"`
	Change PushChange `arg:"json"`
}

// PushChange changes an app's push settings. What it leaves out stays as it is.
type PushChange struct {
	Privacy string `json:"privacy,omitempty"`
	// Each of these replaces all settings of its provider.
	WebPush *WebPushSetup `json:"webpush,omitempty"`
	APNs    *APNsSetup    `json:"apns,omitempty"`
	FCM     *FCMSetup     `json:"fcm,omitempty"`
	// Remove lists providers to turn off: webpush, apns or fcm. Their devices stay registered.
	Remove []string `json:"remove,omitempty"`
	// SharedDevices makes PushRegistration.Shared the default. Turning it on needs feature level 8.
	SharedDevices *bool `json:"shared_devices,omitempty"`
}

// WebPushSetup turns on Web Push and UnifiedPush. The cluster generates the app's VAPID
// key once and keeps it, because subscriptions are bound to it.
type WebPushSetup struct {
	// Subject tells push services whom to contact: a mailto: address or an https: URL.
	Subject string `json:"subject"`
	// PrivateKey, in base64url or PEM, replaces the app's VAPID key. Subscriptions of another key stop working.
	PrivateKey string `json:"private_key,omitempty"`
}

// APNsSetup turns on APNs.
type APNsSetup struct {
	Key    string `json:"key"` // the text of the .p8 file
	KeyID  string `json:"key_id"`
	TeamID string `json:"team_id"`
	Topic  string `json:"topic"`         // the app's bundle ID
	URL    string `json:"url,omitempty"` // replaces Apple's servers, in both environments
	// OtherTopics are further bundle IDs of the team that a device may name. The pointer keeps the type comparable.
	OtherTopics *[]string `json:"other_topics,omitempty"`
}

// FCMSetup turns on FCM.
type FCMSetup struct {
	ServiceAccount string `json:"service_account"` // the text of its JSON key file
	URL            string `json:"url,omitempty"`   // replaces https://fcm.googleapis.com
}

// PushKeyInfo is the result of PushKey.
type PushKeyInfo struct {
	// Key is the app's public VAPID key in base64url, which browsers take as
	// applicationServerKey. It is empty if Web Push is off.
	Key string `json:"key"`
	// Providers are those with which a device can register. It is never null.
	Providers []string `json:"providers"`
}

// PushRegistration says how to reach a device.
type PushRegistration struct {
	Provider string `json:"provider"`
	// Address is the endpoint URL (webpush, unifiedpush), the device token in hex (apns),
	// the registration token or installation ID (fcm), or any text (other).
	Address string `json:"address"`
	// P256dh and Auth are the keys of a Web Push or UnifiedPush subscription, in base64url.
	P256dh string `json:"p256dh,omitempty"`
	Auth   string `json:"auth,omitempty"`
	// Environment is production (the default) or sandbox, for apns.
	Environment string `json:"environment,omitempty"`
	// FID means that an fcm Address is a Firebase installation ID.
	FID bool `json:"fid,omitzero"`
	// Exclusive removes the devices with this address from the app's other users. From feature level 8, that is
	// the default for a new or changed registration.
	Exclusive bool `json:"exclusive,omitzero"`
	// Shared leaves the address with other users, for an app in which several can be signed in at once.
	Shared bool `json:"shared,omitzero"`
	// ThreadBadge counts unread thread replies in the badge. Set it if the app can mark threads as read.
	ThreadBadge bool `json:"thread_badge,omitzero"`
	// Topic is the bundle ID of an apns device. It defaults to APNsSetup.Topic.
	Topic string `json:"topic,omitempty"`
}

// RegisterPushArgs are the arguments of RegisterPush.
type RegisterPushArgs struct {
	// Device is a name that the client chooses and keeps, usually the device of its Hello.
	Device       string
	Registration PushRegistration `arg:"json"`
	User         string           `arg:"optional"` // "" = the caller; a backend may name any user
}

// UnregisterPushArgs are the arguments of UnregisterPush.
type UnregisterPushArgs struct {
	Device string
	User   string `arg:"optional"` // "" = the caller; a backend may name any user
}

// PushRemoved is the result of UnregisterPush.
type PushRemoved struct {
	Removed bool `json:"removed"` // false if the device was not registered
}

// PushDevicesArgs are the arguments of PushDevices.
type PushDevicesArgs struct {
	User string `arg:"optional"` // "" = the caller; a backend may name any user
}

// PushDevice describes a registered device.
type PushDevice struct {
	Device   string `json:"device"`
	Provider string `json:"provider"`
	// Host is the push server of a webpush or unifiedpush device.
	Host        string `json:"host,omitempty"`
	Environment string `json:"environment,omitempty"`
	// Address is shown only for the provider other, to which the app's backend sends.
	Address      string `json:"address,omitempty"`
	RegisteredMs int64  `json:"registered_ms"`
	// Incomplete means that an exclusive registration has not reached all users yet. The node keeps
	// trying until it has.
	Incomplete bool `json:"incomplete,omitzero"`
	// ThreadBadge means that the badge counts unread thread replies.
	ThreadBadge bool `json:"thread_badge,omitzero"`
	// Topic is the bundle ID that an apns device has named.
	Topic string `json:"topic,omitempty"`
	// KeyKnown means that the device records the key that registered it, and ends if that key is marked as leaked.
	KeyKnown bool `json:"key_known,omitzero"`
}

// PushDeviceList is the result of PushDevices.
type PushDeviceList struct {
	Devices []PushDevice `json:"devices"` // sorted by name; never null
	// ReportsKeys means that the node sets PushDevice.KeyKnown. Releases up to 0.5.0 do not.
	ReportsKeys bool `json:"reports_keys,omitzero"`
	// Gone has the browsers whose subscription has ended. They get no notifications, but can still
	// register a new subscription without a token, until they are unregistered.
	Gone []PushDevice `json:"gone,omitempty"`
}

// TestPushArgs are the arguments of TestPush.
type TestPushArgs struct {
	User   string
	Device string `arg:"optional"` // "" = all devices
}

// PushOutcome is what became of a test notification to one device.
type PushOutcome struct {
	Device   string `json:"device"`
	Provider string `json:"provider"`
	Outcome  string `json:"outcome"`          // PushSent, PushGone, PushRejected, PushRetry or PushSkipped
	Reason   string `json:"reason,omitempty"` // the provider's answer, or why there was none
	Ms       int64  `json:"ms"`
}

// PushTest is the result of TestPush.
type PushTest struct {
	Node    string        `json:"node"`    // the node that sent
	Results []PushOutcome `json:"results"` // sorted by device; empty if the user has none
}

// PushResultsArgs are the arguments of PushResults.
type PushResultsArgs struct {
	User string
}

// PushResult is the result of one request to a provider.
type PushResult struct {
	TimeMs   int64  `json:"time_ms"`
	Device   string `json:"device"`
	Provider string `json:"provider"`
	Outcome  string `json:"outcome"`          // PushSent, PushGone, PushRejected or PushRetry
	Reason   string `json:"reason,omitempty"` // the provider's answer, or why there was none
	Kind     string `json:"kind"`             // alert, clear or test
}

// PushPreferences say when a user is notified. In a change, what is left out stays as it is.
type PushPreferences struct {
	// Level applies to conversations without their own: all, mentions (also direct messages and
	// invitations) or none.
	Level string `json:"level,omitempty"`
	// QuietHours is nil if there are none. In a change, a pointer to the zero value removes them.
	QuietHours *QuietHours `json:"quiet_hours,omitempty"`
	// Email is EmailOn or EmailOff, for mails about unread mentions and direct messages. In a result, it is
	// empty unless the app has email and the user a verified address.
	Email string `json:"email,omitempty"`
}

// The values of PushPreferences.Email.
const (
	EmailOn  = "on"
	EmailOff = "off"
)

// QuietHours is a daily period without notifications. It may span midnight.
type QuietHours struct {
	Start    string `json:"start"`     // a local time such as 22:00
	End      string `json:"end"`       // when notifications resume
	TimeZone string `json:"time_zone"` // an IANA name such as Europe/Berlin
}

// GetPushPreferencesArgs are the arguments of GetPushPreferences.
type GetPushPreferencesArgs struct {
	User string `arg:"optional"` // "" = the caller; a backend may name any user
}

// SetPushPreferencesArgs are the arguments of SetPushPreferences.
type SetPushPreferencesArgs struct {
	Change PushPreferences `arg:"json"`
	User   string          `arg:"optional"` // "" = the caller; a backend may name any user
}

var (
	// PushConfig describes an app's push settings.
	PushConfig = Define[PushConfigArgs, PushConfigInfo](Spec{Name: "push.config", Permission: AppRead})
	// ConfigurePush changes an app's push settings; the first call enables push, even if it changes
	// nothing else. It also needs the read scope, and returns once all reachable nodes have the change.
	ConfigurePush = Define[ConfigurePushArgs, PushConfigInfo](Spec{Name: "push.configure", Permission: AppManage, Audit: AuditFirstArg, Throttled: true})
	// PushKey returns what a client of the caller's app needs to subscribe.
	PushKey = Define[NoArgs, PushKeyInfo](Spec{Name: "push.key", Permission: RoomRead})
	// RegisterPush adds or replaces a device. It also needs the read scope, because the device receives messages.
	RegisterPush = Define[RegisterPushArgs, PushDevice](Spec{Name: "push.register", Permission: RoomSend})
	// UnregisterPush removes a device if it is registered.
	UnregisterPush = Define[UnregisterPushArgs, PushRemoved](Spec{Name: "push.unregister", Permission: RoomSend})
	// PushDevices lists a user's devices.
	PushDevices = Define[PushDevicesArgs, PushDeviceList](Spec{Name: "push.devices", Permission: RoomRead})
	// GetPushPreferences returns a user's default notification level and quiet hours.
	GetPushPreferences = Define[GetPushPreferencesArgs, PushPreferences](Spec{Name: "push.preferences", Permission: RoomRead})
	// SetPushPreferences changes them, and returns the result. It also needs the read scope.
	SetPushPreferences = Define[SetPushPreferencesArgs, PushPreferences](Spec{Name: "push.preferences.set", Permission: RoomSend})
	// PushResults lists a user's recent results from the memory of all reachable nodes, newest first.
	PushResults = Define[PushResultsArgs, []PushResult](Spec{Name: "push.results", Permission: ServerManage, Audit: AuditLeadingArgs})
	// TestPush sends one notification to each of a user's devices, without retries. It waits
	// at most 5 seconds for the providers.
	TestPush = Define[TestPushArgs, PushTest](Spec{Name: "push.test", Permission: ServerManage, Audit: AuditLeadingArgs})
)
