package relay

// watchable returns those of the users whom the peer may watch. Only an external user waits for it. The
// others get no frame, whether or not they exist.
func (s *Session) watchable(users []string) []string {
	switch {
	case s.cfg.Peer.External == "" || len(users) == 0:
		return users
	case s.cfg.Contacts == nil:
		return nil
	}
	return s.cfg.Contacts(s.ctx, s.cfg.Peer.App, s.cfg.Peer.User, users)
}

// recheckWatches ends an external user's watches of people who have left their channels.
func (s *Session) recheckWatches() {
	if s.cfg.Peer.External == "" {
		return
	}
	s.presence.mu.Lock()
	defer s.presence.mu.Unlock()
	s.replaceWatches(s.watchable(s.presence.watch))
}
