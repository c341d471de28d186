package files

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"image"
	"image/draw"
	"image/jpeg"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/blob"
	"github.com/starling-im/starling/room"
)

// fixture is two nodes with a shared store and simulated rooms.
type fixture struct {
	t       *testing.T
	store   blob.Folder
	nodes   [2]*Files
	now     time.Time
	sent    map[string]uint64 // by file: the seq of its message
	deleted map[string]bool   // rooms that were deleted
}

func newFixture(t *testing.T) *fixture {
	h := &fixture{t: t, store: blob.Folder(t.TempDir()), now: time.Now(), sent: map[string]uint64{}, deleted: map[string]bool{}}
	as := func(_, _ string, data []byte) ([]byte, error) { return data, nil }
	for i := range h.nodes {
		cache, err := blob.NewCache(t.TempDir(), 1<<30, time.Hour)
		h.ok(err)
		h.nodes[i] = New(Config{
			Store: h.store, Far: func(string) Source { return h.store }, Cache: cache, Secret: []byte("secret"), Seal: as, Open: as,
			Old: func(string, []byte) bool { return false }, Admit: func(string, int64) error { return nil }, May: func(room.ID, bool) error { return nil },
			Find: h.find, Now: func() time.Time { return h.now }, Log: slog.New(slog.DiscardHandler),
		})
	}
	return h
}

func (h *fixture) ok(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *fixture) find(_ context.Context, r Record) (Found, error) {
	if h.deleted[r.Room] {
		return Found{}, fs.ErrNotExist
	}
	return Found{Seq: h.sent[r.File], Upto: 9}, nil
}

// upload returns the ID and upload URL for content in a room.
func (h *fixture) upload(room string, content []byte) (id, url string) {
	sum := sha256.Sum256(content)
	l := Signed{App: "demo", Room: room, User: "alice", File: hex.EncodeToString(sum[:]), Size: int64(len(content)), Name: "x"}
	h.ok(l.Check())
	url, _ = h.nodes[0].Upload(l)
	return l.File, url
}

func (h *fixture) request(node int, method, url string, body io.Reader, offset int) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(method, url, body), httptest.NewRecorder()
	r.Header.Set("Upload-Offset", strconv.Itoa(offset))
	h.nodes[node].ServeHTTP(w, r)
	return w
}

func (h *fixture) put(room string, content []byte) (id string) {
	h.t.Helper()
	id, url := h.upload(room, content)
	if w := h.request(0, "PUT", url, bytes.NewReader(content), 0); w.Code != http.StatusNoContent {
		h.t.Fatalf("upload: got %d %s", w.Code, w.Body)
	}
	return id
}

// wantFile checks that a room's file can be downloaded from a node that has not cached it.
func (h *fixture) wantFile(in, id string, content []byte) {
	h.t.Helper()
	cache, err := blob.NewCache(h.t.TempDir(), 1<<30, time.Hour)
	h.ok(err)
	h.nodes[1].cfg.Cache = cache
	r, err := h.nodes[1].Record(h.t.Context(), "", room.ID{App: "demo", Room: in}, id)
	h.ok(err)
	whole, _, _ := h.nodes[1].Download("", "alice", r)
	if w := h.request(1, "GET", whole, nil, 0); !bytes.Equal(w.Body.Bytes(), content) {
		h.t.Errorf("%s: wrong content (%d of %d bytes), status %d", in, w.Body.Len(), len(content), w.Code)
	}
}

// objectsAfterTidy advances the clock, runs Tidy and returns the number of remaining objects.
func (h *fixture) objectsAfterTidy(later time.Duration) int {
	h.t.Helper()
	h.now = h.now.Add(later)
	h.ok(h.nodes[0].Tidy(h.t.Context(), []string{"demo"}))
	h.ok(h.nodes[0].Tidy(h.t.Context(), []string{"demo"}))
	all, err := h.store.List(h.t.Context(), "")
	h.ok(err)
	return len(all)
}

