//go:build e2e

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/starling-im/starling/cmd/edge-node/internal/cli"
	"github.com/starling-im/starling/identity"
	"github.com/starling-im/starling/wire"
)

// boxName is the name by which the browser of a test finds a node.
const boxName = "box.test"

// TestBrowser has Chromium come to a node by a name of the web. It is let in where the root
// of the node's web certificate is one that the machine trusts, and comes to nothing elsewhere.
func TestBrowser(t *testing.T) {
	t.Parallel()
	needChromium(t)
	c := newJoiner(t)
	root := webCertificate(t, c.data("web.crt"), c.data("web.key"))
	output(t, c.home, "", "cluster", "init", c.data("box"), "--open-app", "--regions", "ward", "--listen", c.addr(1))
	c.run("box", "--data", c.data("box"), "--web-cert", c.data("web.crt"), "--web-key", c.data("web.key"))
	waitFor(t, "the node", func() bool { return c.try("members", "--data", c.data("box")) == nil })
	token := strings.TrimSpace(output(t, c.home, "", "token", "alice", "--data", c.data("box")))
	hello := wire.AppendMessage(nil, &wire.Frame{Id: 1, Body: &wire.Frame_Hello{Hello: &wire.Hello{Token: token}}})

	says := fmt.Sprintf(page, boxName, c.port, strings.ReplaceAll(fmt.Sprint(hello), " ", ","))
	answer, err := wire.NewReader(bytes.NewReader(browse(t, says, root)), wire.ClientFrame).Frame()
	if err != nil || answer.GetWelcome().GetUser() != "alice" {
		t.Errorf("with the root, Chromium got %v (%v)", answer, err)
	}
	if answer := browse(t, says, nil); len(answer) > 0 {
		t.Errorf("without the root, Chromium got %q", answer)
	}
	if answer := browse(t, fmt.Sprintf(sdkPage, boxName, c.port, token), root); string(answer) != "alice was kept: 1" {
		t.Errorf("with the SDK, Chromium got %q", answer)
	}
}

func needChromium(t *testing.T) {
	for _, tool := range []string{"chromium", "certutil"} {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("needs %s, of Debian's packages chromium and libnss3-tools", tool)
		}
	}
}

// webCertificate writes a certificate for boxName and its key, and returns its root.
func webCertificate(t *testing.T, cert, key string) (root []byte) {
	t.Helper()
	authority, err := identity.NewRoot("site", time.Now())
	cli.Must(err)
	region, err := authority.ForRegion("site", time.Now())
	cli.Must(err)
	own, err := identity.NewKey()
	cli.Must(err)
	chain, err := region.Sign(identity.Request{Node: boxName, Region: "site", Key: own.Public()}, time.Now())
	cli.Must(err)
	pem, err := identity.EncodeKey(own)
	cli.Must(errors.Join(err, os.WriteFile(cert, chain, 0o600), os.WriteFile(key, pem, 0o600)))
	return authority.RootPEM()
}

// page says something to a node, and hands over its first answer, or nothing if it cannot.
const page = `<script>
new Promise((told) => {
  const socket = new WebSocket("wss://%s:%s/ws", "im.1.pb")
  socket.binaryType = "arraybuffer"
  socket.onopen = () => socket.send(new Uint8Array(%s))
  socket.onmessage = (message) => told(message.data)
  socket.onerror = () => told("")
}).then((body) => fetch("/answer", {method: "POST", body}))
</script>`

// sdkPage has a client send something that gets no further than the page's store, and another
// one find and send it.
const sdkPage = `<script type="module">
import { connect, webSocket } from "/starling.js"
const options = { servers: "%s:%s", getToken: () => "%s" }
const socket = webSocket(WebSocket)
let mute = false
const transport = { ...socket, dial: async (...to) => {
  const connection = await socket.dial(...to)
  return { unsent: 0, send: (frame) => mute || connection.send(frame), close: () => connection.close() }
} }
const tell = (body) => fetch("/answer", { method: "POST", body })
try {
  const before = await connect({ ...options, transports: [transport] })
  mute = true
  before.room("lobby").send("kept")
  before.close()
  const after = await connect(options)
  const [left] = after.outgoing()
  const { seq } = await left.committed
  tell(after.user + " was " + left.event.content + ": " + seq)
} catch (e) {
  tell(String(e))
}
</script>`

// browse has a Chromium that trusts a root, if there is one, show a page, and returns what that
// posts to /answer. The page has loaded, and Chromium ends, once /done answers.
func browse(t *testing.T, page string, root []byte) []byte {
	t.Helper()
	answer, done := make(chan []byte, 1), make(chan struct{})
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		fmt.Fprint(w, page, `<img src="/done">`)
	})
	mux.HandleFunc("GET /starling.js", func(w http.ResponseWriter, r *http.Request) {
		http.ServeFile(w, r, filepath.Join(typescript, "dist", "starling.js"))
	})
	mux.HandleFunc("POST /answer", func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		answer <- body
		close(done)
	})
	mux.HandleFunc("GET /done", func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-done:
		case <-r.Context().Done():
		}
	})
	site := httptest.NewServer(mux)
	defer site.Close()

	home := t.TempDir()
	trusted := filepath.Join(home, ".pki", "nssdb") // where Chromium looks for roots besides its own
	cli.Must(os.MkdirAll(trusted, 0o700))
	tool(t, home, nil, "certutil", "-N", "--empty-password", "-d", "sql:"+trusted)
	if root != nil {
		tool(t, home, root, "certutil", "-A", "-a", "-n", "site", "-t", "C,,", "-d", "sql:"+trusted)
	}
	tool(t, home, nil, "chromium", "--headless", "--no-sandbox", "--disable-gpu", "--user-data-dir="+filepath.Join(home, "chromium"),
		"--host-resolver-rules=MAP "+boxName+" 127.0.0.1", "--dump-dom", site.URL)
	select {
	case a := <-answer:
		return a
	default:
		t.Fatal("Chromium ended without a word")
		return nil
	}
}

// tool runs a program to its end, which has a minute, with a home of its own.
func tool(t *testing.T, home string, stdin []byte, name string, args ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env, cmd.Stdin = append(os.Environ(), "HOME="+home), bytes.NewReader(stdin)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", name, err, out)
	}
}
