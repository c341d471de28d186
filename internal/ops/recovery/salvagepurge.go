package recovery

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/relay"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// savedPurgeInterval is how often a node with files of lost messages compares them with the erasure logs.
const savedPurgeInterval = time.Minute

// PurgeSaved removes erased users, deleted rooms and deleted apps from this node's files of lost messages.
// The files may still have some of the apps that it returns, and after an error, of any app. It logs these
// failures. Without files it makes no request.
func (s *Service) PurgeSaved(ctx context.Context) (failed []string, _ error) {
	byApp := map[string][]Recovered{}
	failure := s.removeSaved(func(e Recovered) bool {
		byApp[e.App] = append(byApp[e.App], e)
		return false
	})
	erased := map[savedID]bool{}
	var mu sync.Mutex
	var lookups sync.WaitGroup // so that one app's unreachable log does not use up the time of the others
	for app, events := range byApp {
		lookups.Go(func() {
			found := map[savedID]bool{}
			err := s.findErased(ctx, app, events, found)
			mu.Lock()
			defer mu.Unlock()
			maps.Copy(erased, found)
			if err != nil {
				failed = append(failed, app)
				s.cfg.Log.Warn("cannot apply erasures to the files of lost messages; will retry", "app", app, "err", err)
			}
		})
	}
	lookups.Wait()
	if len(erased) > 0 {
		failure = cmp.Or(s.removeSaved(func(e Recovered) bool { return erased[e.id()] }), failure)
	}
	if failure != nil {
		s.cfg.Log.Warn("cannot read or rewrite a file of lost messages; will retry", "err", failure)
	}
	return failed, failure
}

func (s *Service) purgeSavedInBackground(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, cluster.RequestTimeout)
	defer cancel()
	_, _ = s.PurgeSaved(ctx) // it has logged its failures
}

// purgeSavedApp runs at an app's deletion, because a new app may take the name before the next PurgeSaved.
func (s *Service) purgeSavedApp(app cluster.EndedApp) error {
	if app.Creating || app.Lost {
		return nil
	}
	if err := s.removeSaved(func(e Recovered) bool { return e.App == app.Name }); err != nil {
		// The files are the operator's, so one that is unreadable must not stop the node.
		s.cfg.Log.Warn("cannot remove a deleted app from the files of lost messages", "app", app.Name, "err", err)
	}
	return nil
}

// findErased adds those of an app's events to found that must leave the disk.
func (s *Service) findErased(ctx context.Context, app string, events []Recovered, found map[savedID]bool) error {
	state := s.cfg.Cluster.State()
	if _, exists := state.App(app); !exists { // a recovery of the directory may have lost it
		for _, e := range events {
			if state.Deleted(app) {
				found[e.id()] = true
			}
		}
		return nil
	}
	oldest := slices.MinFunc(events, func(a, b Recovered) int { return cmp.Compare(a.TS, b.TS) })
	erased, err := s.cfg.ErasedSince(ctx, app, time.UnixMilli(oldest.TS))
	if err != nil {
		return err
	}
	deleted, byRoom := maps.Collect(erased.Rooms()), map[string][]savedID{}
	for _, e := range events {
		if e.TS <= max(erased[e.User], erased[e.ForwardedFrom], erased[e.Subject], deleted[e.Room]) {
			byRoom[e.Room] = append(byRoom[e.Room], e.id())
		}
	}
	for name, ids := range byRoom {
		held, holdErr := s.hasLegalHold(ctx, app, name)
		if err = cmp.Or(err, holdErr); held || holdErr != nil {
			continue
		}
		for _, id := range ids {
			found[id] = true
		}
	}
	return err
}

func (s *Service) hasLegalHold(ctx context.Context, app, name string) (bool, error) {
	backend := s.cfg.Registry.As(relay.Peer{App: app, User: directory.SystemApp, ActAs: true})
	shown, err := admin.ShowRoom.Call(ctx, backend, admin.ShowRoomArgs{Room: name})
	if code := wire.Code(err); code == wire.CodeNotFound || code == wire.CodeDeleted {
		return false, nil
	}
	return slices.ContainsFunc(shown.Settings, func(x admin.SettingInfo) bool { return x.Name == room.SettingHold }), err
}

// removeSaved removes the matching events from all files, and deletes the files that become empty.
func (s *Service) removeSaved(matches func(Recovered) bool) error {
	s.filesMu.Lock()
	defer s.filesMu.Unlock()
	folder := filepath.Join(s.cfg.DataDir, RecoveredFolder)
	entries, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, entry := range entries {
		if _, _, ok := parseRecoveredName(entry.Name()); ok {
			err = cmp.Or(err, removeLines(filepath.Join(folder, entry.Name()), matches))
		}
	}
	return err
}

func removeLines(path string, matches func(Recovered) bool) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	var kept []byte
	for line := range bytes.Lines(text) {
		var e Recovered
		if json.Unmarshal(line, &e) != nil || !matches(e) { // the operator may have edited the file
			kept = append(kept, line...)
		}
	}
	switch len(kept) {
	case len(text):
		return nil
	case 0:
		return os.Remove(path)
	}
	return atomicfile.WriteSync(path, kept)
}
