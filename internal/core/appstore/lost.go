package appstore

import (
	"context"
	"slices"

	"github.com/starling-im/starling/wire"
)

// keepLost adds the values that only this copy has to an index of the system app. Nothing deletes
// that app's values, so they were lost with the room, and no backup has them. The writer of the
// new index cannot be relied on to carry them over: it may be a new node without a copy.
func (c *localCopy) keepLost(ix *index) {
	var lost []string
	for _, e := range c.current.Load().Index.Entries {
		i, listed := ix.find(e.Name)
		if listed {
			continue
		}
		if _, err := c.read(e.Upload); err == nil {
			ix.Entries, lost = slices.Insert(ix.Entries, i, e), append(lost, e.Name)
		}
	}
	c.lost.Store(&lost)
}

// rewriteLost writes the values that keepLost found to the room, unless another node comes first.
func (s *Store) rewriteLost(ctx context.Context, c *localCopy) error {
	lost := c.lost.Load()
	if lost == nil {
		return nil
	}
	for _, name := range *lost {
		value, _, err := s.Get(c.app, name)
		if err == nil {
			_, err = s.PutIf(ctx, c.app, name, value, 0)
		}
		if err != nil && wire.Code(err) != wire.CodeConflict {
			return err
		}
	}
	return nil
}
