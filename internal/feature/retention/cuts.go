package retention

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/consensus"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/feature/retention/cutlog"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
)

// Each node of a cluster with several regions or a site keeps a cutlog.Log. See reach.go for its use.

const (
	// cutInterval is how often a node checks whether it is cut off, and stores new tokens if so.
	cutInterval = time.Second
	// cutStartDelay lets the links of a starting node come up.
	cutStartDelay = 3 * time.Second
	// cutSaveInterval is how often an open cut is stored, and quietSaveInterval the time without one.
	cutSaveInterval, quietSaveInterval = 5 * time.Second, time.Minute
	cutVersion                         = 1
)

type cuts struct {
	possible atomic.Bool // the cluster has several regions, or a site
	open     atomic.Bool // the node is cut off, and lists its sends

	mu       sync.Mutex
	log      cutlog.Log
	unstored map[cutlog.User]bool // the users whose entries differ from the disk
	stored   map[cutlog.User]bool
}

func (s *Service) noteIssue(app, user string, issued time.Time) {
	if !s.cuts.possible.Load() {
		return
	}
	if issued.IsZero() { // a token without iat may be a new user's
		issued = s.cfg.Cluster.Now()
	}
	u, now := cutlog.UserOf(app, user), s.cfg.Cluster.Now().UnixMilli()
	erased := s.cfg.Revocations.ErasedAt(app, user, now)
	s.cuts.mu.Lock()
	defer s.cuts.mu.Unlock()
	if erased != 0 {
		s.cuts.log.NoteSuccessor(u, issued.UnixMilli(), erased, now)
	}
	if s.cuts.log.NoteToken(u, issued.UnixMilli(), now) {
		s.cuts.unstored[u] = true
	}
}

// issuedInCut is cutlog.Log.Issued.
func (s *Service) issuedInCut(app, user string) (at int64, ok bool) {
	u := cutlog.UserOf(app, user)
	s.cuts.mu.Lock()
	defer s.cuts.mu.Unlock()
	return s.cuts.log.Issued(u)
}

// ServedDuringCut reports whether a local replica has recently served without knowing of erasures.
func (s *Service) ServedDuringCut(group uint32) bool {
	s.cuts.mu.Lock()
	defer s.cuts.mu.Unlock()
	return slices.ContainsFunc(s.cuts.log.Cuts, func(c *cutlog.Cut) bool { return c.Served[group] != 0 })
}

// cutOfErasure handles peerop.CutOfErasure.
func (s *Service) cutOfErasure(_ context.Context, _ relay.Peer, a peerop.CutOfErasureArgs) (peerop.ErasureCut, error) {
	log := s.cfg.Router.LikelyGroup(room.ID{App: a.App, Room: room.ErasedRoom})
	s.cuts.mu.Lock()
	defer s.cuts.mu.Unlock()
	var cut peerop.ErasureCut
	u := cutlog.UserOf(a.App, a.User)
	if cut.Served, cut.Reused = s.cuts.log.Missed(log, u, a.At); cut.Reused == 0 {
		cut.Reused, cut.Apart = s.cuts.log.Succeeded(u, a.At)
	}
	return cut, nil
}

