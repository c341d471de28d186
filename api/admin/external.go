package admin

// The limits of external users.
const (
	// MaxExternalUsers limits those of one app, and MaxExternalChannels the channels of one.
	MaxExternalUsers, MaxExternalChannels = 5000, 200
	// MaxImportedExternalUsers limits one call of [ImportExternalUsers].
	MaxImportedExternalUsers = 50
)

// An external user sees only the channels that they were given. Changes need feature level 7.
var (
	// ExternalUsers returns a page of an app's external users, sorted by ID. An empty page is the last.
	ExternalUsers = Define[ExternalUsersArgs, []ExternalUser](Spec{Name: "users.external", Permission: AppRead})
	// SetExternalUser makes a user external or a full member, and gives or takes channels. The user joins the
	// given channels, and leaves all others. It may be repeated.
	SetExternalUser = Define[SetExternalUserArgs, ExternalUser](Spec{
		Name: "users.external.set", Permission: AppManage, Audit: AuditAllArgs, Throttled: true,
	})
	// ImportExternalUsers makes users external and gives them channels, which need not exist and are not
	// joined. It adds the private rooms that a user owns, and gives no channel that was taken from them.
	// It skips administrators and those who were made full members, and returns them.
	ImportExternalUsers = Define[ImportExternalUsersArgs, []string](Spec{
		Name: "users.external.import", Permission: AppManage, Audit: AuditFirstArg, Throttled: true,
	})
)

// Only an app's administrators may call these. They name only the channels that the caller may read.
var (
	// TeamExternalUser returns whether a user is external, and their channels.
	TeamExternalUser = Define[TeamExternalUserArgs, TeamExternalInfo](Spec{Name: "team.external", Permission: roomManage})
	// TeamSetExternalUser is [SetExternalUser] for a known person. It gives a private channel only if the
	// caller may invite to it, and does not make the owner of a private room external.
	TeamSetExternalUser = Define[TeamSetExternalUserArgs, TeamExternalInfo](Spec{
		Name: "team.external.set", Permission: roomManage, Audit: AuditAllArgs,
	})
)

// ExternalUsersArgs are the arguments of [ExternalUsers].
type ExternalUsersArgs struct {
	App   string `arg:"app"`
	After string `arg:"optional"` // the last user of the previous page
}

// ExternalUser is a user with the IDs of the channels that they were given.
type ExternalUser struct {
	User string `json:"user"`
	// External is false for a full member, who has no Channels.
	External bool     `json:"external"`
	Channels []string `json:"channels"`
}

// ExternalChange is a change of an external user.
type ExternalChange struct {
	// External, if not nil, makes the user external or a full member. Otherwise they must be external.
	External *bool `json:"external,omitempty"`
	// Give and Take are room IDs.
	Give []string `json:"give,omitempty"`
	Take []string `json:"take,omitempty"`
}

// SetExternalUserArgs are the arguments of [SetExternalUser].
type SetExternalUserArgs struct {
	App    string `arg:"app"`
	User   string
	Change ExternalChange `arg:"json"`
}

// ImportExternalUsersArgs are the arguments of [ImportExternalUsers].
type ImportExternalUsersArgs struct {
	App string `arg:"app"`
	// Channels has the room IDs for each user.
	Channels map[string][]string `arg:"json"`
}

// TeamExternalUserArgs are the arguments of [TeamExternalUser].
type TeamExternalUserArgs struct {
	User string
}

// TeamSetExternalUserArgs are the arguments of [TeamSetExternalUser].
type TeamSetExternalUserArgs struct {
	User   string
	Change ExternalChange `arg:"json"`
}

// TeamExternalInfo is what an administrator sees of an external user.
type TeamExternalInfo struct {
	External bool              `json:"external"`
	Channels []ExternalChannel `json:"channels"`
	// Unlisted counts the user's other channels.
	Unlisted int `json:"unlisted,omitzero"`
}

// ExternalChannel is a channel that an external user was given.
type ExternalChannel struct {
	Room  string `json:"room"`
	Title string `json:"title,omitzero"`
}
