package mesh_test

import (
	"slices"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// maxLimitedHomes is how many regions the second app may use in a plan with locality.
const maxLimitedHomes = 3

// limitedHomes returns the home regions of the second app in a plan with locality.
func (p plan) limitedHomes() []string {
	regions := slices.Compact(slices.Sorted(slices.Values(p.nodes)))
	return regions[:min(len(regions), maxLimitedHomes)]
}

// setLocality makes rooms follow their users if the plan says so: those of the first app to any region,
// and those of the second within its homes.
func (l *life) setLocality(n *simcluster.NodeSetup) {
	if l.plan.locality == "" {
		return
	}
	n.RestlessRooms = l.plan.locality == "restless"
	simcluster.WithLocality(n)
	for i, app := range n.Config.Apps {
		if app.Name == l.Other.App {
			n.Config.Apps[i].Homes = l.plan.limitedHomes()
		}
	}
}

// checkPlaces fails if a group outside the second app's homes has any part of its rooms. It also counts
// the moves of those rooms that it sees.
func (l *life) checkPlaces() {
	if l.plan.locality == "" {
		return
	}
	rooms := slices.Concat(l.Rooms, l.plan.groups)
	for _, p := range l.people {
		rooms = append(rooms, client.InboxRoom(p.name))
	}
	for _, room := range rooms {
		var holders []uint32
		for _, r := range l.Nodes {
			select {
			case <-r.Node.Parts.Ready:
			default:
				continue
			}
			held, partly := r.Node.LivesIn(l.Other.App, room)
			holders = append(holders, held...)
			for _, id := range slices.Concat(held, partly) {
				if g, ok := r.Node.Directory().Group(id); ok && !slices.Contains(l.plan.limitedHomes(), g.Region) {
					l.T.Fatalf("seed %d: %s of app %s is in %s, which is none of the app's homes", l.Seed, room, l.Other.App, g.Region)
				}
			}
		}
		if last := l.lastGroups[room]; len(holders) > 0 && !slices.Contains(holders, last) {
			l.lastGroups[room] = holders[0]
			if last != 0 {
				l.did["automatic moves"]++
			}
		}
	}
}
