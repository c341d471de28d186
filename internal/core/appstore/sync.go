package appstore

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/internal/backoff"
	"github.com/starling-im/starling/internal/core/cluster"
)

const (
	// refreshInterval is how often a node checks a copy without an announcement. That
	// finds a write whose node died before announcing it, and applies a new content key.
	refreshInterval = 5 * time.Minute
	// maxRetryDelay limits the pause after a failed download.
	maxRetryDelay = 5 * time.Second
	// warnAfterFailures is the number of failed downloads in a row that is logged.
	warnAfterFailures = 10
	// strandedAfterFailures is the number after which a node that is cut off uses the copy that it
	// has. They take about 6 s, in which a node that has just started links to the others.
	strandedAfterFailures = 8
	// maxConcurrentDownloads limits the values that a node downloads, and so holds in memory, at once.
	maxConcurrentDownloads = 4
)

// Run keeps this node's copies current until ctx ends.
func (s *Store) Run(ctx context.Context) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	announced := map[*localCopy]string{}
	for {
		changed := s.cfg.Cluster.Changed()
		s.removeObsolete()
		previous := announced
		announced = map[*localCopy]string{}
		for _, app := range s.cfg.Cluster.State().Apps() {
			c, version := s.copyOf(app.Name)
			if c == nil {
				continue
			}
			if announced[c] = version; previous[c] == "" {
				workers.Go(func() { s.follow(ctx, c) })
			} else if previous[c] != version {
				c.requestDownload()
			}
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return nil
		}
	}
}

// removeObsolete removes the copies of apps that the directory no longer has.
func (s *Store) removeObsolete() {
	s.mu.Lock()
	apps := slices.Collect(maps.Keys(s.copies))
	s.mu.Unlock()
	for _, app := range apps {
		if c, _ := s.copyOf(app); c == nil {
			s.drop(app)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	folders, _ := os.ReadDir(filepath.Join(s.cfg.DataDir, Folder)) // usually there is none
	state := s.cfg.Cluster.State()
	if len(folders) == 0 || state.Version() == 0 {
		return
	}
	wanted := map[string]bool{}
	for _, app := range state.Apps() {
		if app.StoreVersion != "" {
			wanted[folderName(app.Name)] = true
		}
	}
	for _, f := range folders {
		if !wanted[f.Name()] {
			s.removeFolder(f.Name())
		}
	}
}

func (s *Store) removeFolder(name string) {
	if err := os.RemoveAll(filepath.Join(s.cfg.DataDir, Folder, name)); err != nil {
		s.cfg.Log.Warn("cannot remove the stored values of a deleted app; the next directory change retries", "err", err)
	}
}

// follow keeps one copy current until it is dropped or ctx ends.
func (s *Store) follow(ctx context.Context, c *localCopy) {
	for failures := 0; ; {
		delay := refreshInterval
		err := s.download(ctx, c)
		if err == nil {
			err = s.rewriteLost(ctx, c)
		}
		if err == nil {
			failures = 0
		} else {
			delay = backoff.Exponential(cluster.RetryDelay, maxRetryDelay, failures)
			if failures++; failures == warnAfterFailures {
				s.cfg.Log.Warn("cannot update an app's stored values; using this node's copy and retrying", "app", c.app, "err", err)
			}
		}
		c.settle(failures)
		c.stranded.Store(failures >= strandedAfterFailures && s.cutOff(c.app))
		select {
		case <-time.After(backoff.Jitter(delay)):
		case <-c.wake:
		case <-c.closed:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (s *Store) reencrypt(ctx context.Context, app string) error {
	if c, _ := s.copyOf(app); c != nil && c.outdated() {
		return s.download(ctx, c)
	}
	return nil
}

// download brings a copy up to date. Readers see all of an index or nothing of it.
func (s *Store) download(ctx context.Context, c *localCopy) error {
	select {
	case c.busy <- struct{}{}:
		defer func() { <-c.busy }()
	case <-ctx.Done():
		return notSynced(c.app)
	}
	_, version := s.copyOf(c.app) // before the read, which then includes the announced write
	ix, err := s.readIndex(ctx, c.app)
	if err != nil {
		return err
	}
	old := c.current.Load()
	if c.app == directory.SystemApp {
		c.keepLost(&ix)
	} else if ix.seq == 0 { // a restore has not reached the room yet, or the room was lost
		ix = old.Index
	}
	c.incoming.Store(&savedIndex{Version: version, Index: ix})
	reencrypt := c.outdated()
	changed := reencrypt || !slices.Equal(ix.Entries, old.Index.Entries)
	for _, e := range ix.Entries {
		if reencrypt || !c.has(e.Upload) {
			if err := s.downloadValue(ctx, c, e); err != nil {
				return err
			}
			changed = true
		}
	}
	if !changed && version == old.Version {
		return nil
	}
	err = c.install(&savedIndex{Version: version, Index: ix})
	if changed {
		s.notify(c.app)
	}
	return err
}

func (s *Store) downloadValue(ctx context.Context, c *localCopy, e entry) error {
	select {
	case s.downloads <- struct{}{}:
		defer func() { <-s.downloads }()
	case <-ctx.Done():
		return notSynced(c.app)
	}
	value, err := c.read(e.Upload) // it may only need a newer key
	if err != nil {
		if value, err = s.readValue(ctx, c, e); err != nil {
			return err
		}
	}
	return c.write(e.Upload, value)
}
