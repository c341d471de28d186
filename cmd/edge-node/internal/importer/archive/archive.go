// Package archive reads the files of an export from a ZIP archive or a folder. It unpacks nothing to disk.
package archive

import (
	"archive/zip"
	"context"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"
)

// The limits of one archive.
const (
	MaxFiles = 2_000_000
	MaxBytes = 256 << 30 // unpacked
)

// Archive is a set of files. The zero value is empty.
type Archive struct {
	files map[string]file
	bytes uint64
}

type file struct {
	size uint64
	open func() (io.ReadCloser, error)
}

// FromZip reads the directory of a ZIP archive.
func FromZip(r io.ReaderAt, size int64) (*Archive, error) {
	z, err := zip.NewReader(r, size)
	if err != nil {
		return nil, fmt.Errorf("the archive is truncated or damaged; download it again: %w", err)
	}
	a := &Archive{}
	for _, f := range z.File {
		if err := a.add(f.Name, f.Mode(), file{f.UncompressedSize64, f.Open}); err != nil {
			return nil, err
		}
	}
	return a, nil
}

// FromFolder lists the files of an unpacked archive.
func FromFolder(folder string) (*Archive, error) {
	a := &Archive{}
	return a, fs.WalkDir(os.DirFS(folder), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		open := func() (io.ReadCloser, error) { return os.OpenInRoot(folder, filepath.FromSlash(name)) }
		return a.add(name, info.Mode(), file{uint64(info.Size()), open})
	})
}

// Clean returns the name under which an archive has a path. It rejects a path outside the archive.
func Clean(name string) (string, error) {
	clean := path.Clean(norm.NFC.String(strings.ReplaceAll(name, `\`, "/"))) // Windows writes backslashes, and macOS NFD
	if first, _, _ := strings.Cut(clean, "/"); first == "" || first == ".." || len(first) == 2 && first[1] == ':' {
		return "", fmt.Errorf("the path %.200q is outside the export's folder", name)
	}
	return clean, nil
}

func (a *Archive) add(name string, mode fs.FileMode, f file) error {
	if name == "/" { // the root folder
		return nil
	}
	name, err := Clean(name)
	switch {
	case err != nil:
		return err
	case mode.IsDir(), strings.HasPrefix(name, "__MACOSX/"):
		return nil
	case !mode.IsRegular():
		return fmt.Errorf("%.200q is a link or a device, which can lead outside the export's folder", name)
	case f.size > MaxBytes-a.bytes:
		return fmt.Errorf("the export unpacks to more than the limit of %d GiB", MaxBytes>>30)
	case len(a.files) == MaxFiles:
		return fmt.Errorf("the export has more than the limit of %d files", MaxFiles)
	case a.files == nil:
		a.files = map[string]file{}
	}
	if a.Has(name) && f.size != a.files[name].size { // an exporter can write an attachment twice
		return fmt.Errorf("the export has two different files named %.200q", name)
	}
	a.files[name] = f
	a.bytes += f.size
	return nil
}

// Verify reads every file, which checks the sizes and checksums of a ZIP archive.
func (a *Archive) Verify(ctx context.Context, progress func(share float64)) error {
	var done uint64
	for _, name := range a.Names() {
		if err := a.Copy(ctx, io.Discard, name); err != nil {
			return err
		}
		done += a.files[name].size
		progress(float64(done) / float64(max(a.bytes, 1)))
	}
	return nil
}

// Copy writes a file's content to w.
func (a *Archive) Copy(ctx context.Context, w io.Writer, name string) error {
	r, err := a.Open(name)
	if err != nil {
		return err
	}
	defer r.Close()
	for ctx.Err() == nil {
		if _, err := io.CopyN(w, r, 16<<20); err == io.EOF {
			return nil
		} else if err != nil {
			return fmt.Errorf("cannot unpack %.200q: %w", name, err)
		}
	}
	return context.Cause(ctx)
}

// Open opens a file. It is safe for concurrent use.
func (a *Archive) Open(name string) (io.ReadCloser, error) {
	if !a.Has(name) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrNotExist}
	}
	return a.files[name].open()
}

// Has reports whether a file exists.
func (a *Archive) Has(name string) bool { return a.files[name].open != nil }

// Size returns a file's unpacked size.
func (a *Archive) Size(name string) int64 { return int64(a.files[name].size) }

// Names returns the sorted paths of all files.
func (a *Archive) Names() []string { return slices.Sorted(maps.Keys(a.files)) }

// Sub returns the files in a folder.
func (a *Archive) Sub(folder string) *Archive {
	sub := &Archive{files: map[string]file{}}
	for name, f := range a.files {
		if rest, ok := strings.CutPrefix(name, folder+"/"); ok {
			sub.files[rest] = f
			sub.bytes += f.size
		}
	}
	return sub
}

// Unwrap removes a folder that contains all files, as in an export that was packed again.
func (a *Archive) Unwrap() *Archive {
	for name := range a.files {
		folder, _, _ := strings.Cut(name, "/")
		if sub := a.Sub(folder); len(sub.files) == len(a.files) {
			return sub
		}
		break
	}
	return a
}
