package files

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/blob"
)

// erase removes a user's messages outside the room "held", and then the user's files.
func (c *chat) erase(user string, deadline time.Time) (more bool, err error) {
	for _, m := range c.messages {
		m.removed = m.removed || m.user == user && m.room != "held"
	}
	return c.nodes[0].EraseUser(c.t.Context(), "demo", user, deadline)
}

func TestEraseUser(t *testing.T) {
	c := newChat(t)
	c.send("lobby", "bob", "vanished-1", "", "vanished: sent")
	c.send("garden", "bob", "vanished-2", "", "vanished: sent")
	c.putAs(Signed{Room: "lobby", User: "bob", Name: "vanished-3"}, "vanished: never sent")
	_, url := c.begin(Signed{Room: "lobby", User: "bob"}, "vanished: unfinished")
	c.request(0, "PATCH", url, strings.NewReader("vanished:"), 0)
	backend := c.putAs(Signed{Room: "lobby", User: "backend", Name: "vanished-4"}, "vanished: sent by the backend")
	c.ok(c.nodes[0].Link(t.Context(), "lobby", Signed{App: "demo", Room: "lobby", User: "bob", File: backend}, "backend"))
	c.post("lobby", "bob", backend, "vanished-4")

	kept := map[string]*message{
		"same room":  c.send("lobby", "alice", "a", "", "same room"),
		"other room": c.send("garden", "alice", "b", "", "other room"),
		"under hold": c.send("held", "bob", "c", "", "under hold"),
		"quoted":     c.post("lobby", "alice", c.send("lobby", "bob", "vanished-5", "", "quoted").file, ""),
		"pending":    {room: "lobby", file: c.putAs(Signed{Room: "lobby", User: "carol", Name: "d"}, "pending")},
	}
	for _, content := range []string{"same room", "other room", "pending"} {
		c.send("lobby", "bob", "vanished-6", "", content)
	}
	if more, err := c.erase("bob", time.Now().Add(time.Hour)); more || err != nil {
		t.Fatalf("got %v, %v", more, err)
	}
	if c.contains("vanished") {
		t.Error("the store still has a file or a file name of the erased user")
	}
	for content, m := range kept {
		c.wantFile(m.room, m.file, []byte(content))
	}
}

// An erasure reads only the user's records, also those of an earlier release, and works in steps.
func TestEraseUserUsesTheIndex(t *testing.T) {
	c := newChat(t)
	f := c.nodes[0]
	tracks := f.cfg.TrackUploads
	f.cfg.TrackUploads = nil
	c.send("lobby", "bob", "x", "", "vanished")
	for i := range eraseBatch + 1 {
		c.send("lobby", "alice", "x", "", fmt.Sprint(i))
	}
	f.cfg.TrackUploads = tracks
	c.objectsAfterTidy(0)

	s := &countingStore{Store: c.store}
	f.cfg.Store = s
	if _, err := c.erase("bob", time.Time{}); err != nil || c.contains("vanished") || s.gets.Load() > 4 {
		t.Errorf("got %v after %d reads, or the file remains", err, s.gets.Load())
	}
	for _, want := range []bool{true, false} {
		if more, err := c.erase("alice", time.Time{}); more != want || err != nil {
			t.Errorf("got %v, %v; want %v", more, err, want)
		}
	}
	if all, err := c.store.List(t.Context(), ""); len(all) > 0 || err != nil {
		t.Errorf("%d objects remain, %v", len(all), err)
	}
}

// protected is a store that refuses to delete the objects that contain a text.
type protected struct {
	blob.Store
	text string
}

var errProtected = errors.New("access denied")

func (s protected) Delete(ctx context.Context, name string) error {
	if data, _ := s.Get(ctx, name); strings.Contains(string(data), s.text) {
		return errProtected
	}
	return s.Store.Delete(ctx, name)
}

func TestCleanupContinuesAfterFailures(t *testing.T) {
	for name, clean := range map[string]func(*chat) error{
		"Tidy": func(c *chat) error {
			c.now = c.now.Add(time.Hour)
			return errors.Join(c.nodes[0].Tidy(t.Context(), []string{"demo"}), c.nodes[0].Tidy(t.Context(), []string{"demo"}))
		},
		"EraseUser": func(c *chat) error { _, err := c.erase("bob", time.Time{}); return err },
	} {
		c := newChat(t)
		f := c.nodes[0]
		for i := range 3 {
			c.send("lobby", "bob", "x", "", fmt.Sprint("locked ", i)).removed = true
			c.send("lobby", "bob", "x", "", fmt.Sprint("deletable ", i)).removed = true
		}
		f.cfg.Store = protected{c.store, "locked"}
		if err := clean(c); !errors.Is(err, errProtected) || f.CleanupFailures() != 3 || c.contains("deletable") {
			t.Errorf("%s: got %v and %d failures, or other files remain", name, err, f.CleanupFailures())
		}
		f.cfg.Store = c.store
		if err := clean(c); err != nil || c.contains("") {
			t.Errorf("%s: the retry returns %v, or leaves objects", name, err)
		}
	}
}

// A damaged record blocks no other file, and the parts that it may use stay.
func TestTidySkipsDamagedRecord(t *testing.T) {
	c := newChat(t)
	f := c.nodes[0]
	shared := c.send("lobby", "bob", "x", "", "shared")
	c.send("garden", "bob", "x", "", "shared").removed = true
	c.send("garden", "bob", "x", "", "unused").removed = true
	c.ok(c.store.Put(t.Context(), f.record("demo", "lobby", shared.file), []byte("damaged")))
	for range 2 {
		c.now = c.now.Add(2 * UploadLife)
		if err := f.Tidy(t.Context(), []string{"demo"}); err == nil {
			t.Error("the damage is not reported")
		}
	}
	if !c.contains("shared") || c.contains("unused") {
		t.Errorf("shared parts remain: %v; unused parts remain: %v", c.contains("shared"), c.contains("unused"))
	}
}
