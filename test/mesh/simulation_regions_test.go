package mesh_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/testkit/simcluster"
)

const (
	// fullStrength is the number of voters of a healthy group, and the least number of open regions.
	fullStrength = 3
	// placedWithin is how long after the end of all faults replicas may still move.
	placedWithin = 2 * time.Minute
	// changeWithin is how long an operator retries a directory change.
	changeWithin = chapter
)

// regionLog records what the operator has asked of the regions.
type regionLog struct {
	closed  []string
	global  bool // the first app may use any region
	changes int
	last    chan struct{} // closed when the newest change has ended
}

func (p plan) regions() []string { return slices.Compact(slices.Sorted(slices.Values(p.nodes))) }

// addRegionChanges closes or opens a region about every two minutes. It has its own random numbers, so
// it does not change the other actions of a seed.
func (c *chances) addRegionChanges() {
	own := &chances{Rand: rand.New(rand.NewPCG(c.seed, 66))}
	seconds := func(least, most int) time.Duration { return time.Duration(least+own.IntN(most-least)) * time.Second }
	if at := seconds(15, 60); c.survive == "node" && at < c.length {
		own.add(at, "go-global", 0)
	}
	open, closed := slices.Clone(c.regions), []string{}
	transfer := func(from, to *[]string) string {
		region := own.pick(*from...)
		*from, *to = slices.DeleteFunc(*from, func(r string) bool { return r == region }), append(*to, region)
		return region
	}
	for at := seconds(30, 90); at < c.length; at += seconds(2, 200) {
		switch {
		case at%chapter < 15*time.Second: // reserved for recover, which needs groups at rest
		case own.IntN(len(c.regions)-fullStrength) < len(closed):
			own.add(at, "open "+transfer(&closed, &open), 0)
		default:
			region := transfer(&open, &closed)
			own.add(at, "close "+region+" "+own.pick(open...), 0)
		}
	}
	c.acts = append(c.acts, own.acts...)
}

// close REGION SUCCESSOR: an operator closes a region, if three others stay open. Its nodes keep running.
func closeRegion(l *life, words []string) func() {
	region, successor := words[0], words[1]
	others := slices.DeleteFunc(l.plan.regions(), func(r string) bool { return r == region || l.isClosed(r) })
	if l.isClosed(region) || len(others) < fullStrength || !slices.Contains(others, successor) {
		l.note("%s is not closed now", region)
		return nil
	}
	l.regions.closed = append(l.regions.closed, region)
	l.change(directory.Change{CloseRegion: directory.Closure{Region: region, Successors: []string{successor}}})
	return func() { openRegion(l, words) }
}

// open REGION: an operator opens a closed region.
func openRegion(l *life, words []string) func() {
	if i := slices.Index(l.regions.closed, words[0]); i >= 0 {
		l.regions.closed = slices.Delete(l.regions.closed, i, i+1)
		l.change(directory.Change{OpenRegion: directory.Reopening{Region: words[0], At: time.Now().UnixMilli()}})
	}
	return nil
}

// go-global: the first app's rooms may move to any region. With "survive node", the cluster then adds a
// global group, and small regions borrow voters.
func goGlobal(l *life, _ []string) func() {
	l.regions.global = true
	l.change(directory.Change{SetApp: directory.AppSettings{App: l.Key.App, Settings: directory.Settings{Locality: true, AnyRegion: true}}})
	return nil
}

func (l *life) isClosed(region string) bool { return slices.Contains(l.regions.closed, region) }

// change submits a directory change in the background, after the earlier ones.
func (l *life) change(c directory.Change) {
	l.regions.changes++
	id, previous, done := fmt.Sprint("regions-", l.regions.changes), l.regions.last, make(chan struct{})
	l.regions.last = done
	l.Talk.Go(func() {
		defer close(done)
		if previous != nil {
			<-previous
		}
		var err error
		for deadline := time.Now().Add(changeWithin); time.Now().Before(deadline); time.Sleep(time.Second) {
			n := l.First()
			if n == nil || !isReady(n) {
				continue
			}
			ctx, cancel := context.WithTimeout(l.T.Context(), 5*time.Second)
			err = n.Change(ctx, id, c)
			cancel()
			if err == nil {
				l.note("change %s is committed", id)
				return
			}
		}
		l.T.Errorf("seed %d: regions: change %s fails: %v", l.Seed, id, err)
	})
}

