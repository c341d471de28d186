package admin

// Operations on the regions that store rooms. Each can be repeated. All but Regions need feature level 6.
var (
	// Regions lists the regions that have nodes or groups, or are closed. It leaves out sites.
	Regions = Define[NoArgs, []RegionInfo](Spec{Name: "regions", Permission: OperatorRead, Bulk: true})
	// CloseRegion moves a region's groups to other regions, unless the result has blockers. For a closed
	// region, it reports what is left there.
	CloseRegion = Define[CloseRegionArgs, RegionPlan](Spec{Name: "regions.close", Permission: OperatorManage, Audit: AuditAllArgs, Bulk: true})
	// OpenRegion returns a closed region's groups to it, unless the result has blockers.
	OpenRegion = Define[OpenRegionArgs, RegionPlan](Spec{Name: "regions.open", Permission: OperatorManage, Audit: AuditAllArgs, Bulk: true})
	// SpreadRegions lets an upgraded cluster create global groups and borrow voters. It cannot be undone.
	SpreadRegions = Define[SpreadRegionsArgs, RegionPlan](Spec{Name: "regions.spread", Permission: OperatorManage, Audit: AuditAllArgs, Bulk: true})
	// SetLenders limits the regions that store the other replicas of a region's groups, unless the result
	// has blockers. It needs feature level 7.
	SetLenders = Define[SetLendersArgs, RegionPlan](Spec{
		Name: "regions.lenders", Permission: OperatorManage, Audit: AuditAllArgs, Bulk: true,
	})
)

// RegionInfo is one row of the result of [Regions].
type RegionInfo struct {
	Region string `json:"region"`
	// State is "open", "closed" or "lost". A lost region opens by itself once it has new nodes.
	State     string `json:"state"`
	Successor string `json:"successor,omitempty"`
	Nodes     int    `json:"nodes"`
	// Groups counts the groups whose home is the region, and Rooms their rooms.
	Groups int `json:"groups"`
	Rooms  int `json:"rooms"`
	// BorrowsFrom lists the other regions that have voters of those groups.
	BorrowsFrom []string `json:"borrows_from,omitempty"`
	// LendersChosen reports that an operator has limited those regions, to Lenders.
	LendersChosen bool     `json:"lenders_chosen,omitzero"`
	Lenders       []string `json:"lenders,omitempty"`
	// Why says why the region holds no rooms, or gets no further ones.
	Why string `json:"why,omitempty"`
}

// CloseRegionArgs are the arguments of [CloseRegion].
type CloseRegionArgs struct {
	Region string
	// To is the successor of all groups whose policy allows it. If it is empty, the cluster chooses.
	To     string `arg:"key=to"`
	DryRun bool   `arg:"flag=dry-run"`
}

// OpenRegionArgs are the arguments of [OpenRegion].
type OpenRegionArgs struct {
	Region string
}

// SpreadRegionsArgs are the arguments of [SpreadRegions].
type SpreadRegionsArgs struct {
	DryRun bool `arg:"flag=dry-run"`
}

// SetLendersArgs are the arguments of [SetLenders].
type SetLendersArgs struct {
	Region string
	// From lists the lenders. Without any, and without Automatic, all replicas stay in Region.
	From []string `arg:"key=from"`
	// Automatic lets the cluster choose again.
	Automatic bool `arg:"flag=auto"`
	// FewerCopies accepts that groups no longer survive the failure of a node.
	FewerCopies bool `arg:"flag=fewer-copies"`
	DryRun      bool `arg:"flag=dry-run"`
}

// RegionPlan describes a change of the regions that store data.
type RegionPlan struct {
	Region    string `json:"region,omitempty"`
	Successor string `json:"successor,omitempty"`
	// Applied reports that the directory has the change.
	Applied bool `json:"applied"`
	// Moves lists the groups whose replicas have yet to move.
	Moves []GroupMove `json:"moves"`
	// Notes describe further consequences, and Blockers what prevents the change.
	Notes    []RegionNote `json:"notes,omitempty"`
	Blockers []RegionNote `json:"blockers,omitempty"`

	// Only CloseRegion sets the rest. Done reports that the region has no replica of a room, no voter of
	// the directory and no only copy of an attachment. Until then, Waiting says what is left.
	Done    bool   `json:"done,omitzero"`
	Waiting string `json:"waiting,omitempty"`
	// Leave lists the region's nodes in an order in which they can leave.
	Leave []string `json:"leave,omitempty"`
}

// GroupMove is one group in a [RegionPlan].
type GroupMove struct {
	Group uint32 `json:"group"`
	Rooms int    `json:"rooms"`
	// Region is the group's home after the change.
	Region string `json:"region"`
	// From has the region of each present voter; a new group has none. To and Learners have those of the
	// future voters and learners.
	From     []string `json:"from,omitempty"`
	To       []string `json:"to"`
	Learners []string `json:"learners,omitempty"`
}

// RegionNote is a statement in a [RegionPlan], with the shell commands that act on it.
type RegionNote struct {
	Text     string   `json:"text"`
	Commands []string `json:"commands,omitempty"`
}
