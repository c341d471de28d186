// Package web is the pages that nodes serve to browsers: the chat, the cluster map and the admin console.
//
// It promises that a page needs nothing but the node that it came from, and that what is embedded
// is what its sources in src say: `go generate ./web` makes it of them, with Node's packages.
package web

import (
	"cmp"
	"embed"
	"io/fs"
	"net/http"
	"strings"
	"sync"
)

//go:generate npm ci --silent
//go:generate go run -C bundle . ..

//go:embed dist/*.*
var dist embed.FS

//go:embed dist/console
var console embed.FS

// policy lets the page run what came with it alone, and connect to any node. Where it came over TLS, browsers
// themselves refuse what does not.
const policy = "default-src 'none'; script-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data: blob: https: http:; media-src 'self' blob: https: http:; " +
	"manifest-src 'self'; connect-src 'self' https: wss: http: ws:; form-action 'none'; base-uri 'none'; frame-ancestors 'none'"

// consolePolicy confines the console to its own files and its own node. Browsers that support
// Trusted Types also refuse to parse any string as HTML.
const consolePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; " +
	"form-action 'none'; base-uri 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

// ChatPath is the prefix of the chat pages on a node: an app's page is at ChatPath + app + "/".
const ChatPath = "/chat/"

// Handler serves the chat page and the cluster map.
func Handler() http.Handler { return serve(dist, "dist", policy) }

// ConsoleHandler serves the admin console's page at "/", and its assets. The page uses only
// relative URLs: mount it at a path that ends in a slash, with that prefix stripped, beside
// "session" and "api/".
func ConsoleHandler() http.Handler { return serve(console, "dist/console", consolePolicy) }

func serve(embedded embed.FS, dir, policy string) http.Handler {
	files, err := fs.Sub(embedded, dir)
	if err != nil {
		panic("web: " + err.Error()) // only if nothing is embedded
	}
	server := http.FileServerFS(files)
	assets := sync.OnceValue(func() map[string]asset { return loadAssets(files) })
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer")
		h.Set("Cache-Control", "no-cache")
		if a, ok := assets()[cmp.Or(strings.TrimPrefix(r.URL.Path, "/"), "index.html")]; ok {
			a.serve(w, r, server)
			return
		}
		server.ServeHTTP(w, r)
	})
}
