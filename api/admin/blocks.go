package admin

// BlockArgs are the arguments of Block and Unblock.
type BlockArgs struct {
	// Other is the user to block or unblock.
	Other string
	// User owns the block list; "" = the caller. Only a backend may name someone else.
	User string `arg:"optional"`
}

// BlockResult is the result of Block and Unblock.
type BlockResult struct {
	// Changed is false if the block list already had the requested state.
	Changed bool `json:"changed"`
}

// BlocksArgs are the arguments of Blocks.
type BlocksArgs struct {
	User  string `arg:"optional"` // as in BlockArgs
	After string `arg:"optional"` // the last user of the previous page
}

// BlockInfo is an entry of a block list.
type BlockInfo struct {
	User  string `json:"user"`
	Since int64  `json:"since_ms"` // Unix milliseconds
}

// BlockPage is the result of Blocks.
type BlockPage struct {
	Blocks []BlockInfo `json:"blocks"`
	More   bool        `json:"more,omitzero"`
}

// The operations on a user's block list. Repeating a change is safe, and completes one that failed.
var (
	// Block stops another user's direct messages, invitations and mention alerts, and hides presence from them.
	Block = Define[BlockArgs, BlockResult](Spec{Name: "users.block", Permission: RoomSend})
	// Unblock ends a block. It also lifts a ban in the direct conversation of the two users.
	Unblock = Define[BlockArgs, BlockResult](Spec{Name: "users.unblock", Permission: RoomSend})
	// Blocks returns one page of a block list, sorted by user.
	Blocks = Define[BlocksArgs, BlockPage](Spec{Name: "users.blocks", Permission: RoomRead})
)
