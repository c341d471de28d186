package admin

// ApproveToolCallArgs are the arguments of ApproveToolCall.
type ApproveToolCallArgs struct {
	Room string `arg:"room"`
	// Seq is the seq of the bot's answer, and Call the ID of a tool call in its stream data.
	Seq  uint64 `arg:"bits=53"`
	Call string
	// Approve is "true" or "false".
	Approve string
}

// ToolCallDecision is the result of ApproveToolCall.
type ToolCallDecision struct {
	// Status is the status of the call after the decision, such as "running" or "denied".
	Status string `json:"status"`
}

// ApproveToolCall approves or denies a tool call that awaits approval. Only the user who asked the
// bot may call it. It returns once the decision is committed, and may be repeated.
var ApproveToolCall = Define[ApproveToolCallArgs, ToolCallDecision](Spec{Name: "bots.approve", Permission: RoomSend})
