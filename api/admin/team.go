package admin

// These name an app's administrators, who manage its people and public channels from the web chat.
var (
	// Administrators returns an app's administrators, oldest first.
	Administrators = Define[AppArgs, []Administrator](Spec{Name: "apps.admins", Permission: AppRead})
	// AddAdministrator gives a user the role. It may be repeated. An app's first administrator also becomes
	// the owner of the default rooms that do not exist yet. If the app has none, "general" becomes one.
	AddAdministrator = Define[AdministratorArgs, AddedAdministrator](Spec{Name: "apps.admins.add", Permission: AppManage, Audit: AuditAllArgs, Throttled: true})
	// RemoveAdministrator takes the role from a user, and reports whether the user had it.
	RemoveAdministrator = Define[AdministratorArgs, bool](Spec{Name: "apps.admins.remove", Permission: AppManage, Audit: AuditAllArgs, Throttled: true})
)

// Only an app's administrators may call these.
var (
	// TeamUsers is [ListUsers] with the suspended users, and without guests, bots and webhooks.
	TeamUsers = Define[ListUsersArgs, TeamUserPage](Spec{Name: "team.users", Permission: roomManage})
	// TeamSuspend is [SuspendUser] for a person who is no administrator. It hands over no private room, and
	// lifts only the suspensions that administrators have made at feature level 7 or above.
	TeamSuspend = Define[TeamSuspendArgs, TeamHandover](Spec{Name: "team.suspend", Permission: roomManage, Audit: AuditAllArgs})
	// TeamInvitations tells for each of some users whether they have accepted an invitation.
	TeamInvitations = Define[TeamInvitationsArgs, []InvitationState](Spec{
		Name: "team.invitations", Permission: roomManage,
	})
	// TeamAddAdministrator gives the role to a person who has signed in. It may be repeated.
	TeamAddAdministrator = Define[TeamUserArgs, struct{}](Spec{
		Name: "team.admins.add", Permission: roomManage, Audit: AuditAllArgs,
	})
	// TeamRemoveAdministrator takes the role from anyone but the last administrator, and returns the
	// administrators whom that user has appointed. It may be repeated.
	TeamRemoveAdministrator = Define[TeamUserArgs, []Administrator](Spec{
		Name: "team.admins.remove", Permission: roomManage, Audit: AuditAllArgs,
	})
	// TeamSetChannel changes the title or the topic of a public channel, or archives or reopens it.
	TeamSetChannel = Define[TeamSetChannelArgs, struct{}](Spec{Name: "team.channels.set", Permission: roomManage, Audit: AuditFirstArg})
	// TeamSetRole changes the role of a public channel's member.
	TeamSetRole = Define[TeamSetRoleArgs, struct{}](Spec{Name: "team.channels.role", Permission: roomManage, Audit: AuditAllArgs})
	// TeamDeleteChannel deletes a public channel.
	TeamDeleteChannel = Define[TeamChannelArgs, struct{}](Spec{Name: "team.channels.delete", Permission: roomManage, Audit: AuditAllArgs})
)

// AdministratorArgs are the arguments of [AddAdministrator] and [RemoveAdministrator].
type AdministratorArgs struct {
	App  string `arg:"app"`
	User string
}

// Administrator is a user who has the role.
type Administrator struct {
	User  string `json:"user"`
	Since int64  `json:"since_ms"`
	// AppointedBy is the administrator who has appointed the user, as long as that one has the role.
	AppointedBy string `json:"appointed_by,omitzero"`
}

// TeamUserArgs are the arguments of [TeamAddAdministrator] and [TeamRemoveAdministrator].
type TeamUserArgs struct {
	User string
}

// TeamInvitationsArgs are the arguments of [TeamInvitations].
type TeamInvitationsArgs struct {
	Users []string `arg:"min=1,max=50"`
}

// The values of InvitationState.State.
const (
	InvitationAccepted = "accepted" // the user has signed in
	InvitationOpen     = "invited"
	InvitationUnsent   = "unsent"  // the relay has not taken the mail
	InvitationExpired  = "expired" // or canceled
	InvitationNone     = "none"    // such as a user of an import
)

// InvitationState tells how far one user's invitation has come.
type InvitationState struct {
	User string `json:"user"`
	// State is "" if the user's inbox is unreachable.
	State string `json:"state"`
	// Renewable means that the caller can have the invitation mailed again, or get a new link for it.
	Renewable bool `json:"renewable,omitzero"`
}

// AddedAdministrator is the result of [AddAdministrator].
type AddedAdministrator struct {
	User string `json:"user"`
	// Created lists the new channels, which the user owns.
	Created []string `json:"created,omitempty"`
	// DefaultRooms is the app's setting, if the call has changed it.
	DefaultRooms string `json:"default_rooms,omitzero"`
}

// TeamUserPage is the result of [TeamUsers].
type TeamUserPage struct {
	UserPage
	// Administrators are those of the page's users who have the role.
	Administrators []string `json:"administrators,omitempty"`
	// SuspendedByOperator are those of the page's users whom no administrator can reactivate.
	SuspendedByOperator []string `json:"suspended_by_operator,omitempty"`
}

// TeamSuspendArgs are the arguments of [TeamSuspend].
type TeamSuspendArgs struct {
	User string
	Undo bool `arg:"flag=undo"`
}

// TeamHandover is the result of [TeamSuspend]. It names only public channels: Unlisted counts the other
// rooms that have a new owner, and UnlistedOwnerless those that have none.
type TeamHandover struct {
	RoomOwners
	UnlistedOwnerless int `json:"unlisted_ownerless,omitzero"`
}

// TeamChannelArgs are the arguments of [TeamDeleteChannel].
type TeamChannelArgs struct {
	Room string
}

// TeamSetChannelArgs are the arguments of [TeamSetChannel].
type TeamSetChannelArgs struct {
	Room  string
	Name  string // title, topic or archived_for_all
	Value string `arg:"optional"` // "" removes the setting
}

// TeamSetRoleArgs are the arguments of [TeamSetRole].
type TeamSetRoleArgs struct {
	Room string
	User string
	Role string // owner, admin, moderator or member; outsider removes the member
}
