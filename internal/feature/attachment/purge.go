package attachment

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"slices"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/core/cluster"
)

const (
	// maxQueuedPurges limits the deleted apps that wait for their purge. The regular cleanup deletes
	// the files of any others, and finishes a purge that has failed or was interrupted.
	maxQueuedPurges = 64
	// purgeBatchSize is the number of objects that are deleted between checks of the directory.
	purgeBatchSize = 256
)

// appIdentity tells an app from other apps of the same name.
type appIdentity struct{ name, id string }

func (s *Service) registerPurge() {
	s.purges = make(chan appIdentity, maxQueuedPurges)
	s.cfg.Cluster.OnAppEnded(func(app string) {
		s.parts.dropIf(func(ref fileRef, _ *cachedFile) bool { return ref.App == app })
		for _, st := range s.stores {
			st.files.ForgetApp(app)
		}
	})
	s.cfg.Cluster.OnAppPurge(s.beginPurge)
	s.cfg.Cluster.ReportRemains("files", s.hasRemains)
}

// trash is the folder in which the files of deleted apps wait for their deletion.
func (s *Service) trash() string { return filepath.Join(s.cfg.DataDir, "files.deleted") }

// beginPurge moves a deleted app's files out of this node's folder. A later app may get the same
// object names, since apps that are created below feature level 3 have no ID.
func (s *Service) beginPurge(app cluster.EndedApp) error {
	if app.Creating || app.Lost {
		return nil
	}
	local := blob.Folder(filepath.Join(s.cfg.DataDir, "files"))
	for _, folder := range s.files.AppFolders(app.Name, app.ID) {
		s.cache.Drop(folder)
		if err := local.MoveOut(folder, filepath.Join(s.trash(), rand.Text())); err != nil {
			return err
		}
	}
	s.queuePurge(appIdentity{app.Name, app.ID})
	return s.lateLinks.remove(lateAppFolder(appIdentity{app.Name, app.ID}))
}

func (s *Service) queuePurge(app appIdentity) {
	select {
	case s.purges <- app:
	default:
	}
}

// purgeApps deletes the files of deleted apps until ctx ends.
func (s *Service) purgeApps(ctx context.Context) {
	for s.emptyTrash(); ; {
		select {
		case <-ctx.Done():
			return
		case app := <-s.purges:
			s.emptyTrash()
			for _, node := range s.purgedStores() {
				if err := s.purgeStore(ctx, node, app); err != nil && ctx.Err() == nil {
					s.cfg.Log.Warn("cannot delete all files of a deleted app; the regular cleanup retries", "app", app.name, "err", err)
				}
			}
		}
	}
}

func (s *Service) emptyTrash() {
	entries, _ := os.ReadDir(s.trash()) // it exists only after a deletion
	for _, e := range entries {
		if err := os.RemoveAll(filepath.Join(s.trash(), e.Name())); err != nil {
			s.cfg.Log.Warn("cannot delete the files of a deleted app", "err", err)
		}
	}
}

// purgedStores returns the stores that this node purges: its folder and, on one node, the bucket.
func (s *Service) purgedStores() []string {
	self := s.cfg.Cluster.Node
	return slices.DeleteFunc([]string{self, ""}, func(node string) bool {
		return s.filesOf(node) == nil || node == "" && s.cfg.Cluster.Coordinators()[0] != self
	})
}

// purgeStore deletes an app's objects. A node may learn of a deletion long after a restore has
// brought the app back, so it needs a current directory.
func (s *Service) purgeStore(ctx context.Context, node string, app appIdentity) error {
	store := s.filesOf(node)
	objects, err := store.AppObjects(ctx, app.name, app.id)
	for batch := range slices.Chunk(objects, purgeBatchSize) {
		if err := s.checkDirectory(ctx); err != nil || s.appExists(app) {
			return err
		}
		if failed := store.Purge(ctx, batch); failed != nil {
			err = failed
		}
	}
	return err
}

func (s *Service) appExists(app appIdentity) bool {
	now, exists := s.cfg.Cluster.State().App(app.name)
	return exists && now.ID == app.id
}

// hasRemains reports whether this node or the bucket may still have files of a deleted app, and if so
// repeats the purge: a transfer can store a last part after the deletion.
func (s *Service) hasRemains(ctx context.Context, d directory.Deletion) bool {
	app := appIdentity{d.App, d.ID}
	trashed, _ := os.ReadDir(s.trash())
	remains := len(trashed) > 0 || s.checkNames() != nil
	if !s.appExists(app) {
		for _, folder := range s.files.AppFolders(d.App, d.ID) {
			s.cache.Drop(folder)
		}
		stores := s.purgedStores()
		if d.Number == 0 && s.filesOf("") != nil { // no other node is asked about a deletion without a record
			stores = append(stores, "")
		}
		for _, node := range stores {
			objects, err := s.filesOf(node).AppObjects(ctx, d.App, d.ID)
			remains = remains || err != nil || len(objects) > 0
		}
	}
	if remains && len(s.purges) == 0 {
		s.queuePurge(app)
	}
	return remains
}
