package room

// MayConverse reports whether a user may both read a room and send messages to it at a time, in
// Unix milliseconds. It is for senders whose rank would exempt them from the room's own checks.
// Slow mode is not considered.
func MayConverse(r Reader, id ID, user string, now int64) bool {
	s, ok := Load(r, id)
	if !ok || s.Archived {
		return false
	}
	stored := loadStanding(r, appendMemberKey(nil, id, user))
	is := s.standing(id, user, func(string) Standing { return stored })
	if is.Role < max(s.Needs(Reading), s.Needs(Message)) || stored.Role == Banned {
		return false
	}
	return is.Role >= Moderator || is.Muted <= now
}

// Silences reports whether a user is banned from the room, or muted in it at a time in Unix
// milliseconds.
func (s *State) Silences(r Reader, id ID, user string, now int64) bool {
	if !s.Marked || user == "" {
		return false
	}
	is := loadStanding(r, appendMemberKey(nil, id, user))
	return is.Role == Banned || is.Role < Moderator && is.Muted > now
}
