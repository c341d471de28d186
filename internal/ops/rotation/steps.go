package rotation

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
)

// graceCheckInterval limits a wait for the end of a grace period, because the clock can jump.
const graceCheckInterval = time.Minute

// work does what this node can do now. If something is unfinished, it is not due before wait.
func (s *Service) work(ctx context.Context) (wait time.Duration, unfinished bool) {
	c, ring := s.cfg.Cluster, s.cfg.Keyring
	if s.fetch(ctx); !ring.Complete() {
		return 0, true
	}
	if s.atSite() || c.State().Version() == 0 {
		return 0, false
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	var err error
	switch state := ring.State(); {
	case state.Version > c.State().Secret().Version:
		// A directory that was recovered with loss must not bring a retired secret back.
		if err = s.cfg.Directory.CatchUp(ctx); err == nil && state.Version > c.State().Secret().Version {
			err = s.put(ctx, directory.SystemApp, state)
		}
	case !s.stepDue(state):
		return min(s.graceLeft(state), graceCheckInterval), state.Previous != ""
	case s.cfg.Replicas.Host().Leader(0) == c.Node:
		err = s.step(ctx, state)
	}
	if err != nil {
		s.cfg.Log.Debug("cannot advance the rotation of the cluster secret yet", "err", err)
	}
	return 0, true
}

func (s *Service) graceLeft(state directory.SecretState) time.Duration {
	return time.UnixMilli(state.GraceEnd).Sub(s.cfg.Cluster.Clock.Now())
}

// graceInDoubt reports whether the time is unconfirmed and may be after end, in Unix milliseconds.
func (s *Service) graceInDoubt(end int64) bool {
	source := s.cfg.Cluster.Clock
	return !source.Status().Confirmed && source.Latest().UnixMilli() > end
}

// stepDue reports whether the directory's leader has something to do.
func (s *Service) stepDue(state directory.SecretState) bool {
	dir := s.cfg.Cluster.State()
	return state.Version == 0 && len(dir.Sites()) > 0 || state.Next != "" || dir.GossipKeys().Version < state.Gossip ||
		state.Previous != "" && s.graceLeft(state) <= 0
}

// step takes the next step if all live nodes have taken the last. It does not wait for sites, so
// that a stolen one cannot hold up a rotation.
func (s *Service) step(ctx context.Context, state directory.SecretState) error {
	dir := s.cfg.Cluster.State()
	switch {
	case state.Version == 0:
		return s.start(ctx, directory.SystemApp, siteGrace)
	case state.Next == "" && dir.GossipKeys().Version < state.Gossip:
		return s.cfg.Gossip.StepGossip(ctx)
	}
	nodes := slices.DeleteFunc(dir.Nodes(), func(n directory.Node) bool { return dir.IsSite(n.Region) })
	waiting, offline := s.survey(ctx, nodes, func(p peerop.SecretProgress) bool { return p.Version >= state.Version })
	voters := s.cfg.Cluster.Replicas(0).Voters
	stored := slices.DeleteFunc(slices.Clone(voters), func(v string) bool { return slices.Contains(offline, v) })
	if len(waiting) > 0 || len(stored) <= len(voters)/2 { // a secret must be as durable as its ID
		return nil
	}
	if state.Version++; state.Next != "" {
		state.Previous, state.Current, state.Next = state.Current, state.Next, ""
	} else {
		state.Previous, state.GraceEnd = "", 0
	}
	return s.put(ctx, directory.SystemApp, state)
}

// survey returns the live nodes that are not done or do not answer, and the offline ones.
func (s *Service) survey(ctx context.Context, nodes []directory.Node, done func(peerop.SecretProgress) bool) (waiting, offline []string) {
	ctx, cancel := context.WithTimeout(ctx, query.GatherTimeout)
	defer cancel()
	c := s.cfg.Cluster
	waiting, offline = make([]string, len(nodes)), []string{}
	var calls sync.WaitGroup
	for i, n := range nodes {
		switch m, _ := c.View().Member(n.ID); {
		case c.State().IsRevoked(n.ID):
		case n.ID != c.Node && !m.State.Here():
			offline = append(offline, n.ID)
		default:
			calls.Go(func() {
				if p, err := query.Call(ctx, s.cfg.Registry, n.ID, peerop.SecretHere, admin.NoArgs{}); err != nil || !done(p) {
					waiting[i] = n.ID
				}
			})
		}
	}
	calls.Wait()
	return slices.DeleteFunc(waiting, func(id string) bool { return id == "" }), offline
}

func (s *Service) info(ctx context.Context) admin.SecretInfo {
	state, nodes := s.cfg.Keyring.State(), s.cfg.Cluster.State().Nodes()
	info := admin.SecretInfo{Current: state.Current, GraceEnd: state.GraceEnd, Waiting: []string{}, Offline: []string{}}
	if s.atSite() {
		nodes = s.cfg.Cluster.State().SiteNodes(s.cfg.Cluster.Region)
	} else {
		info.Rotating = s.stepDue(state)
	}
	if state.Version > 0 { // before that, nodes may run a release without peerop.SecretHere
		info.Waiting, info.Offline = s.survey(ctx, nodes, func(p peerop.SecretProgress) bool { return p.Version >= state.Version && !p.Reencrypting })
	}
	info.Rotating = info.Rotating || len(info.Waiting) > 0
	return info
}
