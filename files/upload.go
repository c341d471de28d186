package files

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/wire"
)

// upload is what the store has of a file that is being uploaded.
type upload struct {
	files  *Files
	is     Signed
	folder string // of its parts, below that of the URL
	sum    hash.Hash
	parts  []string // the names of those that are whole
	last   []byte   // what is in the one that is not, and its name
	name   string
}

// done is the name of what lies beside the parts of a file that is whole, and is the last one that
// its record names. From then on any room may use them: no upload goes on in their folder, and only
// Tidy removes it.
const done = "done"

// head begins a part, before a new line: what came before. So the last part is all that one needs to
// go on, and two nodes that write at one time, one of which has lost its client, cannot mix.
type head struct {
	Sum   []byte   `json:"sum"`   // the state of the hash behind the part
	Parts []string `json:"parts"` // the names of those before
}

func (f *Files) part(parts, name string) string { return path.Join(f.parts(), parts, name) }

// stands returns how far an upload is.
func (f *Files) stands(ctx context.Context, l Signed) (*upload, error) {
	u := &upload{files: f, is: l, folder: path.Join(l.Parts, unlike()), sum: sha256.New()}
	all, err := f.cfg.Store.List(ctx, path.Join(f.parts(), l.Parts))
	over := map[string]bool{}
	for _, l := range all {
		over[path.Dir(l.Name)] = over[path.Dir(l.Name)] || path.Base(l.Name) == done
	}
	all = slices.DeleteFunc(all, func(l blob.Listed) bool { return over[path.Dir(l.Name)] || path.Base(l.Name) == small })
	if err != nil || len(all) == 0 {
		return u, err
	}
	far := slices.MaxFunc(all, func(a, b blob.Listed) int {
		return cmp.Or(strings.Compare(numberOf(a.Name), numberOf(b.Name)), cmp.Compare(a.Size, b.Size))
	})
	u.folder = f.folderOf(far.Name)
	h, data, err := f.open(ctx, f.cfg.Store, l.App, far.Name)
	if err != nil {
		return nil, err
	}
	if err := u.sum.(encoding.BinaryUnmarshaler).UnmarshalBinary(h.Sum); err != nil {
		return nil, u.drop(ctx, wire.Errorf(wire.CodeConflict, "the upload was started by a different release: restart the upload"))
	}
	u.parts, u.last, u.name = h.Parts, data, path.Base(far.Name)
	u.close()
	return u, nil
}

// folderOf is the folder of a part, as records have it.
func (f *Files) folderOf(part string) string {
	return strings.TrimPrefix(path.Dir(part), f.parts()+"/")
}

// unlike returns a name that nothing else has.
func unlike() string { return strings.ToLower(rand.Text()[:8]) }

// numberOf is the part of a name that says where a part belongs.
func numberOf(name string) string {
	number, _, _ := strings.Cut(path.Base(name), "-")
	return number
}

// close goes on to the next part if the last one is whole.
func (u *upload) close() {
	if len(u.last) == PartBytes || len(u.last) > 0 && u.offset() == u.is.Size {
		u.parts, u.last, u.name = append(slices.Clip(u.parts), u.name), nil, ""
	}
}

func (u *upload) offset() int64 {
	return min(u.is.Size, int64(len(u.parts))*PartBytes+int64(len(u.last)))
}

// take adds what a client sends, until the file is whole or nothing more comes. What came is kept
// whatever the error.
func (u *upload) take(ctx context.Context, body io.Reader) error {
	ctx = context.WithoutCancel(ctx) // what came is worth keeping
	for u.offset() < u.is.Size {
		part := make([]byte, min(PartBytes, int64(len(u.last))+u.is.Size-u.offset()))
		had := copy(part, u.last)
		n, err := io.ReadFull(body, part[had:])
		if n > 0 {
			if err := u.keep(ctx, part[:had+n], n); err != nil {
				return err
			}
		}
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return nil
		case err != nil:
			return err
		}
	}
	return nil
}

