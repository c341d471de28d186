// Package appstore keeps the settings and secrets of apps that do not belong in
// the directory, because they are large or must be encrypted.
//
// A value is a named byte string. Each node has an encrypted copy of all values
// on its disk, so reads use no network and work on a node that is cut off.
// Writes are linearizable, and need feature level 2. No client can read a value:
// a feature that stores one decides what its operations return.
//
// By convention a name starts with the feature that owns it, as in "filters/rude".
// docs/adr/0026-app-store.md explains the design.
//
// [Store.Put] writes a value of up to 8 MiB as chunks and an index to the hidden room
// room.StoreRoom, and then changes a version in the directory. Every node downloads the change into
// its data folder and calls the functions given to [Store.OnChange]. [Store.Get] reads that copy.
//
// To use the store, pass the store field of starling.assembly to your component and choose a name
// prefix. For settings that are one JSON value per app, use a [Document].
package appstore

import (
	"context"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/internal/core/dirsync"
	"github.com/starling-im/starling/internal/core/replica"
	"github.com/starling-im/starling/internal/core/router"
	"github.com/starling-im/starling/wire"
)

// The limits of one app's store.
const (
	MaxNameBytes  = 192
	MaxValueBytes = 8 << 20
	MaxValues     = 128
	MaxAppBytes   = 64 << 20
)

// Config is what a Store needs.
type Config struct {
	Cluster   *cluster.Cluster
	Keys      *replica.Keys
	Router    *router.Router
	Directory *dirsync.Directory
	Log       *slog.Logger
	// DataDir is the node's data folder.
	DataDir string
}

// Store is a node's access to the values of all apps. It is safe for concurrent
// use. Its errors are *wire.Error.
type Store struct {
	cfg       Config
	observers []func(app string)
	documents []func(app string) // each loads one Document
	mergers   map[string]merger  // by the name of the value
	downloads chan struct{}      // a semaphore

	mu     sync.Mutex
	copies map[string]*localCopy // by app
}

// Info describes a value.
type Info struct {
	Name string `json:"name"`
	Size int    `json:"size"`
	// SHA256 is the hash of the value in hex. Use it as the key of a cache.
	SHA256 string `json:"sha256"`
	// Revision identifies the write that stored the value. It is never 0.
	Revision uint64 `json:"rev"`
}

// New returns a Store.
func New(cfg Config) *Store {
	s := &Store{cfg: cfg, downloads: make(chan struct{}, maxConcurrentDownloads), copies: map[string]*localCopy{}, mergers: map[string]merger{}}
	cfg.Keys.AddStore(replica.EncryptedStore{Name: "stored settings", Reencrypt: s.reencrypt})
	cfg.Cluster.OnAppEnded(s.drop)
	return s
}

// Open loads each [Document] from this node's disk, so that it is known before the first message.
func (s *Store) Open() error {
	for _, app := range s.cfg.Cluster.State().Apps() {
		for _, load := range s.documents {
			load(app.Name)
		}
	}
	return nil
}

// OnChange registers a function that is called after this node's copy of an app's
// values has changed or was removed. Call OnChange before the node runs.
func (s *Store) OnChange(fn func(app string)) { s.observers = append(s.observers, fn) }

func (s *Store) notify(app string) {
	for _, fn := range s.observers {
		fn(app)
	}
}

// Stat describes a value in this node's copy, and is cheap enough to call for each
// message. The error is not_found, or unavailable if the value may be on its way.
func (s *Store) Stat(app, name string) (Info, error) {
	_, e, err := s.find(app, name)
	return e.Info, err
}

