package web

import (
	"bytes"
	"compress/gzip"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestPagesAreCompressed(t *testing.T) {
	for path, h := range map[string]http.Handler{"/": Handler(), "/app.css": Handler(), "/console.js": ConsoleHandler()} {
		request := func(accept, tag string) *httptest.ResponseRecorder {
			w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, path, nil)
			r.Header = http.Header{"Accept-Encoding": {accept}, "If-None-Match": {tag}}
			h.ServeHTTP(w, r)
			return w
		}
		plain := get(h, path)
		for _, accept := range []string{"identity", "br", "br, gzip; q=0"} {
			if !bytes.Equal(request(accept, "").Body.Bytes(), plain.Body.Bytes()) {
				t.Errorf("%s is not plain for %q", path, accept)
			}
		}
		packed := request("br, GZIP;q=0.5", plain.Header().Get("ETag"))
		unpacked, err := gzip.NewReader(packed.Body)
		if err != nil {
			t.Fatalf("%s: %v", path, err)
		}
		if got, err := io.ReadAll(unpacked); err != nil || !bytes.Equal(got, plain.Body.Bytes()) {
			t.Errorf("%s differs when compressed: %v", path, err)
		}
		for name, want := range map[string]string{"Content-Encoding": "gzip", "Vary": "Accept-Encoding", "Content-Type": plain.Header().Get("Content-Type")} {
			if got := packed.Header().Get(name); got != want {
				t.Errorf("%s has the %s %q, want %q", path, name, got, want)
			}
		}
		if code := request("gzip", packed.Header().Get("ETag")).Code; code != http.StatusNotModified {
			t.Errorf("%s with its ETag: got status %d", path, code)
		}
	}
}

func TestOnlyHashedChunksAreImmutable(t *testing.T) {
	// During an upgrade, a node may lack the chunk that a page asks for.
	want := map[string]string{"/": "no-cache", "/app.js": "no-cache", "/sw.js": "no-cache", "/app-chunk-AAAAAAAA.js": ""}
	chunks, err := fs.Glob(dist, "dist/app-*.js")
	if err != nil || len(chunks) == 0 {
		t.Fatalf("found %d chunks: %v", len(chunks), err)
	}
	for _, name := range chunks {
		want[strings.TrimPrefix(name, "dist")] = "max-age=31536000, immutable"
	}
	h := Handler()
	for name, control := range want {
		if got := get(h, name).Header().Get("Cache-Control"); got != control {
			t.Errorf("%s has the Cache-Control %q, want %q", name, got, control)
		}
	}
}
