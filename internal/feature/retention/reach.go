package retention

import (
	"context"
	"encoding/json"
	"slices"
	"sync"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/wire"
)

// In a group that served during a cut without knowing of an erasure, the erasure reaches further than
// its recorded time: to the end of the cut, or to the first sign of the ID's next user. That covers
// whatever was written there in the user's name, by any route. The nodes' records of their cuts are
// durable, so whoever finishes the erasure finds the same reach, and the log needs no record of it.
//
// A group was cut off only if most of its voters say so. One voter's record may be that of its own
// isolation or downtime, while the others served a new user.

// reach is how far one erasure extends beyond its recorded time.
type reach struct {
	groups []uint32         // those that were examined
	until  map[uint32]int64 // by group
	reused bool             // the ID may have got a new user during a cut
	// undecided are the groups for which a node must answer first. It may have seen the new user.
	undecided map[uint32]error
}

// extend adds the reach to the arguments of an erasure step.
func (r reach) extend(a admin.EraseUserArgs) admin.EraseUserArgs {
	a.Reused = r.reused
	if len(r.until) > 0 {
		text, _ := json.Marshal(r.until) // numbers only
		a.Cuts = string(text)
	}
	return a
}

// cutInquiry collects what nodes know of the cut during one erasure.
type cutInquiry struct {
	*Service
	args    peerop.CutOfErasureArgs
	answers map[string]*peerop.ErasureCut // nil for a node that has not answered
}

// reachOf finds the reach of an erasure in some groups. Below feature level 7 it has none.
func (s *Service) reachOf(ctx context.Context, app, user string, erased int64, groups ...uint32) reach {
	r := reach{groups: groups, until: map[uint32]int64{}, undecided: map[uint32]error{}}
	if !s.cfg.Cluster.Supports(directory.LevelRelease07) || !s.cuts.possible.Load() {
		return r
	}
	q := cutInquiry{s, peerop.CutOfErasureArgs{App: app, User: user, At: erased}, map[string]*peerop.ErasureCut{}}
	var voters []string
	for _, group := range groups {
		voters = append(voters, s.cfg.Cluster.Replicas(group).Voters...)
	}
	q.ask(ctx, voters)
	for _, group := range groups {
		until, reused, err := q.decide(ctx, group)
		r.reused = r.reused || reused
		if err != nil {
			r.undecided[group] = err
		} else if until > erased {
			r.until[group] = until
		}
	}
	return r
}

// ask asks those of the nodes that have not been asked yet.
func (q cutInquiry) ask(ctx context.Context, nodes []string) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(node string) bool {
		_, asked := q.answers[node]
		if !asked {
			q.answers[node] = nil
		}
		return asked || !q.cfg.Cluster.Reachable(node)
	})
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, node := range nodes {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, q.cfg.Cluster.TimeoutFor(node, query.GatherTimeout))
			defer cancel()
			if cut, err := query.Call(ctx, q.cfg.Registry, node, peerop.CutOfErasure, q.args); err == nil {
				mu.Lock()
				defer mu.Unlock()
				q.answers[node] = &cut
			}
		})
	}
	calls.Wait()
}

// decide returns the time up to which a group holds the erased user's writes, or 0 if it was not cut off.
func (q cutInquiry) decide(ctx context.Context, group uint32) (until int64, reused bool, _ error) {
	voters := q.cfg.Cluster.Replicas(group).Voters
	majority, silent := len(voters)/2+1, ""
	var ends []int64
	possible := 0
	for _, node := range voters {
		if cut := q.answers[node]; cut == nil {
			silent, possible = node, possible+1
		} else if end := cut.Served[group]; end > q.args.At {
			ends, possible = append(ends, end), possible+1
		}
	}
	if possible < majority {
		return 0, false, nil
	}
	if len(ends) < majority {
		return 0, false, errNoAnswer(silent)
	}
	slices.Sort(ends)
	until = ends[len(ends)-majority]
	nodes := q.nodesBeside(group)
	q.ask(ctx, nodes)
	for _, node := range nodes {
		cut := q.answers[node]
		if cut == nil {
			return 0, true, errNoAnswer(node)
		}
		if cut.Reused != 0 {
			until, reused = min(until, max(cut.Reused, cut.Apart[group])), true
		}
	}
	return until, reused, nil
}

func errNoAnswer(node string) error {
	return wire.Errorf(wire.CodeUnavailable, "node %s must say whether it was cut off: start or revoke it", node)
}

// nodesBeside returns the nodes that may have been on a group's side of a cut: those of its site, or all
// ordinary ones.
func (q cutInquiry) nodesBeside(group uint32) (nodes []string) {
	state := q.cfg.Cluster.State()
	site, atSite := state.SiteOfGroup(group)
	for _, n := range state.Nodes() {
		beside := !state.IsSite(n.Region)
		if atSite {
			beside = n.Region == site.Name
		}
		if beside && !state.IsRevoked(n.ID) {
			nodes = append(nodes, n.ID)
		}
	}
	return nodes
}

// limitOf returns the time limit of an erasure step in its group, and the later limits by group.
func limitOf(a admin.EraseUserArgs) (until int64, cuts map[uint32]int64, _ error) {
	if a.Cuts == "" {
		return a.Until, nil, nil
	}
	if err := json.Unmarshal([]byte(a.Cuts), &cuts); err != nil {
		return 0, nil, wire.Errorf(wire.CodeBadRequest, "invalid cuts %.100q: must map groups to times", a.Cuts)
	}
	return max(a.Until, cuts[a.Group]), cuts, nil
}
