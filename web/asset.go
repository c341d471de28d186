package web

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net/http"
	"path"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"
)

// assetWriteTimeout replaces the server's write timeout, in which a slow link cannot load a script.
const assetWriteTimeout = 2 * time.Minute

// compressedTypes are the content types of the files that are worth compressing, by extension.
var compressedTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".css": "text/css; charset=utf-8", ".js": "text/javascript; charset=utf-8",
	".txt": "text/plain; charset=utf-8", ".json": "application/json", ".svg": "image/svg+xml",
}

// hashedChunk matches the scripts whose names end with the bundler's hash of their content.
var hashedChunk = regexp.MustCompile(`-[A-Z2-7]{8}\.js$`)

// An asset is an embedded file.
type asset struct {
	name string
	// hash makes the ETag. Embedded files have no modification time, so without one a browser would
	// download them for each load, and again for the service worker.
	hash    string
	gzipped func() []byte // compresses at the first call
}

func loadAssets(files fs.FS) map[string]asset {
	assets := map[string]asset{}
	names, _ := fs.Glob(files, "*") // the pattern is valid
	for _, name := range names {
		if content, err := fs.ReadFile(files, name); err == nil {
			assets[name] = asset{name, fmt.Sprintf("%.12x", sha256.Sum256(content)), sync.OnceValue(func() []byte { return compress(files, name) })}
		}
	}
	return assets
}

// compress cannot fail: it reads and writes only memory.
func compress(files fs.FS, name string) []byte {
	var out bytes.Buffer
	content, _ := fs.ReadFile(files, name)
	w, _ := gzip.NewWriterLevel(&out, gzip.BestCompression)
	_, _ = w.Write(content)
	_ = w.Close()
	return out.Bytes()
}

// serve sends the file compressed, or leaves it to plain, which also handles ranges and redirects.
func (a asset) serve(w http.ResponseWriter, r *http.Request, plain http.Handler) {
	_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(assetWriteTimeout))
	h, contentType := w.Header(), compressedTypes[path.Ext(a.name)]
	h.Add("Vary", "Accept-Encoding")
	if hashedChunk.MatchString(a.name) {
		h.Set("Cache-Control", "max-age=31536000, immutable")
	}
	if contentType == "" || !acceptsGzip(r) || r.Header.Get("Range") != "" || path.Base(r.URL.Path) == "index.html" {
		h.Set("ETag", `"`+a.hash+`"`)
		plain.ServeHTTP(w, r)
		return
	}
	h.Set("ETag", `"`+a.hash+`.gz"`)
	h.Set("Content-Type", contentType)
	h.Set("Content-Encoding", "gzip")
	http.ServeContent(w, r, a.name, time.Time{}, bytes.NewReader(a.gzipped()))
}

// acceptsGzip reports whether Accept-Encoding names gzip with a weight above zero.
func acceptsGzip(r *http.Request) bool {
	for item := range strings.SplitSeq(strings.ToLower(r.Header.Get("Accept-Encoding")), ",") {
		if coding, weight, weighted := strings.Cut(item, ";"); strings.TrimSpace(coding) == "gzip" {
			q, _ := strconv.ParseFloat(strings.TrimPrefix(strings.TrimSpace(weight), "q="), 64)
			return !weighted || q > 0
		}
	}
	return false
}
