package files

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"io/fs"
	"math"
	"path"
	"slices"
	"strings"

	"github.com/starling-im/starling/room"
)

const (
	// copyPrefix begins the last element of Signed.Parts for content that CopyFrom has stored.
	copyPrefix = "copy-"
	// maxConcurrentCopyParts limits the parts that CopyFrom holds in memory, over all files.
	maxConcurrentCopyParts = 8
)

// isCopy reports whether the content in a folder came from another store, and not from a client.
func isCopy(folder string) bool { return strings.HasPrefix(path.Base(path.Dir(folder)), copyPrefix) }

// CopyOptions are the options of CopyFrom.
type CopyOptions struct {
	// Select, if not nil, returns the source's record with the uploads to copy, or an error if the
	// file must not be copied. It is called before and after a transfer of content.
	Select func(Record) (Record, error)
	// Replaces is as in Link.
	Replaces string
	// Verify also checks the content that this store already has.
	Verify bool
	// Source, if not nil, reads the node's store instead of Config.Far.
	Source Source
}

// Objects returns the names of the objects that CopyFrom reads from a store that has the record r.
func (f *Files) Objects(r Record) (content []string, record string) {
	for _, name := range r.Parts[:min(len(r.Parts), r.partCount())] {
		content = append(content, f.part(r.Folder, name))
	}
	if r.Thumb {
		content = append(content, f.part(r.Folder, thumbName))
	}
	return content, f.record(r.App, r.Room, r.File)
}

// CopyFrom gives this store a room's file from the store of a node, and returns the new record. It
// transfers the content unless this store has it intact, and resumes an interrupted transfer. Calls
// for the same content must not overlap. ErrDamaged refers to the source.
func (f *Files) CopyFrom(ctx context.Context, node string, id room.ID, file string, o CopyOptions) (Record, error) {
	name := f.record(id.App, id.Room, file)
	if o.Source == nil {
		o.Source = f.source(node)
	}
	source, selected, err := f.selectSource(ctx, node, id, file, o)
	if err != nil {
		return Record{}, err
	}
	stored, err := f.intactContent(ctx, id, file, o.Verify)
	if err == nil && stored.File == "" {
		if stored, err = f.copyContent(ctx, o.Source, node, source); err != nil {
			return Record{}, err
		}
		// A transfer takes time, in which the file or its uploader may have been erased.
		_, selected, err = f.selectSource(ctx, node, id, file, o)
		if err != nil {
			return Record{}, errors.Join(err, (&upload{files: f, folder: stored.Folder}).drop(context.WithoutCancel(ctx), nil))
		}
		err = f.put(ctx, id.App, f.part(stored.Folder, doneMarker), nil)
	}
	if err != nil {
		return Record{}, err
	}
	stored.Room = id.Room
	old, merged, err := f.merge(ctx, name, stored, selected, o.Replaces)
	if err == nil && old.Folder != merged.Folder && checkOwner(old, name) == nil {
		_ = f.summarize([]error{f.deleteFile(ctx, old)}) // the replaced parts; otherwise Tidy deletes them
	}
	return merged, err
}

func (f *Files) selectSource(ctx context.Context, node string, id room.ID, file string, o CopyOptions) (source, selected Record, err error) {
	if source, err = f.recordIn(ctx, o.Source, node, id, file); err != nil || o.Select == nil {
		return source, source, err
	}
	selected, err = o.Select(source)
	return source, selected, err
}

// intactContent returns an intact record of a file in this store, preferably the room's own, or the
// zero Record.
func (f *Files) intactContent(ctx context.Context, id room.ID, file string, verify bool) (Record, error) {
	r, err := f.Intact(ctx, id, file)
	if isDamage(err) {
		r, err = f.findDuplicate(ctx, Signed{App: id.App, File: file})
	}
	if err == nil && r.File != "" && verify {
		err = f.Verify(ctx, r, nil)
	}
	if errors.Is(err, ErrDamaged) {
		return Record{}, nil
	}
	return r, err
}

// copyContent stores the parts and the thumbnail of a file in a new folder, without doneMarker. A
// folder's name is never used twice, so a copy cannot collide with the deletion of an earlier one.
func (f *Files) copyContent(ctx context.Context, from Source, node string, source Record) (Record, error) {
	l := Signed{App: source.App, Room: source.Room, File: source.File, Size: source.Size, User: source.User}
	dir, base := path.Split(f.uploadFolder(l, "copy"))
	l.Parts = dir + copyPrefix + base
	u, err := f.loadUpload(ctx, l)
	if isDamage(err) { // what an earlier attempt left
		err = (&upload{files: f, folder: l.Parts}).drop(ctx, errors.New("cannot resume the copy"))
	}
	if err != nil {
		return Record{}, err
	}
	u.imported = true
	v := &verifier{files: f, source: from, node: node, record: source}
	for u.offset() < l.Size {
		if err := u.copyPart(ctx, v); err != nil {
			return Record{}, err
		}
	}
	if hex.EncodeToString(u.sum.Sum(nil)) != l.File {
		return Record{}, u.drop(ctx, ErrDamaged)
	}
	r := source
	if r.Folder, r.Parts = u.folder, append(slices.Clip(u.parts), doneMarker); !r.Thumb {
		return r, nil
	}
	image, err := v.fetchThumbnail(ctx)
	if errors.Is(err, ErrDamaged) {
		r.Thumb = false
		err = f.inspect(ctx, &r, l)
	} else if err == nil {
		err = f.putThumbnail(ctx, r, image)
	}
	return r, err
}

