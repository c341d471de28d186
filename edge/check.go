package edge

import "fmt"

// Check returns what does not fit together in the counts of connections.
func (d *Door) Check() error {
	p := &d.places
	p.mu.Lock()
	defer p.mu.Unlock()
	strangers, apps := 0, map[string]int{}
	for from, n := range p.strangers {
		if strangers += n; n <= 0 {
			return fmt.Errorf("%d unauthenticated connections are open from %v", n, from)
		}
	}
	for s, pl := range p.sessions {
		if pl.session != s || pl.stranger || (pl.counted != nil) != s.Guest {
			return fmt.Errorf("the session of user %s of app %s is attached to the wrong connection", s.User, s.App)
		}
		apps[s.App]++
	}
	// A connection whose session another one has may not be gone yet.
	if known := strangers + len(p.sessions); p.open < known || p.open > d.cfg.Connections {
		return fmt.Errorf("%d connections are open, and %d counted; there may be %d", known, p.open, d.cfg.Connections)
	}
	for app, n := range p.apps {
		if apps[app] != n {
			return fmt.Errorf("app %q has %d sessions, and %d are counted", app, apps[app], n)
		}
	}
	for u, n := range p.users {
		if n <= 0 || n > p.apps[u.app] || n > d.cfg.PerUser {
			return fmt.Errorf("%s of %s has %d sessions, and may have %d", u.name, u.app, n, d.cfg.PerUser)
		}
	}
	return nil
}
