package attachment

import (
	"context"
	"errors"
	"strings"
	"syscall"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/space"
	"github.com/starling-im/starling/internal/core/space/budget"
)

// guardedFolder is this node's store. It refuses content that would fill the disk, and its errors name
// no folder.
type guardedFolder struct {
	blob.Folder
	space *space.Monitor // may be nil
}

func (f guardedFolder) Put(ctx context.Context, name string, data []byte) error {
	if f.space != nil && strings.Contains(name, "/parts/") { // deleting a file rewrites its record
		if err := f.space.AdmitFile(uint64(len(data))); err != nil {
			return err
		}
	}
	err := f.Folder.Put(ctx, name, data)
	if errors.Is(err, syscall.ENOSPC) {
		return space.FilesRefused()
	}
	return budget.HidePaths(err)
}

func (f guardedFolder) Get(ctx context.Context, name string) ([]byte, error) {
	data, err := f.Folder.Get(ctx, name)
	return data, budget.HidePaths(err)
}

func (f guardedFolder) List(ctx context.Context, folder string) ([]blob.Listed, error) {
	all, err := f.Folder.List(ctx, folder)
	return all, budget.HidePaths(err)
}

func (f guardedFolder) Delete(ctx context.Context, name string) error {
	return budget.HidePaths(f.Folder.Delete(ctx, name))
}

// adaptToSpace empties the cache while space is short, and fetches the refused copies afterwards.
func (s *Service) adaptToSpace(level budget.Level) {
	if level == budget.Normal {
		s.cache.SetLimit(fileCache)
		s.parts.disk.SetLimit(fileCache)
	} else {
		s.cache.SetLimit(0)
		s.parts.disk.SetLimit(0)
	}
	if level < budget.NoFiles {
		s.comparisons.wake()
	}
}

func (s *Service) hasSpace(node string) bool { return s.cfg.Cluster.DiskLevel(node) < budget.NoFiles }

// checkSpace refuses an upload to a node's store before the client sends it.
func (s *Service) checkSpace(node string, g directory.Group, size int64) error {
	switch {
	case node == "": // the bucket
	case !s.hasSpace(node), s.replicated() && s.cfg.Cluster.ShortOfSpace(g.ID, budget.NoFiles):
		return space.FilesRefused()
	case node == s.local.node:
		return s.cfg.Space.AdmitFile(uint64(size))
	}
	return nil
}

// withSpace returns node or, if its disk is short, a replica of the group that accepts uploads.
func (s *Service) withSpace(node string, g directory.Group) string {
	if s.hasSpace(node) {
		return node
	}
	for _, other := range replicasOf(g) {
		if s.hasSpace(other) && s.mayStore(other, g) && s.sharesURLKeys(other) && s.cfg.Cluster.Reachable(other) && !s.cfg.Cluster.Draining(other) {
			return other
		}
	}
	return node
}
