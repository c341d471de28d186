package files

import (
	"context"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net/http"
	"path"
	"sync"
	"sync/atomic"
	"time"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

const (
	// PartBytes is what the parts of a file have, save for the last one.
	PartBytes = 2 << 20
	// MostBytes bounds a file, unless the quota of its app says less.
	MostBytes = 5 << 30
	// UploadLife is for how long an upload may go on, and how long a file waits for its message.
	UploadLife = 24 * time.Hour
	// URLLife is for how long a URL to a file is good.
	URLLife = 5 * time.Minute
	// InMemory bounds the bytes that uploads have in memory at one time, and those of downloads: each
	// request has a part, or the whole of a smaller file. One user may have one in userShare of them.
	InMemory  = 256 << 20
	userShare = 8
	// nameBytes bounds the name of a file, and typeBytes its type.
	nameBytes, typeBytes = 255, 100
)

// A Source has objects that may be read. The error for one that is not there is fs.ErrNotExist.
type Source interface {
	Get(ctx context.Context, name string) ([]byte, error)
}

// Config says where files are, and what of the rest of a node they need.
type Config struct {
	// Node is whose store this is; "" = the store is that of all nodes.
	Node  string
	Store blob.Store
	// Far returns what reads the store of another node, and Cache has copies of parts from there.
	Far   func(node string) Source
	Cache *blob.Cache
	// Pass serves a request of a client at another node.
	Pass func(w http.ResponseWriter, r *http.Request, node string)
	// Secret is that of the cluster: all nodes sign with it.
	Secret []byte
	// Seal and Open encrypt what an app has, and bind it to its name.
	Seal, Open func(app, name string, data []byte) ([]byte, error)
	// Old reports whether what Seal has made is to be sealed again, with another key.
	Old func(app string, sealed []byte) bool
	// May says why the content of a room may not pass through this node now.
	May func(id room.ID, upload bool) error
	// Admit says why an app may not store so many bytes more.
	Admit func(app string, more int64) error
	// Find looks for the message that carries a file, after the event that its record names. The error
	// is fs.ErrNotExist if the room is no more.
	Find func(context.Context, Record) (Found, error)
	// FindUpload is Find for the message of one upload. TrackUploads reports whether all nodes
	// can read Record.Uploads. Both may be nil: a record then describes its newest upload only.
	FindUpload   func(context.Context, Record, Upload) (Found, error)
	TrackUploads func() bool

	Now func() time.Time
	Log *slog.Logger
}

// Files are those of a node. Use New.
type Files struct {
	cfg   Config
	key   []byte // of names and URLs
	turns turns
	thumb sync.Mutex // one is made at a time

	uploads, downloads *places

	locks    [64]sync.Mutex // of records, by a hash of their names
	failures atomic.Uint64  // of cleanup

	mu     sync.Mutex
	stored map[string]int64 // bytes, by app
}

// New returns the files of a store.
func New(cfg Config) *Files {
	key, err := hkdf.Key(sha256.New, cfg.Secret, nil, "starling files", sha256.Size)
	if err != nil {
		panic("files: " + err.Error()) // only for sizes that cannot be
	}
	return &Files{cfg: cfg, key: key, uploads: newPlaces(), downloads: newPlaces(), stored: map[string]int64{}}
}

// Found is what there is of the message that carries a file.
type Found struct {
	Seq  uint64 // 0 = there is none
	Upto uint64 // the last event that was looked at
	// Gone: the user has taken back something, which may have been that message.
	Gone bool
	// User is the author of the message, and Name the file's name in it, if any.
	User, Name string
}

// Record is what is known of a file in a room.
type Record struct {
	App    string `json:"app"`
	Room   string `json:"room"`
	File   string `json:"file"` // its SHA-256, in hex
	User   string `json:"user"` // who has uploaded it
	Name   string `json:"name"`
	Type   string `json:"type"`
	Size   int64  `json:"size"`
	Width  int    `json:"width,omitzero"` // of an image
	Height int    `json:"height,omitzero"`
	Thumb  bool   `json:"thumb,omitzero"` // there is a small one beside it

	// Folder is that of its parts, which have these names.
	Folder string   `json:"folder"`
	Parts  []string `json:"parts,omitempty"`
	// Since is when it was uploaded, the last time; Unix ms. After is an event before the one that
	// carries it, and Said that there may have been one.
	Since int64  `json:"since"`
	After uint64 `json:"after"`
	Said  bool   `json:"said,omitzero"`
	// Leaving: it is not served any more, and goes the next time that somebody looks.
	Leaving bool `json:"leaving,omitzero"`

	// Version is 0 or 2. Version 2 lists the uploads of this content to the room, oldest first.
	// In both versions, User, Name and Type are those of the newest upload.
	Version int      `json:"v,omitzero"`
	Uploads []Upload `json:"uploads,omitempty"`
}

// hashed makes a name of words that tells nothing of them.
func (f *Files) hashed(words ...string) string {
	h := hmac.New(sha256.New, f.key)
	for _, w := range words {
		h.Write(append([]byte(w), 0)) // which no name has
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// The folders of a store. The first one is that of the cluster: others may use the same bucket.
func (f *Files) records() string { return path.Join(f.hashed("cluster"), "files") }
func (f *Files) parts() string   { return path.Join(f.hashed("cluster"), "parts") }

// copies is the folder with the records of a file, and record that of a room.
func (f *Files) copies(app, file string) string {
	return path.Join(f.records(), f.hashed("app", app), f.hashed("file", app, file))
}

func (f *Files) record(app, room, file string) string {
	return path.Join(f.copies(app, file), f.hashed("room", app, room))
}

// Record returns what a room has of a file, from the store of a node.
func (f *Files) Record(ctx context.Context, node string, id room.ID, file string) (Record, error) {
	r, err := f.read(ctx, f.source(node), id.App, f.record(id.App, id.Room, file))
	if err == nil && r.Leaving {
		err = fs.ErrNotExist
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = wire.Errorf(wire.CodeNotFound, "room %q has no file %s", id.Room, file)
	}
	return r, err
}

// source returns what reads the store of a node.
func (f *Files) source(node string) Source {
	if node == f.cfg.Node {
		return f.cfg.Store
	}
	return f.cfg.Far(node)
}

// near returns what reads the parts of files there, which do not change, from the cache.
func (f *Files) near(node string) Source {
	if node == f.cfg.Node && node != "" {
		return f.cfg.Store
	}
	return &cached{f.cfg.Cache, f.source(node)}
}

type cached struct {
	cache *blob.Cache
	far   Source
}

func (c *cached) Get(ctx context.Context, name string) ([]byte, error) {
	return c.cache.Get(ctx, name, c.far.Get)
}

func (f *Files) read(ctx context.Context, s Source, app, name string) (Record, error) {
	sealed, err := s.Get(ctx, name)
	if err != nil {
		return Record{}, err
	}
	return f.recordIn(app, name, sealed)
}

func (f *Files) recordIn(app, name string, sealed []byte) (r Record, err error) {
	text, err := f.cfg.Open(app, name, sealed)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err == nil && r.Version > recordVersion {
		return Record{}, fmt.Errorf("the file's record has version %d, and this release reads up to %d: upgrade this node", r.Version, recordVersion)
	}
	return r, err
}

func (f *Files) write(ctx context.Context, r Record) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return f.replace(ctx, r.App, f.record(r.App, r.Room, r.File), text)
}

// put stores a new object.
func (f *Files) put(ctx context.Context, app, name string, data []byte) error {
	sealed, err := f.cfg.Seal(app, name, data)
	if err != nil {
		return err
	}
	return f.cfg.Store.Put(ctx, name, sealed)
}

// replace stores an object that may exist.
func (f *Files) replace(ctx context.Context, app, name string, data []byte) error {
	sealed, err := f.cfg.Seal(app, name, data)
	if err != nil {
		return err
	}
	// An earlier version may hold an erased name, or be encrypted with a retired key.
	err = blob.Replace(ctx, f.cfg.Store, name, sealed)
	if errors.Is(err, blob.ErrOldVersions) {
		f.failures.Add(1)
		f.cfg.Log.Warn("the bucket keeps replaced data", "err", err)
		return nil
	}
	return err
}

// there is err unless that says that something is not there.
func there(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Has reports whether some room of an app has a file in this store.
func (f *Files) Has(ctx context.Context, app, file string) bool {
	all, err := f.cfg.Store.List(ctx, f.copies(app, file))
	return err == nil && len(all) > 0
}

// Stored returns the bytes that apps have in this store.
func (f *Files) Stored() map[string]int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.stored)
}

// Forget counts nothing of what there was: another node does.
func (f *Files) Forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.stored)
}

func (f *Files) grew(app string, bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stored[app] += bytes
}
