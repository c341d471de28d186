package admin

// Operations on the location of rooms.
var (
	// MoveRoom moves a room to another region and reports the progress. The caller repeats it until the room has moved.
	MoveRoom = Define[MoveRoomArgs, RoomMove](Spec{Name: "rooms.move", Permission: OperatorOrNodeManage, Audit: AuditLeadingArgs})
	// UnpinRoom lets a room that an operator has moved follow its users again, and reports where it is.
	UnpinRoom = Define[RoomHomeArgs, RoomMove](Spec{Name: "rooms.unpin", Permission: OperatorManage, Audit: AuditLeadingArgs})
	// AdviseRoom estimates a room's latency in each region and recommends a home region.
	AdviseRoom = Define[RoomHomeArgs, AdviceInfo](Spec{Name: "rooms.advise", Permission: OperatorRead})
	// ExplainRoom reports which group has a room, and why.
	ExplainRoom = Define[RoomHomeArgs, RoomPlan](Spec{Name: "rooms.explain", Permission: OperatorRead})
	// SettlePlacement finalizes the newest placement, so that lookups need not consult
	// earlier ones. The caller repeats it until it is settled.
	SettlePlacement = Define[NoArgs, SettleInfo](Spec{Name: "placement.settle", Permission: OperatorManage, Audit: AuditLeadingArgs})
)

// MoveRoomArgs are the arguments of [MoveRoom].
type MoveRoomArgs struct {
	App    string
	Room   string
	Region string
	From   *uint32 `arg:"optional"` // RoomMove.From of the previous call; nil in the first
}

// RoomMove is the result of [MoveRoom].
type RoomMove struct {
	App  string `json:"app"`
	Room string `json:"room"`
	// From and To are the source and the target group. Region is the region of To.
	From   uint32 `json:"from"`
	To     uint32 `json:"to"`
	Region string `json:"region"`
	// Events counts the events copied so far, Of all events of the room.
	Events uint64 `json:"events"`
	Of     uint64 `json:"of"`
	Moved  bool   `json:"moved"`
	// PausedMs is how long senders had to wait, once that is known.
	PausedMs int64 `json:"paused_ms,omitzero"`
}

// RoomHomeArgs are the arguments of [UnpinRoom], [AdviseRoom] and [ExplainRoom].
type RoomHomeArgs struct {
	App  string
	Room string
}

// AdviceInfo is the result of [AdviseRoom].
type AdviceInfo struct {
	App    string     `json:"app"`
	Room   string     `json:"room"`
	Region string     `json:"region"` // the current home region
	Homes  []HomeInfo `json:"homes"`
	// Move is the recommended region, or "" if the room should stay.
	Move string `json:"move,omitempty"`
	Why  string `json:"why"`
	// People is the traffic by region on which the advice is based. It covers the time
	// from Since (Unix ms) and all nodes except the Silent ones, which did not respond.
	People []PeopleInfo `json:"people"`
	Since  int64        `json:"since"`
	Silent []string     `json:"silent,omitempty"`
}

// HomeInfo estimates the latency of a room's sends and deliveries if a region were its home.
type HomeInfo struct {
	Region      string   `json:"region"`
	SendP50     float64  `json:"send_p50_ms"`
	SendP95     float64  `json:"send_p95_ms"`
	DeliveryP50 float64  `json:"delivery_p50_ms"`
	DeliveryP95 float64  `json:"delivery_p95_ms"`
	Voters      []string `json:"voters,omitempty"`
	// Refused says why the room cannot move there, First what must be done before it can.
	Refused         string `json:"refused,omitempty"`
	First           string `json:"first,omitempty"`
	UnderReplicated string `json:"under_replicated,omitempty"`
}

// PeopleInfo is a room's traffic in one region.
type PeopleInfo struct {
	Region   string `json:"region"`
	Said     uint64 `json:"said"`     // messages sent
	Speakers int    `json:"speakers"` // distinct senders; a node counts at most 64
	Heard    uint64 `json:"heard"`    // events delivered, once per client
	Follows  int    `json:"follows"`  // current client subscriptions
}

// RoomPlan is the result of [ExplainRoom].
type RoomPlan struct {
	App    string `json:"app"`
	Room   string `json:"room"`
	Seq    uint64 `json:"seq"`
	Epoch  uint64 `json:"epoch"`
	Reason string `json:"reason"` // why the room is in its group
	// Group is the plan of that group.
	Group GroupPlan `json:"group"`
	// Notes say why no rooms move to certain regions.
	Notes []string `json:"notes,omitempty"`
}

// SettleInfo is the result of [SettlePlacement].
type SettleInfo struct {
	// Placement is the version being finalized. Until it is Settled, Groups of Of groups are done.
	Placement uint64 `json:"placement"`
	Settled   bool   `json:"settled"`
	Groups    int    `json:"groups"`
	Of        int    `json:"of"`
}
