package geo

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// Distances provides round-trip times between regions, from a [Table] or from live measurements.
// RTT returns false if the time is unknown.
type Distances interface {
	RTT(a, b string) (time.Duration, bool)
}

// byDistance returns regions sorted by round-trip time from the region from, which is first if
// present. Unknown distances sort last, and ties by name.
func byDistance(d Distances, from string, regions []string) []string {
	type at struct {
		region string
		rtt    time.Duration
	}
	all := make([]at, len(regions))
	for i, r := range regions {
		rtt, ok := d.RTT(from, r)
		switch {
		case r == from:
			rtt = -1
		case !ok:
			rtt = 1<<63 - 1
		}
		all[i] = at{r, rtt}
	}
	slices.SortFunc(all, func(a, b at) int {
		return cmp.Or(cmp.Compare(a.rtt, b.rtt), cmp.Compare(a.region, b.region))
	})
	order := make([]string, len(all))
	for i, a := range all {
		order[i] = a.region
	}
	return order
}

// Candidate is a node that a client may connect to, with the reason for suggesting it.
type Candidate struct {
	Site
	Why string
}

// maxCandidates limits the nodes suggested to a client.
const maxCandidates = 8

// Candidates returns up to eight nodes for a client in region from to connect to, best first: the
// nodes of that region, then those of the nearest regions. Within a region, the order is a hash of
// key, which spreads clients. Only nodes in state Alive are included.
func Candidates(from, key string, nodes []NodeState, d Distances) []Candidate {
	in := map[string][]string{}
	var regions []string
	for _, n := range nodes {
		if n.State != Alive {
			continue
		}
		if in[n.Region] == nil {
			regions = append(regions, n.Region)
		}
		in[n.Region] = append(in[n.Region], n.Node)
	}
	var all []Candidate
	for _, r := range byDistance(d, from, regions) {
		why := "it is in " + r
		if rtt, ok := d.RTT(from, r); r != from {
			why = "the distance to " + r + " is unknown"
			if ok {
				why = fmt.Sprintf("%s is %s from %s", r, ms(rtt), from)
			}
		}
		for _, node := range Rank(key, in[r]) {
			all = append(all, Candidate{Site{node, r}, why})
		}
	}
	return all[:min(len(all), maxCandidates)]
}
