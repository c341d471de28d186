package replay

import (
	"os"
	"path/filepath"
	"testing"
)

func TestRecordSpellings(t *testing.T) {
	for text, want := range map[string][]Record{
		// Message IDs derive from Line, so the records of a one-line array need different numbers.
		"\uFEFF" + `[{"t":1700000000.5,"room":7,"from":42,"text":"a"},{"ts":"2023-11-14T22:13:21Z","room":"7","user":"x","kind":"Join"}]`: {
			{1, 1700000000500, "7", "42", "message", "a"}, {2, 1700000001000, "7", "x", "join", ""},
		},
		`{"t":5,"room":"a","from":"x"}` + "\r\n \r\n" + `{"t":400000000,"room":"a","from":"x"}`: {
			{1, 5, "a", "x", "message", ""}, {3, 400000000, "a", "x", "message", ""},
		},
	} {
		path := filepath.Join(t.TempDir(), "records")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		r, err := Open(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, want := range want {
			if got, err := r.Next(); got != want || err != nil {
				t.Errorf("got %+v, %v; want %+v", got, err, want)
			}
		}
		_ = r.Close()
	}
}
