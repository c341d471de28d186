package files

import (
	"context"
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
	// PartBytes is the size of each stored part of a file. The last part may be smaller.
	PartBytes = 2 << 20
	// MostBytes is the maximum file size. An app's quota may set a lower limit.
	MostBytes = 5 << 30
	// UploadLife is how long an upload URL is valid, and how long an uploaded file is kept if no
	// message refers to it.
	UploadLife = 24 * time.Hour
	// URLLife is how long a download URL is valid.
	URLLife = 5 * time.Minute
	// InMemory is the memory limit, in bytes, for a node's concurrent uploads, and separately for
	// its downloads. Each request reserves PartBytes, or the file size if that is smaller. One user
	// may reserve an eighth of the limit.
	InMemory  = 256 << 20
	userShare = 8
	// maxNameBytes limits a file's name, and maxTypeBytes its media type.
	maxNameBytes, maxTypeBytes = 255, 100
)

// A Source is a read-only object store. Get returns fs.ErrNotExist for a missing object.
type Source interface {
	Get(ctx context.Context, name string) ([]byte, error)
}

// Config holds the store of a Files and its callbacks into the node.
type Config struct {
	// Node names the node that owns Store. It is empty if all nodes share the store.
	Node  string
	Store blob.Store
	// Far returns a reader for another node's store. Cache holds local copies of parts read from
	// other nodes or from a shared store.
	Far   func(node string) Source
	Cache *blob.Cache
	// Pass proxies a client's request to another node.
	Pass func(w http.ResponseWriter, r *http.Request, node string)
	// Secret is the cluster secret, from which all nodes derive the key for URL signatures and
	// object names.
	Secret []byte
	// Seal encrypts an app's object and binds it to the object name. Open decrypts it.
	Seal, Open func(app, name string, data []byte) ([]byte, error)
	// Old reports whether an output of Seal must be re-encrypted with the app's current key.
	Old func(app string, sealed []byte) bool
	// May returns an error if this node must not accept an upload to the room, or serve a download
	// from it, at present.
	May func(id room.ID, upload bool) error
	// AdmitPart, if not nil, counts n more bytes of an upload against its user's limit, or refuses them.
	AdmitPart func(l Signed, n int64) error
	// Exempt, if not nil, reports whether an upload passes without Admit and AdmitPart.
	Exempt func(l Signed) bool
	// Admit returns an error if the app may not store that many additional bytes.
	Admit func(app string, more int64) error
	// Find searches the room, after seq Record.After, for a message that refers to the file. It
	// returns fs.ErrNotExist if the room no longer exists.
	Find func(context.Context, Record) (Found, error)
	// FindUpload is Find for the message of one upload. TrackUploads reports whether all nodes
	// can read Record.Uploads. Both may be nil: a record then describes its newest upload only.
	FindUpload   func(context.Context, Record, Upload) (Found, error)
	TrackUploads func() bool

	Now func() time.Time
	// Earliest replaces Now for deletions by age. It must not be ahead of the true time; nil means Now.
	Earliest func() time.Time
	Log      *slog.Logger

	// AppID returns the ID of the app that now has a name. Files and URLs belong to the name and the
	// ID together. If it is nil, all IDs are empty.
	AppID func(app string) string
	// Apps, if not nil, returns the names of all apps. Tidy then spares apps created while it runs.
	Apps func() []string
	// CheckApps, if set, returns an error unless Apps is current. Tidy then keeps what it has listed.
	CheckApps func(context.Context) error
	// DeletedApps, if set, returns the deleted apps. If only is true, Apps may have lost some, and Tidy
	// keeps the files of apps that are in neither list.
	DeletedApps func() (apps []DeletedApp, only bool)
	// Authorize, if not nil, returns an error if a URL has lost its authority. It is called when a
	// request begins, and every second while the request runs.
	Authorize func(ctx context.Context, l Signed, upload bool) error

	// The remaining fields are for files with copies in several stores. Each may be nil.

	// Route returns the Files of this node that receives an upload, or else the node to pass it to.
	Route func(Signed) (_ *Files, node string)
	// Replicate copies a complete upload to other stores, before it is acknowledged.
	Replicate func(context.Context, Signed) error
	// Replicated reports whether all nodes support copies, and so checksums in new objects.
	Replicated func() bool
	// Locate returns the nodes with a copy of a file, or an error that says why there is none.
	Locate func(ctx context.Context, id room.ID, file string) ([]string, error)
	// Suspect is called when a read finds a node's copy damaged. It must not block.
	Suspect func(node string, r Record)
	// MayCache reports whether this node's disk may hold the content of a room.
	MayCache func(room.ID) bool
	// StillSent reports whether the message after Record.After refers to the file. It spares Tidy a
	// call of Find, and may use stale data.
	StillSent func(Record) bool
	// Awaited reports whether a user's message with the file may be waiting outside its room. The
	// user's upload then does not expire. Record.Said and Since describe that upload. It may be nil.
	Awaited func(ctx context.Context, r Record, user string) bool
	// Changed is called when a record has gained an upload or a copy, or is Leaving. It must not block.
	Changed func(Record)
	// MayServe returns an error if a stored file must not be downloaded with a URL.
	MayServe func(context.Context, Signed, Record) error
	// ReadAhead reports whether to look for a download's file and call MayServe while Authorize still runs.
	// They then get the context that it returns. Nothing is served before all three have succeeded.
	ReadAhead func(context.Context, Signed) (context.Context, bool)
	// OpenPart, if it returns a reader, replaces Far and Cache for part n of a node's copy, which is the
	// named object. Part -1 is the thumbnail.
	OpenPart func(ctx context.Context, node string, r Record, n int, object string) PartReader
	// SlowCopies reports whether Replicate may take any time for a room, and detects a stall itself.
	SlowCopies func(room.ID) bool

	// NameKey, if set, returns the key for object names, instead of the one derived from Secret.
	NameKey func() []byte
	// URLSecrets, if set, replaces Secret for the URLs of an app. The first secret signs, and all verify.
	URLSecrets func(app string) [][]byte
	// Rotated, if set, reports whether URLSecrets has ever dropped a secret.
	Rotated func() bool
}

