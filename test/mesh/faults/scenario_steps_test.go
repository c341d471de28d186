package faults_test

import (
	"github.com/starling-im/starling/internal/testkit/simcluster"
	"github.com/starling-im/starling/internal/testkit/simdisk"
)

// disk injects a fault into the disks of nodes.
func disk(w simcluster.Who, f simdisk.Fault) simcluster.Act {
	return func(s *simcluster.Story) {
		for _, id := range w(s) {
			ok(s.T, s.Disks[id].Inflict(f))
		}
	}
}