// Tidy deletes unreferenced files and nothing else.
func TestTidy(t *testing.T) {
	h := newFixture(t)
	one, two, three := []byte("one"), []byte("two"), []byte("three")
	h.sent[h.put("lobby", one)] = 3
	h.put("garden", one)
	h.put("lobby", two)
	_, url := h.upload("lobby", three)
	h.request(0, "PATCH", url, strings.NewReader("th"), 0)
	for _, x := range []struct {
		what  string
		do    func()
		later time.Duration
		left  int
	}{
		{"three records, two contents of two objects, and a part of an upload", func() {}, time.Hour, 8},
		{"unsent and unfinished uploads expire after a day", func() {}, 25 * time.Hour, 4},
		{"one room is deleted, and the content is still used in another", func() { h.deleted["garden"] = true }, 0, 3},
		{"the message is deleted", func() { clear(h.sent) }, 0, 0},
	} {
		x.do()
		if left := h.objectsAfterTidy(x.later); left != x.left {
			t.Errorf("%s: %d objects are left, want %d", x.what, left, x.left)
		}
	}
}

// Tidy deletes the files of a deleted app, but not those of another cluster in the same store.
func TestTidyDeletedApp(t *testing.T) {
	h := newFixture(t)
	h.put("lobby", []byte("one"))
	h.ok(h.store.Put(t.Context(), "other/files/a/b/c", []byte("other")))
	h.ok(h.nodes[0].Tidy(t.Context(), nil))
	if all, err := h.store.List(t.Context(), ""); err != nil || len(all) != 1 {
		t.Errorf("remaining objects: %v, %v", all, err)
	}
}

// stalled is a request body that blocks, like that of a client that lost its connection.
type stalled struct {
	io.Reader
	until chan struct{}
}

func (s *stalled) Read(b []byte) (int, error) {
	n, err := s.Reader.Read(b)
	if err == io.EOF {
		<-s.until
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// A client resumes an upload on a second node, and the first node writes its stale data to the
// shared store afterwards. The file stays intact.
func TestUploadAtTwoNodes(t *testing.T) {
	h := newFixture(t)
	content := bytes.Repeat([]byte("0123456789abcdef"), 3*PartBytes/16+10)
	id, url := h.upload("lobby", content)
	late, ended := &stalled{bytes.NewReader(content[:PartBytes+1000]), make(chan struct{})}, make(chan struct{})
	go func() {
		defer close(ended)
		h.request(0, "PATCH", url, late, 0)
	}()
	offset := 0
	for offset < PartBytes {
		offset, _ = strconv.Atoi(h.request(1, "HEAD", url, nil, 0).Header().Get("Upload-Offset"))
	}
	half := len(content) - 100
	if w := h.request(1, "PATCH", url, bytes.NewReader(content[offset:half]), offset); w.Header().Get("Upload-Offset") != strconv.Itoa(half) {
		t.Fatalf("the second node answers %d %s", w.Code, w.Body)
	}
	close(late.until)
	<-ended
	if w := h.request(1, "PATCH", url, bytes.NewReader(content[half:]), half); w.Code != http.StatusNoContent {
		t.Fatalf("last request: got %d %s", w.Code, w.Body)
	}
	h.wantFile("lobby", id, content)
}

// A thumbnail respects the photo's EXIF orientation.
func TestThumbnailOrientation(t *testing.T) {
	h := newFixture(t)
	picture := image.NewRGBA(image.Rect(0, 0, 1600, 800))
	draw.Draw(picture, picture.Rect, image.White, image.Point{}, draw.Src)
	draw.Draw(picture, image.Rect(0, 0, 800, 800), image.Black, image.Point{}, draw.Src) // the left half becomes the top
	encoded := new(bytes.Buffer)
	h.ok(jpeg.Encode(encoded, picture, nil))
	exif := "Exif\x00\x00MM\x00\x2a\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00\x00\x00\x00\x00"
	photo := "\xff\xd8\xff\xe1\x00" + string(rune(len(exif)+2)) + exif + encoded.String()[2:]
	id := h.put("lobby", []byte(photo))
	r, err := h.nodes[0].Record(t.Context(), "", room.ID{App: "demo", Room: "lobby"}, id)
	h.ok(err)
	_, thumbnail, _ := h.nodes[0].Download("", "alice", r)
	little, err := jpeg.Decode(h.request(1, "GET", thumbnail, nil, 0).Body)
	h.ok(err)
	above, _, _, _ := little.At(80, 10).RGBA()
	below, _, _, _ := little.At(80, 950).RGBA()
	if size := little.Bounds().Size(); r.Width != 800 || r.Height != 1600 || size != image.Pt(480, 960) || above > 1<<12 || below < 15<<12 {
		t.Errorf("image %d x %d: thumbnail size %v, brightness %d at the top and %d at the bottom", r.Width, r.Height, size, above, below)
	}
}