// Files stores and serves the attachments of one node. Create it with New.
type Files struct {
	cfg    Config
	leases uploadLeases
	thumb  sync.Mutex // serializes thumbnail generation

	uploads, downloads *memoryLimiter
	listing            listing

	locks    [64]sync.Mutex // object locks, striped by name
	failures atomic.Uint64  // failed cleanup steps

	mu      sync.Mutex
	stored  map[string]int64     // bytes, by app
	counted map[string]bool      // by folder; see Count
	written map[string]time.Time // by folder; see noteWrite

	measured bool // guarded by mu; see IsMeasured

	damaged   sync.Map // the folders that have failed Verify
	copySlots chan struct{}
}

// New returns a Files that uses cfg.Store.
func New(cfg Config) *Files {
	if cfg.NameKey == nil {
		key := deriveKey(cfg.Secret)
		cfg.NameKey = func() []byte { return key }
	}
	if cfg.Earliest == nil {
		cfg.Earliest = cfg.Now
	}
	if cfg.URLSecrets == nil {
		cfg.URLSecrets = func(string) [][]byte { return [][]byte{cfg.Secret} }
	}
	return &Files{
		cfg: cfg, uploads: newMemoryLimiter(), downloads: newMemoryLimiter(), stored: map[string]int64{},
		counted: map[string]bool{}, copySlots: make(chan struct{}, maxConcurrentCopyParts),
	}
}

// Found is the result of searching a room for a message that refers to a file.
type Found struct {
	Seq  uint64 // seq of the message; 0 if none was found
	Upto uint64 // seq of the last event searched
	// Gone reports that the search passed a deleted message of the uploader, which may have
	// referred to the file.
	Gone bool
	// User is the author of the message, and Name the file's name in it, if any.
	User, Name string
}

// Record is the stored metadata of one file in one room.
type Record struct {
	App    string `json:"app"`
	Room   string `json:"room"`
	File   string `json:"file"` // SHA-256 of the content, in hex
	User   string `json:"user"` // the uploader
	Name   string `json:"name"`
	Type   string `json:"type"`
	Size   int64  `json:"size"`
	Width  int    `json:"width,omitzero"` // in pixels; images only
	Height int    `json:"height,omitzero"`
	Thumb  bool   `json:"thumb,omitzero"` // a thumbnail exists

	// Folder is the store folder that holds the content, and Parts lists the object names in it, in
	// order.
	Folder string   `json:"folder"`
	Parts  []string `json:"parts,omitempty"`
	// Since is the time of the latest upload, in Unix milliseconds. After is the seq after which to
	// search for a message that refers to the file. Said reports that such a message was, or may
	// have been, sent.
	Since int64  `json:"since"`
	After uint64 `json:"after"`
	Said  bool   `json:"said,omitzero"`
	// Expired is when a review first found the file expired, in Unix milliseconds. Since then, it has
	// been kept only for a message that may be on its way.
	Expired int64 `json:"expired,omitzero"`
	// Deleted is set while the latest review has found all messages with the file deleted.
	Deleted bool `json:"deleted,omitzero"`
	// Trimmed is when Uploads last dropped a user for lack of space, in Unix milliseconds.
	Trimmed int64 `json:"trimmed,omitzero"`
	// Leaving marks the file for deletion: it is no longer served, and the next Tidy deletes it.
	Leaving bool `json:"leaving,omitzero"`

	// Version is 0 or 2. Version 2 lists the uploads of this content to the room, oldest first.
	// In both versions, User, Name and Type are those of the newest upload.
	Version int      `json:"v,omitzero"`
	Uploads []Upload `json:"uploads,omitempty"`
}

