package edge

import "fmt"

// Check returns an error if the Door's internal connection and session counters are inconsistent or
// exceed their limits.
func (d *Door) Check() error {
	p := &d.conns
	p.mu.Lock()
	defer p.mu.Unlock()
	unauthenticated, apps := 0, map[string]int{}
	for from, n := range p.unauthenticated {
		if unauthenticated += n; n <= 0 {
			return fmt.Errorf("invalid count %d of unauthenticated connections from %v: must be positive", n, from)
		}
	}
	for s, pl := range p.sessions {
		if pl.session != s || pl.unauthenticated || (pl.counted != nil) != s.Guest {
			return fmt.Errorf("the session of user %s of app %s is attached to the wrong connection", s.User, s.App)
		}
		apps[s.App]++
	}
	// A connection whose session was resumed on another one may still be open.
	if known := unauthenticated + len(p.sessions); p.open < known {
		return fmt.Errorf("invalid connection count: %d connections are open, but the counter is %d", known, p.open)
	}
	for _, b := range p.budgets() {
		used := 0
		for _, pl := range p.sessions {
			used += b.cost[pl.transport]
		}
		if used != b.sessions || used > b.open || b.open > b.limit {
			const format = "invalid use of the node's %s: sessions use %d and count as %d, connections as %d, of %d"
			return fmt.Errorf(format, b.source, used, b.sessions, b.open, b.limit)
		}
	}
	for app, n := range p.apps {
		if apps[app] != n {
			return fmt.Errorf("app %q has %d sessions, but its session counter is %d", app, apps[app], n)
		}
	}
	for u, n := range p.users {
		if n <= 0 || n > p.apps[u.app] || n > d.cfg.PerUser {
			return fmt.Errorf("user %s of app %s has the invalid session count %d; the limit is %d", u.name, u.app, n, d.cfg.PerUser)
		}
	}
	return nil
}
