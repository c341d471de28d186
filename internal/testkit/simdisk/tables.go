package simdisk

import (
	"errors"
	"path"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
)

// EachWritten is [Disk.Each], and also visits the values that a store has deleted or replaced, but
// still has in its compressed tables.
func (d *Disk) EachWritten(visit func(name string, data []byte)) error {
	var errs []error
	err := d.Each(func(name string, data []byte) {
		visit(name, data)
		if path.Ext(name) == ".sst" {
			errs = append(errs, eachInTable(name, data, visit))
		}
	})
	return errors.Join(append(errs, err)...)
}

func eachInTable(name string, data []byte, visit func(string, []byte)) error {
	table, err := sstable.NewMemReader(data, tableOptions)
	if err != nil {
		return nil // it is still being written, so its source has the same values
	}
	defer table.Close()
	entries, err := table.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return err
	}
	for entry := entries.First(); entry != nil; entry = entries.Next() {
		value, _, err := entry.Value(nil)
		if err != nil {
			return errors.Join(err, entries.Close())
		}
		visit(name, entry.K.UserKey)
		visit(name, value)
	}
	return entries.Close()
}

var tableOptions = func() sstable.ReaderOptions {
	var options pebble.Options
	options.EnsureDefaults()
	return options.MakeReaderOptions()
}()