// copyPart copies the next part. Taking a slot per part lets small files pass large ones.
func (u *upload) copyPart(ctx context.Context, from *verifier) error {
	if read := u.files.openPart(ctx, from.node, from.record, len(u.parts)); read != nil { // it may take minutes, so it gets no slot
		data, err := read(ctx, math.MaxInt)
		if err != nil {
			return err
		}
		return u.storePart(ctx, data, len(data))
	}
	select {
	case u.files.copySlots <- struct{}{}:
		defer func() { <-u.files.copySlots }()
	case <-ctx.Done():
		return ctx.Err()
	}
	data, err := from.part(ctx, len(u.parts))
	if err != nil {
		return err
	}
	return u.storePart(ctx, data, len(data))
}

// merge writes the record with the content of r, and with the uploads of both the stored record and
// other. Where they disagree, it chooses the value that keeps the file longer.
func (f *Files) merge(ctx context.Context, name string, r, other Record, replaces string) (old, merged Record, err error) {
	defer f.lock(name)()
	r.Since, r.After, r.Said, r.Expired = other.Since, other.After, other.Said, 0
	r.Deleted, r.Trimmed = other.Deleted, other.Trimmed
	uploads := other.uploads()
	if old, err = f.read(ctx, f.cfg.Store, r.App, name); isDamage(err) {
		old = Record{}
	} else if err != nil {
		return old, r, err
	} else if !old.Leaving {
		r.Since, r.After, r.Said = max(r.Since, old.Since), min(r.After, old.After), r.Said && old.Said
		r.Deleted, r.Trimmed = r.Deleted && old.Deleted, max(r.Trimmed, old.Trimmed)
		for _, u := range old.uploads() {
			if i := slices.IndexFunc(uploads, func(x Upload) bool { return x.User == u.User && x.Name == u.Name }); i >= 0 {
				x := &uploads[i]
				x.Since, x.Head, x.After, x.Said = max(x.Since, u.Since), max(x.Head, u.Head), min(x.After, u.After), x.Said && u.Said
				x.Inferred = x.Inferred && u.Inferred
			} else if replaces == "" || u.User != replaces {
				uploads = append(uploads, u)
			}
		}
	}
	slices.SortStableFunc(uploads, func(a, b Upload) int { return cmp.Compare(a.Since, b.Since) })
	r = f.withUploads(r, uploads)
	err = f.announce(ctx, r)
	for i := 0; i < len(r.Uploads) && err == nil; i++ {
		err = f.cfg.Store.Put(ctx, f.indexEntry(r.App, r.Uploads[i].User, name), nil)
	}
	return old, r, err
}

// Intact returns the record of a room's file in this store. It fails with fs.ErrNotExist if there is
// none, and with ErrDamaged if an object is missing or has failed Verify. It reads no content.
func (f *Files) Intact(ctx context.Context, id room.ID, file string) (Record, error) {
	r, err := f.read(ctx, f.cfg.Store, id.App, f.record(id.App, id.Room, file))
	switch {
	case errors.Is(err, fs.ErrNotExist), err == nil && r.Leaving:
		return Record{}, fs.ErrNotExist
	case isDamage(err):
		return Record{}, ErrDamaged
	case err != nil:
		return Record{}, err
	}
	return r, f.checkParts(ctx, r)
}

// checkParts fails with ErrDamaged if a part is missing, or if the content has failed Verify.
func (f *Files) checkParts(ctx context.Context, r Record) error {
	all, err := f.cfg.Store.List(ctx, path.Join(f.parts(), r.Folder))
	if err != nil {
		return err
	}
	has := map[string]bool{}
	for _, l := range all {
		has[path.Base(l.Name)] = true
	}
	if _, failed := f.damaged.Load(r.Folder); failed || slices.ContainsFunc(r.Parts, func(name string) bool { return !has[name] }) {
		return ErrDamaged
	}
	return nil
}

// Release deletes this store's copy of a room's file, which is Leaving or which the caller has
// verified elsewhere. It fails if the record no longer equals r.
func (f *Files) Release(ctx context.Context, r Record) error {
	marked := r
	marked.Leaving = true
	if err := f.update(ctx, r, marked); err != nil {
		return ignoreNotExist(err)
	}
	if err := f.deleteFile(ctx, marked); err != nil {
		return f.summarize([]error{err})
	}
	if !f.Has(ctx, r.App, r.File) {
		f.Count(r, false)
	}
	return nil
}
