package retention

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/query"
	"github.com/starling-im/starling/internal/peerop"
	"github.com/starling-im/starling/pending"
	"github.com/starling-im/starling/relay"
)

// Re-encrypting a node's files can outlast any call, so it runs as a job, and the caller polls.

// reencryptCallTimeout allows for a program that prints the keys, and for stepDuration.
const reencryptCallTimeout = 20 * time.Second

// reencryptJobs holds the latest job of each app.
type reencryptJobs struct {
	mu   sync.Mutex
	apps map[string]*reencryptJob
}

type reencryptJob struct {
	key      string
	done     chan struct{}
	finished time.Time // zero while running
	problems []string
}

func (j *reencryptJobs) endApp(app string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	delete(j.apps, app)
}

func (s *Service) reencryptNodes(ctx context.Context, _ relay.Peer, a admin.ReencryptNodesArgs) ([]admin.ReencryptedNode, error) {
	if _, ok := s.cfg.Cluster.State().App(a.App); !ok {
		return nil, cluster.NoApp(a.App)
	}
	ctx, cancel := context.WithTimeout(ctx, reencryptCallTimeout)
	defer cancel()
	nodes := slices.Clone(s.cfg.Cluster.Alive())
	for _, n := range s.cfg.Cluster.State().Nodes() {
		nodes = append(nodes, n.ID)
	}
	slices.Sort(nodes)
	nodes = s.cfg.Cluster.Serving(slices.Compact(nodes), a.App)
	nodes = slices.DeleteFunc(nodes, s.cfg.Cluster.State().IsRevoked) // they stay listed, and never answer
	results := make([]admin.ReencryptedNode, len(nodes))
	var calls sync.WaitGroup
	for i, node := range nodes {
		calls.Go(func() {
			result, err := query.Call(ctx, s.cfg.Registry, node, peerop.ReencryptNode, a)
			if result.Node = node; err != nil {
				result.Problems = []string{"cannot be checked: " + err.Error()}
			}
			results[i] = result
		})
	}
	calls.Wait()
	return results, nil
}

func (s *Service) reencryptNode(ctx context.Context, _ relay.Peer, a admin.ReencryptNodesArgs) (result admin.ReencryptedNode, _ error) {
	since := time.Now().Add(-time.Duration(a.ElapsedMs) * time.Millisecond)
	if a.ElapsedMs == 0 { // the caller may just have added a key
		if err := s.cfg.Keys.Load(ctx); err != nil {
			return result, err
		}
	}
	key, newer := s.cfg.Keys.Ring().Current(a.App, s.cfg.Cluster.Now())
	switch {
	case newer:
		return admin.ReencryptedNode{Problems: []string{"the newest key is not active yet"}}, nil
	case key == "":
		return admin.ReencryptedNode{Problems: []string{"has no key for the app"}}, nil
	}
	job := s.startReencryption(a.App, key, since)
	select {
	case <-job.done:
	case <-time.After(stepDuration):
		return admin.ReencryptedNode{Key: job.key, Running: true}, nil
	case <-ctx.Done():
		return result, ctx.Err()
	}
	for _, store := range s.cfg.Keys.Stores() {
		if a.Last && store.DropCache != nil {
			store.DropCache(a.App)
		}
	}
	return admin.ReencryptedNode{Key: job.key, Problems: job.problems}, nil
}

// startReencryption returns an app's job that is running or has ended since a time, or starts one.
func (s *Service) startReencryption(app, key string, since time.Time) *reencryptJob {
	jobs := &s.reencrypting
	jobs.mu.Lock()
	defer jobs.mu.Unlock()
	if job := jobs.apps[app]; job != nil && (job.finished.IsZero() || job.key == key && job.finished.After(since)) {
		return job
	}
	job := &reencryptJob{key: key, done: make(chan struct{})}
	jobs.apps[app] = job
	s.cfg.Tasks.Go(func() {
		job.problems = s.reencryptLocal(app)
		jobs.mu.Lock()
		defer jobs.mu.Unlock()
		job.finished = time.Now()
		close(job.done)
	})
	return job
}

func (s *Service) reencryptLocal(app string) (problems []string) {
	ctx, cancel := s.cfg.Cluster.WithApp(s.cfg.Tasks.Context(), app)
	defer cancel()
	for _, store := range s.cfg.Keys.Stores() {
		if err := store.Reencrypt(ctx, app); err != nil {
			problems = append(problems, fmt.Sprintf("cannot re-encrypt %s: %v", store.Name, err))
		}
	}
	if slices.ContainsFunc(s.cfg.Router.Pending().Rooms(), func(r pending.Room) bool {
		return r.ID.App == app && r.Sends > 0 && time.Since(r.Oldest) > time.Second // not those that are just passing
	}) {
		problems = append(problems, "has pending sends")
	}
	return problems
}
