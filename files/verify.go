package files

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"slices"
	"syscall"

	"github.com/starling-im/starling/wire"
)

// ErrDamaged is wrapped by errors about a copy whose content is incomplete or altered.
var ErrDamaged = errors.New("the copy of the file is damaged")

// isDamage reports whether an error from reading an object is a fault of the object, and not of the
// network, the node's keys or its resources.
func isDamage(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.EIO) ||
		wire.Code(err) == wire.CodeInternal || // decryption failed
		errors.As(err, new(*json.SyntaxError)) || errors.As(err, new(*json.UnmarshalTypeError))
}

// partCount returns the number of parts with content.
func (r Record) partCount() int { return int((r.Size + PartBytes - 1) / PartBytes) }

// writesChecksums reports whether new parts and thumbnails get a CRC-32.
func (f *Files) writesChecksums() bool { return f.cfg.Replicated == nil || f.cfg.Replicated() }

// A verifier reads the parts of one copy, and checks each against its header.
type verifier struct {
	files  *Files
	source Source
	node   string // of source; only for Config.OpenPart
	record Record
	sum    []byte // the SHA-256 state before the part next
	next   int
}

// part returns the content of part n.
func (v *verifier) part(ctx context.Context, n int) ([]byte, error) {
	h, data, err := v.read(ctx, n)
	if err != nil {
		return nil, err
	}
	return v.check(ctx, n, h, data)
}

// check returns data if it is the intact content of part n.
func (v *verifier) check(ctx context.Context, n int, h partHeader, data []byte) (_ []byte, err error) {
	valid := h.CRC == crc32.ChecksumIEEE(data)
	if h.CRC == 0 {
		if valid, err = v.continuesHash(ctx, n, h, data); err != nil {
			return nil, err
		}
	}
	if !valid || len(h.Parts) != n || int64(len(data)) != min(PartBytes, v.record.Size-int64(n)*PartBytes) {
		return nil, fmt.Errorf("%w: part %d has the wrong checksum", ErrDamaged, n)
	}
	v.sum, v.next = h.Sum, n+1
	return data, nil
}

// continuesHash checks a part without a CRC against the SHA-256 states before and after it. Out of
// order, that takes a read of the preceding part.
func (v *verifier) continuesHash(ctx context.Context, n int, h partHeader, data []byte) (bool, error) {
	if n > 0 && v.next != n {
		before, _, err := v.read(ctx, n-1)
		if err != nil {
			return false, err
		}
		v.sum, v.next = before.Sum, n
	}
	got, want := sha256.New(), sha256.New()
	if n > 0 && got.(encoding.BinaryUnmarshaler).UnmarshalBinary(v.sum) != nil || want.(encoding.BinaryUnmarshaler).UnmarshalBinary(h.Sum) != nil {
		return false, nil
	}
	got.Write(data)
	return bytes.Equal(got.Sum(nil), want.Sum(nil)), nil
}

func (v *verifier) read(ctx context.Context, n int) (partHeader, []byte, error) {
	r := v.record
	if n >= len(r.Parts) {
		return partHeader{}, nil, fmt.Errorf("%w: the record lacks part %d", ErrDamaged, n)
	}
	h, data, err := v.files.readPart(ctx, v.source, r.App, v.files.part(r.Folder, r.Parts[n]))
	if isDamage(err) {
		err = fmt.Errorf("%w: part %d is missing or unreadable", ErrDamaged, n)
	}
	return h, data, err
}

// A stored thumbnail ends with its CRC-32 and thumbTrailer, which includes a version. One from
// before feature level 3 ends like any JPEG or PNG.
const (
	thumbTrailer    = "crc1"
	jpegEnd, pngEnd = "\xff\xd9", "IEND\xae\x42\x60\x82"
)

func withChecksum(thumbnail []byte) []byte {
	return append(binary.BigEndian.AppendUint32(slices.Clip(thumbnail), crc32.ChecksumIEEE(thumbnail)), thumbTrailer...)
}

func (v *verifier) thumbnail(ctx context.Context) ([]byte, error) {
	name := v.files.part(v.record.Folder, thumbName)
	data, err := v.source.Get(ctx, name)
	if err == nil {
		data, err = v.files.cfg.Open(v.record.App, name, data)
	}
	if err != nil && !isDamage(err) {
		return nil, err
	}
	if image := data[:max(0, len(data)-crc32.Size-len(thumbTrailer))]; bytes.Equal(data, withChecksum(image)) {
		return image, nil
	}
	if bytes.HasSuffix(data, []byte(jpegEnd)) || bytes.HasSuffix(data, []byte(pngEnd)) {
		return data, nil
	}
	return nil, fmt.Errorf("%w: the thumbnail is missing or has the wrong checksum", ErrDamaged)
}

func (f *Files) putThumbnail(ctx context.Context, r Record, image []byte) error {
	if f.writesChecksums() {
		image = withChecksum(image)
	}
	return f.put(ctx, r.App, f.part(r.Folder, thumbName), image)
}

// Verify reads a file in this store and checks its SHA-256. A copy that fails with ErrDamaged is
// kept, but is not intact until it passes again. A damaged thumbnail is generated again. pace, if
// not nil, is called with the size of each part.
func (f *Files) Verify(ctx context.Context, r Record, pace func(bytes int)) error {
	v, sum := &verifier{files: f, source: f.cfg.Store, record: r}, sha256.New()
	for n := range r.partCount() {
		data, err := v.part(ctx, n)
		if sum.Write(data); err == nil && n == r.partCount()-1 && hex.EncodeToString(sum.Sum(nil)) != r.File {
			err = ErrDamaged
		}
		if errors.Is(err, ErrDamaged) {
			f.damaged.Store(r.Folder, true)
		}
		if err := errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if pace != nil {
			pace(len(data))
		}
	}
	if f.damaged.Delete(r.Folder); !r.Thumb {
		return nil
	}
	if _, err := v.thumbnail(ctx); !errors.Is(err, ErrDamaged) {
		return err
	}
	// The lock keeps the file from being deleted meanwhile, which would leave the thumbnail behind.
	return f.ifUnchanged(ctx, r, func(string) error { return f.inspect(ctx, &r, Signed{App: r.App, File: r.File, Size: r.Size}) })
}
