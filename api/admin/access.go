package admin

// RoomOwners says what has become of the rooms whose only active owner has lost access.
type RoomOwners struct {
	// Appointed lists the members who have become owners.
	Appointed []RoomOwner `json:"appointed,omitempty"`
	// Unlisted counts the further appointments that do not fit into the result.
	Unlisted int `json:"unlisted,omitzero"`
	// Ownerless lists the rooms in which no member qualifies. It omits those without active members, except
	// the public rooms of a suspended user.
	Ownerless []string `json:"ownerless,omitempty"`
	// Incomplete means that further rooms may lack an active owner. Repeat the operation.
	Incomplete bool `json:"incomplete,omitzero"`
}

// RoomOwner is the new owner of a room.
type RoomOwner struct {
	Room string `json:"room"`
	User string `json:"user"`
}
