package simdisk

import (
	"bytes"
	"io"
	"strings"

	"github.com/cockroachdb/pebble/v2"
)

// Find returns what holds a text on the disk, synced or not: files as they are, and Pebble's
// stores as it reads them, since tables are compressed.
func (d *Disk) Find(text string) (where []string, err error) { return d.Copy().find("/", text) }

// find looks through a folder of a disk that nobody else uses.
func (d *Disk) find(dir, text string) (where []string, err error) {
	names, err := d.mem.List(dir)
	if err != nil {
		return nil, err
	}
	store := false
	for _, name := range names {
		store = store || strings.HasPrefix(name, "MANIFEST-")
		name = d.mem.PathJoin(dir, name)
		info, err := d.mem.Stat(name)
		if err != nil {
			return nil, err
		}
		if info.IsDir() {
			below, err := d.find(name, text)
			if err != nil {
				return nil, err
			}
			where = append(where, below...)
			continue
		}
		f, err := d.mem.Open(name)
		if err != nil {
			return nil, err
		}
		all, err := io.ReadAll(f)
		_ = f.Close()
		if err != nil {
			return nil, err
		}
		if bytes.Contains(all, []byte(text)) {
			where = append(where, name)
		}
	}
	if store {
		found, err := d.stored(dir, text)
		if err != nil {
			return nil, err
		}
		where = append(where, found...)
	}
	return where, nil
}

// stored looks through the records of a store.
func (d *Disk) stored(dir, text string) (where []string, err error) {
	db, err := pebble.Open(dir, &pebble.Options{FS: d.mem, ReadOnly: true, Logger: quiet{}})
	if err != nil {
		return nil, err
	}
	defer db.Close()
	all, err := db.NewIter(nil)
	if err != nil {
		return nil, err
	}
	defer all.Close()
	for all.First(); all.Valid(); all.Next() {
		if bytes.Contains(all.Value(), []byte(text)) || bytes.Contains(all.Key(), []byte(text)) {
			return []string{"the store " + dir}, nil
		}
	}
	return nil, all.Error()
}

// quiet is a logger of Pebble's that says nothing.
type quiet struct{}

func (quiet) Infof(string, ...any)              {}
func (quiet) Errorf(string, ...any)             {}
func (quiet) Fatalf(format string, args ...any) { panic("simdisk: " + format) }
