package httpserver

import (
	"fmt"
	"net/http"
	"slices"

	"github.com/starling-im/starling/web"
)

// chatFiles are the files of the chat page; "" is the page itself. The cluster map,
// which is embedded beside them, is not served here.
var chatFiles = []string{"", "app.js", "app.css", "sw.js", "emoji-en.json", "emoji-zh.json", "licenses.txt"}

// chatPage serves the chat page for the apps that have it turned on. The page holds
// no data: a user signs in to it with a token.
func (s *Server) chatPage() http.Handler {
	assets := web.Handler()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, file := r.PathValue("app"), r.PathValue("file")
		// An unknown app gets the same response, so that it reveals no app names.
		if app, _ := s.cfg.Cluster.State().App(name); !app.ChatPage {
			http.Error(w, fmt.Sprintf("app %q has no chat page; an operator turns it on with: edge-node apps set APP --chat-page", name), http.StatusNotFound)
			return
		}
		if !slices.Contains(chatFiles, file) {
			http.NotFound(w, r)
			return
		}
		r = r.Clone(r.Context())
		r.URL.Path, r.URL.RawPath = "/"+file, ""
		assets.ServeHTTP(w, r)
	})
}
