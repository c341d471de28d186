package starling

import (
	"context"
	"time"
)

// zoneAgain is the pause after a node has not said its zone.
const zoneAgain = time.Second

// zone returns that of a node, "" if it has none or was never linked to this process.
func (l *links) zone(node string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.zones[node]
}

// askZone learns the zone of a node, at the beginning of each session to it: a pod may come
// back in another one. Why neither gossip nor the directory has it: docs/adr/0022.
func (l *links) askZone(ctx context.Context, node string) {
	for ; ctx.Err() == nil; wait(ctx, zoneAgain) {
		if here := l.node.askHere(ctx, node); here != nil {
			l.mu.Lock()
			l.zones[node] = here.Zone
			l.mu.Unlock()
			return
		}
	}
}
