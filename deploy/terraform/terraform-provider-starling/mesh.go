package main

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// meshContext is what `edge-node context` prints: where the nodes are, whom to trust there, and the key
// that makes operators.
type meshContext struct {
	Nodes      []struct{ Addr string }
	CA         string
	ServerName string `json:"server_name"`
	Keys       map[string]struct {
		ID     string
		Secret []byte
	}
}

// operatorApp is the mesh's own app, whose tokens are for operators.
const operatorApp = "starling"

// mesh calls the API of a mesh as an operator.
type mesh struct {
	meshContext
	client http.Client

	mu     sync.Mutex
	tokens map[string]token // by app

	// seen holds what Terraform has read or planned in this run.
	seen sync.Map // of sighting
	// written holds each resource's configuration as it was written, before ignore_changes.
	written sync.Map // from kind and ID to attributes
}

type token struct {
	Token   string
	Expires time.Time
}

func newMesh(text string) (*mesh, error) {
	m := &mesh{tokens: map[string]token{}}
	if err := json.Unmarshal([]byte(text), &m.meshContext); err != nil {
		return nil, fmt.Errorf("expected the output of `edge-node context`: %w", err)
	}
	roots := x509.NewCertPool()
	switch {
	case len(m.Nodes) == 0 || !roots.AppendCertsFromPEM([]byte(m.CA)):
		return nil, errors.New("the context has no node address or no CA certificate")
	case m.Keys[operatorApp].ID == "":
		return nil, errors.New("the context has no operator key: use a node's context, not a user's")
	}
	m.client.Transport = &http.Transport{DialContext: m.dial, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: m.ServerName}, ForceAttemptHTTP2: true}
	return m, nil
}

// dial connects to the first node that answers. So all calls go to the same one, which knows at once
// what it was told before.
func (m *mesh) dial(ctx context.Context, _, _ string) (conn net.Conn, err error) {
	d := net.Dialer{Timeout: 5 * time.Second}
	for _, n := range m.Nodes {
		conn, failed := d.DialContext(ctx, "tcp", n.Addr)
		if failed == nil {
			return conn, nil
		}
		err = errors.Join(err, failed)
	}
	return nil, err
}

// refusal is how a node says no.
type refusal struct {
	Code, Message string
	Details       []struct{ Debug struct{ Code string } } // Starling's own, more precise code
}

func (r *refusal) Error() string { return fmt.Sprintf("%s (%s)", r.Message, r.Code) }

func refusedWith(err error, code string) bool {
	var r *refusal
	return errors.As(err, &r) && r.Code == code
}

// errGone is that of what no list has.
var errGone = &refusal{Code: "not_found", Message: "the resource does not exist"}

// gone reports whether a node has said that something is not there.
func gone(err error) bool { return refusedWith(err, "not_found") }

// deleted reports whether a node has said that a room was deleted.
func deleted(err error) bool {
	var r *refusal
	return errors.As(err, &r) && len(r.Details) > 0 && r.Details[0].Debug.Code == "deleted"
}

// refuseExisting takes the result of reading a resource that is about to be created.
func refuseExisting(readErr error, app, what, name string) error {
	switch {
	case readErr == nil:
		return fmt.Errorf("app %s already has %s %s: import or delete it", app, what, name)
	case gone(readErr):
		return nil
	}
	return readErr
}

// call makes a call as an operator, such as AppService/GetApp.
func (m *mesh) call(ctx context.Context, what string, request, answer any) error {
	key := m.Keys[operatorApp]
	t := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims{
		"app": operatorApp, "sub": "terraform", "role": "operator", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Minute).Unix(),
	})
	t.Header["kid"] = key.ID
	signed, err := t.SignedString(key.Secret)
	if err != nil {
		return err
	}
	return m.post(ctx, signed, what, request, answer)
}

// callIn makes a call as the backend of an app does, such as RoomService/GetRoom.
func (m *mesh) callIn(ctx context.Context, app, what string, request, answer any) error {
	m.mu.Lock()
	t := m.tokens[app]
	m.mu.Unlock()
	if time.Until(t.Expires) < time.Minute {
		if err := m.call(ctx, "AppService/CreateAppToken", fields{"app": app}, &t); err != nil {
			return err
		}
		m.mu.Lock()
		m.tokens[app] = t
		m.mu.Unlock()
	}
	return m.post(ctx, t.Token, what, request, answer)
}

// forget has callIn make another token of an app.
func (m *mesh) forget(app string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.tokens, app)
}

// fields are those of a request.
type fields map[string]any

func (m *mesh) post(ctx context.Context, token, what string, request, answer any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://"+m.ServerName+"/starling.api.v1."+what, bytes.NewReader(body))
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+token)
	r.Header.Set("Content-Type", "application/json")
	resp, err := m.client.Do(r)
	if err != nil {
		return fmt.Errorf("no node is reachable: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		said := new(refusal)
		if err := json.NewDecoder(resp.Body).Decode(said); err != nil || said.Code == "" {
			return fmt.Errorf("%s returned %s", what, resp.Status)
		}
		said.Message = cmp.Or(said.Message, what)
		return said
	}
	return json.NewDecoder(resp.Body).Decode(answer)
}
