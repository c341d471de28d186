package consensus

import "github.com/cockroachdb/pebble/v2"

// Pebble 2.1 has a data race between Metrics and EstimateDiskUsage, which both cache their sums in its
// tree of tables. So they take turns. A mutex would stop virtual time while a simulated disk stalls.

func (s *store) metrics() *pebble.Metrics {
	s.statsSlot <- struct{}{}
	defer func() { <-s.statsSlot }()
	return s.db.Metrics()
}

func (s *store) estimateDiskUsage(from, to []byte) (uint64, error) {
	s.statsSlot <- struct{}{}
	defer func() { <-s.statsSlot }()
	return s.db.EstimateDiskUsage(from, to)
}
