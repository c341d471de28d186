package files

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/room"
)

// message is a file message in a room of a chat.
type message struct {
	room, user, file, name string
	removed                bool
}

// chat is a fixture whose nodes track uploads. Its rooms share one sequence of messages.
type chat struct {
	*fixture
	messages []*message
}

func newChat(t *testing.T) *chat {
	c := &chat{fixture: newFixture(t)}
	for _, f := range c.nodes {
		f.cfg.TrackUploads = func() bool { return true }
		f.cfg.Find = func(_ context.Context, r Record) (Found, error) {
			return c.search(r, Upload{User: r.User, After: r.After}, false), nil
		}
		f.cfg.FindUpload = func(_ context.Context, r Record, u Upload) (Found, error) { return c.search(r, u, true), nil }
	}
	return c
}

func (c *chat) search(r Record, u Upload, exact bool) Found {
	found := Found{Upto: u.After}
	for _, m := range c.messages[u.After:] {
		switch found.Upto++; {
		case m.room != r.Room:
		case m.removed:
			found.Gone = found.Gone || m.user == u.User && found.Upto > u.Head
		case m.file == r.File && (!exact || m.user == u.User && m.name == u.Name):
			found.Seq, found.User, found.Name = found.Upto, m.user, m.name
			return found
		}
	}
	return found
}

// begin returns the ID and the URL of an upload.
func (h *fixture) begin(l Signed, content string) (id, url string) {
	sum := sha256.Sum256([]byte(content))
	l.App, l.File, l.Size = "demo", hex.EncodeToString(sum[:]), int64(len(content))
	url, _ = h.nodes[0].Upload(l)
	return l.File, url
}

func (h *fixture) putAs(l Signed, content string) (id string) {
	h.t.Helper()
	id, url := h.begin(l, content)
	if w := h.request(0, "PUT", url, strings.NewReader(content), 0); w.Code != http.StatusNoContent {
		h.t.Fatalf("the upload failed: %d %s", w.Code, w.Body)
	}
	return id
}

func (c *chat) post(in, user, file, name string) *message {
	c.messages = append(c.messages, &message{room: in, user: user, file: file, name: name})
	return c.messages[len(c.messages)-1]
}

func (c *chat) send(in, user, name, kind, content string) *message {
	c.t.Helper()
	return c.post(in, user, c.putAs(Signed{Room: in, User: user, Name: name, Type: kind, After: uint64(len(c.messages))}, content), name)
}

func (h *fixture) recordOf(in, id string) Record {
	h.t.Helper()
	r, err := h.nodes[0].Record(h.t.Context(), "", room.ID{App: "demo", Room: in}, id)
	h.ok(err)
	return r
}

// sees checks the name and the type with which a user downloads a file.
func (c *chat) sees(user, in, id, name, kind string) {
	c.t.Helper()
	url, _, _ := c.nodes[0].Download("", user, c.nodes[0].Describe(c.t.Context(), c.recordOf(in, id), user))
	h := c.request(1, "GET", url, nil, 0).Header()
	if !strings.HasSuffix(h.Get("Content-Disposition"), "filename="+name) || h.Get("Content-Type") != kind {
		c.t.Errorf("%s gets %q as %s in %s, want %s as %s", user, h.Get("Content-Disposition"), h.Get("Content-Type"), in, name, kind)
	}
}

// contains reports whether any stored object contains a text. Records have random names, in which a
// short word can occur by chance.
func (h *fixture) contains(text string) bool {
	h.t.Helper()
	all, err := h.store.List(h.t.Context(), "")
	h.ok(err)
	for _, object := range all {
		data, err := h.store.Get(h.t.Context(), object.Name)
		if h.ok(err); strings.Contains(string(data), text) {
			return true
		}
	}
	return false
}

func TestNameAndTypeBelongToTheUpload(t *testing.T) {
	c := newChat(t)
	id := c.send("lobby", "alice", "prices.csv", "text/csv", "a,b").file
	c.send("garden", "alice", "notes.md", "text/markdown", "a,b")
	c.sees("carol", "garden", id, "notes.md", "text/markdown")

	c.putAs(Signed{Room: "lobby", User: "bob", Name: "secret.md", Type: "text/markdown", After: 2}, "a,b")
	c.sees("bob", "lobby", id, "secret.md", "text/markdown")
	c.sees("carol", "lobby", id, "prices.csv", "text/csv") // bob has not sent it yet

	second := c.post("lobby", "bob", id, "secret.md")
	c.sees("carol", "lobby", id, "secret.md", "text/markdown")
	c.sees("alice", "lobby", id, "prices.csv", "text/csv")

	second.removed = true
	c.sees("carol", "lobby", id, "prices.csv", "text/csv")
	c.sees("bob", "lobby", id, "prices.csv", "text/csv")
	if c.objectsAfterTidy(time.Hour); c.contains("secret.md") {
		t.Error("the store keeps the name of a recalled upload")
	}
	c.wantFile("lobby", id, []byte("a,b"))
}

func TestRecordVersions(t *testing.T) {
	c := newChat(t)
	f, tracks := c.nodes[0], false
	f.cfg.TrackUploads = func() bool { return tracks }
	c.send("lobby", "alice", "old.csv", "text/csv", "a,b")
	id := c.send("lobby", "alice", "new.csv", "text/csv", "a,b").file
	c.sees("bob", "lobby", id, "new.csv", "text/csv")
	if n := c.objectsAfterTidy(0); n != 3 || c.contains(`"uploads"`) || c.contains(`"v"`) {
		t.Errorf("without tracking: %d objects, or a record in the new format", n)
	}

	tracks = true
	for i := range maxUploads + 3 {
		c.send("lobby", "bob", fmt.Sprint(i), "", "a,b")
	}
	r := c.recordOf("lobby", id)
	if r.Version != recordVersion || len(r.Uploads) != maxUploads {
		t.Errorf("got version %d with %d uploads", r.Version, len(r.Uploads))
	}

	r.Version++
	c.ok(f.write(t.Context(), r))
	if _, err := f.Record(t.Context(), "", room.ID{App: "demo", Room: "lobby"}, id); err == nil || !strings.Contains(err.Error(), "version 3") {
		t.Errorf("a newer record: got %v", err)
	}
}

func TestLinkedFileOutlivesItsSource(t *testing.T) {
	c := newChat(t)
	first := c.send("lobby", "alice", "plan.csv", "text/csv", "a,b")
	c.ok(c.nodes[0].Link(t.Context(), "lobby", Signed{App: "demo", Room: "garden", User: "bob", File: first.file, After: 1}, ""))
	c.post("garden", "bob", first.file, "plan.csv")
	first.removed = true
	c.objectsAfterTidy(time.Hour)
	c.wantFile("garden", first.file, []byte("a,b"))
	c.sees("carol", "garden", first.file, "plan.csv", "text/csv")
	if rooms, err := c.nodes[0].Rooms(t.Context(), "demo", first.file, 10); err != nil || fmt.Sprint(rooms) != "[garden]" {
		t.Errorf("got the rooms %v, %v", rooms, err)
	}
}
