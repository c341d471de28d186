package admin

import "github.com/starling-im/starling/directory"

var (
	// ShowUserHome returns the site or region that stores a user's inbox and direct conversations.
	ShowUserHome = Define[ShowUserHomeArgs, UserHome](Spec{Name: "users.home", Permission: AppRead})
	// SetUserHomes sets or removes the home of up to directory.MaxHomesPerChange users.
	SetUserHomes = Define[SetUserHomesArgs, []UserHome](Spec{Name: "users.home.set", Permission: AppManage, Audit: AuditLeadingArgs, Throttled: true})
	// RestoreUserHomes adds the homes of a backup, except those that have changed since. It returns
	// how many it left out because their region cannot be a home in this cluster.
	RestoreUserHomes = Define[RestoreUserHomesArgs, int](Spec{Name: "restore.homes", Permission: OperatorManage, Audit: AuditFirstArg})
)

// ShowUserHomeArgs are the arguments of [ShowUserHome].
type ShowUserHomeArgs struct {
	App  string `arg:"app"`
	User string
}

// SetUserHomesArgs are the arguments of [SetUserHomes].
type SetUserHomesArgs struct {
	App   string   `arg:"app"`
	Users []string `arg:"json"`
	Home  string   `arg:"optional"` // "" removes the home
}

// RestoreUserHomesArgs are the arguments of [RestoreUserHomes].
type RestoreUserHomesArgs struct {
	App   string
	Homes []directory.UserHome `arg:"json"`
	// Users are those whose restored inboxes may hold a home; see [AppHistory.InboxHomes].
	Users []string
}

// UserHome is the home of a user.
type UserHome struct {
	User string `json:"user"`
	Home string `json:"home"` // "" if the app's placement rules apply
	// Ready means that the home holds its users' rooms. A home in the directory can also create new ones
	// while it is offline.
	Ready bool `json:"ready"`
	// SiteRemoved means that the home is a removed site, whose rooms pass to its successor.
	SiteRemoved bool `json:"site_removed,omitzero"`
}
