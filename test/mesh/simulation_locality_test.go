package mesh_test

import (
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/client"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

// maxLimitedHomes is how many regions the second app may use in a plan with locality.
const maxLimitedHomes = 3

// limitedHomes returns the home regions of the second app in a plan with locality.
func (p plan) limitedHomes() []string {
	regions := p.regions()
	return regions[:min(len(regions), maxLimitedHomes)]
}

// setLocality makes rooms follow their users if the plan says so: those of the first app to any region,
// and those of the second within its homes. With "survive node", the first app has those homes until go-global.
func (l *life) setLocality(n *simcluster.NodeSetup) {
	if l.plan.locality == "" {
		return
	}
	n.RestlessRooms = l.plan.locality == "restless"
	simcluster.WithLocality(n)
	for i, app := range n.Config.Apps {
		if app.Name == l.Other.App || l.plan.survive == "node" {
			n.Config.Apps[i].Homes = l.plan.limitedHomes()
		}
	}
}

// ruledUsers returns the prefix of the first app's users whose inboxes have a rule. The other inboxes can
// use a global group.
func (p plan) ruledUsers() string {
	if p.survive == "node" {
		return "u1"
	}
	return ""
}

// putLocalityRule keeps the inboxes of ruledUsers in the second app's homes. No action moves them by hand.
func (l *life) putLocalityRule() {
	if l.plan.locality == "" {
		return
	}
	rule := directory.Rule{Pattern: client.InboxRoom(l.plan.ruledUsers() + "*"), Homes: l.plan.limitedHomes()}
	l.MustChange(directory.Change{PutRule: directory.AppRule{App: l.Key.App, Rule: rule}})
	version := l.First().Directory().Version()
	for _, r := range l.Nodes {
		for r.Node.Directory().Version() < version {
			time.Sleep(100 * time.Millisecond)
		}
	}
}

// checkPlaces fails if a group has any part of a room that its app's homes or its rule forbid there.
func (l *life) checkPlaces() {
	if l.plan.locality == "" {
		return
	}
	for _, room := range slices.Concat(l.Rooms, l.plan.groups) {
		l.checkPlace(simcluster.Place{App: l.Other.App, Room: room})
	}
	for _, p := range l.people {
		if p.key.App == l.Other.App || strings.HasPrefix(p.name, l.plan.ruledUsers()) {
			l.checkPlace(simcluster.Place{App: p.key.App, Room: client.InboxRoom(p.name)})
		}
	}
}

// checkPlace checks a room that must stay in the limited homes, and counts the moves that it sees.
func (l *life) checkPlace(p simcluster.Place) {
	var holders []uint32
	for _, r := range l.Nodes {
		if !isReady(r.Node) {
			continue
		}
		held, partly := r.Node.LivesIn(p.App, p.Room)
		holders = append(holders, held...)
		for _, id := range slices.Concat(held, partly) {
			if g, ok := r.Node.Directory().Group(id); ok && !slices.Contains(l.plan.limitedHomes(), g.Pool()) {
				l.T.Fatalf("seed %d: %s of app %s is in the forbidden region %s", l.Seed, p.Room, p.App, g.Pool())
			}
		}
	}
	if last := l.lastGroups[p.Room]; len(holders) > 0 && !slices.Contains(holders, last) {
		l.lastGroups[p.Room] = holders[0]
		if last != 0 {
			l.did["automatic moves"]++
		}
	}
}
