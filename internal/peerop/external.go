package peerop

// RoomPeopleArgs are the arguments of RoomPeople.
type RoomPeopleArgs struct {
	App   string `arg:"envelope"`
	Group uint32
	Room  string
	// Reader must be a member of the room. Otherwise the result is empty.
	Reader string
	// Users selects among the members; none = all.
	Users []string `arg:"json"`
	// Authors also finds those of Users who have an event in the room.
	Authors bool `arg:"flag=authors"`
}

// RoomPeople returns the people whom an external user meets in a room, from any replica. It needs
// feature level 7.
var RoomPeople = define[RoomPeopleArgs, []string]("rooms.contacts.here")
