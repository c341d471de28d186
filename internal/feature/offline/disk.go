package offline

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
)

// Folder holds the tails in a node's data folder: a folder per app, with a file per room. The files
// are encrypted like the app's stored settings.
const Folder = "history.cache"

func fileName(name string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(name))) }

func (s *Service) appFolder(app string) string {
	return filepath.Join(s.cfg.DataDir, Folder, fileName(app))
}

func (s *Service) path(id room.ID) string {
	return filepath.Join(s.appFolder(id.App), fileName(id.Room))
}

// Open loads the saved tails. It deletes all other files, because no deletion would reach them.
func (s *Service) Open() error {
	folders, _ := os.ReadDir(filepath.Join(s.cfg.DataDir, Folder)) // only sites have it
	apps := map[string]string{}
	for _, app := range s.cfg.Cluster.State().Apps() {
		apps[fileName(app.Name)] = app.Name
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, folder := range folders {
		app, dir := apps[folder.Name()], filepath.Join(s.cfg.DataDir, Folder, folder.Name())
		files, _ := os.ReadDir(dir) // an unreadable tail is downloaded again
		for _, f := range files {
			path := filepath.Join(dir, f.Name())
			if t, ok := s.load(app, path); ok && len(s.rooms) < MaxRooms {
				s.startLocked(room.ID{App: app, Room: t.Room}, t)
			} else {
				s.remove(path)
			}
		}
	}
	return nil
}

func (s *Service) load(app, path string) (t tail, ok bool) {
	data, err := os.ReadFile(path)
	if err == nil {
		data, err = s.cfg.Keys.Ring().ForStore(app).OpenData(app, Folder+"/"+filepath.Base(path), data)
	}
	ok = err == nil && json.Unmarshal(data, &t) == nil && t.Format == tailFormat && t.Readers != nil
	return t, ok
}

// save writes a tail to the disk. If that fails it removes the file, which may hold deleted messages.
func (s *Service) save(e *entry) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.dropped {
		return
	}
	app, path := e.id.App, s.path(e.id)
	data, _ := json.Marshal(e.tail) // only strings, bytes and numbers
	probe := room.Command{ID: room.ID{App: app, Room: room.StoreRoom}, Kind: room.Message, Content: Folder}
	err := errors.Join(s.cfg.Keys.Require(&probe), os.MkdirAll(filepath.Dir(path), 0o700))
	if err == nil {
		err = atomicfile.WriteSync(path, s.cfg.Keys.Ring().ForStore(app).SealData(app, Folder+"/"+filepath.Base(path), data, s.cfg.Cluster.Now()))
	}
	if err != nil {
		s.cfg.Log.Debug("cannot save a room's recent history", "app", app, "room", e.id.Room, "err", err)
		s.remove(path)
		s.remove(path + ".new")
	}
}

func (s *Service) reencrypt(_ context.Context, app string) error {
	s.mu.Lock()
	entries := slices.Collect(maps.Values(s.rooms))
	s.mu.Unlock()
	for _, e := range entries {
		if e.id.App != app {
			continue
		}
		if data, _ := os.ReadFile(s.path(e.id)); s.cfg.Keys.Outdated(app, data) {
			s.save(e)
		}
	}
	return nil
}

func (s *Service) remove(path string) {
	if err := os.RemoveAll(path); err != nil {
		s.cfg.Log.Warn("cannot delete a room's recent history", "err", err)
	}
}

func (s *Service) purgeApp(app cluster.EndedApp) error {
	s.dropIf(func(e *entry) bool { return e.id.App == app.Name })
	return os.RemoveAll(s.appFolder(app.Name))
}
