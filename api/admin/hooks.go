package admin

import "github.com/starling-im/starling/directory"

// DefaultHookWithinMs is the timeout of a pre-send hook that sets none.
const DefaultHookWithinMs = 5000

// HookInfo describes a webhook, a pre-send hook or a filter.
type HookInfo struct {
	directory.Hook // without its secrets
	// Warning says why nodes cannot call the hook's URL. Only PutHook sets it.
	Warning string `json:"warning,omitempty"`
	// Rooms counts the rooms with undelivered events that nodes hold in memory.
	// Failure is the error of the last delivery, if it failed.
	Rooms   int    `json:"rooms,omitzero"`
	Failure string `json:"failure,omitempty"`
	// StoredWords and StoredDomains count the entries of a stored filter, which
	// FilterEntries returns. Its Failure says why the node cannot read them.
	StoredWords   int `json:"stored_words,omitzero"`
	StoredDomains int `json:"stored_domains,omitzero"`
}

// PutHookArgs are the arguments of PutHook.
type PutHookArgs struct {
	ID   string
	App  string         `arg:"app"`
	Hook directory.Hook `arg:"json"` // without secrets, an existing hook keeps its own
}

// DeleteHookArgs are the arguments of DeleteHook.
type DeleteHookArgs struct {
	ID     string
	App    string `arg:"app"`
	Name   string
	Filter bool `arg:"flag=filter"` // must be set for a filter, and only for a filter
}

// RotateHookSecretArgs are the arguments of RotateHookSecret.
type RotateHookSecretArgs struct {
	ID   string
	App  string `arg:"app"`
	Name string
	// Secret, in base64, starts a rotation: it signs requests together with the
	// current secret. "" ends the rotation and keeps only the newest secret.
	Secret string `arg:"optional"`
}

// TestHookArgs are the arguments of TestHook.
type TestHookArgs struct {
	App  string `arg:"app"`
	Name string
}

// HookTest is the result of TestHook.
type HookTest struct {
	Node    string `json:"node"`
	Ms      int64  `json:"ms"`
	Failure string `json:"failure,omitempty"`
}

// ReplayHookArgs are the arguments of ReplayHook.
type ReplayHookArgs struct {
	App  string `arg:"app"`
	Name string
	// From is the first event to deliver again: seq=NUMBER or ms=UNIX_MILLISECONDS.
	From string
	// Room is the one room to replay; nil = the first page of all rooms. With After
	// it is the ReplayInfo.Last of the previous page instead.
	Room  *string `arg:"optional"`
	After bool    `arg:"flag=after"`
}

// ReplayInfo is the result of ReplayHook.
type ReplayInfo struct {
	// Rooms counts the rooms that were rewound. Last is the last room of this page,
	// after which the next page starts; "" = there are no more.
	Rooms int    `json:"rooms"`
	Last  string `json:"last,omitempty"`
}

var (
	// Hooks lists the hooks of an app.
	Hooks = Define[AppArgs, []HookInfo](Spec{Name: "hooks", Permission: AppRead})
	// PutHook adds or replaces a hook and lists the app's hooks.
	PutHook = Define[PutHookArgs, []HookInfo](Spec{Name: "hooks.put", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
	// DeleteHook deletes a hook and lists the remaining ones.
	DeleteHook = Define[DeleteHookArgs, []HookInfo](Spec{Name: "hooks.delete", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
	// RotateHookSecret starts or ends the rotation of a hook's secret and lists the app's hooks.
	RotateHookSecret = Define[RotateHookSecretArgs, []HookInfo](Spec{Name: "hooks.secret", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
	// TestHook sends a test request to a hook from the receiving node.
	TestHook = Define[TestHookArgs, HookTest](Spec{Name: "hooks.test", Permission: AppManage, Audit: AuditLeadingArgs})
	// ReplayHook rewinds a webhook, so that it receives past events again.
	ReplayHook = Define[ReplayHookArgs, ReplayInfo](Spec{Name: "hooks.replay", Permission: AppManage, Audit: AuditLeadingArgs})
)
