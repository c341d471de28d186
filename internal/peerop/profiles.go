package peerop

import "github.com/starling-im/starling/api/admin"

// ProfilesArgs are the arguments of Profiles.
type ProfilesArgs struct {
	App    string `arg:"envelope"`
	Group  uint32
	Region string   // of the node that asks, for residency rules
	Users  []string `arg:"json"`
	Fresh  bool     `arg:"flag=fresh"` // the node must be the leader
}

// ProfileAnswer is what one group knows of a user. If no field is set, it does not have the user's inbox.
type ProfileAnswer struct {
	Profile *admin.Profile `json:"profile,omitempty"`
	// Moved is the group to which the inbox has moved.
	Moved uint32 `json:"moved,omitzero"`
	// Unavailable means that this replica cannot tell.
	Unavailable bool `json:"unavailable,omitzero"`
}

// UserScan selects users from the inboxes of one group.
type UserScan struct {
	Query string `json:"query,omitzero"`
	// ByPrefix selects the users whose ID begins with Query. Otherwise the scan selects the other
	// users who match Query.
	ByPrefix bool   `json:"by_prefix,omitzero"`
	After    string `json:"after,omitzero"` // a user ID
	// Limit bounds the users returned, and Budget those examined.
	Limit  int  `json:"limit"`
	Budget int  `json:"budget"`
	Guests bool `json:"guests,omitzero"` // include guests who have an inbox, and incoming webhooks
	// These select by suspension. Older releases ignore them.
	OmitSuspended bool `json:"omit_suspended,omitzero"`
	OmitActive    bool `json:"omit_active,omitzero"`
	// Names asks for ScannedUsers.Named instead of profiles. Older releases answer without it.
	Names []string `json:"names,omitempty"`
	// ThenOthers asks a scan by prefix for ScannedUsers.Others too. Older releases answer without it.
	ThenOthers bool `json:"then_others,omitzero"`
	// Recent makes a lagging replica refuse the scan; see router.CallClosest.
	Recent bool `json:"recent,omitzero"`
}

// MaxScanNames limits UserScan.Names.
const MaxScanNames = 32

// ScanUsersArgs are the arguments of ScanUsers.
type ScanUsersArgs struct {
	App    string `arg:"envelope"`
	Group  uint32
	Region string   // as in ProfilesArgs
	Scan   UserScan `arg:"json"`
}

// ScannedUsers is the result of ScanUsers.
type ScannedUsers struct {
	Users []admin.Profile `json:"users"`
	// Upto is the last user examined, or "" if the group has no more.
	Upto string `json:"upto,omitzero"`
	// Incomplete means that some profiles could not be read.
	Incomplete bool `json:"incomplete,omitzero"`
	// Named has the IDs for each of UserScan.Names.
	Named [][]string `json:"named,omitempty"`
	// Others is the start of the scan that is not by prefix, if this one has ended and leaves room on the page.
	Others *ScannedUsers `json:"others,omitempty"`
}

var (
	// Profiles reads users' profiles from a replica. It returns one answer for each user, in order.
	Profiles = define[ProfilesArgs, []ProfileAnswer]("users.profiles.here")
	// ScanUsers is one group's part of admin.ListUsers, on any replica.
	ScanUsers = define[ScanUsersArgs, ScannedUsers]("users.list.here")
)
