// Package kubetest provides a fake Kubernetes API server for tests.
package kubetest

import (
	"encoding/json"
	"encoding/pem"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

// Server serves the namespace "chat". The StatefulSet "starling" has 5 replicas, and access to the
// StatefulSet "other" is forbidden.
type Server struct {
	*httptest.Server
	// Account is the folder with the service account's files.
	Account string

	mu      sync.Mutex
	set     StatefulSet
	secrets map[string]*secret
	claims  map[string]string // UID by name
}

type secret struct {
	Metadata struct {
		Name            string
		OwnerReferences []struct{ APIVersion, Kind, Name, UID string }
	}
	Data map[string][]byte
}

// New starts a server that stops when the test ends.
func New(t *testing.T) *Server {
	t.Helper()
	s := &Server{Account: t.TempDir(), set: StatefulSet{Replicas: 5, Pods: 5}, secrets: map[string]*secret{}, claims: map[string]string{}}
	routes := s.routes()
	s.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		s.mu.Lock()
		defer s.mu.Unlock()
		routes.ServeHTTP(w, r)
	}))
	t.Cleanup(s.Close)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	for name, text := range map[string]string{"namespace": "chat", "token": "secret\n", "ca.crt": string(ca)} {
		if err := os.WriteFile(filepath.Join(s.Account, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

func (s *Server) routes() *http.ServeMux {
	const core, apps = "/api/v1/namespaces/chat/", "/apis/apps/v1/namespaces/chat/"
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+apps+"statefulsets/starling", s.getStatefulSet)
	mux.HandleFunc("GET "+core+"pods/{name}", s.getPod)
	mux.HandleFunc("PATCH "+apps+"statefulsets/starling/scale", s.scale)
	mux.HandleFunc("GET "+apps+"statefulsets/other", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, `{"kind":"Status","message":"statefulsets \"other\" is forbidden"}`)
	})
	mux.HandleFunc("GET "+core+"persistentvolumeclaims/{name}", func(w http.ResponseWriter, r *http.Request) {
		uid, ok := s.claims[r.PathValue("name")]
		if !ok {
			w.WriteHeader(http.StatusNotFound)
		}
		_ = json.NewEncoder(w).Encode(map[string]any{"metadata": map[string]string{"uid": uid}})
	})
	mux.HandleFunc("GET "+core+"secrets/{name}", func(w http.ResponseWriter, r *http.Request) {
		found := s.secrets[r.PathValue("name")]
		if found == nil {
			w.WriteHeader(http.StatusNotFound)
		}
		_ = json.NewEncoder(w).Encode(found)
	})
	mux.HandleFunc("POST "+core+"secrets", s.createSecret)
	mux.HandleFunc("PATCH "+core+"secrets/{name}", s.patchSecret)
	return mux
}

func (s *Server) createSecret(w http.ResponseWriter, r *http.Request) {
	var created secret
	switch {
	case json.NewDecoder(r.Body).Decode(&created) != nil:
		w.WriteHeader(http.StatusBadRequest)
	case s.secrets[created.Metadata.Name] != nil:
		w.WriteHeader(http.StatusConflict)
	default:
		s.secrets[created.Metadata.Name] = &created
		w.WriteHeader(http.StatusCreated)
	}
}

// patchSecret supports only a strategic merge of owners and keys.
func (s *Server) patchSecret(w http.ResponseWriter, r *http.Request) {
	var patch secret
	switch found := s.secrets[r.PathValue("name")]; {
	case r.Header.Get("Content-Type") != "application/strategic-merge-patch+json":
		w.WriteHeader(http.StatusUnsupportedMediaType)
	case json.NewDecoder(r.Body).Decode(&patch) != nil:
		w.WriteHeader(http.StatusBadRequest)
	case found == nil:
		w.WriteHeader(http.StatusNotFound)
	default:
		found.Metadata.OwnerReferences = append(found.Metadata.OwnerReferences, patch.Metadata.OwnerReferences...)
		maps.Copy(found.Data, patch.Data)
	}
}

// AddClaim creates a PersistentVolumeClaim.
func (s *Server) AddClaim(name, uid string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.claims[name] = uid
}

// DeleteClaim deletes a PersistentVolumeClaim. Like the garbage collector of Kubernetes, it then deletes
// each Secret whose owners are all gone.
func (s *Server) DeleteClaim(name string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.claims, name)
	maps.DeleteFunc(s.secrets, func(_ string, c *secret) bool {
		for _, o := range c.Metadata.OwnerReferences {
			if o.APIVersion != "v1" || o.Kind != "PersistentVolumeClaim" || s.claims[o.Name] == o.UID {
				return false
			}
		}
		return len(c.Metadata.OwnerReferences) > 0
	})
}

// Secrets returns the names of all Secrets, sorted.
func (s *Server) Secrets() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.secrets))
}
