package admin

import "github.com/starling-im/starling/directory"

// UsageArgs are the arguments of Usage.
type UsageArgs struct {
	Since string // the first UTC day to include, as in 2006-01-02
	App   string `arg:"optional,app"` // "" = all apps
	After string `arg:"optional"`     // the last app of the previous page
	Until string `arg:"optional"`     // the last UTC day to include; "" = today
}

// UsageInfo is what one app has used on all nodes since a day.
type UsageInfo struct {
	App   string `json:"app"`
	Since string `json:"since"` // a UTC day
	Until string `json:"until"` // the last UTC day that is included
	// FirstDay is the day of the app's first use, if that is after Since. It may be after Until.
	FirstDay string `json:"first_day,omitzero"`
	// Messages counts the messages that were sent or scheduled, and OtherEvents all other accepted
	// writes, such as read marks, reactions, edits, joins and profiles.
	Messages    uint64 `json:"messages"`
	OtherEvents uint64 `json:"other_events"`
	// Deliveries counts events written to clients, and BytesOut all bytes written to clients, before TLS.
	Deliveries uint64 `json:"deliveries"`
	BytesOut   uint64 `json:"bytes_out"`
	// PeakConnections is the most connections that were open at once, and
	// ConnectionHours their total duration.
	PeakConnections uint64  `json:"peak_connections"`
	ConnectionHours float64 `json:"connection_hours"`
	APICalls        uint64  `json:"api_calls"`
	HookCalls       uint64  `json:"hook_calls"`
	// StoredEvents and StoredBytes are the current size of the app's rooms. The
	// bytes are those of one copy, before compression.
	StoredEvents uint64 `json:"stored_events"`
	StoredBytes  uint64 `json:"stored_bytes"`
	// FileBytes is the current size of the app's attachments.
	FileBytes uint64 `json:"file_bytes"`
	// StoredUnknown means that StoredEvents and StoredBytes lack a part that no node has measured, and
	// FilesUnknown the same for FileBytes.
	StoredUnknown bool `json:"stored_unknown,omitzero"`
	FilesUnknown  bool `json:"files_unknown,omitzero"`
	// InputTokens and OutputTokens count the tokens sent to and received from models.
	InputTokens  uint64 `json:"input_tokens"`
	OutputTokens uint64 `json:"output_tokens"`
	// FunctionCalls counts the runs of functions, FunctionSteps their computation, and
	// FunctionMiBMs their memory multiplied by their duration, in MiB-milliseconds.
	FunctionCalls uint64 `json:"function_calls"`
	FunctionSteps uint64 `json:"function_steps"`
	FunctionMiBMs uint64 `json:"function_mib_ms"`
	// CallBytes is the audio and video that nodes have relayed.
	CallBytes uint64 `json:"call_bytes"`
}

// The names of the daily quotas of functions.
const (
	QuotaFunctionCalls  = "function_calls"
	QuotaFunctionSteps  = "function_steps"
	QuotaFunctionMemory = "function_memory" // MiB-seconds
)

// The names of the limits of one user.
const (
	QuotaUserStreams         = "user_streams"
	QuotaUserUploadBytes     = "user_upload_bytes"
	QuotaUserTokens          = "user_tokens"
	QuotaUserFunctionSeconds = "user_function_seconds"
	QuotaUserSearches        = "user_searches"
	QuotaUserInvitations     = "user_invitations"
	QuotaUserCallBytes       = "user_call_bytes"
	QuotaUserStoragePercent  = "user_storage_percent"
)

// The names of the daily quota of calls, and of the limit of guests.
const (
	QuotaCallBytes               = "call_bytes"
	QuotaGuestConnectionsPercent = "guest_connections_percent"
)

// Usage returns one page of apps with their usage, ordered by name.
var Usage = Define[UsageArgs, []UsageInfo](Spec{Name: "apps.usage", Permission: AppRead})

// QuotaField returns the field of q that a quota name refers to, or nil if no
// quota has that name. The names are those of SetAppArgs.Settings.
func QuotaField(q *directory.Quota, name string) *uint64 {
	switch name {
	case "connections":
		return &q.Connections
	case "sends":
		return &q.Sends
	case "egress":
		return &q.Egress
	case "stored":
		return &q.Stored
	case "files":
		return &q.Files
	case "file_size":
		return &q.FileSize
	case "tokens":
		return &q.Tokens
	case QuotaFunctionCalls:
		return &q.FunctionCalls
	case QuotaFunctionSteps:
		return &q.FunctionSteps
	case QuotaFunctionMemory:
		return &q.FunctionMemory
	case QuotaUserStreams:
		return &q.UserStreams
	case QuotaUserUploadBytes:
		return &q.UserUploadBytes
	case QuotaUserTokens:
		return &q.UserTokens
	case QuotaUserFunctionSeconds:
		return &q.UserFunctionSeconds
	case QuotaUserSearches:
		return &q.UserSearches
	case QuotaUserInvitations:
		return &q.UserInvitations
	case QuotaCallBytes:
		return &q.CallBytes
	case QuotaUserCallBytes:
		return &q.UserCallBytes
	case QuotaUserStoragePercent:
		return &q.UserStoragePercent
	case QuotaGuestConnectionsPercent:
		return &q.GuestConnectionsPercent
	}
	return nil
}
