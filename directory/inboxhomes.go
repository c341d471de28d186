package directory

// An app outgrows the directory when the directory cannot take another home. From then on, new homes are
// records in their users' inboxes. They do not affect [State.Locate]: the group that it returns
// creates the room, and keeps a redirect when the room moves to the home.

// HomesInInboxes reports whether an app's new homes are stored in its users' inboxes.
func (s *State) HomesInInboxes(app string) bool { return s.homes[app].InInboxes }

// OutgrowsHomes reports whether the homes of n more users of an app belong in their inboxes.
func (s *State) OutgrowsHomes(app string, n int) bool {
	return s.level >= LevelDerivedLists && n > 0 &&
		(len(s.homes[app].Users)+n > MaxUserHomes || s.countHomes()+n > maxAllUserHomes || len(s.sites) > MaxSites)
}

// MayFollowHome is like [State.FollowsHome], but includes the rooms whose users may have a home in
// their inbox.
func (s *State) MayFollowHome(app, room string) bool {
	return s.FollowsHome(app, room) || s.HomesInInboxes(app) && len(usersOf(placedAs(room))) > 0
}

func (s *State) countHomes() (total int) {
	for _, homes := range s.homes {
		total += len(homes.Users)
	}
	return total
}

// outgrowHomes applies [UserHomes.InInboxes].
func (s *State) outgrowHomes(c UserHomes) *Refusal {
	if s.level < LevelDerivedLists || len(c.Homes) > 0 {
		return refuse(CodeBadRequest, "storing homes in inboxes needs feature level %d, and a change without homes", LevelDerivedLists)
	}
	if r := s.checkUserHome(c.App, ""); r != nil || s.HomesInInboxes(c.App) {
		return r
	}
	s.placement++ // nodes follow redirects only after the first placement
	homes := s.homes[c.App]
	homes.InInboxes, homes.Changed = true, s.placement
	s.setAppHomes(c.App, homes)
	return nil
}
