package simcluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	apiv1 "github.com/starling-im/starling/api/v1"
	"github.com/starling-im/starling/directory"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/geo"
	"github.com/starling-im/starling/internal/feature/push/pushtest"
)

// StateWorld is a cluster for tests that need every kind of state. fill creates it in the app demo,
// and ReadAll reads it back. Both use only the server API.
type StateWorld struct {
	*FunctionWorld
	Providers *pushtest.Providers
	Hooked    SyncBuffer // the bodies that the webhook has received
	API       *Backend
	Reader    string // if set, try calls as this user, and for this user
	TTL       int    // of mira's messages in the room team, in seconds

	Vars     map[string]string   // what fill has learned, such as seqs; see expand
	Requests map[string][]string // the successful requests of call, by method
}

// PrepareStateWorld returns a cluster whose nodes are not started yet.
func PrepareStateWorld(t *testing.T, regions ...string) *StateWorld {
	w := &StateWorld{FunctionWorld: PrepareFunctionWorld(t, regions...), Providers: pushtest.New(), Vars: map[string]string{}, Requests: map[string][]string{}}
	if len(regions) == 1 {
		w.Survive = geo.SurviveNone
	}
	w.Other = edge.Key{ID: "operator-1", App: directory.SystemApp, Secret: []byte(strings.Repeat("operator", 4))}
	w.Vars["node"], w.Vars["region"] = w.Peers[0].ID, w.Peers[0].Region
	w.Web.Handle("webpush.test/", w.Providers)
	w.Web.HandleFunc("backend.test/events", func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(&w.Hooked, r.Body) })
	w.API = w.Backend(w.Key, Server, 0)
	return w
}

// Close ends the clients and the nodes.
func (w *StateWorld) Close() {
	w.API.HTTP.CloseIdleConnections()
	w.FunctionWorld.Close()
}

// SyncBuffer is an io.Writer that is safe for concurrent use.
type SyncBuffer struct {
	mu     sync.Mutex
	buffer bytes.Buffer
}

func (b *SyncBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buffer.Write(p)
}

// Take returns what was written since its last call.
func (b *SyncBuffer) Take() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.buffer.Reset()
	return b.buffer.String()
}

// APISchema returns the methods of the server API by name, from its schema.
var APISchema = sync.OnceValue(func() map[string]protoreflect.MethodDescriptor {
	all := map[string]protoreflect.MethodDescriptor{}
	protoregistry.GlobalFiles.RangeFilesByPackage(apiv1.File_api_proto.Package(), func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			for methods, k := f.Services().Get(i).Methods(), 0; k < methods.Len(); k++ {
				name := string(methods.Get(k).Name())
				if all[name] != nil {
					panic("two services have the method " + name)
				}
				all[name] = methods.Get(k)
			}
		}
		return true
	})
	return all
})

// A marker is a word that occurs nowhere else. Requests write it as $scope.name, and the scope says
// whose it is: msg is in a message of mira in the room team, room is her other content there, user
// her content elsewhere, and app belongs to the app or to other users.
var (
	markerSyntax = regexp.MustCompile(`\$(msg|room|user|app)\.([a-z]+)`)
	MarkerText   = regexp.MustCompile(`zq(msg|room|user|app)([a-z]+?)qz`)
	variable     = regexp.MustCompile(`<[a-z]+>`)
)

// expand replaces markers with their words, and <name> with w.vars[name].
func (w *StateWorld) expand(text string) string {
	return variable.ReplaceAllStringFunc(markerSyntax.ReplaceAllString(text, "zq${1}${2}qz"), func(v string) string { return w.Vars[strings.Trim(v, "<>")] })
}

// fetch makes a request to the first node, and returns the status and the body.
func (w *StateWorld) fetch(method, path, body string, header http.Header) (int, string) {
	w.T.Helper()
	for attempt := 0; ; attempt++ {
		r, err := http.NewRequestWithContext(w.T.Context(), method, w.API.URL+path, strings.NewReader(body))
		OK(w.T, err)
		if header != nil {
			r.Header = header
		}
		response, err := w.API.HTTP.Do(r)
		if err != nil && attempt == 0 { // the node may have been replaced
			continue
		}
		OK(w.T, err)
		text, err := io.ReadAll(response.Body)
		_ = response.Body.Close()
		OK(w.T, err)
		return response.StatusCode, string(text)
	}
}

// Try calls a method as the app's backend, or as an operator if the backend may not. It returns
// the response or the error as JSON.
func (w *StateWorld) Try(method, request string) (response string, succeeded bool) {
	w.T.Helper()
	m, contentType := APISchema()[method], "application/json"
	claims := Server
	if w.Reader != "" {
		claims, request = edge.Claims{User: w.Reader}, strings.Replace(request, `"user":"odo"`, `"user":"`+w.Reader+`"`, 1)
	}
	if m.IsStreamingServer() {
		contentType, request = "application/connect+json", string([]byte{0, 0, 0, 0, byte(len(request))})+request
	}
	as := func(key edge.Key, claims edge.Claims) (int, string) {
		claims.Expires = w.Clocks[w.Peers[0].ID].now().Add(time.Hour)
		token, err := edge.Mint(key, claims)
		OK(w.T, err)
		header := http.Header{"Authorization": {"Bearer " + token}, "Content-Type": {contentType}}
		return w.fetch(http.MethodPost, fmt.Sprint("/", m.Parent().FullName(), "/", method), request, header)
	}
	status, response := as(w.Key, claims)
	if w.Reader == "" && (status == http.StatusForbidden || status == http.StatusUnauthorized) {
		status, response = as(w.Other, edge.Claims{User: "op", Role: edge.Operator})
	}
	var line bytes.Buffer
	if json.Compact(&line, []byte(response)) == nil {
		response = line.String()
	}
	return response, status == http.StatusOK
}

// Call calls a method that must succeed, and returns the top-level fields of its response. The
// request is formatted with args and then expanded.
func (w *StateWorld) Call(method, format string, args ...any) map[string]string {
	w.T.Helper()
	request := w.expand(fmt.Sprintf(format, args...))
	response, succeeded := w.Try(method, request)
	if !succeeded {
		w.T.Fatalf("%s %s: %s", method, request, response)
	}
	w.Requests[method] = append(w.Requests[method], request)
	return topLevelFields(response)
}

func topLevelFields(response string) map[string]string {
	var values map[string]any
	_ = json.Unmarshal([]byte(response), &values) // a stream has none
	fields := map[string]string{}
	for name, value := range values {
		fields[name] = fmt.Sprint(value)
	}
	return fields
}

// FailedRead starts a value of ReadAll that is an error.
const FailedRead = "error "

// ReadAll makes every read of APICalls, with all its pages. A key is the method, a space and the
// request. For the files that a response links to, the key ends in " download".
func (w *StateWorld) ReadAll() map[string]string {
	w.T.Helper()
	all := map[string]string{}
	for method, c := range APICalls {
		for _, request := range c.reads {
			key := method + " " + request
			for page := w.expand(request); page != ""; {
				response, succeeded := w.Try(method, page)
				if page = ""; !succeeded {
					response = FailedRead + response
				}
				all[key] += response
				fields := topLevelFields(response)
				if token := fields["nextPageToken"] + fields["olderPageToken"]; token != "" {
					page = strings.Replace(fmt.Sprintf(`{"pageToken":%q,%s`, token, w.expand(request)[1:]), ",}", "}", 1)
				}
				if path := fields["url"] + fields["avatar"]; strings.HasPrefix(path, "/") {
					_, all[key+" download"] = w.fetch(http.MethodGet, path, "", nil)
				}
			}
		}
	}
	return all
}
