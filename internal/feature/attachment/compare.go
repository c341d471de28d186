package attachment

import (
	"context"
	"errors"
	"fmt"
	"hash/fnv"
	"maps"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/wire"
)

// A digestRequest asks for a node's digest of a group. Tag is that of the previous answer.
type digestRequest struct {
	Group uint32 `json:"group"`
	Tag   uint64 `json:"tag,omitzero"`
	// Changed is set across an uplink if the sender's own digest has changed since its last request.
	Changed bool `json:"changed,omitzero"`
}

// A digestAnswer has no Ranges if its Tag is that of the request.
type digestAnswer struct {
	Tag        uint64 `json:"tag"`
	Generation uint64 `json:"generation"`
	Ranges     digest `json:"ranges,omitempty"`
}

// A knownDigest is a node's latest answer. Across an uplink, one that has come twice is reused for
// verifyInterval, or until the digest of either node changes.
type knownDigest struct {
	digestAnswer
	ownTag uint64
	until  time.Time
}

type replicaKey struct {
	node  string
	group uint32
}

// answerDigest handles a digestRequest.
func (s *Service) answerDigest(ctx context.Context, q digestRequest) (a digestAnswer, _ error) {
	if site, confined := ctx.Value(siteKey{}).(string); confined {
		if g, _ := s.cfg.Cluster.State().Group(q.Group); g.Region != site || !s.spansUplink(g) {
			return a, errOtherApp
		}
	}
	if q.Changed {
		g, _ := s.cfg.Cluster.State().Group(q.Group)
		for _, node := range replicasOf(g) {
			if value, ok := s.digests.Load(replicaKey{node, g.ID}); ok {
				known := value.(knownDigest)
				known.until = time.Time{}
				s.digests.Store(replicaKey{node, g.ID}, known)
			}
		}
		s.comparisons.wake()
	}
	if a.Ranges, a.Generation = s.inventory.digest(q.Group); a.Generation == 0 {
		return a, wire.Errorf(wire.CodeUnavailable, "node %s is still listing its files", s.local.node)
	}
	hash := fnv.New64a()
	fmt.Fprint(hash, a)
	if a.Tag = hash.Sum64(); a.Tag == q.Tag {
		a.Ranges = nil
	}
	return a, nil
}

// digestOf returns a node's digest of a group. It is transferred only if it has changed.
func (s *Service) digestOf(ctx context.Context, node string, group uint32) (digestAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	cached, _ := s.digests.Load(replicaKey{node, group})
	previous, _ := cached.(knownDigest)
	var own digestAnswer
	if c := s.cfg.Cluster; c.BeyondUplink(node) && c.Reachable(node) && s.hasGateways() {
		own, _ = s.answerDigest(ctx, digestRequest{Group: group}) // no tag until the files are listed
		if own.Tag == previous.ownTag && time.Now().Before(previous.until) {
			return previous.digestAnswer, nil
		}
	}
	a, err := callNode(ctx, s, node, digestPath, s.answerDigest, digestRequest{group, previous.Tag, own.Tag != previous.ownTag})
	if err != nil {
		return previous.digestAnswer, err
	}
	known := knownDigest{digestAnswer: a, ownTag: own.Tag}
	if a.Tag == previous.Tag {
		if known.digestAnswer = previous.digestAnswer; own.Tag == previous.ownTag {
			known.until = time.Now().Add(verifyInterval)
		}
	}
	s.digests.Store(replicaKey{node, group}, known)
	return known.digestAnswer, nil
}

// A difference is the amount by which one range of a replica's digest differs from this node's.
// Files that reach all replicas do not change it. Without a node, it is about rangeSums.Counted.
type difference struct {
	replicaKey
	part               uint8
	amount, generation uint64
}

// differences compares this node's digest of a group with those of the other replicas. all is set
// if one of them gives no digests.
func (s *Service) differences(ctx context.Context, g directory.Group, own digest) (found []difference, all bool, failed error) {
	var counted [256]uint64
	answers, generations := 0, uint64(0)
	for _, node := range replicasOf(g) {
		a, err := s.digestOf(ctx, node, g.ID)
		switch {
		case err == nil:
			answers, generations = answers+1, generations+a.Generation
			for part, sums := range own {
				if counted[part] += a.Ranges[part].Counted; a.Ranges[part].Held != sums.Held {
					found = append(found, difference{replicaKey{node, g.ID}, part, sums.Held - a.Ranges[part].Held, a.Generation})
				}
			}
		case errors.Is(err, errOlderNode), wire.Code(err) == wire.CodeForbidden:
			all = true
		case s.cfg.Cluster.Reachable(node):
			failed = err
		}
	}
	if answers == len(replicasOf(g)) {
		for part, sums := range own {
			if counted[part] != sums.Held { // a file is counted twice, or by no replica
				found = append(found, difference{replicaKey{group: g.ID}, part, sums.Held - counted[part], generations})
			}
		}
	}
	return found, all, failed
}

// A comparison remembers what it has queued, because some differences last: an unsent upload is not
// copied to a replica that has missed it.
type comparison struct {
	*Service
	placement string
	began     time.Time
	rounds    map[difference]int   // for how many rounds each has lasted
	relist    map[uint32]time.Time // when all files of a group may be queued again
}

// keepComparing finds the files that a replica lacks, until ctx ends.
func (s *Service) keepComparing(ctx context.Context) {
	var c comparison
	s.comparisons.repeat(ctx, s.leastIdlePause, func() bool {
		if now := s.placement(); time.Since(c.began) > verifyInterval {
			c = comparison{Service: s, placement: now, began: time.Now(), relist: map[uint32]time.Time{}}
		} else if now != c.placement {
			c.placement = now
			clear(c.relist)
			maps.DeleteFunc(c.rounds, func(d difference, _ int) bool { // one site's change must not cost the others
				g, _ := s.cfg.Cluster.State().Group(d.group)
				return !s.spansUplink(g)
			})
		}
		return !s.replicated() || c.run(ctx)
	})
}

// run queues the files in the ranges that differ. It waits for a second round, so that a copy in
// progress causes no work.
func (c *comparison) run(ctx context.Context) (done bool) {
	previous := c.rounds
	c.rounds, done = map[difference]int{}, true
	for _, g := range c.cfg.Cluster.State().Groups() {
		own, _ := c.inventory.digest(g.ID)
		listed := c.cfg.Cluster.Listed(g.ID)
		announces := listed && c.spansUplink(g) && c.hasGateways()            // even the loss of all files; see knownDigest
		if len(own) == 0 && !announces || c.cfg.Cluster.AtSite() && !listed { // sweeps queue the latter's files
			continue
		}
		found, all, err := c.differences(ctx, g, own)
		all = (all || c.misplaced(c.local, g)) && time.Now().After(c.relist[g.ID])
		parts := map[uint8]bool{}
		for _, d := range found {
			if c.rounds[d] = previous[d] + 1; c.rounds[d] == 2 {
				parts[d.part] = true
			}
			done = done && c.rounds[d] > 1
		}
		if done = done && err == nil; !all && len(parts) == 0 {
			continue
		}
		refs := c.inventory.list(func(group uint32, file contentID) bool { return group == g.ID && (all || parts[file[0]]) })
		for _, ref := range refs {
			c.local.repairs.add(ref, 0)
		}
		if all {
			c.relist[g.ID] = time.Now().Add(pauseFor(len(refs)))
		}
	}
	return done
}