// hashed returns a keyed hash of words, for use as an opaque object name.
func (f *Files) hashed(words ...string) string {
	h := hmac.New(sha256.New, f.cfg.NameKey())
	for _, w := range words {
		h.Write(append([]byte(w), 0)) // no name contains a NUL
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// The top-level folders have a per-cluster prefix, so that clusters can share a bucket.
func (f *Files) records() string { return path.Join(f.hashed("cluster"), "files") }
func (f *Files) parts() string   { return path.Join(f.hashed("cluster"), "parts") }

// recordFolder returns the folder that holds a file's records, one for each room.
func (f *Files) recordFolder(app, file string) string {
	return path.Join(f.records(), f.appFolder(app), f.hashed("file", app, file))
}

func (f *Files) record(app, room, file string) string {
	return path.Join(f.recordFolder(app, file), f.hashed("room", app, room))
}

// Record reads the record of a room's file from the given node's store. It fails with
// wire.CodeNotFound if the file is missing or marked for deletion.
func (f *Files) Record(ctx context.Context, node string, id room.ID, file string) (Record, error) {
	return f.recordIn(ctx, f.source(node), node, id, file)
}

// recordIn is Record with a given reader for the node's store.
func (f *Files) recordIn(ctx context.Context, s Source, node string, id room.ID, file string) (Record, error) {
	r, err := f.read(ctx, s, id.App, f.record(id.App, id.Room, file))
	if err == nil && node != f.cfg.Node && !f.withinApp(r) {
		return Record{}, fmt.Errorf("%w: the record names content outside its app", ErrDamaged)
	}
	if err == nil && r.Leaving {
		err = fs.ErrNotExist
	}
	if errors.Is(err, fs.ErrNotExist) {
		err = wire.Errorf(wire.CodeNotFound, "room %q has no file %s", id.Room, file)
	}
	return r, err
}

func (f *Files) read(ctx context.Context, s Source, app, name string) (Record, error) {
	sealed, err := s.Get(ctx, name)
	if err != nil {
		return Record{}, err
	}
	return f.decodeRecord(app, name, sealed)
}

func (f *Files) decodeRecord(app, name string, sealed []byte) (r Record, err error) {
	text, err := f.cfg.Open(app, name, sealed)
	if err == nil {
		err = json.Unmarshal(text, &r)
	}
	if err == nil && r.Version > recordVersion {
		return Record{}, fmt.Errorf("the file's record has version %d, and this release reads up to %d: upgrade this node", r.Version, recordVersion)
	}
	if err == nil && (r.App != app || lastTwo(name) != path.Join(f.hashed("file", app, r.File), f.hashed("room", app, r.Room))) {
		return Record{}, fmt.Errorf("%w: the record describes another file", ErrDamaged)
	}
	return r, err
}

func (f *Files) write(ctx context.Context, r Record) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	name := f.record(r.App, r.Room, r.File)
	if err := checkOwner(r, name); err != nil {
		return err
	}
	return f.replace(ctx, r.App, name, text)
}

// announce is write for the changes that Config.Changed reports.
func (f *Files) announce(ctx context.Context, r Record) error {
	err := f.write(ctx, r)
	if err == nil && f.cfg.Changed != nil {
		f.cfg.Changed(r)
	}
	return err
}

// put stores a new object in a folder of parts.
func (f *Files) put(ctx context.Context, app, name string, data []byte) error {
	sealed, err := f.cfg.Seal(app, name, data)
	if err != nil {
		return err
	}
	f.noteWrite(f.folderOf(name))
	return f.cfg.Store.Put(ctx, name, sealed)
}

// replace stores an object that may exist.
func (f *Files) replace(ctx context.Context, app, name string, data []byte) error {
	sealed, err := f.cfg.Seal(app, name, data)
	if err != nil {
		return err
	}
	// An earlier version may hold an erased name, or be encrypted with a retired key. EraseUser and
	// Reencrypt retry its deletion, and report a failure.
	err = blob.Replace(ctx, f.cfg.Store, name, sealed)
	if errors.Is(err, blob.ErrOldVersions) {
		f.failures.Add(1)
		f.cfg.Log.Warn("the bucket keeps replaced data", "err", err)
		return nil
	}
	return err
}

// ignoreNotExist returns nil for fs.ErrNotExist, and err otherwise.
func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Has reports whether some room of an app has a file in this store.
func (f *Files) Has(ctx context.Context, app, file string) bool {
	all, err := f.cfg.Store.List(ctx, f.recordFolder(app, file))
	return err == nil && len(all) > 0
}

// Stored returns the number of bytes that each app uses in this store.
func (f *Files) Stored() map[string]int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return maps.Clone(f.stored)
}

// IsMeasured reports whether Stored is complete, which takes one pass over the store.
func (f *Files) IsMeasured() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.measured
}

// Forget resets the usage counters that Stored returns. Call it when another node accounts for a
// shared store. It deletes no files.
func (f *Files) Forget() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.stored)
	f.measured = false
	clear(f.written)
}

func (f *Files) addUsage(app string, bytes int64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.stored[app] += bytes
}
