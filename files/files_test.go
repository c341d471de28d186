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

// house is a store with two nodes that share it, and rooms in which files are said.
type house struct {
	t     *testing.T
	store blob.Folder
	nodes [2]*Files
	now   time.Time
	said  map[string]uint64 // by file: the seq of its message
	over  map[string]bool   // rooms that were deleted
}

func newHouse(t *testing.T) *house {
	h := &house{t: t, store: blob.Folder(t.TempDir()), now: time.Now(), said: map[string]uint64{}, over: map[string]bool{}}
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

func (h *house) ok(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *house) find(_ context.Context, r Record) (Found, error) {
	if h.over[r.Room] {
		return Found{}, fs.ErrNotExist
	}
	return Found{Seq: h.said[r.File], Upto: 9}, nil
}

// upload begins one of content to a room.
func (h *house) upload(room string, content []byte) (id, url string) {
	sum := sha256.Sum256(content)
	l := Signed{App: "demo", Room: room, User: "alice", File: hex.EncodeToString(sum[:]), Size: int64(len(content)), Name: "x"}
	h.ok(l.Check())
	url, _ = h.nodes[0].Upload(l)
	return l.File, url
}

func (h *house) ask(node int, method, url string, body io.Reader, offset int) *httptest.ResponseRecorder {
	r, w := httptest.NewRequest(method, url, body), httptest.NewRecorder()
	r.Header.Set("Upload-Offset", strconv.Itoa(offset))
	h.nodes[node].ServeHTTP(w, r)
	return w
}

func (h *house) put(room string, content []byte) (id string) {
	h.t.Helper()
	id, url := h.upload(room, content)
	if w := h.ask(0, "PUT", url, bytes.NewReader(content), 0); w.Code != http.StatusNoContent {
		h.t.Fatalf("an upload ends with %d %s", w.Code, w.Body)
	}
	return id
}

// has checks that a room has a file, at a node that has no copy of it.
func (h *house) has(in, id string, content []byte) {
	h.t.Helper()
	cache, err := blob.NewCache(h.t.TempDir(), 1<<30, time.Hour)
	h.ok(err)
	h.nodes[1].cfg.Cache = cache
	r, err := h.nodes[1].Record(h.t.Context(), "", room.ID{App: "demo", Room: in}, id)
	h.ok(err)
	whole, _, _ := h.nodes[1].Download("", "alice", r)
	if w := h.ask(1, "GET", whole, nil, 0); !bytes.Equal(w.Body.Bytes(), content) {
		h.t.Errorf("%s has %d of %d bytes, or others: %d", in, w.Body.Len(), len(content), w.Code)
	}
}

// objects has some time pass, and returns how many objects are left.
func (h *house) objects(later time.Duration) int {
	h.t.Helper()
	h.now = h.now.Add(later)
	h.ok(h.nodes[0].Tidy(h.t.Context(), []string{"demo"}))
	h.ok(h.nodes[0].Tidy(h.t.Context(), []string{"demo"}))
	all, err := h.store.List(h.t.Context(), "")
	h.ok(err)
	return len(all)
}

// What a room does not use any more goes, and nothing else does.
func TestTidy(t *testing.T) {
	h := newHouse(t)
	one, two, three := []byte("one"), []byte("two"), []byte("three")
	h.said[h.put("lobby", one)] = 3
	h.put("garden", one)
	h.put("lobby", two)
	_, url := h.upload("lobby", three)
	h.ask(0, "PATCH", url, strings.NewReader("th"), 0)
	for _, x := range []struct {
		what  string
		do    func()
		later time.Duration
		left  int
	}{
		{"three records, two contents of two objects, and a part of an upload", func() {}, time.Hour, 8},
		{"what was not sent, or not finished, goes after a day", func() {}, 25 * time.Hour, 4},
		{"one room is deleted, and the content is still used in another", func() { h.over["garden"] = true }, 0, 3},
		{"its message is taken back", func() { clear(h.said) }, 0, 0},
	} {
		x.do()
		if left := h.objects(x.later); left != x.left {
			t.Errorf("%s: %d objects are left, not %d", x.what, left, x.left)
		}
	}
}

// Files of an app that is no more go, and those of another cluster in the same store stay.
func TestTidyOfApps(t *testing.T) {
	h := newHouse(t)
	h.put("lobby", []byte("one"))
	h.ok(h.store.Put(t.Context(), "other/files/a/b/c", []byte("other")))
	h.ok(h.nodes[0].Tidy(t.Context(), nil))
	if all, err := h.store.List(t.Context(), ""); err != nil || len(all) != 1 {
		t.Errorf("there are %v, %v", all, err)
	}
}

// stalled is what a client sends who has lost the connection: its node hears nothing for a while.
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

// Two nodes write one upload to a shared store: the first one does not know yet that its client has
// gone on at the other one, and writes what it has after that is done. The file is whole.
func TestUploadAtTwoNodes(t *testing.T) {
	h := newHouse(t)
	content := bytes.Repeat([]byte("0123456789abcdef"), 3*PartBytes/16+10)
	id, url := h.upload("lobby", content)
	late, ended := &stalled{bytes.NewReader(content[:PartBytes+1000]), make(chan struct{})}, make(chan struct{})
	go func() {
		defer close(ended)
		h.ask(0, "PATCH", url, late, 0)
	}()
	offset := 0
	for offset < PartBytes {
		offset, _ = strconv.Atoi(h.ask(1, "HEAD", url, nil, 0).Header().Get("Upload-Offset"))
	}
	half := len(content) - 100
	if w := h.ask(1, "PATCH", url, bytes.NewReader(content[offset:half]), offset); w.Header().Get("Upload-Offset") != strconv.Itoa(half) {
		t.Fatalf("the second node answers %d %s", w.Code, w.Body)
	}
	close(late.until)
	<-ended
	if w := h.ask(1, "PATCH", url, bytes.NewReader(content[half:]), half); w.Code != http.StatusNoContent {
		t.Fatalf("the end is answered with %d %s", w.Code, w.Body)
	}
	h.has("lobby", id, content)
}

// A photograph of a camera that was held upright has a thumbnail that is.
func TestThumbnailIsUpright(t *testing.T) {
	h := newHouse(t)
	picture := image.NewRGBA(image.Rect(0, 0, 1600, 800))
	draw.Draw(picture, picture.Rect, image.White, image.Point{}, draw.Src)
	draw.Draw(picture, image.Rect(0, 0, 800, 800), image.Black, image.Point{}, draw.Src) // on the left, and so above
	encoded := new(bytes.Buffer)
	h.ok(jpeg.Encode(encoded, picture, nil))
	exif := "Exif\x00\x00MM\x00\x2a\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00\x06\x00\x00\x00\x00\x00\x00"
	photo := "\xff\xd8\xff\xe1\x00" + string(rune(len(exif)+2)) + exif + encoded.String()[2:]
	id := h.put("lobby", []byte(photo))
	r, err := h.nodes[0].Record(t.Context(), "", room.ID{App: "demo", Room: "lobby"}, id)
	h.ok(err)
	_, thumbnail, _ := h.nodes[0].Download("", "alice", r)
	little, err := jpeg.Decode(h.ask(1, "GET", thumbnail, nil, 0).Body)
	h.ok(err)
	above, _, _, _ := little.At(80, 10).RGBA()
	below, _, _, _ := little.At(80, 950).RGBA()
	if size := little.Bounds().Size(); r.Width != 800 || r.Height != 1600 || size != image.Pt(480, 960) || above > 1<<12 || below < 15<<12 {
		t.Errorf("of %d by %d the thumbnail is %v, %d above and %d below", r.Width, r.Height, size, above, below)
	}
}
