//go:build e2e

package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/starling-im/starling/api/admin"
	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/cmd/edge-node/internal/home"
	"github.com/starling-im/starling/cmd/edge-node/internal/nodecmd"
	"github.com/starling-im/starling/edge"
	"github.com/starling-im/starling/wire"
)

// webName is the name in httptest's certificate. It is never resolved.
const (
	webName = "example.com"
	webURL  = "https://" + webName
)

// webNode is a node process with a web certificate, for clients at many loopback addresses.
type webNode struct {
	t                  *testing.T
	addr, plain, front string // of its TLS port, its plain port and its proxy
	cert, key          string // PEM files
	roots              *x509.CertPool
	context            *home.Context
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func unusedAddr(t *testing.T) string {
	s, err := nodecmd.Listen("127.0.0.1:0")
	check(t, err)
	defer s.Close()
	return s.Addr()
}

var clientIPs atomic.Uint32

// nextClientIP returns a loopback address that no other client uses.
func nextClientIP() net.IP {
	n := clientIPs.Add(1)
	return net.IPv4(127, 77, byte(n/250), byte(1+n%250))
}

// startWebNode starts a cluster of one node. openFiles is its open file limit, or "".
func startWebNode(t *testing.T, openFiles string, flags ...string) *webNode {
	dir := t.TempDir()
	data, contextFile := filepath.Join(dir, "node"), filepath.Join(dir, "context.json")
	n := &webNode{t: t, addr: unusedAddr(t), cert: filepath.Join(dir, "cert.pem"), key: filepath.Join(dir, "key.pem"), roots: x509.NewCertPool()}
	source := httptest.NewTLSServer(nil)
	source.Close()
	n.roots.AddCert(source.Certificate())
	key, err := x509.MarshalPKCS8PrivateKey(source.TLS.Certificates[0].PrivateKey)
	check(t, err)
	check(t, os.WriteFile(n.key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	check(t, os.WriteFile(n.cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: source.Certificate().Raw}), 0o600))

	output(t, dir, "", "cluster", "init", data, "--open-app", "--regions", "fra", "--listen", n.addr)
	cmd := program(t, dir, append([]string{"run", "--data", data, "--log-level", "warn", "--web-cert", n.cert, "--web-key", n.key}, flags...)...)
	if openFiles != "" {
		cmd.Path, cmd.Args = "/bin/sh", append([]string{"sh", "-c", "ulimit -n " + openFiles + ` && exec "$0" "$@"`}, cmd.Args...)
	}
	check(t, cmd.Start())
	c := n.client(n.addr)
	waitFor(t, "ready node", func() bool { return n.status(c, "/healthz") == http.StatusOK })
	waitFor(t, "leader of each group", func() bool {
		groups := lines[[]admin.GroupInfo](t, output(t, dir, "", "groups", "--json", "--data", data))[0]
		return !slices.ContainsFunc(groups, func(g admin.GroupInfo) bool { return g.Leader == "" })
	})
	check(t, os.WriteFile(contextFile, []byte(output(t, dir, "", "context", "--data", data)), 0o600))
	n.context, err = home.Load("", contextFile)
	check(t, err)
	return n
}

func (n *webNode) token(user string) string {
	source, err := cli.TokenSource(n.context, cli.DevApp, edge.Claims{User: user})
	cli.Must(err)
	token, err := source(n.t.Context())
	cli.Must(err)
	return token
}

func (n *webNode) hello(user string) *wire.Frame {
	return &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: n.token(user)}}}
}

// client returns an HTTP client with an address of its own, which connects only to addr.
func (n *webNode) client(addr string) *http.Client {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: nextClientIP()}}
	transport := &http.Transport{
		DialContext:     func(ctx context.Context, _, _ string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) },
		TLSClientConfig: &tls.Config{RootCAs: n.roots}, ForceAttemptHTTP2: true,
	}
	n.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: patience}
}

// status returns the status of a GET, or 0 if it fails.
func (n *webNode) status(c *http.Client, path string) int {
	r, err := c.Get(webURL + path)
	if err != nil {
		return 0
	}
	defer r.Body.Close()
	return r.StatusCode
}

// do sends a request. The headers are pairs of name and value.
func (n *webNode) do(c *http.Client, method, path string, body []byte, headers ...string) *http.Response {
	n.t.Helper()
	request, err := http.NewRequest(method, webURL+path, bytes.NewReader(body))
	check(n.t, err)
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := c.Do(request)
	check(n.t, err)
	return response
}

// call calls the server API as alice.
func (n *webNode) call(c *http.Client, method, request string, response any) {
	n.t.Helper()
	r := n.do(c, http.MethodPost, "/starling.api.v1."+method, []byte(request), "Authorization", "Bearer "+n.token("alice"))
	check(n.t, json.Unmarshal(readBody(n.t, r), response))
}

// webSocket opens a session that lasts until the test ends.
func (n *webNode) webSocket(addr string, from net.IP, user, forwardedFor string) (*raw, error) {
	conn, err := tls.DialWithDialer(&net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}, "tcp", addr, &tls.Config{RootCAs: n.roots, ServerName: webName})
	if err != nil {
		return nil, err
	}
	n.t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(2 * patience))
	hostAndHeaders := webName
	if forwardedFor != "" {
		hostAndHeaders += "\r\nX-Forwarded-For: " + forwardedFor
	}
	socket := &rawSocket{Conn: conn, in: bufio.NewReader(conn)}
	if err := socket.upgrade(hostAndHeaders); err != nil {
		return nil, err
	}
	r := &raw{commands: socket, answers: wire.NewReader(socket, wire.ClientFrame)}
	return r, r.ask(n.hello(user))
}

func digest(content []byte) string {
	sum := sha256.Sum256(content)
	return hex.EncodeToString(sum[:])
}
