package files

import (
	"context"
	"fmt"
	"math"
	"path"

	"github.com/starling-im/starling/room"
)

// thumbPart is the number of the thumbnail among a file's parts.
const thumbPart = -1

// A PartReader waits until need bytes of a part's content have arrived, or all of it, and returns the
// content so far. The caller must not change it.
type PartReader func(ctx context.Context, need int) ([]byte, error)

// openPart calls Config.OpenPart. It returns nil for a part that is read as a whole object.
func (f *Files) openPart(ctx context.Context, node string, r Record, n int) PartReader {
	if f.cfg.OpenPart == nil || n >= len(r.Parts) {
		return nil
	}
	name := thumbName
	if n != thumbPart {
		name = r.Parts[n]
	}
	return f.cfg.OpenPart(ctx, node, r, n, f.part(r.Folder, name))
}

// PartContent returns the verified content of an object that Config.OpenPart has named.
func (f *Files) PartContent(ctx context.Context, s Source, app, object string) ([]byte, error) {
	v := &verifier{files: f, source: s, record: Record{App: app, Folder: f.folderOf(object)}}
	if path.Base(object) == thumbName {
		return v.thumbnail(ctx)
	}
	h, data, err := f.readPart(ctx, s, app, object)
	if isDamage(err) {
		err = fmt.Errorf("%w: a part is missing or unreadable", ErrDamaged)
	}
	if err != nil {
		return nil, err
	}
	v.record.Parts, v.record.Size = h.Parts, int64(len(h.Parts))*PartBytes+int64(len(data))
	return v.check(ctx, len(h.Parts), h, data)
}

// fetchThumbnail is thumbnail for a copy that may be on another node.
func (v *verifier) fetchThumbnail(ctx context.Context) ([]byte, error) {
	if read := v.files.openPart(ctx, v.node, v.record, thumbPart); read != nil {
		return read(ctx, math.MaxInt)
	}
	return v.thumbnail(ctx)
}

// OwnPart returns the verified content of part n of a room's file in this store.
func (f *Files) OwnPart(ctx context.Context, id room.ID, file string, n int) ([]byte, error) {
	r, err := f.Record(ctx, f.cfg.Node, id, file)
	if err != nil {
		return nil, err
	}
	v := &verifier{files: f, source: f.cfg.Store, record: r}
	if n < 0 {
		return v.thumbnail(ctx)
	}
	return v.part(ctx, n)
}
