package admin

// PendingInfo describes the sends that one node has accepted for a room and
// could not commit yet.
type PendingInfo struct {
	Node  string `json:"node"`
	App   string `json:"app"`
	Room  string `json:"room"`
	Sends int    `json:"sends"`
	// Refused counts sends that the room has since refused and whose senders
	// have not yet asked for the outcome.
	Refused int `json:"refused,omitzero"`
	// Since is when the node accepted the oldest send, in Unix milliseconds.
	Since int64 `json:"since"`
}

// Pending lists the pending sends of all nodes, oldest first.
var Pending = Define[NoArgs, []PendingInfo](Spec{Name: "pending", Permission: OperatorRead})
