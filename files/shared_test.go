package files

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/blob"
)

// Rooms share the parts of one content. Whatever the one who uploaded it does with the same upload
// later, in a room that has it no more, the other room keeps it.
func TestUploadHarmsNoOtherRoom(t *testing.T) {
	content := []byte("hello")
	for what, again := range map[string]struct {
		sent   string
		status int
	}{
		"the same":        {"hello", http.StatusNoContent},
		"one byte more":   {"hello!", http.StatusBadRequest},
		"something else":  {"nasty", http.StatusBadRequest},
		"the beginning":   {"he", http.StatusNoContent},
		"nothing, so far": {"", http.StatusNoContent},
	} {
		t.Run(what, func(t *testing.T) {
			h := newHouse(t)
			id := h.put("lobby", content)
			h.put("garden", content)
			h.said[id], h.over["lobby"] = 3, true
			h.objects(time.Hour)
			l := Signed{App: "demo", Room: "lobby", User: "alice", File: id, Size: max(5, int64(len(again.sent))), Name: "x"}
			url, _ := h.nodes[0].Upload(l)
			if w := h.ask(0, "PATCH", url, strings.NewReader(again.sent), 0); w.Code != again.status {
				t.Errorf("the upload is answered with %d %s", w.Code, w.Body)
			}
			h.has("garden", id, content)
		})
	}
}

// A photo goes to two rooms at one time, and so is stored twice. Another room shares one of the two,
// and keeps it when the photo is taken back in the room where that came from, and sent there again.
// (Names decide which of the two it shares: with these it is the one that was lost.)
func TestContentThatIsStoredTwice(t *testing.T) {
	h := newHouse(t)
	f, photo, sum := h.nodes[0], []byte("a photo"), sha256.Sum256([]byte("a photo"))
	id, seal := hex.EncodeToString(sum[:]), f.cfg.Seal
	f.cfg.Seal = func(app, name string, data []byte) ([]byte, error) {
		if name == f.record("demo", "first", id) {
			f.cfg.Seal = seal
			h.put("club", photo) // while the first one does not know of it
		}
		return seal(app, name, data)
	}
	h.put("first", photo)
	h.put("third", photo)
	h.said[id] = 3
	for _, room := range []string{"first", "club"} {
		h.over[room] = true
		h.objects(time.Hour)
		delete(h.over, room)
		h.put(room, photo)
		for _, room := range []string{"first", "club", "third"} {
			h.has(room, id, photo)
		}
	}
}

// listed is a store that has something happen once, before a folder is listed.
type listed struct {
	blob.Store
	folder string
	before func()
}

func (s *listed) List(ctx context.Context, folder string) ([]blob.Listed, error) {
	if before := s.before; folder == s.folder && before != nil {
		s.before = nil
		before()
	}
	return s.Store.List(ctx, folder)
}

// A file that was taken back is uploaded again while Tidy removes it: it is there afterwards.
func TestUploadWhileTidying(t *testing.T) {
	h := newHouse(t)
	f, content := h.nodes[0], []byte("hello")
	id := h.put("lobby", content)
	h.over["lobby"] = true
	h.ok(f.Tidy(t.Context(), []string{"demo"})) // it is served no more
	delete(h.over, "lobby")
	f.cfg.Store = &listed{f.cfg.Store, f.parts(), func() { h.put("lobby", content) }}
	h.ok(f.Tidy(t.Context(), []string{"demo"}))
	h.has("lobby", id, content)
}

// reading is a store that counts what is read.
type reading struct {
	blob.Store
	gets atomic.Int64
}

func (s *reading) Get(ctx context.Context, name string) ([]byte, error) {
	s.gets.Add(1)
	return s.Store.Get(ctx, name)
}

// Tidy reads what rooms have once, and no content: a bucket is far away.
func TestTidyReadsLittle(t *testing.T) {
	h := newHouse(t)
	for _, in := range []string{"lobby", "garden"} {
		h.said[h.put(in, []byte(in))] = 3
	}
	h.objects(time.Hour)
	s := &reading{Store: h.store}
	h.nodes[0].cfg.Store = s
	if h.ok(h.nodes[0].Tidy(t.Context(), []string{"demo"})); s.gets.Load() != 2 {
		t.Errorf("for two files there are %d reads", s.gets.Load())
	}
}

// What has lost its parts, whyever, is mended by who uploads it again.
func TestUploadMends(t *testing.T) {
	h := newHouse(t)
	content := bytes.Repeat([]byte("0123456789abcdef"), PartBytes/16+10)
	id := h.put("lobby", content)
	h.put("garden", content)
	all, err := h.store.List(t.Context(), h.nodes[0].parts())
	h.ok(err)
	h.ok(h.store.Delete(t.Context(), all[0].Name))
	h.put("lobby", content)
	h.has("lobby", id, content)
	h.put("garden", content)
	h.has("garden", id, content)
}
