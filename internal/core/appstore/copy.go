package appstore

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/starling-im/starling/internal/atomicfile"
	"github.com/starling-im/starling/internal/core/cluster"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/seal"
)

const (
	// Folder holds the copies in a node's data folder: a folder per app, with its
	// index and one file per value. All files are encrypted.
	Folder    = "appstore"
	indexFile = "index"
)

func folderName(app string) string { return fmt.Sprintf("%.16x", sha256.Sum256([]byte(app))) }

// savedIndex is the content of indexFile.
type savedIndex struct {
	// Version is the directory's StoreVersion that the index is known to include.
	Version string `json:"version"`
	Index   index  `json:"index"`
}

// localCopy is this node's copy of one app's values.
type localCopy struct {
	cfg     *Config
	app     string
	dir     string
	current atomic.Pointer[savedIndex] // never nil
	// stranded is set while downloads keep failing because the node is cut off.
	stranded atomic.Bool
	// settled is set once a first index is loaded, or while its download keeps failing. incoming is the
	// index that was read last.
	settled  atomic.Bool
	incoming atomic.Pointer[savedIndex]
	transfer transfer // guarded by busy
	// lost names the values that the copy had at the last download, but the room did not.
	lost atomic.Pointer[[]string]

	busy   chan struct{} // held during a download
	wake   chan struct{} // requests a download
	closed chan struct{}
	mu     sync.Mutex // orders file changes before the close
}

// openCopy loads the saved index. A copy that cannot be read starts empty.
func openCopy(cfg *Config, app string) *localCopy {
	c := &localCopy{
		cfg: cfg, app: app, dir: filepath.Join(cfg.DataDir, Folder, folderName(app)),
		busy: make(chan struct{}, 1), wake: make(chan struct{}, 1), closed: make(chan struct{}),
	}
	saved := new(savedIndex)
	data, err := c.read(indexFile)
	if err == nil {
		err = json.Unmarshal(data, saved)
	}
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		cfg.Log.Warn("cannot read the copy of an app's stored values; downloading it again", "app", app, "err", err)
	}
	if err != nil || saved.Index.Format > indexFormat {
		saved = new(savedIndex)
	}
	c.current.Store(saved)
	c.incoming.Store(saved)
	c.settle(0)
	return c
}

// settle records the outcome of a download. An empty copy does not count as the first one: a restore
// announces a version before it imports the room.
func (c *localCopy) settle(failures int) {
	if failures >= strandedAfterFailures {
		c.settled.Store(true)
	} else if failures == 0 {
		c.settled.Store(c.current.Load().Index.Revision > 0)
	}
}

// expects is [Store.Expects], given the version that the directory announces.
func (c *localCopy) expects(name, version string) bool {
	if c.settled.Load() {
		return false
	}
	incoming := c.incoming.Load()
	if incoming.Index.Revision == 0 {
		return incoming.Version != version
	}
	_, listed := incoming.Index.find(name)
	return listed
}

// serves reports whether readers use a saved index although the directory announces a version. A
// node that was cut off during a download continues as if it had been cut off just before.
func (c *localCopy) serves(saved *savedIndex, version string) bool {
	return saved.Version == version || saved.Version != "" && c.stranded.Load()
}

func (c *localCopy) ring() *seal.Ring { return c.cfg.Keys.Ring().ForStore(c.app) }

func (c *localCopy) read(file string) ([]byte, error) {
	data, err := os.ReadFile(filepath.Join(c.dir, file))
	if err != nil {
		return nil, err
	}
	return c.ring().OpenData(c.app, Folder+"/"+file, data)
}

func (c *localCopy) has(file string) bool {
	_, err := os.Stat(filepath.Join(c.dir, file))
	return err == nil
}

// outdated reports whether the app has a newer key than the one that encrypted the copy.
func (c *localCopy) outdated() bool {
	data, err := os.ReadFile(filepath.Join(c.dir, indexFile))
	return err != nil || c.ring().Older(c.app, data, c.cfg.Cluster.Now())
}

func (c *localCopy) write(file string, data []byte) error {
	if err := c.cfg.Keys.Require(&room.Command{ID: roomOf(c.app), Kind: room.Message, Content: file}); err != nil {
		return err // the app demands its own key
	}
	encrypted := c.ring().SealData(c.app, Folder+"/"+file, data, c.cfg.Cluster.Now())
	return c.whileOpen(func() error {
		if err := os.MkdirAll(c.dir, 0o700); err != nil {
			return err
		}
		return atomicfile.WriteSync(filepath.Join(c.dir, file), encrypted)
	})
}

// install switches to an index whose values are on the disk, and removes all other files.
func (c *localCopy) install(saved *savedIndex) error {
	data, _ := json.Marshal(saved) // only strings and numbers
	if err := c.write(indexFile, data); err != nil {
		return err
	}
	c.current.Store(saved)
	return c.whileOpen(func() error {
		files, err := os.ReadDir(c.dir)
		for _, f := range files {
			if f.Name() != indexFile && !slices.ContainsFunc(saved.Index.Entries, func(e entry) bool { return e.Upload == f.Name() }) {
				err = errors.Join(err, os.Remove(filepath.Join(c.dir, f.Name())))
			}
		}
		return err
	})
}

// discard removes a damaged file and requests a download.
func (c *localCopy) discard(file string) {
	_ = c.whileOpen(func() error { return os.Remove(filepath.Join(c.dir, file)) }) // it may be missing
	c.requestDownload()
}

func (c *localCopy) requestDownload() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func (c *localCopy) whileOpen(change func() error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	select {
	case <-c.closed:
		return cluster.NoApp(c.app)
	default:
		return change()
	}
}

// close ends all changes to the folder.
func (c *localCopy) close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.closed)
}
