package keyset

import (
	"testing"
	"time"
)

// FuzzParse has an identity provider answer anything: what is taken of it are keys that sign
// here, and they come back from the disk as they were.
func FuzzParse(f *testing.F) {
	f.Add([]byte(setOf(f, "one", "two")))
	f.Add([]byte(`{"keys":[{"kty":"oct","kid":"secret","k":"AA"},{"kty":"EC","crv":"P-256","kid":"x","x":"AA","y":"AA"}]}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		keys, err := parse(body)
		if err != nil {
			return
		}
		for _, k := range keys.usable {
			if _, err := algorithmsOf(k.public); err != nil || len(k.algorithms) == 0 {
				t.Fatalf("the key %q is a %T", k.id, k.public)
			}
		}
		if s, err := decode(encode(time.UnixMilli(5), body)); err != nil || len(s.keys.usable) != len(keys.usable) {
			t.Fatalf("%d keys of %d are kept: %v", len(s.keys.usable), len(keys.usable), err)
		}
	})
}

// FuzzDecode has the disk hold anything.
func FuzzDecode(f *testing.F) {
	f.Add(encode(time.UnixMilli(5), []byte(setOf(f, "one"))))
	f.Add([]byte(`{"format":2}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		if s, err := decode(b); s == nil || err == nil && len(s.keys.usable) == 0 {
			t.Fatalf("%+v, %v", s, err)
		}
	})
}