// Get reads a value from this node's disk. The value can be older than the last
// write through another node; call [Store.Sync] first if that matters.
func (s *Store) Get(app, name string) ([]byte, Info, error) {
	for {
		c, e, err := s.find(app, name)
		if err != nil {
			return nil, Info{}, err
		}
		value, err := c.read(e.Upload)
		if err == nil {
			return value, e.Info, nil
		}
		if _, current, _ := s.find(app, name); current != e {
			continue // it was replaced meanwhile
		}
		s.cfg.Log.Warn("cannot read a stored value; downloading it again", "app", app, "name", name, "err", err)
		c.discard(e.Upload)
		return nil, Info{}, notSynced(app)
	}
}

// List describes the values in this node's copy whose names start with prefix, sorted by name.
func (s *Store) List(app, prefix string) []Info {
	var infos []Info
	if c, _ := s.copyOf(app); c != nil {
		for _, e := range c.current.Load().Index.Entries {
			if strings.HasPrefix(e.Name, prefix) {
				infos = append(infos, e.Info)
			}
		}
	}
	return infos
}

// Current reports whether this node's copy has all writes that its directory announces, or
// must do without the latest because the node is cut off.
func (s *Store) Current(app string) bool {
	c, version := s.copyOf(app)
	return c == nil || c.serves(c.current.Load(), version)
}

// UpToDate is like [Store.Current], but makes no exception for a node that is cut off.
func (s *Store) UpToDate(app string) bool {
	c, version := s.copyOf(app)
	return c == nil || c.current.Load().Version == version
}

// Expects reports whether this node is making its first copy of an app's values, which may include
// the named one. It is false once the download keeps failing, so that a node that is cut off works.
func (s *Store) Expects(app, name string) bool {
	if a, _ := s.cfg.Cluster.State().App(app); a.StoreVersion == "" { // spares most sends the lock
		return false
	}
	c, version := s.copyOf(app)
	return c != nil && c.expects(name, version)
}

// Sync returns once this node's copy has all writes that completed before the call.
func (s *Store) Sync(ctx context.Context, app string) error {
	if c, _ := s.copyOf(app); c != nil {
		return retries.Do(ctx, func() error { return s.download(ctx, c) })
	}
	return nil
}

// AwaitFirstValue waits until the directory announces an app's first value. Sync does nothing before that.
func (s *Store) AwaitFirstValue(ctx context.Context, app string) error {
	for {
		next := s.cfg.Cluster.Changed()
		if a, _ := s.cfg.Cluster.State().App(app); a.StoreVersion != "" {
			return nil
		}
		select {
		case <-next:
		case <-ctx.Done():
			return cluster.NoApp(app)
		}
	}
}

func (s *Store) find(app, name string) (*localCopy, entry, error) {
	if c, version := s.copyOf(app); c != nil {
		saved := c.current.Load()
		if i, ok := saved.Index.find(name); ok {
			return c, saved.Index.Entries[i], nil
		}
		if !c.serves(saved, version) {
			return nil, entry{}, notSynced(app)
		}
	}
	return nil, entry{}, notFound(app, name)
}

// copyOf returns the copy of an app and the version that the directory announces,
// or nil if the app has never stored a value.
func (s *Store) copyOf(app string) (*localCopy, string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a, _ := s.cfg.Cluster.State().App(app)
	if a.StoreVersion == "" {
		return nil, ""
	}
	if s.copies[app] == nil {
		s.copies[app] = openCopy(&s.cfg, app)
	}
	return s.copies[app], a.StoreVersion
}

// drop removes the copy of an app from memory and disk.
func (s *Store) drop(app string) {
	s.mu.Lock()
	c := s.copies[app]
	delete(s.copies, app)
	if c != nil {
		c.close()
	}
	s.removeFolder(folderName(app))
	s.mu.Unlock()
	if c != nil {
		s.notify(app)
	}
}

func notFound(app, name string) error {
	return wire.Errorf(wire.CodeNotFound, "app %q has no stored value %q", app, name)
}

func notSynced(app string) error {
	return wire.Errorf(wire.CodeUnavailable, "the stored settings of app %q have not reached this node yet", app).After(100 * time.Millisecond)
}
