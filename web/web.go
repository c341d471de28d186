// Package web is the pages that nodes serve to browsers: the chat, and the mesh.
//
// It promises that a page needs nothing but the node that it came from, and that what is embedded
// is what its sources in src say: `go generate ./web` makes it of them, with Node's packages.
package web

import (
	"embed"
	"io/fs"
	"net/http"
)

//go:generate npm ci --silent
//go:generate go run -C bundle . ..

//go:embed dist
var dist embed.FS

// policy lets the page run what came with it alone, and connect to any node. Where it came over TLS, browsers
// themselves refuse what does not.
const policy = "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data: blob: https: http:; media-src 'self' blob: https:; " +
	"connect-src 'self' https: wss: http: ws:; form-action 'none'; base-uri 'none'; frame-ancestors 'none'"

// ChatPath is the prefix of the chat pages on a node: an app's page is at ChatPath + app + "/".
const ChatPath = "/chat/"

// Handler serves the page.
func Handler() http.Handler {
	files, err := fs.Sub(dist, "dist")
	if err != nil {
		panic("web: " + err.Error()) // only if nothing is embedded
	}
	server := http.FileServerFS(files)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache")
		server.ServeHTTP(w, r)
	})
}
