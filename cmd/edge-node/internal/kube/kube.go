// Package kube is a minimal Kubernetes API client that uses the pod's service account. It reads and
// scales a StatefulSet, reads pods and volume claims, reads and writes Secrets, and repairs Services.
package kube

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"
)

// account is where Kubernetes puts what a pod's service account has.
const account = "/var/run/secrets/kubernetes.io/serviceaccount"

// answerWithin bounds a question, and answerMost the answer, in bytes.
const (
	answerWithin = 10 * time.Second
	answerMost   = 4 << 20
)

// ErrNotFound and ErrExists say so of what was asked for, or was to be made.
var (
	ErrNotFound = errors.New("kube: object not found")
	ErrExists   = errors.New("kube: object already exists")
)

// ErrForbidden means that the service account lacks a permission.
var ErrForbidden = errors.New("kube: access denied")

// API is that of the cluster, in the namespace of the pod.
type API struct {
	client    *http.Client
	url       string
	folder    string
	namespace string
}

// Here returns the API of the cluster in which this process is a pod.
func Here() (*API, error) {
	host, port := os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT")
	if host == "" || port == "" {
		return nil, errors.New("not running in a Kubernetes pod: KUBERNETES_SERVICE_HOST is not set")
	}
	return At("https://"+net.JoinHostPort(host, port), account)
}

// At returns the API at a URL, for the service account whose files are in folder.
func At(url, folder string) (*API, error) {
	namespace, err := os.ReadFile(filepath.Join(folder, "namespace"))
	if err != nil {
		return nil, fmt.Errorf("the pod has no service account: %w", err)
	}
	root, err := os.ReadFile(filepath.Join(folder, "ca.crt"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(root) {
		return nil, fmt.Errorf("%s has no certificate", filepath.Join(folder, "ca.crt"))
	}
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	return &API{&http.Client{Transport: transport, Timeout: answerWithin}, url, folder, strings.TrimSpace(string(namespace))}, nil
}

// Namespace is that of the pod.
func (a *API) Namespace() string { return a.namespace }

type secret struct {
	APIVersion string            `json:"apiVersion"`
	Kind       string            `json:"kind"`
	Metadata   map[string]string `json:"metadata"`
	Data       map[string][]byte `json:"data"`
}

// Secret returns what is in a Secret.
func (a *API) Secret(ctx context.Context, name string) (map[string][]byte, error) {
	var is struct{ Data map[string][]byte }
	err := a.ask(ctx, http.MethodGet, "/api/v1/namespaces/"+a.namespace+"/secrets/"+name, nil, &is)
	return is.Data, err
}

// CreateSecret makes one. The error is ErrExists if there is one of that name.
func (a *API) CreateSecret(ctx context.Context, name string, data map[string][]byte) error {
	return a.ask(ctx, http.MethodPost, "/api/v1/namespaces/"+a.namespace+"/secrets", secret{"v1", "Secret", map[string]string{"name": name}, data}, nil)
}

// SetSecretKey sets one key of a Secret.
func (a *API) SetSecretKey(ctx context.Context, name, key string, value []byte) error {
	return a.ask(ctx, http.MethodPatch, "/api/v1/namespaces/"+a.namespace+"/secrets/"+name, map[string]any{"data": map[string][]byte{key: value}}, nil)
}

// Owner identifies an object that owns another. Kubernetes deletes an object once all its owners are gone.
type Owner struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	Name       string `json:"name"`
	UID        string `json:"uid"`
}

// Claim returns a PersistentVolumeClaim as an owner.
func (a *API) Claim(ctx context.Context, name string) (Owner, error) {
	var claim struct{ Metadata struct{ UID string } }
	err := a.ask(ctx, http.MethodGet, "/api/v1/namespaces/"+a.namespace+"/persistentvolumeclaims/"+name, nil, &claim)
	return Owner{"v1", "PersistentVolumeClaim", name, claim.Metadata.UID}, err
}

// AddSecretOwners adds owners to a Secret and keeps its existing ones.
func (a *API) AddSecretOwners(ctx context.Context, name string, owners []Owner) error {
	patch := map[string]any{"metadata": map[string]any{"ownerReferences": owners}}
	return a.ask(ctx, http.MethodPatch, "/api/v1/namespaces/"+a.namespace+"/secrets/"+name, patch, nil)
}

func (a *API) ask(ctx context.Context, method, path string, question, answer any) error {
	var body io.Reader
	if question != nil {
		b, err := json.Marshal(question)
		if err != nil {
			return err
		}
		body = bytes.NewReader(b)
	}
	r, err := http.NewRequestWithContext(ctx, method, a.url+path, body)
	if err != nil {
		return err
	}
	token, err := os.ReadFile(filepath.Join(a.folder, "token")) // Kubernetes replaces it each hour
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	r.Header.Set("Content-Type", "application/json")
	if _, replaces := question.(mergePatch); replaces {
		r.Header.Set("Content-Type", "application/merge-patch+json")
	} else if method == http.MethodPatch {
		r.Header.Set("Content-Type", "application/strategic-merge-patch+json") // merges owners by UID
	}
	got, err := a.client.Do(r)
	if err != nil {
		return fmt.Errorf("kube: %w", err)
	}
	defer got.Body.Close()
	text, err := io.ReadAll(io.LimitReader(got.Body, answerMost))
	switch {
	case got.StatusCode == http.StatusNotFound:
		return ErrNotFound
	case got.StatusCode == http.StatusConflict:
		return ErrExists
	case got.StatusCode == http.StatusForbidden:
		return fmt.Errorf("%w: %s %s: %s", ErrForbidden, method, path, reason(got.Status, text))
	case got.StatusCode >= http.StatusBadRequest:
		return fmt.Errorf("kube: %s %s: %s", method, path, reason(got.Status, text))
	case err != nil || answer == nil:
		return err
	}
	return json.Unmarshal(text, answer)
}

// reason is what the API says of a refusal, as that the service account may not do it.
func reason(status string, text []byte) string {
	var said struct{ Message string }
	if json.Unmarshal(text, &said) != nil || said.Message == "" {
		return status
	}
	return said.Message
}
