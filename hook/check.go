package hook

import "fmt"

// Check verifies the invariants of the Courier's cursors and queues, and returns the first
// violation.
func (c *Courier) Check() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	queues := map[hookKey]int{}
	for at, l := range c.table.Rooms() {
		if l.Key != at || !c.table.Leads(at.Group) {
			return fmt.Errorf("the delivery state of room %v (stored as %v) has the wrong key, or this node does not lead the room's group", l.Key, at)
		}
		for name, x := range l.cursors {
			if x.seq > l.Head {
				return fmt.Errorf("webhook %q is at seq %d of room %v, but the room's last seq is %d", name, x.seq, at.ID, l.Head)
			}
			if x.state == queued {
				queues[hookKey{at.ID.App, name}]++
			}
		}
	}
	for at, e := range c.endpoints {
		here := 0
		for _, l := range e.ready {
			if x := l.cursors[e.hook]; x == nil || x.state != queued {
				return fmt.Errorf("room %v is in the queue of webhook %v, but is not marked as queued", l.ID, at)
			}
			if c.table.Holds(l) {
				here++
			}
		}
		if here != queues[at] || e.working < 0 || e.working > maxRoomsAtOnce {
			return fmt.Errorf("inconsistent counts: %d rooms are in the queue of webhook %v, %d are marked as queued, and %d deliveries are in progress", here, at, queues[at], e.working)
		}
	}
	return nil
}

// Check verifies the invariants of the Gate's queues, and returns the first violation.
func (g *Gate) Check() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for at, l := range g.lanes {
		switch {
		case l.open < 0 || l.reporting < 0 || l.reporting > l.open:
			return fmt.Errorf("pre-send queue %v has inconsistent counts: %d commands in progress, %d results being reported", at, l.open, l.reporting)
		case !l.releasing && len(l.waiting) > 0 && l.waiting[0].ready:
			return fmt.Errorf("pre-send queue %v has a ready command, but no goroutine is forwarding it", at)
		case !l.releasing && len(l.waiting)+l.open == 0 && !l.retained:
			return fmt.Errorf("pre-send queue %v is empty but was not removed", at)
		}
	}
	return nil
}
