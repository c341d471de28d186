package blob

import (
	"bytes"
	"errors"
	"io/fs"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newBucket is a bucket of a server in memory that speaks S3.
func newBucket(t *testing.T) Store {
	t.Helper()
	memory := s3mem.New(s3mem.WithTimeSource(gofakes3.DefaultTimeSource()))
	ok(t, memory.CreateBucket("bucket"))
	server := httptest.NewServer(gofakes3.New(memory).Server())
	t.Cleanup(server.Close)
	setEnv(t, "key", "")
	s, err := NewBucket("s3://bucket/some/prefix", server.URL)
	ok(t, err)
	return s
}

// Every Store does the same.
func TestStores(t *testing.T) {
	for name, s := range map[string]Store{"folder": Folder(t.TempDir()), "bucket": newBucket(t)} {
		t.Run(name, func(t *testing.T) {
			ctx := t.Context()
			if all, err := s.List(ctx, "objects"); err != nil || len(all) > 0 {
				t.Errorf("an empty store lists %v, %v", all, err)
			}
			if _, err := s.Get(ctx, "objects/none"); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("what is not there: %v", err)
			}
			large := bytes.Repeat([]byte("0123456789abcdef"), 1<<20)
			for _, data := range [][]byte{[]byte("first"), []byte("2"), large} {
				ok(t, s.Put(ctx, "objects/one", data))
				if got, err := s.Get(ctx, "objects/one"); err != nil || !bytes.Equal(got, data) {
					t.Errorf("%d bytes come back as %d, %v", len(data), len(got), err)
				}
			}
			ok(t, s.Put(ctx, "others/below/two", []byte("2")))
			all, err := s.List(ctx, "objects")
			if err != nil || len(all) != 1 || all[0].Name != "objects/one" || all[0].Size != 16<<20 || all[0].Changed.IsZero() {
				t.Errorf("objects are %+v, %v", all, err)
			}
			if all, err := s.List(ctx, "others"); err != nil || len(all) != 1 || all[0].Name != "others/below/two" {
				t.Errorf("below a folder there are %+v, %v", all, err)
			}
			ok(t, s.Delete(ctx, "objects/one"))
			if all, err := s.List(ctx, "objects"); err != nil || len(all) > 0 {
				t.Errorf("after a delete there are %v, %v", all, err)
			}
		})
	}
}

// What a power loss must not take is synced: an object, its name, and those of new folders above it.
func TestPutIsDurable(t *testing.T) {
	dir := t.TempDir()
	for _, x := range []struct {
		name string
		want []string
	}{
		{"a/b/one", []string{".", "a", "a/b/" + unfinished, "a/b"}},
		{"a/two", []string{"a/" + unfinished, "a"}},
	} {
		var synced []string
		ok(t, Folder(dir).put(x.name, nil, func(f *os.File) error {
			is, err := filepath.Rel(dir, f.Name())
			synced = append(synced, strings.TrimRight(filepath.ToSlash(is), "0123456789"))
			return err
		}))
		if !slices.Equal(synced, x.want) {
			t.Errorf("with %s there are synced %q", x.name, synced)
		}
	}
}

func TestAddressesOfBuckets(t *testing.T) {
	var refused []string
	for _, x := range [][2]string{{"s3://", ""}, {"http://bucket", ""}, {"s3://bucket", "s3.example.com"}, {"s3://bucket", "ftp://s3.example.com"}, {"s3://bucket/x", "https://s3.example.com"}} {
		if _, err := NewBucket(x[0], x[1]); err != nil {
			refused = append(refused, x[0]+x[1])
		}
	}
	if want := []string{"s3://", "http://bucket", "s3://buckets3.example.com", "s3://bucketftp://s3.example.com"}; !slices.Equal(refused, want) {
		t.Errorf("refused are %q", refused)
	}
}
