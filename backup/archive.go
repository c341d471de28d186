package backup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/wire"
)

// The folders of an archive.
const (
	objects = "objects"
	backups = "backups"
)

// maxPlain limits an object's decompressed size, in bytes.
const maxPlain = 64 << 20

// An Archive is a set of backups in a blob.Store.
type Archive struct {
	store blob.Store
	key   *Key // nil = objects are not encrypted
	zip   *zstd.Encoder
	unzip *zstd.Decoder
}

// Open returns the archive in s, which may be empty. If key is nil, new backups are not encrypted,
// and encrypted backups can be listed but not read.
func Open(s blob.Store, key *Key) *Archive {
	zip, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(maxConcurrentPuts))
	if err == nil {
		var unzip *zstd.Decoder
		if unzip, err = zstd.NewReader(nil, zstd.WithDecoderMaxMemory(maxPlain), zstd.WithDecoderConcurrency(maxConcurrentPuts)); err == nil {
			return &Archive{s, key, zip, unzip}
		}
	}
	panic("backup: zstd: " + err.Error()) // only if the options above are wrong
}

// Object identifies a content-addressed object in the archive by the hash and size of its stored
// bytes.
type Object struct {
	Hash string `json:"hash"` // SHA-256, in hexadecimal digits
	Size int64  `json:"size"`
}

// validHash reports whether Hash is a SHA-256. This keeps a forged manifest from naming files
// outside the archive.
func (o Object) validHash() bool {
	b, err := hex.DecodeString(o.Hash)
	return err == nil && len(b) == sha256.Size
}

func hashOf(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// put compresses, encrypts and stores an object.
func (a *Archive) put(ctx context.Context, plain []byte) (Object, error) {
	sealed := a.zip.EncodeAll(plain, nil)
	if a.key != nil {
		var err error
		if sealed, err = a.key.encrypt(sealed); err != nil {
			return Object{}, err
		}
	}
	o := Object{hashOf(sealed), int64(len(sealed))}
	return o, a.store.Put(ctx, path.Join(objects, o.Hash), sealed)
}

// Damaged is the error for a corrupt or missing archive object. It holds the object's name and a
// description of the problem.
type Damaged struct{ Object, Problem string }

// Error returns the object's name and the problem.
func (d *Damaged) Error() string { return fmt.Sprintf("%s is damaged: %s", d.Object, d.Problem) }

// get reads, checks, decrypts and decompresses an object. A corrupt or missing object yields a
// *Damaged.
func (a *Archive) get(ctx context.Context, o Object) ([]byte, error) {
	name := path.Join(objects, o.Hash)
	sealed, err := a.store.Get(ctx, name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, &Damaged{name, "the object is missing"}
	case err != nil:
		return nil, err
	case int64(len(sealed)) != o.Size:
		return nil, &Damaged{name, fmt.Sprintf("it has %d bytes, expected %d", len(sealed), o.Size)}
	case hashOf(sealed) != o.Hash:
		return nil, &Damaged{name, "its hash does not match"}
	}
	if bytes.HasPrefix(sealed, []byte(agePrefix)) {
		if sealed, err = a.key.decrypt(sealed); err != nil {
			return nil, err
		}
	} else if a.key != nil {
		return nil, ErrPlain
	}
	plain, err := a.unzip.DecodeAll(sealed, nil)
	if err != nil {
		return nil, &Damaged{name, err.Error()}
	}
	return plain, nil
}

// parts calls each for the frames in an object.
func (a *Archive) parts(ctx context.Context, o Object, each func(*wire.Parts) error) error {
	plain, err := a.get(ctx, o)
	if err != nil {
		return err
	}
	for r := wire.NewReader(bytes.NewReader(plain), wire.NodeFrame); ; {
		f, err := r.Frame()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && f.GetParts() == nil {
			err = fmt.Errorf("unexpected frame %T", f.Body)
		}
		if err != nil {
			return &Damaged{path.Join(objects, o.Hash), err.Error()}
		}
		if err := each(f.GetParts()); err != nil {
			return err
		}
	}
}

// frame appends the stored encoding of p to dst.
func frame(dst []byte, p *wire.Parts) []byte {
	return wire.AppendMessage(dst, &wire.Frame{Body: &wire.Frame_Parts{Parts: p}})
}

// save commits a backup by writing its manifest.
func (a *Archive) save(ctx context.Context, m *Manifest) error {
	text, err := json.MarshalIndent(m, "", " ")
	if err != nil {
		return err
	}
	m.file = path.Join(backups, m.Name+"."+hashOf(text)+".json")
	return a.store.Put(ctx, m.file, text)
}

// List returns the archive's backups, oldest first, and a report for each damaged manifest.
func (a *Archive) List(ctx context.Context) (all []*Manifest, damage []Harm, err error) {
	listed, err := a.store.List(ctx, backups)
	if err != nil {
		return nil, nil, err
	}
	slices.SortFunc(listed, func(x, y blob.Listed) int { return strings.Compare(x.Name, y.Name) })
	for _, l := range listed {
		if path.Ext(l.Name) != ".json" {
			continue
		}
		m, err := a.load(ctx, l.Name)
		var d *Damaged
		switch {
		case errors.As(err, &d):
			damage = append(damage, Harm{Object: d.Object, Problem: d.Problem})
		case errors.Is(err, fs.ErrNotExist): // deleted meanwhile
		case err != nil:
			return nil, nil, err
		default:
			all = append(all, m)
		}
	}
	return all, damage, nil
}

func (a *Archive) load(ctx context.Context, name string) (*Manifest, error) {
	text, err := a.store.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	m := &Manifest{file: name}
	if hash := strings.TrimPrefix(path.Ext(strings.TrimSuffix(name, ".json")), "."); hashOf(text) != hash {
		return nil, &Damaged{name, "its hash does not match"}
	}
	if err := json.Unmarshal(text, m); err != nil {
		return nil, &Damaged{name, err.Error()}
	}
	if m.Format > format {
		return nil, wire.Errorf(wire.CodeNewerFormat, "%s has format %d from a newer release; this release supports format %d", name, m.Format, format)
	}
	for o := range m.objects() {
		if !o.validHash() {
			return nil, &Damaged{name, fmt.Sprintf("it lists the object %.80q, which is not a valid hash", o.Hash)}
		}
	}
	return m, nil
}
