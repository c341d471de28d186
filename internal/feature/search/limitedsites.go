package search

// copyOnlyGroups returns the groups of the limited sites that must not see a user's query, because
// they have none of the rooms that the requests name. Their open rooms are searched in their copies.
func (pg *page) copyOnlyGroups(rs requests) map[uint32]bool {
	if pg.request.Reader == "" { // a backend searches all rooms
		return nil
	}
	state := pg.s.cfg.Cluster.State()
	involved := map[string]bool{pg.s.cfg.Cluster.Region: true}
	for group, r := range rs {
		if site, ok := state.SiteOfGroup(group); ok && len(r.Rooms) > 0 {
			involved[site.Name] = true
		}
	}
	groups := map[uint32]bool{}
	for group := range rs {
		if site, _ := state.SiteOfGroup(group); site.Limited && site.Removed == 0 && !involved[site.Name] {
			groups[group] = true
		}
	}
	return groups
}
