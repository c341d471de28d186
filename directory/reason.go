package directory

// Reason identifies what determines a room's placement; see [State.Locate].
type Reason string

// The reasons, in order of precedence.
const (
	ByUserHome  Reason = "user_home"
	ByException Reason = "exception"
	ByName      Reason = "name" // the room ID starts with ~REGION/
	ByRule      Reason = "rule"
	ByHomes     Reason = "homes" // the app's home regions
)

// Why returns what determines the result of [State.Locate] for a room. For ByRule, it also returns
// the rule's pattern.
func (s *State) Why(app, room string) (by Reason, pattern string) {
	if home := s.homeOf(app, room).region; home != "" {
		if _, err := s.Home(app, room, home); err == nil {
			return ByUserHome, ""
		}
	}
	if s.exception(roomKey{app, room}) != 0 {
		return ByException, ""
	}
	if _, ok := namedRegion(room); ok {
		return ByName, ""
	}
	if r, ok := s.apps[app].rule(room); ok {
		return ByRule, r.Pattern
	}
	return ByHomes, ""
}

// Class returns the replication policy that an app's rules require for a room.
func (s *State) Class(app, room string) Class {
	_, class := s.apps[app].homes(room)
	return class
}

// Rule returns the first of an app's rules that matches a room.
func (s *State) Rule(app, room string) (Rule, bool) { return s.apps[app].rule(room) }
