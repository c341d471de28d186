package growth

import (
	"fmt"
	"time"

	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/peerop"
)

const (
	// maxGroupBytes is the mean size at which a region's groups double. A new replica must copy all
	// of a group.
	maxGroupBytes = 8 << 30
	// A group is busy if it spends maxApplyPercent of its time on entries and pushes. Groups double when
	// one has been busy for busyIntervals in a row.
	maxApplyPercent = 50
	busyIntervals   = 2
	// maxGroups limits doubling, so that one directory change can add the groups.
	maxGroups = 128
)

// sample is a group's load at one time.
type sample struct {
	peerop.GroupLoad
	at   time.Time
	busy int // consecutive busy intervals up to this sample
}

// next returns the sample that follows s. Each node counts its own apply time from its start.
func (s sample) next(load peerop.GroupLoad, at time.Time) sample {
	next := sample{GroupLoad: load, at: at}
	applied := time.Duration(load.ApplyMs-s.ApplyMs) * time.Millisecond
	if load.Node == s.Node && applied > 0 && 100*applied >= maxApplyPercent*at.Sub(s.at) {
		next.busy = s.busy + 1
	}
	return next
}

// wanted returns how many groups a region needs and why, given a sample for each of its groups.
func wanted(survive geo.Survive, nodes int, groups []sample) (count int, reason string) {
	var bytes uint64
	busy, cores := false, 0
	for _, s := range groups {
		bytes += s.Bytes
		busy, cores = busy || s.busy >= busyIntervals, max(cores, s.Cores*nodes)
	}
	have := len(groups)
	switch spread := geo.GroupsFor(survive, nodes); {
	case spread > have:
		return spread, fmt.Sprintf("the region has %d nodes", nodes)
	case have >= maxGroups:
	case bytes/uint64(have) >= maxGroupBytes:
		return min(2*have, maxGroups), fmt.Sprintf("its groups hold %d GiB", bytes>>30)
	case busy && have < cores: // one hot room keeps a group busy, however many there are
		return min(2*have, cores, maxGroups), "a group is busy"
	}
	return have, ""
}
