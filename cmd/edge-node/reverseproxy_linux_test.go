//go:build e2e

package main

import (
	"bufio"
	"bytes"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/starling-im/starling/mesh"
	"github.com/starling-im/starling/wire"
)

// recipe returns a file of deploy/proxy with the test's addresses and paths, given as
// pairs of old and new text.
func recipe(t *testing.T, name string, pairs ...string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("..", "..", "deploy", "proxy", name))
	check(t, err)
	for i := 0; i < len(pairs); i += 2 {
		if !bytes.Contains(b, []byte(pairs[i])) {
			t.Fatalf("%s does not contain %q", name, pairs[i])
		}
	}
	return strings.NewReplacer(pairs...).Replace(string(b))
}

// startProxy runs a proxy until the test ends. The last argument is added: a file with config.
func (n *webNode) startProxy(config, name string, args ...string) {
	t, dir := n.t, n.t.TempDir()
	file := filepath.Join(dir, "config")
	check(t, os.WriteFile(file, []byte(config), 0o600))
	path, err := exec.LookPath(name)
	if err != nil {
		path = "/usr/sbin/" + name
	}
	cmd := exec.Command(path, append(args, file)...)
	cmd.Env = []string{"HOME=" + dir}
	cmd.Stderr, cmd.SysProcAttr = testLog{t, name}, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(t, cmd.Start())
	t.Cleanup(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	waitFor(t, "response through "+name, func() bool { return n.status(n.client(n.front), "/healthz") == http.StatusOK })
}

// proxied starts a node that trusts a proxy at 127.0.0.1, and lets each client address
// open one session per second.
func proxied(t *testing.T) *webNode {
	plain := unusedAddr(t)
	n := startWebNode(t, "", "--trusted-proxies", "127.0.0.1", "--listen-http", plain, "--connect-rate-per-address", "1")
	n.plain, n.front = plain, unusedAddr(t)
	return n
}

func TestBehindNginx(t *testing.T) {
	t.Parallel()
	n, dir := proxied(t), t.TempDir()
	config := "daemon off; master_process off; pid " + dir + "/pid; events { worker_connections 4000; } http {\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		config += kind + "_temp_path " + dir + ";\n"
	}
	config += recipe(t, "nginx.conf", "listen 443", "listen "+n.front, "127.0.0.1:7480", n.plain,
		"/etc/ssl/starling/fullchain.pem", n.cert, "/etc/ssl/starling/privkey.pem", n.key) + "}"
	n.startProxy(config, "nginx", "-e", "stderr", "-c")
	n.checkProxy()
	n.checkHTTPProxy()

	users := make([]*raw, 1000)
	inParallel(len(users), 32, func(i int) {
		var err error
		if users[i], err = n.webSocket(n.front, nextClientIP(), fmt.Sprint("user", i), ""); err != nil {
			t.Errorf("user %d: %v", i, err)
		}
	})
	if t.Failed() {
		return
	}
	n.checkLimitedByAddress(n.front)
	inParallel(len(users), 32, func(i int) {
		if err := users[i].ask(&wire.Frame{Id: 2, Body: &wire.Frame_Ping{Ping: &wire.Ping{}}}); err != nil {
			t.Errorf("user %d: %v", i, err)
		}
	})
	n.checkLimitedByAddress(n.addr) // past the proxy, from an untrusted address
}

func TestBehindCaddy(t *testing.T) {
	t.Parallel()
	n := proxied(t)
	site := fmt.Sprintf("https://%s {\nbind 127.0.0.1\ntls %s %s", strings.TrimPrefix(n.front, "127.0.0.1"), n.cert, n.key)
	n.startProxy("{\nadmin off\nauto_https off\n}\n"+recipe(t, "Caddyfile", "chat.example.com {", site, "127.0.0.1:7480", n.plain),
		"caddy", "run", "--adapter", "caddyfile", "--config")
	n.checkProxy()
	n.checkHTTPProxy()
}

func TestBehindHAProxy(t *testing.T) {
	t.Parallel()
	for _, version := range []string{"send-proxy-v2", "send-proxy"} {
		t.Run(version, func(t *testing.T) {
			n := proxied(t)
			n.startProxy(recipe(t, "haproxy.cfg", "bind :443", "bind "+n.front, "127.0.0.1:7400 send-proxy-v2", n.addr+" "+version), "haproxy", "-db", "-f")
			n.checkProxy()
		})
	}
}

// checkProxy uses every transport through the proxy.
func (n *webNode) checkProxy() {
	t := n.t
	socket, err := n.webSocket(n.front, nextClientIP(), "alice", "")
	check(t, err)
	check(t, socket.ask(sayIn("lobby", "over WebSocket")))

	c := n.client(n.front)
	stream := n.do(c, http.MethodGet, "/sse?open=false", nil)
	defer stream.Body.Close()
	events := &rawEvents{client: c, url: webURL + "/sse", lines: bufio.NewScanner(stream.Body)}
	kind, id, err := events.next()
	if events.id = id; err != nil || kind != "session" {
		t.Fatalf("first event: %q, %v", kind, err)
	}
	session := &raw{commands: events, answers: wire.NewReader(events, wire.ClientFrame)}
	check(t, session.ask(n.hello("bob")))
	check(t, session.ask(sayIn("lobby", "over SSE")))

	var ack struct{ Seq any }
	if n.call(c, "MessageService/SendMessage", `{"room": "lobby", "content": "over the API"}`, &ack); fmt.Sprint(ack.Seq) != "3" {
		t.Errorf("the third message has seq %v", ack.Seq)
	}
	health := n.do(c, http.MethodPost, "/grpc.health.v1.Health/Check", make([]byte, 5), "Content-Type", "application/grpc", "Te", "trailers")
	if body := readBody(t, health); !bytes.HasSuffix(body, []byte{8, 1}) || health.Trailer.Get("Grpc-Status") != "0" {
		t.Errorf("gRPC health: %q, trailer %v", body, health.Trailer)
	}
	content := bytes.Repeat([]byte("0123456789"), 500_000)
	if got := readBody(t, n.do(c, http.MethodGet, n.upload(c, content), nil)); !bytes.Equal(got, content) {
		t.Errorf("downloaded %d bytes that differ from the %d uploaded", len(got), len(content))
	}
	n.checkLimitedByAddress(n.front)
}