func isReady(n *simcluster.TestNode) bool {
	select {
	case <-n.Parts.Ready:
		return true
	default:
		return false
	}
}

// awaitsVoters reports whether a small region's group has yet to borrow voters. Until then, it does not
// survive the loss of a disk.
func (l *life) awaitsVoters() bool {
	if l.plan.survive != "node" || l.hadFullStrength {
		return false
	}
	if n := l.First(); n != nil && isReady(n) && n.Parts.Cluster.HasGlobalGroups() {
		l.hadFullStrength = !slices.ContainsFunc(n.Directory().Groups(), func(g directory.Group) bool { return len(g.Replicas().Voters) < fullStrength })
	}
	return !l.hadFullStrength
}

// checkRegions waits until closed regions have no replica with rooms, and all groups have their voters.
func (l *life) checkRegions() {
	wrong := l.misplaced()
	for deadline := time.Now().Add(placedWithin); len(wrong) > 0; wrong = l.misplaced() {
		if time.Now().After(deadline) {
			l.T.Errorf("seed %d: regions: %v after all faults ended:\n%s", l.Seed, placedWithin, strings.Join(wrong, "\n"))
			return
		}
		time.Sleep(time.Second)
	}
	l.did["emptied regions"] += len(l.regions.closed)
	if !l.awaitsVoters() && l.hasGlobalGroup() {
		l.did["checks with global groups"]++
	}
}

func (l *life) hasGlobalGroup() bool { return l.plan.survive == "node" && l.regions.global }

func (l *life) misplaced() (wrong []string) {
	c := l.First().Parts.Cluster
	if l.hasGlobalGroup() && (!c.State().IsGlobal(l.Key.App) || !c.State().GlobalSettled()) {
		wrong = append(wrong, "the global group is missing or not settled")
	}
	for _, g := range c.AllGroups() {
		if why := l.wrongVoters(g); why != "" {
			plan, err := l.First().Operate(l.T.Context(), "groups.explain", fmt.Sprint(g.ID))
			wrong = append(wrong, fmt.Sprintf("group %d of %s %s: %v; %s, %v", g.ID, g.Region, why, g.Replicas(), plan, err))
		}
	}
	for _, p := range l.Peers {
		n := l.Nodes[p.ID].Node
		<-n.Parts.Ready
		if _, closed := n.Directory().Closure(p.Region); closed != l.isClosed(p.Region) {
			wrong = append(wrong, fmt.Sprintf("%s has closed=%t for its region", p.ID, closed))
		}
		for _, s := range n.Parts.Replicas.Host().Status() {
			if s.ID != 0 && l.isClosed(p.Region) {
				wrong = append(wrong, fmt.Sprintf("%s is closed, and has a replica: %+v; listed are %v", p.ID, s, c.Replicas(s.ID)))
			}
		}
	}
	return wrong
}

// wrongVoters returns what is wrong with the voters of a group, or "".
func (l *life) wrongVoters(g directory.Group) string {
	voters, votersIn, nodesIn := g.Replicas().Voters, map[string]int{}, map[string]int{}
	for _, p := range l.Peers {
		if nodesIn[p.Region]++; slices.Contains(voters, p.ID) {
			votersIn[p.Region]++
		}
	}
	isRegional := g.ID != 0 && g.Region != directory.GlobalRegion
	staysHome, wantAtHome := isRegional && l.plan.survive == "node", 1
	if staysHome {
		wantAtHome = min(nodesIn[g.Region], fullStrength)
	}
	switch {
	case slices.ContainsFunc(l.regions.closed, func(region string) bool { return votersIn[region] > 0 }):
		return "has a voter in a closed region"
	case isRegional && g.Region != g.Pool() && !l.isClosed(g.Pool()):
		return "has not returned to its region"
	case isRegional && votersIn[g.Region] != wantAtHome:
		return fmt.Sprintf("should have %d voters at home", wantAtHome)
	case staysHome && !l.hasGlobalGroup(), len(nodesIn) < fullStrength: // no region lends voters
		return ""
	case len(voters) != fullStrength:
		return "is not at full strength"
	case len(votersIn) != 1+fullStrength-wantAtHome:
		return "has voters in too few regions"
	}
	return ""
}
