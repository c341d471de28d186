package attachment

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/wire"
)

const (
	// copyRetryDelay is the pause between attempts to copy an upload to a voter, and copyAttempts
	// their number. Together they outlast the detection of a failed node.
	copyRetryDelay = time.Second
	copyAttempts   = 10
	// linkGrace is how long a new process may need to reach the other nodes.
	linkGrace = 5 * time.Second
	// maxUploadCopies limits the copies of new uploads that are waiting for one node. Repair makes
	// the others.
	maxUploadCopies = 1024
)

// replicateUpload is files.Config.Replicate.
func (s *Service) replicateUpload(ctx context.Context, l files.Signed) error {
	return s.replicate(ctx, fetchRequest{fileRef: fileRef{l.App, l.Room, l.File}, withContent: true})
}

// A copyResult is the result of one attempt to copy an upload to a node.
type copyResult struct {
	node string
	err  error
}

// replicate copies a new file from this node's folder to the replicas of its room. It returns when
// a majority of the voters has synced it or, if fewer are reachable, when all of those have. The
// copying continues after it returns.
func (s *Service) replicate(ctx context.Context, req fetchRequest) error {
	if !s.replicated() {
		return nil
	}
	g, err := s.groupOf(ctx, req.id()) // an unreachable room accepts uploads too
	req.From, req.Upload, req.located = s.local.node, true, err == nil
	synced, keyless := map[string]bool{s.local.node: true}, map[string]bool{}
	running, failures := map[string]bool{}, map[string]int{}
	redialing := map[string]bool{} // a link that has just broken may be back by the next attempt
	full := map[string]bool{}      // voters without disk space
	results := make(chan copyResult, len(replicasOf(g)))
	start := func() {
		for _, node := range replicasOf(g) {
			if !synced[node] && !running[node] && !keyless[node] && s.cfg.Cluster.Reachable(node) {
				running[node] = true
				s.cfg.Tasks.Go(func() { results <- copyResult{node, s.copyUpload(node, req)} })
			}
		}
	}
	retry := time.NewTicker(copyRetryDelay)
	defer retry.Stop()
	for start(); !s.enoughVoters(g, synced, keyless, redialing); {
		select {
		case r := <-results:
			running[r.node], synced[r.node], keyless[r.node] = false, r.err == nil, wire.Code(r.err) == wire.CodeKeyMissing
			if wire.Code(r.err) == wire.CodeTooMany && slices.Contains(g.Replicas().Voters, r.node) {
				if full[r.node] = true; len(g.Replicas().Voters)-len(full) < majority(g) {
					return r.err
				}
			}
			if r.err != nil {
				failures[r.node]++
				redialing[r.node] = true
				retry.Reset(copyRetryDelay)
			}
			if failures[r.node] >= copyAttempts && !slices.ContainsFunc(g.Replicas().Voters, func(v string) bool { return running[v] && failures[v] == 0 }) {
				s.cfg.Log.Warn("cannot copy an upload to a majority of its room's voters", "app", req.App, "node", r.node, "err", r.err)
				return wire.Errorf(wire.CodeUnavailable, "cannot copy the file to node %s: repeat the request", r.node).After(copyRetryDelay)
			}
		case <-retry.C:
			clear(redialing)
			start()
		case <-ctx.Done():
			return wire.Errorf(wire.CodeUnavailable, "the file is still being copied to other nodes: repeat the request, or ask with HEAD").After(copyRetryDelay)
		}
	}
	return nil
}

// enoughVoters reports whether an upload can be acknowledged. A voter without the app's content key
// cannot store files, and counts as unreachable.
func (s *Service) enoughVoters(g directory.Group, synced, keyless, redialing map[string]bool) bool {
	have, awaited := 0, 0
	for _, node := range g.Replicas().Voters {
		if synced[node] {
			have++
		} else if !keyless[node] && (s.cfg.Cluster.Reachable(node) || redialing[node] || time.Since(s.cfg.Cluster.Started) < linkGrace) {
			awaited++
		}
	}
	return have >= majority(g) || awaited == 0
}

// copyUpload makes a node fetch a new upload. It does not end with the client's request.
func (s *Service) copyUpload(node string, req fetchRequest) error {
	if s.fetchSlots.Users(node) >= maxUploadCopies {
		return errors.New("too many files are waiting to be copied")
	}
	result, err := s.requestFetch(s.cfg.Tasks.Context(), node, req)
	if err == nil && result != fetchStored {
		err = files.ErrDamaged
	}
	if err != nil {
		s.local.repairs.add(req.fileRef, watchInterval)
	}
	return err
}
