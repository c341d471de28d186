package room

// Inboxes hear of what happens in rooms from the leaders of the rooms' groups, which know by what
// is owed to them of which rooms: see Owed.

const (
	// KeptMembers is how many members a room may have whose messages all their inboxes are told
	// of. For others who wants to know has to ask the room.
	KeptMembers = 100
	// CalledMembers is how many a room may have in which a message that is for everyone is told
	// to all inboxes, and so reaches phones: it makes as many commands as there are members.
	CalledMembers = 10_000
	// toldEvents bounds the events of one room that are told together, and peopleTold how many
	// of its people hear of them at once.
	toldEvents, peopleTold = 1000, 500
	// ownEvery is after how many events of a room that does not tell all its people hear what they
	// have said themselves. It is less than toldEvents, so that who asks the room misses none.
	ownEvery = 500
)

// kept reports whether the inboxes of all members hear of each message.
func (s *State) kept() bool {
	return s.Access == Direct || s.listed() && s.Members <= KeptMembers
}

// listed reports whether the inboxes of members hear at all that they are that. Those who come
// to open rooms and go may be many, and are nobody there.
func (s *State) listed() bool { return s.Access == Members || s.Access == Group || s.Access == Channel }

// tells reports whether inboxes are to hear of an event.
func (s *State) tells(e *Event) bool {
	switch {
	case !s.kept() && !s.listed():
		return false
	case !s.kept() && e.Seq%ownEvery == 0:
		return true
	case e.Kind.speaks():
		return s.kept() || e.Detail != nil && e.Detail.callsAny()
	case e.Kind == Describe:
		return false
	case e.Kind == Set:
		return s.kept() && inInboxes(e.Detail.Key)
	case e.Kind == Create, e.Kind == Delete, e.Kind == Join, e.Kind == Leave, e.Detail != nil && e.Detail.Subject != "" && e.Kind != Mute:
		return true
	}
	return e.Kind == Edit || e.Kind == Recall || e.Kind == Expire
}
