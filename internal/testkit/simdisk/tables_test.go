package simdisk

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

func TestEachWrittenFindsDeletedValuesInCompressedTables(t *testing.T) {
	d, text := New(1), []byte(strings.Repeat("a deleted text ", 50))
	options := &pebble.Options{FS: d.mem, Logger: quiet{}, DisableWAL: true, DisableAutomaticCompactions: true}
	db, err := pebble.Open("store", options)
	if err != nil {
		t.Fatal(err)
	}
	err = errors.Join(db.Set([]byte("k"), text, pebble.NoSync), db.Flush(),
		db.DeleteRange([]byte("a"), []byte("z"), pebble.NoSync), db.Flush(), db.Close())
	if err != nil {
		t.Fatal(err)
	}
	if where, err := d.Find(string(text)); err != nil || len(where) > 0 {
		t.Fatalf("the value is not both deleted and compressed: %v, %v", where, err)
	}
	found := false
	err = d.EachWritten(func(_ string, data []byte) { found = found || bytes.Equal(data, text) })
	if err != nil || !found {
		t.Errorf("found: %t, %v", found, err)
	}
}
