package admin

// Operations on the rooms that are stored against their app's residency rules or homes. Each can be repeated.
var (
	// Confine counts an app's misplaced rooms, and says what moving them would cost. It moves none.
	Confine = Define[ConfineArgs, ConfinePlan](Spec{
		Name: "apps.confine", Permission: OperatorManage, Audit: AuditAllArgs, Bulk: true,
	})
	// ConfineRooms moves the next few misplaced rooms of a group. It does not check for fewer copies.
	ConfineRooms = Define[ConfineRoomsArgs, ConfineProgress](Spec{
		Name: "apps.confine.rooms", Permission: OperatorManage, Audit: AuditLeadingArgs, Bulk: true,
	})
)

// ConfineArgs are the arguments of [Confine].
type ConfineArgs struct {
	App string
	// Homes adds a last rule that allows only the app's home regions, and the groups that it needs.
	Homes bool `arg:"flag=homes"`
	// New is for an app without rooms. It means Homes if a home region may borrow voters from outside the
	// homes. Otherwise, or if FewerCopies is needed and not set, the plan only notes where further copies are.
	New bool `arg:"flag=new"`
	// FewerCopies accepts that rooms no longer survive the failure of a node.
	FewerCopies bool `arg:"flag=fewer-copies"`
	DryRun      bool `arg:"flag=dry-run"`
}

// ConfinePlan is the result of [Confine].
type ConfinePlan struct {
	// Rooms counts the misplaced rooms that were found, and Examples names a few.
	Rooms    int      `json:"rooms"`
	Examples []string `json:"examples,omitempty"`
	// Groups lists the groups that have such rooms, or were not checked completely.
	Groups []MisplacedGroup `json:"groups"`
	// Notes describe the consequences, and Blockers what must be settled before rooms move.
	Notes    []RegionNote `json:"notes,omitempty"`
	Blockers []RegionNote `json:"blockers,omitempty"`
}

// MisplacedGroup is one group in a [ConfinePlan].
type MisplacedGroup struct {
	Group  uint32 `json:"group"`
	Region string `json:"region"`
	Rooms  int    `json:"rooms"`
	// Unchecked says why the group may have more such rooms.
	Unchecked string `json:"unchecked,omitempty"`
}

// ConfineRoomsArgs are the arguments of [ConfineRooms].
type ConfineRoomsArgs struct {
	App   string
	Group uint32
	After string `arg:"optional"` // ConfineProgress.After of the previous call
}

// ConfineProgress is the result of [ConfineRooms].
type ConfineProgress struct {
	Moved  int `json:"moved"`
	Failed int `json:"failed"`
	// Error describes the first failure.
	Error string `json:"error,omitempty"`
	// After is where the next call continues, unless the group is Done.
	After string `json:"after,omitempty"`
	Done  bool   `json:"done"`
}
