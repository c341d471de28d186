package admin

import "github.com/starling-im/starling/directory"

// AppArgs name the app that an operation reads. An app's server may leave it
// empty to mean its own app.
type AppArgs struct {
	App string `arg:"app"`
}

// ShowAppsArgs are the arguments of ShowApps.
type ShowAppsArgs struct {
	App   string `arg:"optional,app"` // "" = all apps
	After string `arg:"optional"`     // the last app of the previous page
}

// SetAppArgs are the arguments of SetApp.
type SetAppArgs struct {
	ID  string
	App string `arg:"app"`
	// Settings have the form NAME=VALUE: edit, recall and keep in seconds (0 = no
	// limit), keep_messages=NUMBER, guests=yes|no, stream_unchecked=yes|no, devices=any|kind|one,
	// guest_search=named|all, reserved_rooms=PATTERN,... and origins=ORIGIN,....
	// Only operators may set sealed=yes|no, chat_page=yes|no,
	// locality=yes|no, any_region=yes|no and the quotas (see QuotaField). Settings that are not listed keep their values.
	Settings []string `arg:"max=48"`
}

// AppInfo describes an app and its settings.
type AppInfo struct {
	App   string   `json:"app"`
	Open  bool     `json:"open"`
	Homes []string `json:"homes"`
	// EditS and RecallS are how many seconds users have to edit and to delete their
	// messages; 0 = no limit.
	EditS   uint32 `json:"edit_s"`
	RecallS uint32 `json:"recall_s"`
	Guests  bool   `json:"guests"`
	// GuestSearch says which rooms a guest's search covers: only the "named" ones, or "all" open and live rooms.
	GuestSearch string `json:"guest_search,omitzero"`
	// KeepS is how many seconds messages are retained; 0 = no limit.
	KeepS uint32 `json:"keep_s"`
	// KeepMessages is how many of a room's latest messages are retained; 0 = all.
	KeepMessages uint32 `json:"keep_messages"`
	// Devices is how many of a user's devices may be connected: "any", one of each
	// "kind", or "one".
	Devices string `json:"devices"`
	// Sealed makes nodes without a content key for the app refuse its messages.
	Sealed bool `json:"sealed"`
	// Origins lists the web origins that may connect, separated by commas; "" = all.
	Origins string `json:"origins"`
	// ChatPage reports whether nodes serve the chat page for the app.
	ChatPage bool `json:"chat_page,omitzero"`
	// ReservedRooms lists the patterns of rooms that only the backend may create and delete.
	ReservedRooms string `json:"reserved_rooms,omitzero"`
	// StreamUnchecked reports whether streamed text is shown before a before_send hook has checked it.
	StreamUnchecked bool `json:"stream_unchecked,omitzero"`
	// UserSearch says who may list and search users: "users", "backend", or "" for users in a
	// team chat and the backend in any other app.
	UserSearch string `json:"user_search,omitzero"`
	// LockProfiles reports whether users are barred from changing their own profiles.
	LockProfiles bool `json:"lock_profiles,omitzero"`
	// IgnoreProfileClaims reports whether the name and picture claims of tokens are ignored.
	IgnoreProfileClaims bool `json:"ignore_profile_claims,omitzero"`
	// LinkPreviews reports whether nodes fetch previews of the links in messages.
	LinkPreviews bool `json:"link_previews,omitzero"`
	// NoEarlyDelivery reports whether readers see messages only once they are committed.
	NoEarlyDelivery bool `json:"no_early_delivery,omitzero"`
	// E2EE reports whether users can create end-to-end encrypted rooms.
	E2EE bool `json:"e2ee,omitzero"`
	// Calls reports whether users can call each other, and TURNURLs names an external relay for that.
	Calls    bool   `json:"calls,omitzero"`
	TURNURLs string `json:"turn_urls,omitzero"`
	// Locality reports whether rooms move to their users, and AnyRegion whether also beyond Homes.
	Locality  bool `json:"locality,omitzero"`
	AnyRegion bool `json:"any_region,omitzero"`
	// DefaultRooms lists the public channels that newcomers join, separated by commas.
	DefaultRooms string `json:"default_rooms,omitzero"`
	// UserInvites reports whether users may invite colleagues.
	UserInvites bool `json:"user_invites,omitzero"`
	// Quota limits the app across the cluster. A zero field is unlimited.
	Quota directory.Quota `json:"quota"`
	// Restoring names the backup of an unfinished restore; see directory.Settings.
	Restoring string `json:"restoring,omitzero"`
}

// PutAppKeyArgs are the arguments of PutAppKey.
type PutAppKeyArgs struct {
	ID     string
	App    string
	Key    string
	Scopes []string `arg:"max=4"` // none = all scopes
}

// DeleteAppKeyArgs are the arguments of DeleteAppKey.
type DeleteAppKeyArgs struct {
	ID  string
	App string
	Key string
	// Leaked also drops the scheduled messages, accepted sends and push devices of the key's tokens. It covers the
	// deleted keys with the same ID, so it can follow a deletion.
	Leaked bool `arg:"flag=leaked"`
}

// KeyInfo describes a key that signs an app's tokens.
type KeyInfo struct {
	App    string   `json:"app"`
	ID     string   `json:"id"`
	Scopes []string `json:"scopes"`
	// Secret signs tokens as a raw string. Only PutAppKey returns it.
	Secret string `json:"secret,omitempty"`
}

// AppTokenArgs are the arguments of AppToken.
type AppTokenArgs struct{ App string }

// AppTokenInfo is the result of AppToken.
type AppTokenInfo struct {
	Token   string `json:"token"`
	Expires int64  `json:"expires"` // Unix ms
}

var (
	// ShowApps describes one app, or one page of all apps ordered by name.
	ShowApps = Define[ShowAppsArgs, []AppInfo](Spec{Name: "apps.show", Permission: AppRead})
	// SetApp changes settings of an app and describes the app.
	SetApp = Define[SetAppArgs, []AppInfo](Spec{Name: "apps.set", Permission: AppManage, Audit: AuditAllArgs, Throttled: true})
	// AppKeys lists the keys of an app, without their secrets.
	AppKeys = Define[AppArgs, []KeyInfo](Spec{Name: "apps.keys", Permission: AppRead})
	// PutAppKey creates a key and returns it with its secret.
	PutAppKey = Define[PutAppKeyArgs, []KeyInfo](Spec{Name: "apps.keys.put", Permission: OperatorManage, Audit: AuditAllArgs})
	// DeleteAppKey deletes a key, ends the sessions of its tokens and lists the remaining keys.
	DeleteAppKey = Define[DeleteAppKeyArgs, []KeyInfo](Spec{Name: "apps.keys.delete", Permission: OperatorManage, Audit: AuditAllArgs})
	// AppToken issues a token that gives an operator the rights of the app's server.
	AppToken = Define[AppTokenArgs, AppTokenInfo](Spec{Name: "apps.token", Permission: OperatorManage, Audit: AuditLeadingArgs})
)
