package kube

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// api answers as the API server does, which has one Secret at most.
func api(t *testing.T) *API {
	t.Helper()
	var kept []byte
	mux := http.NewServeMux()
	mux.HandleFunc("GET /apis/apps/v1/namespaces/chat/statefulsets/starling", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"kind":"StatefulSet","spec":{"replicas":5}}`)
	})
	mux.HandleFunc("GET /apis/apps/v1/namespaces/chat/statefulsets/other", func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, `{"kind":"Status","message":"statefulsets \"other\" is forbidden"}`)
	})
	mux.HandleFunc("GET /api/v1/namespaces/chat/secrets/starling", func(w http.ResponseWriter, _ *http.Request) {
		if kept == nil {
			w.WriteHeader(http.StatusNotFound)
		}
		_, _ = w.Write(kept)
	})
	mux.HandleFunc("POST /api/v1/namespaces/chat/secrets", func(w http.ResponseWriter, r *http.Request) {
		if kept != nil {
			w.WriteHeader(http.StatusConflict)
			return
		}
		kept, _ = io.ReadAll(r.Body)
		w.WriteHeader(http.StatusCreated)
	})
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		mux.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	folder := t.TempDir()
	for name, text := range map[string]string{
		"namespace": "chat", "token": "secret\n", "ca.crt": string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})),
	} {
		if err := os.WriteFile(filepath.Join(folder, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	a, err := at(server.URL, folder)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

func TestReplicas(t *testing.T) {
	a := api(t)
	if n, err := a.Replicas(t.Context(), "starling"); n != 5 || err != nil {
		t.Errorf("%d, %v", n, err)
	}
	if _, err := a.Replicas(t.Context(), "gone"); !errors.Is(err, ErrNotFound) {
		t.Errorf("one that is not there: %v", err)
	}
	if _, err := a.Replicas(t.Context(), "other"); err == nil || !strings.Contains(err.Error(), "is forbidden") {
		t.Errorf("one that is not ours: %v", err)
	}
}

func TestSecret(t *testing.T) {
	a := api(t)
	if _, err := a.Secret(t.Context(), "starling"); !errors.Is(err, ErrNotFound) {
		t.Errorf("before: %v", err)
	}
	want := map[string][]byte{"token": []byte("text")}
	if err := a.CreateSecret(t.Context(), "starling", want); err != nil {
		t.Fatal(err)
	}
	if err := a.CreateSecret(t.Context(), "starling", nil); !errors.Is(err, ErrExists) {
		t.Errorf("twice: %v", err)
	}
	got, err := a.Secret(t.Context(), "starling")
	is, _ := json.Marshal(got)
	if expected, _ := json.Marshal(want); string(is) != string(expected) || err != nil {
		t.Errorf("%s, %v", is, err)
	}
}

// What is no pod of Kubernetes says so.
func TestHere(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	if _, err := Here(); err == nil || !strings.Contains(err.Error(), "not running in a Kubernetes pod") {
		t.Error(err)
	}
}
