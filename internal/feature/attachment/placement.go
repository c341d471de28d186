package attachment

import (
	"context"
	"fmt"
	"slices"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/files"
	"github.com/starling-im/starling/internal/core/residency"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// replicated reports whether files are copied between stores. An older release would count each copy
// against the app's quota, and would not read its folder once it has a bucket.
func (s *Service) replicated() bool { return s.cfg.Cluster.Supports(directory.LevelLifecycle) }

// likelyGroup returns the group in which a room was last seen.
func (s *Service) likelyGroup(id room.ID) directory.Group {
	g, _ := s.cfg.Cluster.State().Group(s.cfg.Router.LikelyGroup(id))
	return g
}

// groupOf returns the group of a room. With an error, the result is likelyGroup.
func (s *Service) groupOf(ctx context.Context, id room.ID) (directory.Group, error) {
	ctx, cancel := context.WithTimeout(ctx, s.timeoutFor(id, roomReadTimeout))
	defer cancel()
	_, err := s.cfg.Router.Read(ctx, id, &wire.History{Limit: router.HeadOnly}, 0) // follows a move
	return s.likelyGroup(id), err
}

// replicasOf returns the sorted nodes that should have the files of a group.
func replicasOf(g directory.Group) []string {
	return slices.Sorted(slices.Values(slices.Concat(g.Replicas().Voters, g.Replicas().Learners)))
}

func majority(g directory.Group) int { return len(g.Replicas().Voters)/2 + 1 }

// bucketExcluded reports whether a group's residency rule excludes the bucket's declared region.
// The files of a site's groups stay on their replicas too, because the site needs them offline.
func (s *Service) bucketExcluded(g directory.Group) bool {
	return s.spansUplink(g) || s.cfg.BucketRegion != "" && !s.cfg.Cluster.MayStore(g.ID, s.bucketPlace())
}

func (s *Service) bucketPlace() residency.Place {
	if s.cfg.BucketRegion == "" {
		return residency.Anywhere()
	}
	return residency.Region(s.cfg.BucketRegion)
}

// spansUplink reports whether a group has its voters at a site.
func (s *Service) spansUplink(g directory.Group) bool {
	site, ok := s.cfg.Cluster.State().Site(g.Region)
	return ok && site.Successor == ""
}

// migrates reports whether a group's files, including new uploads, go to the bucket. If the bucket's
// region is not declared, those with any residency rule stay on the nodes.
func (s *Service) migrates(g directory.Group) bool {
	if s.rehearsal() {
		return false
	}
	return s.bucket != nil && !s.spansUplink(g) && s.cfg.Cluster.MayStore(g.ID, s.bucketPlace())
}

// misplaced reports whether the files of a group should leave one of this node's stores.
func (s *Service) misplaced(st *store, g directory.Group) bool {
	if st == s.bucket {
		return s.bucketExcluded(g)
	}
	return s.migrates(g) || !slices.Contains(replicasOf(g), st.node)
}

// placement describes all that decides where files belong and whether they can get there.
func (s *Service) placement() string {
	c := s.cfg.Cluster
	down, _ := s.bucketState.last()
	text := fmt.Append(nil, c.State().Placement(), s.replicated(), s.members(), c.Alive(), down, c.WorstDiskLevel())
	text = fmt.Append(text, s.rehearsal())
	for _, g := range c.State().Groups() {
		text = fmt.Append(text, g.ID, replicasOf(g), g.Allow, g.Forbid, s.spansUplink(g))
	}
	return string(text)
}

// mayStore reports whether a node's disk may hold the files of a group.
func (s *Service) mayStore(node string, g directory.Group) bool {
	n, _ := s.cfg.Cluster.State().Node(node)
	return s.cfg.Cluster.MayStore(g.ID, residency.Region(n.Region))
}

// firstReplica returns the first replica of a group that accepts uploads, or "".
func (s *Service) firstReplica(g directory.Group) string {
	for _, node := range replicasOf(g) {
		if s.cfg.Cluster.Reachable(node) && !s.cfg.Cluster.Draining(node) {
			return node
		}
	}
	return ""
}

// uploadNode returns the node whose store receives an upload, or "" for the bucket.
func (s *Service) uploadNode(ctx context.Context, id room.ID, file string) (string, error) {
	g := s.likelyGroup(id)
	if s.bucket != nil && s.bucketExcluded(g) {
		if err := s.cfg.Cluster.Require(directory.LevelLifecycle, "storing files outside the bucket"); err != nil {
			return "", err
		}
	} else if s.bucket != nil && (!s.replicated() || s.migrates(g) && s.bucketUp()) {
		return "", nil
	}
	has := s.locateForUpload(ctx, id, file, g)
	if has.Record == nil && s.cfg.Cluster.BeyondUplink(has.Node) { // the client would send it all across the uplink
		has.Node = ""
	}
	// A node that has the content need not store it again.
	for _, node := range []string{has.Node, s.local.node, s.firstReplica(g)} {
		if node != "" && s.mayStore(node, g) && s.sharesURLKeys(node) {
			return s.withSpace(node, g), nil
		}
	}
	return "", wire.Errorf(wire.CodeUnavailable, "no node that may store the files of room %q is reachable", id.Room).After(copyRetryDelay)
}

// routeUpload is files.Config.Route. If the URL names a store that cannot be used any more, all
// nodes choose the same replacement, so that the client can resume through any of them.
func (s *Service) routeUpload(l files.Signed) (_ *files.Files, node string) {
	g := s.likelyGroup(room.ID{App: l.App, Room: l.Room})
	node = l.Node
	if node == "" && s.bucket != nil && (!s.replicated() || s.migrates(g) && s.bucketUp()) {
		return s.bucket.files, ""
	}
	if s.replicated() && (node == "" || !s.mayStore(node, g)) {
		if node = s.firstReplica(g); node == "" && s.mayStore(s.local.node, g) {
			node = s.local.node
		}
	}
	if node == s.local.node {
		return s.local.files, ""
	}
	return nil, node
}