// runCuts records this node's cuts until ctx ends.
func (s *Service) runCuts(ctx context.Context) {
	var saved, pruned time.Time
	for backoff.Sleep(ctx, cutStartDelay); ctx.Err() == nil; backoff.Sleep(ctx, cutInterval) {
		c := s.cfg.Cluster
		elsewhere := func(n directory.Node) bool { return n.Region != c.Region }
		possible := c.AtSite() || slices.ContainsFunc(c.State().Nodes(), elsewhere)
		s.cuts.possible.Store(possible)
		if !possible {
			s.cuts.open.Store(false)
			continue
		}
		now := c.Now().UnixMilli() // first, so that a link that returns meanwhile is later
		cutOff, lost, served := s.observeGroups()
		s.cuts.mu.Lock()
		changed := s.cuts.log.Observe(now, lost, served)
		changed = s.cuts.log.ObserveSuccessors(now, cutOff) || changed
		var notes []consensus.Note
		if time.Since(pruned) >= quietSaveInterval {
			notes, pruned = s.cuts.prune(now), time.Now()
		}
		open, interval := s.cuts.log.OpenSince() != 0, quietSaveInterval
		if open {
			notes, interval = append(notes, s.cuts.storeUsers()...), cutSaveInterval
		}
		if changed || len(notes) > 0 || time.Since(saved) >= interval {
			notes, saved = append(notes, cutRecord([]byte{cutsPrefix}, s.cuts.log.State)), time.Now()
		}
		s.cuts.mu.Unlock()
		s.cuts.open.Store(open && c.Supports(directory.LevelRelease07))
		if len(notes) == 0 {
			continue
		}
		if err := s.cfg.Replicas.Host().Keep(notes...); err != nil {
			s.cfg.Log.Warn("cannot store when this node was cut off", "err", err)
		}
	}
}

// observeGroups returns the ordinary groups that are cut off, those of them with erasure logs and, if any
// group is cut off, the local replicas that have a leader.
func (s *Service) observeGroups() (all, lost, served []uint32) {
	cutOff := map[uint32]bool{}
	for _, g := range s.cfg.Cluster.OrdinaryGroups() {
		if s.cfg.Router.GroupCutOff(g.ID) {
			cutOff[g.ID], all = true, append(all, g.ID)
		}
	}
	if len(cutOff) == 0 {
		return nil, nil, nil
	}
	for _, app := range s.cfg.Cluster.State().Apps() {
		if group := s.cfg.Router.LikelyGroup(room.ID{App: app.Name, Room: room.ErasedRoom}); cutOff[group] {
			delete(cutOff, group)
			lost = append(lost, group)
		}
	}
	host := s.cfg.Replicas.Host()
	for _, status := range host.Status() {
		if status.ID != 0 && host.Leader(status.ID) != "" && !s.cfg.Router.GroupCutOff(status.ID) {
			served = append(served, status.ID)
		}
	}
	return all, lost, served
}

func cutRecord(key []byte, value any) consensus.Note {
	text, _ := json.Marshal(value) // numbers only
	return consensus.Note{Key: key, Value: append([]byte{cutVersion}, text...)}
}

func issuesKey(u cutlog.User) []byte { return append([]byte{cutsPrefix}, u[:]...) }

// storeUsers returns the records of the changed users. The caller holds mu.
func (c *cuts) storeUsers() (notes []consensus.Note) {
	for u := range c.unstored {
		notes, c.stored[u] = append(notes, cutRecord(issuesKey(u), c.log.Users[u])), true
	}
	clear(c.unstored)
	return notes
}

// prune drops old users, and returns the deletions of their records. The caller holds mu.
func (c *cuts) prune(now int64) (notes []consensus.Note) {
	for _, u := range c.log.Prune(now) {
		if c.stored[u] {
			notes = append(notes, consensus.Note{Key: issuesKey(u)})
		}
		delete(c.stored, u)
		delete(c.unstored, u)
	}
	return notes
}

// loadCuts reads the stored log.
func (s *Service) loadCuts() error {
	c := &s.cuts
	c.mu.Lock()
	defer c.mu.Unlock()
	c.possible.Store(true) // until runCuts knows better, so that no token is missed
	return s.cfg.Replicas.Host().Notes([]byte{cutsPrefix}, func(n consensus.Note) error {
		if n.Value[0] != cutVersion {
			return fmt.Errorf("the record of a cut has format %d, which needs a newer release", n.Value[0])
		}
		if len(n.Key) == 1 {
			return json.Unmarshal(n.Value[1:], &c.log.State)
		}
		var issues cutlog.Issues
		err := json.Unmarshal(n.Value[1:], &issues)
		u := cutlog.User(n.Key[1:])
		c.log.Users[u], c.stored[u] = issues, true
		return err
	})
}