// keep stores a part, of which the last n bytes are new.
func (u *upload) keep(ctx context.Context, part []byte, n int) error {
	f := u.files
	if err := f.cfg.Admit(u.is.App, int64(n)); err != nil {
		return err
	}
	u.sum.Write(part[len(part)-n:])
	sum, err := u.sum.(encoding.BinaryMarshaler).MarshalBinary()
	if err != nil {
		return err
	}
	text, err := json.Marshal(head{sum, u.parts})
	if err != nil {
		return err
	}
	name := fmt.Sprintf("%05d-%s", len(u.parts), unlike())
	if err := f.put(ctx, u.is.App, f.part(u.folder, name), slices.Concat(text, []byte{'\n'}, part)); err != nil {
		return err
	}
	f.grew(u.is.App, int64(n))
	if u.name != "" {
		_ = f.cfg.Store.Delete(ctx, f.part(u.folder, u.name)) // else it goes with the others
	}
	u.last, u.name = part, name
	u.close()
	return nil
}

// open reads a part.
func (f *Files) open(ctx context.Context, s Source, app, name string) (h head, data []byte, err error) {
	b, err := s.Get(ctx, name)
	if err == nil {
		b, err = f.cfg.Open(app, name, b)
	}
	if err != nil {
		return h, nil, err
	}
	text, data, _ := bytes.Cut(b, []byte{'\n'})
	if err := json.Unmarshal(text, &h); err != nil {
		return h, nil, fmt.Errorf("part %s is damaged: %w", name, err)
	}
	return h, data, nil
}

// drop removes what there is of an upload.
func (u *upload) drop(ctx context.Context, why error) error {
	all, err := u.files.cfg.Store.List(ctx, path.Join(u.files.parts(), u.folder))
	if slices.ContainsFunc(all, func(l blob.Listed) bool { return path.Base(l.Name) == done }) {
		return why // another node has finished it
	}
	for _, l := range all {
		err = errors.Join(err, there(u.files.cfg.Store.Delete(ctx, l.Name)))
	}
	return errors.Join(why, err)
}

// finish makes the file exist, once all of it is there.
func (u *upload) finish(ctx context.Context) error {
	f, l := u.files, u.is
	if is := hex.EncodeToString(u.sum.Sum(nil)); is != l.File {
		return u.drop(ctx, wire.Errorf(wire.CodeBadRequest, "the uploaded file has SHA-256 %s, expected %s: restart the upload", is, l.File))
	}
	r, err := f.same(ctx, l)
	if err != nil {
		return err
	}
	if r.File == "" {
		r = Record{Folder: u.folder, Parts: append(slices.Clip(u.parts), done)}
		if err := f.look(ctx, &r, l); err != nil {
			return err
		}
		if err := f.put(ctx, l.App, f.part(u.folder, done), nil); err != nil {
			return err
		}
	}
	if err := f.addUpload(ctx, r, l, ""); err != nil {
		return err
	}
	if r.Folder != u.folder {
		return u.drop(ctx, nil)
	}
	return nil
}

// same returns the record of a room of the app that has the same content, if there is one.
func (f *Files) same(ctx context.Context, l Signed) (Record, error) {
	all, err := f.cfg.Store.List(ctx, f.copies(l.App, l.File))
	for _, one := range all {
		r, err := f.read(ctx, f.cfg.Store, l.App, one.Name)
		if there(err) != nil {
			return r, err
		}
		if err == nil && f.whole(ctx, r) {
			return r, nil
		}
	}
	return Record{}, err
}

// whole reports whether a file is to stay and has all its parts. Who uploads one that has lost some
// mends it.
func (f *Files) whole(ctx context.Context, r Record) bool {
	all, err := f.cfg.Store.List(ctx, path.Join(f.parts(), r.Folder))
	has := map[string]bool{}
	for _, l := range all {
		has[path.Base(l.Name)] = true
	}
	return err == nil && !r.Leaving && !slices.ContainsFunc(r.Parts, func(name string) bool { return !has[name] })
}

// had reports whether the room has the file already. If so, it records the upload.
func (f *Files) had(ctx context.Context, l Signed) (bool, error) {
	name := f.record(l.App, l.Room, l.File)
	r, err := f.read(ctx, f.cfg.Store, l.App, name)
	if err != nil || !f.whole(ctx, r) {
		return false, there(err)
	}
	return true, f.addUpload(ctx, r, l, "")
}
