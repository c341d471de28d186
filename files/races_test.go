package files

import (
	"context"
	"errors"
	"hash/crc32"
	"testing"
	"time"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/room"
	"github.com/starling-im/starling/wire"
)

// beforeWrite calls do once, just before a node writes an object.
func beforeWrite(f *Files, object string, do func()) {
	seal := f.cfg.Seal
	f.cfg.Seal = func(app, name string, data []byte) ([]byte, error) {
		if name == object {
			f.cfg.Seal = seal
			do()
		}
		return seal(app, name, data)
	}
}

// eraseDuringReuse returns a file that another node erases just before the room "den" gets it.
func eraseDuringReuse(c *chat) (id string) {
	id = c.putAs(Signed{Room: "lobby", User: "bob", Name: "x"}, "text")
	beforeWrite(c.nodes[0], c.nodes[0].record("demo", "den", id), func() {
		_, err := c.nodes[1].EraseUser(c.t.Context(), "demo", "bob", time.Time{})
		c.ok(err)
	})
	return id
}

func TestUploadWhileDuplicateIsErased(t *testing.T) {
	c := newChat(t)
	id := eraseDuringReuse(c)
	c.send("den", "alice", "x", "", "text")
	c.wantFile("den", id, []byte("text"))
}

func TestLinkWhileSourceIsErased(t *testing.T) {
	c := newChat(t)
	f, id := c.nodes[0], eraseDuringReuse(c)
	if err := f.Link(t.Context(), "lobby", Signed{App: "demo", Room: "den", User: "alice", File: id}, ""); wire.Code(err) != wire.CodeUnavailable {
		t.Errorf("the link returned %v", err)
	}
	if _, err := f.Record(t.Context(), "", room.ID{App: "demo", Room: "den"}, id); wire.Code(err) != wire.CodeNotFound {
		t.Errorf("reading the record returned %v", err)
	}
}

func TestSendWhilePruning(t *testing.T) {
	c := newChat(t)
	f, id := c.nodes[0], c.put("lobby", []byte("text"))
	beforeWrite(f, f.record("demo", "lobby", id), func() { c.post("lobby", "alice", id, "x") })
	if _, err := f.DeleteUnused(t.Context(), room.ID{App: "demo", Room: "lobby"}, id); wire.Code(err) != wire.CodeConflict {
		t.Errorf("pruning returned %v", err)
	}
	c.wantFile("lobby", id, []byte("text"))
}

// keepsVersions is a bucket that cannot delete earlier versions.
type keepsVersions struct{ blob.Store }

func (keepsVersions) DeleteOldVersions(context.Context, string) error { return blob.ErrOldVersions }

func TestOldVersionsAreReported(t *testing.T) {
	c := newChat(t)
	c.send("lobby", "alice", "x", "", "text")
	c.send("lobby", "bob", "secret", "", "text")
	c.nodes[0].cfg.Store = keepsVersions{c.store}
	for range 2 { // a retry has nothing to rewrite
		if err := c.nodes[0].Reencrypt(t.Context(), "demo"); !errors.Is(err, blob.ErrOldVersions) {
			t.Errorf("re-encrypting returned %v", err)
		}
		if _, err := c.erase("bob", time.Time{}); !errors.Is(err, blob.ErrOldVersions) {
			t.Errorf("erasing returned %v", err)
		}
	}
}

type deleteHookStore struct {
	blob.Store
	before func(name string)
}

func (s deleteHookStore) Delete(ctx context.Context, name string) error {
	s.before(name)
	return s.Store.Delete(ctx, name)
}

// A part is not deleted between the read and the write of its re-encryption, which holds its lock.
func TestErasureExcludesReencryption(t *testing.T) {
	c := newChat(t)
	f, r := c.nodes[0], c.recordOf("lobby", c.send("lobby", "bob", "x", "", "gone").file)
	f.cfg.Store = deleteHookStore{c.store, func(name string) {
		if mu := &f.locks[crc32.ChecksumIEEE([]byte(name))%uint32(len(f.locks))]; f.folderOf(name) == r.Folder && mu.TryLock() {
			mu.Unlock()
			t.Errorf("%s is deleted without its lock", name)
		}
	}}
	if _, err := c.erase("bob", time.Time{}); err != nil || c.contains("gone") {
		t.Errorf("got %v, or the file remains", err)
	}
}
