package admin

// MentionReachArgs are the arguments of MentionReach.
type MentionReachArgs struct {
	Room  string   `arg:"room"`
	Users []string `arg:"json"` // at most 50
}

// MentionReachInfo is the result of MentionReach.
type MentionReachInfo struct {
	// Unreached lists those of the users who get no mention in the room.
	Unreached []string `json:"unreached"`
	// Nobody means that the room is open or live, where not even a mention of everyone notifies.
	Nobody bool `json:"nobody,omitzero"`
}

// MentionReach tells a sender whom a mention misses. It reveals no block and no notification level,
// and needs feature level 5.
var MentionReach = Define[MentionReachArgs, MentionReachInfo](Spec{Name: "rooms.reach", Permission: RoomRead})
