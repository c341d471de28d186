package peerop

import "github.com/starling-im/starling/api/admin"

// Operations on the rooms that are stored against their residency rules, or their app's homes.
var (
	// CountMisplaced returns a row for each of a node's replicas.
	CountMisplaced = define[CountMisplacedArgs, []MisplacedCount]("rooms.misplaced.count.here")
	// ListMisplaced returns the next rooms in a replica that break their rules.
	ListMisplaced = define[ListMisplacedArgs, MisplacedPage]("rooms.misplaced.list.here")
	// MisplacedRooms is what the doctor of release 0.6.0 asks instead of CountMisplaced.
	MisplacedRooms = define[admin.NoArgs, []ResidencyCheck]("rooms.misplaced.here")
)

// CountMisplacedArgs are the arguments of [CountMisplaced].
type CountMisplacedArgs struct {
	// Placement is the caller's placement version, for which the node waits.
	Placement uint64
	// App is the only app to check. Without it, the node checks the rules and the homes of all apps.
	App string `arg:"key=app"`
	// Homes assumes that App has the rule that allows only its homes.
	Homes bool `arg:"flag=homes"`
	// Rules, if set, is the JSON of the rules to assume for App. Releases up to 0.7.0 refuse it.
	Rules string `arg:"key=rules"`
}

// MisplacedCount is the result of a check of one replica.
type MisplacedCount struct {
	Group uint32 `json:"group"`
	Leads bool   `json:"leads,omitzero"`
	// Unfinished lists the apps whose rooms could not be counted in time.
	Unfinished []string    `json:"unfinished,omitempty"`
	Found      []Misplaced `json:"found,omitempty"`
}

// Misplaced counts the rooms in a replica that break one rule.
type Misplaced struct {
	App string `json:"app"`
	// Pattern is that of the rule, or "" for rooms without a rule that are stored outside the app's homes.
	Pattern  string   `json:"pattern,omitempty"`
	Rooms    int      `json:"rooms"`
	Examples []string `json:"examples,omitempty"`
}

// ListMisplacedArgs are the arguments of [ListMisplaced].
type ListMisplacedArgs struct {
	Placement uint64
	App       string
	Group     uint32
	After     string `arg:"optional"`
}

// MisplacedPage is the result of [ListMisplaced].
type MisplacedPage struct {
	Rooms []string `json:"rooms,omitempty"`
	// After is the last room that was checked, unless the replica is Done.
	After string `json:"after,omitempty"`
	Done  bool   `json:"done,omitzero"`
}

// ResidencyCheck is the result of a finished check of an app's rooms in one group.
type ResidencyCheck struct {
	App       string   `json:"app"`
	Group     uint32   `json:"group"`
	Misplaced []string `json:"misplaced,omitempty"`
}
