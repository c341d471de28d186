package files

import (
	"cmp"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"net/url"
	"path"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// Path begins the paths of all URLs.
const Path = "/files/"

// The kinds of URLs, which are in their paths.
const (
	toUpload   = "upload"
	toDownload = "download"
	toThumb    = "thumbnail"
)

// Signed is what a URL of a file says, signed by the cluster. What it says may be read by whoever has
// it.
type Signed struct {
	App  string `json:"app"`
	Room string `json:"room"`
	File string `json:"file"`
	// Node is whose store has it, or is to have it; "" = that of all.
	Node  string `json:"node,omitzero"`
	Until int64  `json:"until"` // Unix ms

	// Share is whose share of a node's memory it takes: a user, "" = a backend, which has one for each
	// URL. In a URL it is a hash.
	Share string `json:"share,omitzero"`

	// Of uploads. Parts is where they go. A download has the Name and Type of one upload.
	User  string `json:"user,omitzero"`
	Size  int64  `json:"size,omitzero"`
	Name  string `json:"name,omitzero"`
	Type  string `json:"type,omitzero"`
	After uint64 `json:"after,omitzero"`
	Parts string `json:"parts,omitzero"`
}

// Check says why there can be no such upload.
func (l *Signed) Check() error {
	hash, err := hex.DecodeString(l.File)
	switch {
	case err != nil || len(hash) != sha256.Size || strings.ToLower(l.File) != l.File:
		return wire.Errorf(wire.CodeBadRequest, "invalid sha256 %q: must be 64 lower-case hex digits", l.File)
	case l.Size < 0:
		return wire.Errorf(wire.CodeBadRequest, "invalid file size %d: must not be negative", l.Size)
	case l.Size > MostBytes:
		return wire.TooLarge("a file", uint64(l.Size), MostBytes)
	case len(l.Name) > nameBytes:
		return wire.TooLarge("the file name", uint64(len(l.Name)), nameBytes)
	case len(l.Type) > typeBytes:
		return wire.TooLarge("the file type", uint64(len(l.Type)), typeBytes)
	case !utf8.ValidString(l.Name + l.Type):
		return wire.Errorf(wire.CodeBadRequest, "the file name or type is not valid UTF-8")
	}
	return (room.ID{App: l.App, Room: l.Room}).Validate()
}

// Upload returns the path to which a file is to be uploaded, and until when. A user who asks again
// goes on there.
func (f *Files) Upload(l Signed) (url string, until time.Time) {
	until = f.cfg.Now().Add(UploadLife)
	l.Until, l.Share = until.UnixMilli(), f.share(l.App, l.Share)
	folder := f.hashed("app", l.App)
	if f.tracksUploads() { // EraseUser finds unfinished uploads there
		folder = f.userFolder(l.App, l.User)
	}
	l.Parts = path.Join(folder, f.hashed("parts", l.App, l.Room, l.User, l.File, strconv.FormatInt(l.Size, 10)))
	return Path + toUpload + "/" + f.sign(toUpload, l), until
}

// share stands for who asks, and tells nothing of them.
func (f *Files) share(app, user string) string {
	return f.hashed("share", app, cmp.Or(user, rand.Text()))
}

// Download returns the paths of a file and its small image, "" if there is none, and until when
// they are good. share is as in Signed.
func (f *Files) Download(node, share string, r Record) (whole, small string, until time.Time) {
	until = f.cfg.Now().Add(URLLife)
	l := Signed{App: r.App, Room: r.Room, File: r.File, Node: node, Until: until.UnixMilli(), Share: f.share(r.App, share)}
	named := l
	named.Name, named.Type = r.Name, r.Type
	whole = Path + toDownload + "/" + f.sign(toDownload, named) + "/" + url.PathEscape(fileName(r.Name))
	if r.Thumb {
		small = Path + toThumb + "/" + f.sign(toThumb, l)
	}
	return whole, small, until
}

func (f *Files) sign(kind string, l Signed) string {
	text, err := json.Marshal(l)
	if err != nil {
		panic("files: " + err.Error()) // of text and numbers
	}
	return base64.RawURLEncoding.EncodeToString(append(f.mac(kind, text), text...))
}

const macBytes = 16

func (f *Files) mac(kind string, text []byte) []byte {
	h := hmac.New(sha256.New, f.key)
	h.Write([]byte("url " + kind + " "))
	h.Write(text)
	return h.Sum(nil)[:macBytes]
}

// verify reads what sign has made.
func (f *Files) verify(kind, signed string) (l Signed, err error) {
	b, err := base64.RawURLEncoding.DecodeString(signed)
	if err != nil || len(b) < macBytes || !hmac.Equal(b[:macBytes], f.mac(kind, b[macBytes:])) || json.Unmarshal(b[macBytes:], &l) != nil {
		return l, wire.Errorf(wire.CodeForbidden, "the URL was not issued by this cluster: request a new one")
	}
	if f.cfg.Now().UnixMilli() > l.Until {
		return l, wire.Errorf(wire.CodeForbidden, "the URL expired at %s: request a new one", time.UnixMilli(l.Until).UTC().Format(time.RFC3339))
	}
	return l, nil
}

// fileName is the last part of a name as people's programs give it.
func fileName(name string) string {
	name = name[strings.LastIndexAny(name, `/\`)+1:]
	if name == "" || name == "." || name == ".." {
		return "file"
	}
	return name
}
