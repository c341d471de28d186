package peerop

// GroupContentArgs are the arguments of [GroupContent].
type GroupContentArgs struct {
	Group uint32
	// Purge makes an empty replica drop its log, which has the text of the rooms that have left.
	Purge bool `arg:"flag=purge"`
}

// Content is the result of [GroupContent].
type Content struct {
	// Empty means that the replica has no event of any room.
	Empty bool `json:"empty"`
	// Rooms has some of the rooms that are not deleted.
	Rooms []DisplacedRoom `json:"rooms,omitempty"`
}

// GroupContent reports what the receiving node's replica of a group stores. It needs feature level 6.
var GroupContent = define[GroupContentArgs, Content]("groups.content.here")
