package admin

// OwnPermissions tells a client what its token and its app allow, so that it can hide the other
// controls. The node answers from its copy of the directory, and reads no room.
var OwnPermissions = Define[OwnPermissionsArgs, PermissionsInfo](Spec{Name: "permissions", Permission: Permission{
	Guest: ReachSharedRooms, User: ReachOwnRooms, Server: ReachApp, Operator: ReachApp,
}})

// OwnPermissionsArgs are the arguments of [OwnPermissions].
type OwnPermissionsArgs struct {
	// Room need not exist. If it is empty, the answer is for a room that only the pattern * matches.
	Room string `arg:"optional"`
}

// PermissionsInfo is the result of [OwnPermissions]. A room's roles restrict the caller further.
type PermissionsInfo struct {
	Send bool `json:"send"`
	Join bool `json:"join"`
	// Manage covers pins, invitations, moderation and settings.
	Manage bool `json:"manage"`
	Create bool `json:"create"`
	// CreateBySending means that the caller's first message creates the room.
	CreateBySending bool `json:"create_by_sending"`
	EditProfile     bool `json:"edit_profile"`
	// Invite means that the caller's device may invite a colleague to the app.
	Invite bool `json:"invite,omitzero"`
	// Administer means that the caller is one of the app's [Administrators].
	Administer bool `json:"administer,omitzero"`
	// ListChannels means that the caller may call [Channels].
	ListChannels bool `json:"list_channels,omitzero"`
	// External means that the caller is an external user, who can neither find, join nor leave channels.
	External bool `json:"external,omitzero"`
	// Team means that the app has a team's defaults, so its chat page lists channels and people in sections.
	Team bool `json:"team,omitzero"`
	// FeatureLevel is that of the cluster.
	FeatureLevel uint32 `json:"feature_level,omitzero"`
	// EditS and DeleteS are how many seconds users have to change their own messages; 0 = no limit.
	EditS   uint32 `json:"edit_s"`
	DeleteS uint32 `json:"delete_s"`
	// NowMs is the node's time, by which those limits and mutes end.
	NowMs int64 `json:"now_ms"`
}
