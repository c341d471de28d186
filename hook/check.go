package hook

import "fmt"

// Check says what does not fit together in what a Courier knows, nil if nothing.
func (c *Courier) Check() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	queues := map[address]int{}
	for at, l := range c.table.Rooms() {
		if l.Key != at || !c.table.Leads(at.Group) {
			return fmt.Errorf("room %v is in memory as %v, in a group that is not led", l.Key, at)
		}
		for name, x := range l.cursors {
			if x.seq > l.Head {
				return fmt.Errorf("webhook %q has %d events of room %v, which has %d", name, x.seq, at.ID, l.Head)
			}
			if x.state == queued {
				queues[address{at.ID.App, name}]++
			}
		}
	}
	for at, e := range c.endpoints {
		here := 0
		for _, l := range e.ready {
			if x := l.cursors[e.hook]; x == nil || x.state != queued {
				return fmt.Errorf("room %v waits for webhook %v, and does not know", l.ID, at)
			}
			if c.table.Holds(l) {
				here++
			}
		}
		if here != queues[at] || e.working < 0 || e.working > RoomsAtOnce {
			return fmt.Errorf("%d rooms wait for webhook %v, %d think so, and %d are being told", here, at, queues[at], e.working)
		}
	}
	return nil
}

// Check says what does not fit together in what a Gate knows, nil if nothing.
func (g *Gate) Check() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for at, l := range g.lanes {
		switch {
		case l.open < 0 || l.telling < 0 || l.telling > l.open:
			return fmt.Errorf("lane %v has %d commands under way, and tells of %d", at, l.open, l.telling)
		case !l.passes && len(l.waiting) > 0 && l.waiting[0].ready:
			return fmt.Errorf("lane %v holds a command that may go on", at)
		case !l.passes && len(l.waiting)+l.open == 0 && !l.kept:
			return fmt.Errorf("lane %v is left over", at)
		}
	}
	return nil
}
