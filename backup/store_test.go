package backup

import (
	"context"
	"errors"
	"net/http/httptest"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/starling-im/starling/blob"
)

// An archive works in a bucket as it does in a folder.
func TestArchiveInBucket(t *testing.T) {
	memory := s3mem.New()
	ok(t, memory.CreateBucket("bucket"))
	server := httptest.NewServer(gofakes3.New(memory).Server())
	t.Cleanup(server.Close)
	t.Setenv("AWS_ACCESS_KEY_ID", "one")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "two")
	s, err := blob.NewBucket("s3://bucket/some/prefix", server.URL)
	ok(t, err)

	f, a := newFake("acme"), Open(s, nil)
	f.send("acme", "lobby", 100)
	m, err := a.Create(t.Context(), f, CreateOptions{})
	ok(t, err)
	empty := newFake()
	_, err = a.Restore(t.Context(), empty, m, RestoreOptions{})
	ok(t, err)
	wantSameRooms(t, empty, f)
	if n, err := a.Keep(t.Context(), 1, ""); n != 0 || err != nil {
		t.Errorf("the only backup: %d are deleted, %v", n, err)
	}
}

// lockedStore refuses to delete one object.
type lockedStore struct {
	blob.Store
	locked string
}

var errLocked = errors.New("locked")

func (s *lockedStore) Delete(ctx context.Context, name string) error {
	if name == s.locked {
		return errLocked
	}
	return s.Store.Delete(ctx, name)
}

func TestKeepContinuesAfterAFailure(t *testing.T) {
	s := &lockedStore{Store: blob.Folder(t.TempDir())}
	f, a := newFake("acme"), Open(s, nil)
	for range 4 {
		f.send("acme", "lobby", 10)
		_, err := a.Create(t.Context(), f, CreateOptions{})
		ok(t, err)
	}
	all, _, err := a.List(t.Context())
	ok(t, err)
	s.locked = all[0].file
	if n, err := a.Keep(t.Context(), 1, ""); n != 2 || !errors.Is(err, errLocked) {
		t.Errorf("deleted %d backups, %v; want 2 and the failure", n, err)
	}
}
