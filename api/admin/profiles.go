package admin

// The limits of profiles.
const (
	// MaxProfileLookups is the number of users in one call of Profiles.
	MaxProfileLookups = 200
	// MaxProfileNameBytes limits a display name, and MaxAvatarURLBytes the URL of an avatar.
	MaxProfileNameBytes = 256
	MaxAvatarURLBytes   = 2048
	// MaxProfileFields limits the number of custom fields, MaxProfileFieldKeyBytes one key, and
	// MaxProfileFieldsBytes all keys and values together.
	MaxProfileFields        = 32
	MaxProfileFieldKeyBytes = 64
	MaxProfileFieldsBytes   = 2048
	// MaxAvatarUploadBytes limits the image of SetAvatar. A client's frame holds about 47 KiB of
	// it; only a backend that calls the HTTP API can send more.
	MaxAvatarUploadBytes = 180 << 10
	// MaxUserQueryBytes limits the query of ListUsers.
	MaxUserQueryBytes = 256
	// DefaultUserPage and MaxUserPage are the default and the largest limit of ListUsers.
	DefaultUserPage = 50
	MaxUserPage     = 200
)

// UserSearchAuto is the public name of the default of the app setting user_search, which is stored as "".
const UserSearchAuto = "auto"

var (
	// Profiles returns the profiles of users, and tells which of them exist. It needs no scope in
	// the table, because a token for specific rooms must be able to show their authors; the
	// handler requires a key with the read scope.
	Profiles = Define[ProfilesArgs, ProfileList](Spec{Name: "users.profiles", Permission: Permission{
		Guest: ReachSharedRooms, User: ReachOwnRooms, Server: ReachApp, Operator: ReachApp,
	}})
	// SetProfile changes parts of a profile and returns the result. It may be repeated. The
	// handler audits the changes that a backend makes.
	SetProfile = Define[SetProfileArgs, Profile](Spec{Name: "users.set", Permission: RoomSend})
	// SetAvatar replaces a user's avatar with an image and returns the profile. It is audited like SetProfile.
	SetAvatar = Define[SetAvatarArgs, Profile](Spec{Name: "users.avatar.set", Permission: RoomSend})
	// ListUsers returns a page of the users who match a query. The app's setting user_search
	// decides whether users may call it.
	ListUsers = Define[ListUsersArgs, UserPage](Spec{Name: "users.list", Permission: RoomRead})
)

// Profile is what the users of an app see of one user.
type Profile struct {
	User string `json:"user"`
	// Name is the display name. If it is empty, show User.
	Name string `json:"name,omitzero"`
	// Avatar is the URL of an image: an absolute https URL, or a path that every node serves.
	Avatar string `json:"avatar,omitzero"`
	// Fields are the app's custom fields. Guests do not get them.
	Fields map[string]string `json:"fields,omitempty"`
	// Version is the profile_version that watchers of the user see; 0 = never had a profile.
	Version uint64 `json:"version"`
	// Restricted means that a residency rule keeps the profile out of the node's region, so that
	// only User is set.
	Restricted bool `json:"restricted,omitzero"`
	// Deactivated means that the user is suspended.
	Deactivated bool `json:"deactivated,omitzero"`
	// External means that the user sees only the channels that they were given.
	External bool `json:"external,omitzero"`
	// Stale means that this is the node's copy, with the changes that wait there until the user's
	// inbox is reachable.
	Stale bool `json:"stale,omitzero"`
}

// ProfilesArgs are the arguments of Profiles.
type ProfilesArgs struct {
	Users []string `arg:"json"`
	// Fresh reads from the groups' leaders instead of the nearest replicas, which may lag. Use it
	// after profile_version has changed.
	Fresh bool `arg:"flag=fresh"`
}

// ProfileList is the result of Profiles. Each requested user is in exactly one list, in the order of the request.
type ProfileList struct {
	// Profiles has the known users: those with a profile or an inbox, and the app's bots.
	Profiles []Profile `json:"profiles"`
	// Unknown lists the users who do not exist.
	Unknown []string `json:"unknown,omitempty"`
	// Unavailable lists the users whose group did not answer. Ask for them later.
	Unavailable []string `json:"unavailable,omitempty"`
	// More lists known users whose profiles did not fit into the response. Ask for them now.
	More []string `json:"more,omitempty"`
}

// ProfileUpdate is a partial change of a profile. What it sets, even to "", takes precedence
// over the claims of the user's tokens.
type ProfileUpdate struct {
	// Name and Avatar stay as they are if nil. Avatar is an https URL, or "" for no avatar.
	Name   *string `json:"name,omitempty"`
	Avatar *string `json:"avatar,omitempty"`
	// Fields are merged into the existing ones. An empty or null value removes a field.
	Fields map[string]string `json:"fields,omitempty"`
	// Clear first removes everything that was set before, so that token claims apply again.
	Clear bool `json:"clear,omitzero"`
}

// SetProfileArgs are the arguments of SetProfile.
type SetProfileArgs struct {
	// User is "" for the caller. Only a backend may name someone else.
	User   string
	Update ProfileUpdate `arg:"json"`
}

// SetAvatarArgs are the arguments of SetAvatar.
type SetAvatarArgs struct {
	User string // as in SetProfileArgs
	// Image is a JPEG, PNG, GIF or WebP file in standard base64.
	Image string
}

// ListUsersArgs are the arguments of ListUsers.
type ListUsersArgs struct {
	// Query is "" for all users. Otherwise each of its words must begin a word of the user's ID
	// or name; in scripts without spaces it may be anywhere.
	Query  string `arg:"optional"`
	Cursor string `arg:"optional"` // UserPage.Cursor of the previous page, for the same query
	Limit  uint32 `arg:"optional"`
	// Suspended lists only suspended users, whom only the backend can list.
	Suspended bool `arg:"flag=suspended"`
}

// UserPage is the result of ListUsers.
type UserPage struct {
	// Users are sorted by ID, except that those whose ID begins with the query come first.
	Users []Profile `json:"users"`
	// Cursor continues the list; "" = this is the end. One call examines a limited number of
	// users, so a page with a cursor may be short or empty.
	Cursor string `json:"cursor,omitzero"`
	// Incomplete means that some groups did not answer, so users may be missing.
	Incomplete bool `json:"incomplete,omitzero"`
}

// ImportedAsField is the profile field in which an import records a user's former ID and username, separated
// by a space. Incoming webhooks resolve mentions with it, so only a backend can set it.
const ImportedAsField = "imported_as"
