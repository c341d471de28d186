package directory

import (
	"bytes"
	"errors"
	"testing"
)

// FuzzRestore checks that any snapshot is either refused with a *Refusal, or is consistent and
// round-trips.
func FuzzRestore(f *testing.F) {
	text, err := initialized(f, threeRegions()).Snapshot()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add([]byte(`{"v":1,"version":1,"Apps":null}`))
	f.Add([]byte(`{"v":2,"turns":[{"app":"a","room":"r","group":0,"from":1}]}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := Restore(b, rank)
		if err != nil {
			if !errors.As(err, new(*Refusal)) {
				t.Fatalf("an untyped error: %v", err)
			}
			return
		}
		if err := s.Check(); err != nil {
			t.Fatal(err)
		}
		_, _ = s.Locate("demo", "room")
		first, err := s.Snapshot()
		if err != nil {
			t.Fatal(err)
		}
		again, err := Restore(first, rank)
		if err != nil {
			t.Fatalf("cannot restore %s: %v", first, err)
		}
		if second, err := again.Snapshot(); err != nil || !bytes.Equal(first, second) {
			t.Fatalf("%s becomes %s, %v", first, second, err)
		}
	})
}
