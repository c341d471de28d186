package directory

// The values of Settings.UserSearch. Without one, users may search while the app is a team chat.
const (
	SearchByUsers   = "users"
	SearchByBackend = "backend"
	// SearchByUsersAlways is SearchByUsers in an app with a TeamDomain. It needs feature level 8.
	SearchByUsersAlways = "users_always"
)

// UserSearch returns what the operator has chosen for an app: SearchByUsers, SearchByBackend or "".
//
// Earlier releases stored SearchByUsers in every team's app. From feature level 8, where an operator can
// say SearchByUsersAlways, it therefore counts as no choice there.
func (s *State) UserSearch(a App) string {
	switch {
	case a.UserSearch == SearchByUsersAlways:
		return SearchByUsers
	case a.UserSearch == SearchByUsers && a.TeamDomain != "" && s.level >= LevelRelease08:
		return ""
	}
	return a.UserSearch
}

// UsersMaySearch reports whether an app's users may list and search each other, and read the custom
// fields of each other's profiles.
func (s *State) UsersMaySearch(app string) bool {
	a := s.apps[app]
	choice := s.UserSearch(a)
	return choice == SearchByUsers || choice == "" && a.TeamDomain != "" && a.ChatPage
}
