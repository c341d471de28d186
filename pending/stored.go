package pending

import (
	"slices"

	"github.com/starling-im/starling/room"
)

// Stored returns the newest persisted sends of a room, at most limit and oldest first.
func (q *Queue) Stored(id room.ID, limit int) (commands []room.Command) {
	q.mu.Lock()
	sends := q.newestStored(id, limit)
	q.mu.Unlock()
	for _, s := range sends {
		if c, err := q.commandOf(nil, s.number); err == nil { // otherwise it has just been committed
			commands = append(commands, c)
		}
	}
	return commands
}

// newestStored returns a room's newest durable sends, oldest first. The caller holds mu.
func (q *Queue) newestStored(id room.ID, limit int) (sends []*send) {
	if l := q.rooms[id]; l != nil {
		for i := len(l.sends) - 1; i >= 0 && len(sends) < limit; i-- {
			if s := l.sends[i]; s != nil && s.stored {
				sends = append(sends, s)
			}
		}
	}
	slices.Reverse(sends)
	return sends
}
