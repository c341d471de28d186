package httpserver

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/starling-im/starling/web"
)

// isChatFile reports whether a file belongs to the chat page; "" is the page itself.
// The cluster map, which is embedded beside them, is not served here.
func isChatFile(name string) bool {
	return slices.Contains([]string{"", "app.js", "app.css", "sw.js", "licenses.txt"}, name) ||
		strings.HasPrefix(name, "app-") && !strings.Contains(name, "/")
}

// chatPage serves the chat page for the apps that have it turned on. The page holds
// no data: a user signs in to it with a token.
func (s *Server) chatPage() http.Handler {
	assets := web.Handler()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		name, file := r.PathValue("app"), r.PathValue("file")
		// An unknown app gets the same response, so that it reveals no app names.
		if app, _ := s.cfg.Cluster.State().App(name); !app.ChatPage {
			http.Error(w, fmt.Sprintf("app %q has no chat page; an administrator can turn it on in the app's settings", name), http.StatusNotFound)
			return
		}
		if step, ok := strings.CutPrefix(file, "sso/"); ok {
			s.cfg.ServeLogin(w, r, name, step)
			return
		}
		if !isChatFile(file) {
			http.NotFound(w, r)
			return
		}
		r = r.Clone(r.Context())
		r.URL.Path, r.URL.RawPath = "/"+file, ""
		assets.ServeHTTP(w, r)
	})
}

// isChatOrigin reports whether origin is the domain of an app's chat page, whose sessions may be at any node.
func (s *Server) isChatOrigin(origin string) bool {
	u, err := url.Parse(origin)
	if err != nil || u.Scheme != "https" || u.Hostname() == "" {
		return false
	}
	for _, app := range s.cfg.Cluster.State().Apps() {
		if app.ChatPage && strings.EqualFold(app.TeamDomain, u.Hostname()) {
			return true
		}
	}
	return false
}

// serveBareAddress redirects to the chat page of the only app that has the request's host as its domain,
// or else of the only app that has a chat page.
func (s *Server) serveBareAddress(w http.ResponseWriter, r *http.Request) {
	host := (&url.URL{Host: r.Host}).Hostname()
	var apps, ofHost []string
	for _, app := range s.cfg.Cluster.State().Apps() {
		if !app.ChatPage {
			continue
		}
		apps = append(apps, app.Name)
		if strings.EqualFold(app.TeamDomain, host) {
			ofHost = append(ofHost, app.Name)
		}
	}
	if len(ofHost) > 0 {
		apps = ofHost
	}
	if len(apps) != 1 {
		s.cfg.API.ServeHTTP(w, r)
		return
	}
	page := url.URL{Path: web.ChatPath + apps[0] + "/", RawQuery: r.URL.RawQuery}
	http.Redirect(w, r, page.String(), http.StatusFound)
}
