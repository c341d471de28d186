package edge

import (
	"maps"
	"sync"
)

// limitCounts counts refused clients by the name of the limit. Its zero value is ready.
type limitCounts struct {
	mu sync.Mutex
	of map[string]uint64
}

// count counts a refusal and returns its error.
func (c *limitCounts) count(limit string, err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.of == nil {
		c.of = map[string]uint64{}
	}
	c.of[limit]++
	return err
}

func sumLimitCounts(disjoint ...*limitCounts) map[string]uint64 {
	all := map[string]uint64{}
	for _, c := range disjoint {
		c.mu.Lock()
		maps.Copy(all, c.of)
		c.mu.Unlock()
	}
	return all
}