// checkHTTPProxy checks what only applies to a proxy that terminates TLS.
func (n *webNode) checkHTTPProxy() {
	c := n.client(n.front)
	if status := n.status(c, "/metrics"); status != http.StatusForbidden {
		n.t.Errorf("/metrics: status %d", status)
	}
	got := readBody(n.t, n.do(c, http.MethodGet, "/v1/bootstrap", nil, "Authorization", "Bearer "+n.token("alice")))
	if want := `"nodes":["` + webName + `:443"]`; !bytes.Contains(got, []byte(want)) {
		n.t.Errorf("bootstrap lacks %s: %s", want, got)
	}
}

// checkLimitedByAddress checks that one client reaches its connection rate limit whatever
// X-Forwarded-For it sends, and that another client is not affected.
func (n *webNode) checkLimitedByAddress(addr string) {
	n.t.Helper()
	var err error
	for i, ip := 0, nextClientIP(); err == nil && i < 50; i++ {
		_, err = n.webSocket(addr, ip, fmt.Sprint("eager-", ip, "-", i), fmt.Sprint("203.0.113.", i))
	}
	if wire.Code(err) != wire.CodeOverloaded || !strings.Contains(err.Error(), "from your address") {
		n.t.Errorf("many sessions from one client: %v", err)
	}
	if _, err := n.webSocket(addr, nextClientIP(), "carol", ""); err != nil {
		n.t.Errorf("another client: %v", err)
	}
}

// upload sends a file in two tus requests, and returns the path for its download.
func (n *webNode) upload(c *http.Client, content []byte) string {
	var file struct{ URL string }
	n.call(c, "MessageService/BeginUpload", fmt.Sprintf(`{"room": "lobby", "name": "a.txt", "size": %d, "sha256": %q}`, len(content), digest(content)), &file)
	for _, end := range []int{len(content) / 2, len(content)} {
		head := n.do(c, http.MethodHead, file.URL, nil, "Tus-Resumable", "1.0.0")
		readBody(n.t, head)
		offset, err := strconv.Atoi(head.Header.Get("Upload-Offset"))
		if err != nil || (offset > 0) != (end == len(content)) {
			n.t.Fatalf("upload offset %d before sending up to %d: %v", offset, end, err)
		}
		readBody(n.t, n.do(c, http.MethodPatch, file.URL, content[offset:end],
			"Tus-Resumable", "1.0.0", "Upload-Offset", strconv.Itoa(offset), "Content-Type", "application/offset+octet-stream"))
	}
	n.call(c, "MessageService/GetFile", fmt.Sprintf(`{"room": "lobby", "file_id": %q}`, digest(content)), &file)
	return file.URL
}

// Clients may use TLS 1.2, and nodes may not.
func TestTLS12IsForClientsOnly(t *testing.T) {
	t.Parallel()
	n := startWebNode(t, "")
	handshake := func(change func(*tls.Config)) error {
		config := &tls.Config{RootCAs: n.roots, ServerName: webName, MaxVersion: tls.VersionTLS12}
		change(config)
		conn, err := tls.Dial("tcp", n.addr, config)
		if err == nil {
			_ = conn.Close()
		}
		return err
	}
	check(t, handshake(func(c *tls.Config) { c.NextProtos = []string{"h2"} }))
	if handshake(func(c *tls.Config) { c.MinVersion, c.MaxVersion = tls.VersionTLS10, tls.VersionTLS11 }) == nil {
		t.Error("TLS 1.1 is accepted")
	}
	if handshake(func(c *tls.Config) { c.CipherSuites = []uint16{tls.TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA} }) == nil {
		t.Error("a CBC cipher suite is accepted")
	}
	for _, protocol := range mesh.TCPProtocols {
		if err := handshake(func(c *tls.Config) { c.NextProtos = []string{protocol} }); err == nil || !strings.Contains(err.Error(), "protocol version") {
			t.Errorf("%s over TLS 1.2: %v", protocol, err)
		}
	}
}

// inParallel calls f for 0 to n-1 from several goroutines.
func inParallel(n, goroutines int, f func(i int)) {
	var all sync.WaitGroup
	for g := range goroutines {
		all.Go(func() {
			for i := g; i < n; i += goroutines {
				f(i)
			}
		})
	}
	all.Wait()
}

// readBody returns the body of a successful response.
func readBody(t *testing.T, r *http.Response) []byte {
	t.Helper()
	defer r.Body.Close()
	body, err := io.ReadAll(r.Body)
	if err != nil || r.StatusCode >= 300 {
		t.Fatalf("%s %.60s: %s, %.200s, %v", r.Request.Method, r.Request.URL.Path, r.Status, body, err)
	}
	return body
}
